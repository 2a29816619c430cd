// SPDX-License-Identifier: Apache-2.0
// The topology view: routers, the local network, nodes, Services and the links between them.
import { age, byId, checksText, count, element, listText, note, patch, unreadNote } from "./dom.js";

const ROWS_MAX = 14, CHIPS_MAX = 90, RESULT_ROWS_MAX = 500, NODES_MAX = 14, POOLS_MAX = 6;
const STATES = {
  announced: "announced", allocated: "left to another program", warning: "at risk", faulty: "failing", unannounced: "not announced", pending: "pending",
  noReadyPod: "without a ready pod", unknown: "unknown",
};
const BROKEN_STATES = ["faulty", "unannounced", "pending", "noReadyPod"];
const HIGHLIGHT_MS = 5000;
let owners = new Map(); // Service key -> {by, known, movedAt}, as of the last render; `known` skips the unknown state
let rendered = null; // the data of the last render, from which the links are drawn
let hovered = null; // key of the Service or name of the node under the pointer

const announcers = (service) => service.announcedBy.filter((by) => by.protocol === "layer2" || by.peers.length > 0);
// Returns the key in STATES, which divides the announced Services by their worst finding.
function stateOf(service) {
  if (service.hasProblem) return "faulty";
  return service.hasWarning ? "warning" : service.state;
}

export const isBroken = (service) => BROKEN_STATES.includes(stateOf(service));
const isLayer2 = (service) => service.announcedBy.some((by) => by.protocol === "layer2");

// ---- search ----

const hasState = (service, name) => (name === "broken" ? isBroken(service) : stateOf(service).toLowerCase() === name);

// Returns the query after a click on a filter, which clears the filter if it is active.
const toggled = (query) => (rendered.query === query ? "" : query);

// Returns the canonical form of a complete IP address, or null. A trailing "::" counts as incomplete.
function parseIP(word) {
  if (/^\d+(\.\d+){3}$/.test(word)) return word;
  const url = `http://[${word}]`;
  return !word.endsWith(":") && URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : null;
}

export const wordsOf = (query) => query.toLowerCase().split(/\s+/).filter(Boolean);

// Returns the test of a Service for one word of the query.
export function filterOf(word) {
  const ip = parseIP(word);
  if (ip) return (service) => service.addresses.includes(ip);
  if (word.startsWith("node:")) return (service) => announcers(service).some((by) => by.node.toLowerCase() === word.slice(5));
  if (word.startsWith("state:")) return (service) => hasState(service, word.slice(6));
  return (service) => [service.key, ...service.addresses, ...announcers(service).map((by) => by.node)].some((text) => text.toLowerCase().includes(word));
}

// Returns the element of the match that has exactly this name, or else of the first match.
export function bestMatch(query) {
  const text = query.trim().toLowerCase();
  const best = rendered.found.find(({ key, name }) => key === text || name === text) ?? rendered.found[0];
  return best && child("services", best.key);
}

// ---- network ----

const sessionState = ({ up }) => (up === null ? "unchecked" : up ? "up" : "down");

const bar = (share, style = "bar") => element("div", { class: style }, element("i", { style: `width: ${share * 100}%` }));
const unreadAnnouncements = (state) => unreadNote(state, "Announcements", "services", "servicel2statuses", "servicebgpstatuses");

function peerCard(state, peer) {
  const having = (name) => peer.sessions.filter((session) => sessionState(session) === name).length;
  const down = having("down"), unchecked = having("unchecked"), total = count(peer.sessions.length, "session");
  const summary = unchecked ? `${unchecked} of ${total} not checked` : peer.sessions.length ? `${total} up` : "no node has a session";
  return element("div", { class: down ? "card out" : "card", "data-key": peer.name },
    element("div", { class: "title" }, element("b", { title: peer.name }, peer.name), element("span", { class: "note" }, peer.asn ? `AS ${peer.asn}` : "")),
    note(peer.address),
    down ? note(`${down} of ${total} down`, "bad") : unreadNote(state, "Sessions", "nodes", "bgpsessions") || note(summary),
    element("div", { class: "dots" }, peer.sessions.map((session) =>
      element("i", { class: sessionState(session), title: `${session.node}: ${session.up ? "up" : session.error ?? "not checked"}` }))));
}

function drawNetwork(state, services) {
  const layer2 = services.filter(isLayer2).length;
  const lan = (layer2 > 0 || (state.peers.length === 0 && !state.allocationOnly)) && element("div", { class: "card", "data-key": "" },
    element("div", { class: "title" }, element("b", {}, "Local network")),
    unreadNote(state, "Announcements", "services", "servicel2statuses") || note(`${count(layer2, "Service")} by ARP and NDP`));
  patch(byId("network"), lan, state.peers.map((peer) => peerCard(state, peer)), unreadNote(state, "BGPPeers", "bgppeers"));
}

function poolLine(pool, family) {
  const used = pool[`used${family}`], free = pool[`free${family}`], all = used + free;
  if (!all) return [];
  const share = used / all, many = all > 1e6 ? "over a million" : all.toLocaleString("en");
  const level = free === 0 ? "bar full" : share >= 0.85 ? "bar high" : "bar";
  return [note(`${used.toLocaleString("en")} of ${many} ${family}`), bar(Math.max(share, used ? 0.02 : 0), level)];
}

function drawPools(state) {
  const filled = (pool) => Math.max(...["IPv4", "IPv6"].map((family) => pool[`used${family}`] / (pool[`used${family}`] + pool[`free${family}`] || Infinity)));
  const pools = [...state.pools].sort((a, b) => filled(b) - filled(a));
  const rest = pools.length - POOLS_MAX, unread = unreadNote(state, "Pools", "pools");
  byId("pools-title").hidden = pools.length === 0 && !unread;
  patch(byId("pools"), pools.slice(0, POOLS_MAX).map((pool) => element("div", { "data-key": pool.name },
    element("div", { class: "title" }, element("b", { title: pool.name }, pool.name)), poolLine(pool, "IPv4"), poolLine(pool, "IPv6"),
    pool.declined && note(`Another host uses ${listText(pool.declined)}.`))),
  rest > 0 && note(`and ${count(rest, "pool")} with more free addresses`), unread);
}

// ---- nodes ----

// Counts the Services that each node announces, per protocol.
function loads(services) {
  const load = { layer2: new Map(), bgp: new Map() };
  for (const service of services)
    for (const by of announcers(service)) load[by.protocol].set(by.node, (load[by.protocol].get(by.node) ?? 0) + 1);
  return load;
}

// The states that `failed` and `speaker` account for. Any other is shown, also one from a later version.
const EXPLAINED_STATES = ["Up", "Degraded", "Suspect", "Stopped", "Down", "GossipOnly"];

// Returns a node's label and its style. A node without a speaker is only at fault if a finding says so.
function nodeState(node, { findings, unread }) {
  const style = findings.some((finding) => finding.severity === "bad" && finding.objects.nodes?.includes(node.name)) ? "bad" : "";
  if (node.health?.failed) return [node.health.state, "bad"];
  if (!node.ready) return ["not Ready", style];
  if (unread.pods || unread.configurationstates) return ["unknown", "warn"];
  if (node.health && !EXPLAINED_STATES.includes(node.health.state)) return [node.health.state, "warn"];
  return node.speaker ? ["", ""] : ["no speaker", style];
}

function drawNodes(state, services, onQuery) {
  const nodes = [...state.nodes].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const load = loads(services), shared = load.layer2.size === 0, of = shared ? load.bgp : load.layer2;
  const many = nodes.length > NODES_MAX, total = services.filter((service) => (shared ? announcers(service).length > 0 : isLayer2(service))).length;
  // Among many nodes, shares of the total are too small to see, so the bars are relative to the busiest node.
  const most = Math.max(1, ...(many ? of.values() : [total]));
  byId("nodes").classList.toggle("many", many);
  byId("nodes-count").textContent = many ? `${nodes.length}, with their ${shared ? "BGP" : "layer 2"} Services` : nodes.length || "";
  patch(byId("nodes"), unreadNote(state, "Nodes", "nodes"), nodes.map((node) => {
    const n = of.get(node.name) ?? 0, [text, kind] = nodeState(node, state), unread = unreadAnnouncements(state);
    const alsoBgp = !shared && load.bgp.has(node.name) ? `, ${load.bgp.get(node.name)} by BGP` : "";
    const share = unread ? unread.textContent : `${n} of ${count(total, `${shared ? "BGP" : "layer 2"} Service`)}${alsoBgp}`;
    const title = [node.name, text, share, node.health?.cause, !node.health?.failed && checksText(node.health?.checks),
      node.health?.checks === "passing" && node.health.checksMessage && `not checked: ${node.health.checksMessage}`].filter(Boolean).join(": ");
    return element("button", { type: "button", class: kind === "bad" ? "card out" : "card", "data-key": node.name, title,
      onclick: () => onQuery(toggled(`node:${node.name}`)), onpointerenter: () => setHovered(node.name), onpointerleave: () => setHovered(null) },
    element("div", { class: "title" }, element("b", {}, node.name), element("span", { class: `note state ${kind}` }, text || (many && (unread ? "?" : n)))),
    note(share, "share"), bar(n / most));
  }));
}

// ---- Services ----

function announcerText(service) {
  if (service.state === "pending") return "no external IP";
  if (service.state !== "announced") return STATES[service.state];
  const nodes = [...new Set(announcers(service).map((by) => by.node))].sort();
  return nodes.length > 2 ? `${nodes.length} nodes` : nodes.join(", ");
}

function trackOwners(services, now) {
  owners = new Map(services.map((service) => {
    const by = announcerText(service), old = owners.get(service.key);
    const known = service.state === "unknown" ? old?.known : by;
    return [service.key, { by, known, movedAt: old?.known && old.known !== by && service.state === "announced" ? now : old?.movedAt }];
  }));
}

function serviceCard(state, service, style, onService) {
  const { by, movedAt } = owners.get(service.key), since = announcers(service).map((one) => one.since).sort().pop();
  const atLeast = announcers(service).some((one) => one.since === since && one.sinceOrEarlier) ? ">" : "";
  const fault = { faulty: " (problem)", warning: " (at risk)" }[stateOf(service)] ?? "";
  const classes = ["card service", stateOf(service), service.state === "unannounced" && "bad-text", service.key === state.selected && "selected",
    state.now - movedAt < HIGHLIGHT_MS && "moved"];
  const title = `${service.key}${fault}\n${service.addresses.join(", ") || "no external IP"}\n${by}`;
  const name = element("span", { class: "name" }, service.name);
  const cells = style === "chips" ? name : style === "rows" && [
    element("span", {}, element("span", { class: "ns" }, `${service.namespace}/`), name, fault),
    element("span", {}, service.addresses.join(", ")), element("span", { class: "by" }, by),
    since && element("span", { class: "age" }, atLeast + age(since, state.now))];
  return element("button", { type: "button", class: classes.filter(Boolean).join(" "), "data-key": service.key, title, "aria-label": title.replaceAll("\n", ", "),
    onclick: () => onService(service.key), onpointerenter: () => setHovered(service.key), onpointerleave: () => setHovered(null) },
  element("i", { class: "mark" }), cells);
}

// Returns the Services that match the query.
function drawServices(state, all, onService) {
  const filters = wordsOf(state.query).map(filterOf);
  const found = all.filter((service) => filters.every((filter) => filter(service)));
  const style = found.length <= (filters.length > 0 ? RESULT_ROWS_MAX : ROWS_MAX) ? "rows" : found.length <= CHIPS_MAX ? "chips" : "tiles";
  const empty = all.length > 0 ? "No Service matches the search." : "There is no Service of type LoadBalancer.";
  trackOwners(all, state.now);
  byId("services").className = found.length > ROWS_MAX ? `${style} long` : style;
  patch(byId("services"), found.map((service, i) => [
    style !== "rows" && service.namespace !== found[i - 1]?.namespace && element("h3", { "data-key": `\n${service.namespace}` }, service.namespace),
    serviceCard(state, service, style, onService),
  ]), unreadNote(state, "Services", "services") || (found.length === 0 && note(empty)));
  return found;
}

function drawLegend(state, services, onQuery) {
  const having = (name) => services.filter((service) => hasState(service, name.toLowerCase())).length;
  const isMixed = BROKEN_STATES.filter(having).length > 1;
  patch(byId("legend"), Object.entries({ broken: "broken in total", ...STATES }).map(([name, text]) => {
    const query = `state:${name.toLowerCase()}`, on = state.query === query, n = having(name);
    return (on || (name === "broken" ? isMixed : n > 0)) &&
      element("button", { type: "button", class: name, "data-key": name, "aria-pressed": String(on), onclick: () => onQuery(toggled(query)) },
        element("i", { class: "mark" }), `${n.toLocaleString("en")} ${text}`);
  }));
}

export function nextService(step) {
  const all = [...document.querySelectorAll("#services .service")];
  const at = all.indexOf(document.activeElement.closest(".service") ?? document.querySelector(".service.selected"));
  all[at < 0 ? (step > 0 ? 0 : all.length - 1) : (at + step + all.length) % all.length]?.focus();
}

// ---- links ----

function setHovered(what) {
  hovered = what;
  drawLinks();
}

function edge(element_, right, origin) {
  const box = element_.getBoundingClientRect();
  return [(right ? box.right : box.left) - origin.left, box.top + box.height / 2 - origin.top];
}

function path(from, to, kind, origin) {
  const [x1, y1] = edge(from, true, origin), [x2, y2] = edge(to, false, origin), bend = (x2 - x1) / 2;
  const line = document.createElementNS("http://www.w3.org/2000/svg", "path");
  line.setAttribute("d", `M${x1} ${y1}C${x1 + bend} ${y1} ${x2 - bend} ${y2} ${x2} ${y2}`);
  line.setAttribute("class", kind);
  return line;
}

const child = (id, key) => byId(id).querySelector(`[data-key="${CSS.escape(key)}"]`);

function routerLinks(few, emphasis) {
  const links = [], lan = child("network", ""), owners = new Set();
  for (const service of rendered.all)
    for (const by of service.announcedBy) if (by.protocol === "layer2") owners.add(by.node);
  if (lan && few) for (const node of owners) links.push([lan, child("nodes", node), `lan ${emphasis(node)}`]);
  for (const peer of rendered.peers)
    for (const session of peer.sessions)
      if (few || session.up === false) links.push([child("network", peer.name), child("nodes", session.node), `${sessionState(session)} ${emphasis(session.node)}`]);
  return links;
}

// Draws all links in a small cluster, and otherwise only those of the hovered item.
export function drawLinks() {
  if (!rendered) return;
  const origin = byId("links").getBoundingClientRect(), few = rendered.nodes <= NODES_MAX;
  const all = few && rendered.found.length <= ROWS_MAX;
  const emphasis = (...names) => (hovered === null ? "" : names.includes(hovered) ? "strong" : "faint");
  const links = rendered.nodes <= NODES_MAX ? routerLinks(few, emphasis) : [];
  for (const service of rendered.found) {
    if (!all && service.key !== hovered) continue;
    for (const by of announcers(service))
      links.push([child("nodes", by.node), child("services", service.key), `${by.protocol} ${emphasis(by.node, service.key)}`]);
  }
  byId("links").replaceChildren(...links.filter(([from, to]) => from && to).map(([from, to, kind]) => path(from, to, kind, origin)));
  const fade = !all && hovered !== null && child("nodes", hovered) !== null;
  for (const service of rendered.found)
    child("services", service.key)?.classList.toggle("faint", fade && !announcers(service).some((by) => by.node === hovered));
}

export function draw(state, { onService, onQuery }) {
  const all = [...state.services.values()].sort((a, b) => a.key.localeCompare(b.key, "en", { numeric: true }));
  drawNetwork(state, all);
  drawPools(state);
  drawNodes(state, all, onQuery);
  drawLegend(state, all, onQuery);
  rendered = { found: drawServices(state, all, onService), all, query: state.query, peers: state.peers, nodes: state.nodes.length };
  drawLinks();
}

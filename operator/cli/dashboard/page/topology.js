// SPDX-License-Identifier: Apache-2.0
// The topology view: routers, the local network, nodes, Services and the links between them.
import { age, byId, checksText, count, element, reconcile } from "./dom.js";

const ROWS_MAX = 14, CHIPS_MAX = 90, NODES_MAX = 14, POOLS_MAX = 6;
const STATES = {
  announced: "announced", allocated: "left to another program", warning: "at risk", faulty: "failing", unannounced: "not announced", pending: "pending",
  noReadyPod: "without a ready pod", unknown: "unknown",
};
let rendered = null; // the data of the last render, from which the links are drawn
let hovered = null; // key of the Service or name of the node under the pointer

const announcers = (service) => service.announcedBy.filter((by) => by.protocol === "layer2" || by.peers.length > 0);
// Returns the key in STATES, which divides the announced Services by their worst finding.
function stateOf(service) {
  if (service.hasProblem) return "faulty";
  return service.hasWarning ? "warning" : service.state;
}

const isLayer2 = (service) => service.announcedBy.some((by) => by.protocol === "layer2");

// ---- search ----

function matches(service, query) {
  return query.toLowerCase().split(/\s+/).filter(Boolean).every((word) => {
    if (word.startsWith("node:")) return announcers(service).some((by) => by.node.toLowerCase() === word.slice(5));
    if (word.startsWith("state:")) return stateOf(service).toLowerCase() === word.slice(6);
    return service.key.toLowerCase().includes(word) || service.addresses.some((address) => address.includes(word)) ||
      announcers(service).some((by) => by.node.toLowerCase().includes(word));
  });
}

// ---- network ----

const sessionState = ({ up }) => (up === null ? "unchecked" : up ? "up" : "down");

function drawNetwork(state, services) {
  const layer2 = services.filter(isLayer2).length, peers = state.peers ?? [];
  const lan = layer2 > 0 || (peers.length === 0 && !state.allocationOnly) ? [{ name: "", count: layer2 }] : [];
  reconcile(byId("network"), [...lan, ...peers], (peer) => peer.name, () => element("div", { class: "card" }), (card, peer) => {
    if (!peer.name) {
      card.replaceChildren(element("div", { class: "title" }, element("b", {}, "Local network")),
        element("div", { class: "note" }, `${count(peer.count, "Service")} by ARP and NDP`));
      return;
    }
    const having = (state) => peer.sessions.filter((session) => sessionState(session) === state);
    const down = having("down"), unchecked = having("unchecked"), total = count(peer.sessions.length, "session");
    card.classList.toggle("out", down.length > 0);
    card.replaceChildren(
      element("div", { class: "title" }, element("b", { title: peer.name }, peer.name), element("span", { class: "note" }, peer.asn ? `AS ${peer.asn}` : "")),
      element("div", { class: "note" }, peer.address),
      element("div", { class: down.length ? "note bad" : "note" },
        down.length ? `${down.length} of ${total} down` : unchecked.length ? `${unchecked.length} of ${total} not checked` : `${total} up`),
      element("div", { class: "dots" }, peer.sessions.map((session) =>
        element("i", { class: sessionState(session), title: `${session.node}: ${session.up ? "up" : session.error ?? "not checked"}` }))));
  });
}

function poolLine(pool, family) {
  const used = pool[`used${family}`], free = pool[`free${family}`], all = used + free;
  if (!all) return [];
  const share = used / all, many = all > 1e6 ? "over a million" : all.toLocaleString("en");
  const level = free === 0 ? "bar full" : share >= 0.85 ? "bar high" : "bar";
  const fill = element("i");
  fill.style.width = `${Math.max(share * 100, used ? 2 : 0)}%`;
  return [element("div", { class: "note" }, `${used.toLocaleString("en")} of ${many} ${family}`), element("div", { class: level }, fill)];
}

function drawPools(state) {
  const filled = (pool) => Math.max(...["IPv4", "IPv6"].map((family) => pool[`used${family}`] / (pool[`used${family}`] + pool[`free${family}`] || Infinity)));
  const pools = [...(state.pools ?? [])].sort((a, b) => filled(b) - filled(a));
  const rest = pools.length - POOLS_MAX;
  byId("pools-title").hidden = pools.length === 0;
  byId("pools").replaceChildren(...pools.slice(0, POOLS_MAX).map((pool) =>
    element("div", {}, element("div", { class: "title" }, element("b", { title: pool.name }, pool.name)), poolLine(pool, "IPv4"), poolLine(pool, "IPv6"))),
  ...(rest > 0 ? [element("div", { class: "note" }, `and ${count(rest, "pool")} with more free addresses`)] : []));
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
function nodeState(node, findings) {
  const style = findings.some((finding) => finding.severity === "bad" && finding.objects.nodes?.includes(node.name)) ? "bad" : "";
  if (node.health?.failed) return [node.health.state, "bad"];
  if (!node.ready) return ["not Ready", style];
  if (node.health && !EXPLAINED_STATES.includes(node.health.state)) return [node.health.state, "warn"];
  return node.speaker ? ["", ""] : ["no speaker", style];
}

function drawNodes(state, services, onQuery) {
  const nodes = [...(state.nodes ?? [])].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const load = loads(services), shared = load.layer2.size === 0, of = shared ? load.bgp : load.layer2;
  const many = nodes.length > NODES_MAX, total = services.filter((service) => (shared ? announcers(service).length > 0 : isLayer2(service))).length;
  // Among many nodes, shares of the total are too small to see, so the bars are relative to the busiest node.
  const most = Math.max(1, ...(many ? of.values() : [total]));
  byId("nodes").classList.toggle("many", many);
  byId("nodes-count").textContent = many ? `${nodes.length}, with their ${shared ? "BGP" : "layer 2"} Services` : nodes.length || "";
  const create = (node) => element("button", { type: "button", class: "card",
    onclick: () => onQuery(state.query === `node:${node.name}` ? "" : `node:${node.name}`),
    onpointerenter: () => setHovered(node.name), onpointerleave: () => setHovered(null) });
  reconcile(byId("nodes"), nodes, (node) => node.name, create, (card, node) => {
    const n = of.get(node.name) ?? 0, [text, kind] = nodeState(node, state.findings), fill = element("i");
    const share = `${n} of ${count(total, `${shared ? "BGP" : "layer 2"} Service`)}`;
    const alsoBgp = !shared && load.bgp.has(node.name) ? `, ${load.bgp.get(node.name)} by BGP` : "";
    const label = [node.name, text, share + alsoBgp, node.health?.cause, !node.health?.failed && checksText(node.health?.checks),
      node.health?.checks === "passing" && node.health.checksMessage && `not checked: ${node.health.checksMessage}`].filter(Boolean).join(": ");
    if (card.title === label && card.dataset.look === `${most} ${many} ${kind}`) return;
    card.dataset.look = `${most} ${many} ${kind}`;
    card.title = label;
    card.classList.toggle("out", kind === "bad");
    fill.style.width = `${(n / most) * 100}%`;
    card.replaceChildren(
      element("div", { class: "title" }, element("b", {}, node.name), element("span", { class: `note state ${kind}` }, text || (many ? n : ""))),
      element("div", { class: "note share" }, share, alsoBgp), element("div", { class: "bar" }, fill));
  });
}

// ---- Services ----

function announcerText(service) {
  if (service.state === "pending") return "no external IP";
  if (service.state !== "announced") return STATES[service.state];
  const nodes = [...new Set(announcers(service).map((by) => by.node))].sort();
  return nodes.length > 2 ? `${nodes.length} nodes` : nodes.join(", ");
}

function updateService(card, service, now) {
  const by = announcerText(service), moved = card.dataset.by !== undefined && card.dataset.by !== by && service.state === "announced";
  const selected = card.classList.contains("selected"), since = announcers(service).map((one) => one.since).sort().pop();
  const atLeast = announcers(service).some((one) => one.since === since && one.sinceOrEarlier) ? ">" : "";
  card.className = `card service ${stateOf(service)}${service.state === "unannounced" ? " bad-text" : ""}${selected ? " selected" : ""}`;
  const fault = { faulty: " (problem)", warning: " (at risk)" }[stateOf(service)] ?? "";
  if (moved || (card.dataset.moved && now - card.dataset.moved < 5000)) card.classList.add("moved");
  if (moved) card.dataset.moved = now;
  card.dataset.by = by;
  card.title = `${service.key}${fault}\n${service.addresses.join(", ") || "no external IP"}\n${by}`;
  card.setAttribute("aria-label", card.title.replaceAll("\n", ", "));
  card.replaceChildren(element("i", { class: "mark" }),
    element("span", {}, element("span", { class: "ns more" }, `${service.namespace}/`), service.name, element("span", { class: "more" }, fault)),
    element("span", { class: "more" }, service.addresses.join(", ")), element("span", { class: "by more" }, by),
    element("span", { class: "age more" }, since ? atLeast + age(since, now) : ""));
}

function drawServices(state, all, onService) {
  const found = all.filter((service) => matches(service, state.query)), now = Date.now();
  const style = found.length <= ROWS_MAX ? "rows" : found.length <= CHIPS_MAX ? "chips" : "tiles";
  const items = [];
  for (const service of found) {
    if (style !== "rows" && service.namespace !== items.at(-1)?.namespace) items.push({ heading: service.namespace, key: `\n${service.namespace}` });
    items.push(service);
  }
  if (found.length === 0 && state.known) items.push({ heading: all.length ? "No Service matches the search." : "There is no Service of type LoadBalancer.", key: "\n" });
  byId("services").className = style;
  reconcile(byId("services"), items, (item) => item.key,
    (item) => (item.heading !== undefined ? element("h3", {}, item.heading) : element("button", { type: "button",
      onclick: () => onService(item.key), onpointerenter: () => setHovered(item.key), onpointerleave: () => setHovered(null) })),
    (card, item) => item.heading === undefined && updateService(card, item, now));
  return { found, style };
}

function drawLegend(state, services, onQuery) {
  const counts = Object.entries(STATES).map(([name, text]) => [name, text, services.filter((service) => stateOf(service) === name).length]);
  byId("legend").replaceChildren(...counts.filter(([, , n]) => n > 0).map(([name, text, n]) => {
    const query = `state:${name.toLowerCase()}`, on = state.query === query;
    return element("button", { type: "button", class: name, "aria-pressed": String(on), onclick: () => onQuery(on ? "" : query) },
      element("i", { class: "mark" }), `${n.toLocaleString("en")} ${text}`);
  }));
}

export function nextService(step) {
  const all = [...document.querySelectorAll("#services .service")], at = all.indexOf(document.activeElement);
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
  const all = few && rendered.style === "rows";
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
  rendered = { ...drawServices(state, all, onService), all, peers: state.peers ?? [], nodes: (state.nodes ?? []).length };
  drawLinks();
}

// SPDX-License-Identifier: Apache-2.0
// The side panel that explains one Service, like `kubectl metallb why`.
import { byId, checksText, element, findingRows, listText, note, patch, timeText, unreadNote } from "./dom.js";

const TIMEOUT_MS = 10000;
const TIMEOUT_TEXT = "no reply. Check that the command is running. If it is, close other tabs, because each uses one of the browser's six connections.";
// The explanation of the Service `key`. `why` is undefined until it has loaded, and null for an unknown Service.
let shown = { key: null };

const section = (title, ...lines) => lines.flat().length > 0 &&
  element("section", { "data-key": title }, element("h3", {}, title), element("ul", {}, lines.flat()));
const line = (...text) => element("li", {}, ...text);

function reasons(title, all = {}) {
  return section(title, Object.entries(all).map(([why, nodes]) => line(why, note(listText(nodes)))));
}

function reportedLine(by, state) {
  const isUp = (peer) => state.peers.find(({ name }) => name === peer)?.sessions.some(({ node, up }) => node === by.node && up);
  const peerText = (peer) => `${peer} (session ${isUp(peer) ? "up" : "not checked"})`;
  const where = by.protocol === "bgp" ? `BGP to ${by.peers.map(peerText).join(", ") || "no router"}`
    : by.interfaces.length ? `layer 2 on ${by.interfaces.join(", ")}` : "layer 2 on the default interfaces";
  const down = by.peersDown?.length ? `, session down: ${by.peersDown.join(", ")}` : "";
  const since = `since ${timeText(by.since)}${by.sinceOrEarlier ? " or earlier" : ""}`;
  return line(`${by.node}: ${where}${down}`, note(`${since}; ${checksText(by.checks)}`),
    by.from && note(`moved from ${by.from} at ${timeText(by.movedAt)}: ${by.why}`));
}

// Lists the attributes of a BGP route that are set, and the nodes that advertise the route.
function routeText({ prefix, peer, nodes, communities, ...attributes }) {
  const set = Object.entries(attributes).filter(([, value]) => value).map(([name, value]) => `${name} ${value}`);
  return [...set, ...communities, `from ${listText(nodes)}`].join(", ");
}

function body(why, state) {
  if (!why) return unreadNote(state, "Services", "services") || element("p", {}, "This Service was deleted or is not managed by metallb-c.");
  const { addresses, pool, findings, reported, bgp = [], events = [] } = why;
  const announced = reported?.announcedBy ?? [];
  return [
    element("p", {}, addresses.length ? `${addresses.join(", ")}${pool ? ` from pool ${pool}` : ""}` : "no external IP"),
    reported?.state === "allocated" && note("The speakers are disabled, so another program must announce the VIP."),
    findingRows(findings, state.now),
    section("Announced by", announced.slice(0, 8).map((by) => reportedLine(by, state)),
      announced.length > 8 ? [line(`and ${announced.length - 8} more nodes`)] : []),
    announced.length > 0 && note("The application and the path from clients to the VIP are not tested."),
    section("Routes", bgp.map((route) => line(`${route.prefix} to ${route.peer}`,
      note(routeText(route))))),
    reasons("Layer 2: why not on other nodes", why.layer2Reasons),
    reasons("BGP: why not on other nodes", why.bgpReasons),
    section("Recent events", events.map((event) => line(element("span", { class: event.type === "Warning" ? "note bad" : "note" },
      `${timeText(event.at)} ${event.reason}`), element("div", {}, event.message)))),
    unreadNote(state, "Events", "service-events"),
  ];
}

// Loads the explanation of a Service, unless `key` is null. Calls `onChange` if the result differs from the last one.
export async function reload(key, onChange) {
  if (key !== shown.key) shown = { key };
  const target = shown;
  target.isOutdated = key !== null;
  if (target.isLoading) return;
  target.isLoading = true;
  while (target.isOutdated && target === shown) {
    const before = JSON.stringify([target.why, target.error]);
    target.isOutdated = false;
    try {
      const response = await fetch(`why?${encodeURIComponent(key)}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
      if (!response.ok) throw new Error(await response.text());
      Object.assign(target, { why: await response.json(), error: undefined });
    } catch (error) {
      target.error = error.name === "TimeoutError" ? TIMEOUT_TEXT : error.message;
    }
    if (JSON.stringify([target.why, target.error]) !== before) onChange();
  }
  target.isLoading = false;
}

export function drawDetails(state, onClose) {
  const { key, why, error } = shown;
  if (key === null) return;
  const [namespace, name] = key.split("/");
  patch(byId("details"),
    element("h2", {}, element("span", {}, element("span", { class: "note" }, `${namespace}/`), element("span", { class: "name" }, name)),
      element("button", { class: "close", type: "button", "aria-label": "Close", onclick: onClose }, "×")),
    why !== undefined && state.stale && note(`Not up to date since ${timeText(state.now)}.`, "warn"),
    error && note(`The explanation could not be loaded: ${error}`, "bad"),
    element("div", { "data-key": key }, why !== undefined ? body(why, state) : !error && note("Loading …")));
}

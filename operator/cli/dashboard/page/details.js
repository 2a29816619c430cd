// SPDX-License-Identifier: Apache-2.0
// The side panel that explains one Service, like `kubectl metallb why`.
import { byId, checksText, element, findingRows } from "./dom.js";

let selectedKey = null; // "namespace/name" of the Service in the panel
let explainedStatus = ""; // the Service's status when the explanation was fetched
let previousFocus = null; // restored when the panel closes

export const isOpen = () => selectedKey !== null;

export function close() {
  selectedKey = null;
  byId("details").hidden = true;
  previousFocus?.focus();
  for (const old of document.querySelectorAll(".selected")) old.classList.remove("selected");
}

const section = (title, ...lines) => lines.flat().length > 0 && [element("h3", {}, title), element("ul", {}, lines.flat())];
const line = (...text) => element("li", {}, ...text);
const note = (text) => element("div", { class: "note" }, text);

function nodesText(nodes) {
  return nodes.length > 6 ? `${nodes.slice(0, 5).join(", ")} and ${nodes.length - 5} more` : nodes.join(", ");
}

function reasons(title, all = {}) {
  return section(title, Object.entries(all).map(([why, nodes]) => line(why, note(nodesText(nodes)))));
}

function reportedLine(by) {
  const where = by.protocol === "bgp" ? `BGP to ${by.peers.join(", ") || "no router"}`
    : by.interfaces.length ? `layer 2 on ${by.interfaces.join(", ")}` : "layer 2 on the default interfaces";
  const down = by.peersDown?.length ? `, session down: ${by.peersDown.join(", ")}` : "";
  const since = `since ${new Date(by.since).toLocaleString("en-GB")}${by.sinceOrEarlier ? " or earlier" : ""}`;
  return line(`${by.node}: ${where}${down} (${checksText(by.checks)})`, note(since));
}

// Lists the attributes of a BGP route that are set, and the nodes that advertise the route.
function routeText({ prefix, peer, nodes, communities, ...attributes }) {
  const set = Object.entries(attributes).filter(([, value]) => value).map(([name, value]) => `${name} ${value}`);
  return [...set, ...communities, `from ${nodesText(nodes)}`].join(", ");
}

function body(key, why) {
  if (!why) return [element("p", {}, "This Service was deleted or is not managed by metallb-c.")];
  const { addresses, pool, findings, reported, bgp = [], events = [] } = why;
  const announced = reported?.announcedBy ?? [];
  return [
    element("p", {}, addresses.length ? `${addresses.join(", ")}${pool ? ` from pool ${pool}` : ""}` : "no external IP"),
    reported?.state === "allocated" && note("The speakers are disabled, so another program must announce the VIP."),
    findingRows(findings),
    section("Announced by", announced.slice(0, 8).map(reportedLine),
      announced.length > 8 ? [line(`and ${announced.length - 8} more nodes`)] : []),
    announced.length > 0 && note("The checks test the nodes, not the application or the path from clients to the VIP."),
    section("Routes", bgp.map((route) => line(`${route.prefix} to ${route.peer}`,
      note(routeText(route))))),
    reasons("Layer 2: why not on other nodes", why.layer2Reasons),
    reasons("BGP: why not on other nodes", why.bgpReasons),
    section("Recent events", events.map((event) => line(element("span", { class: event.type === "Warning" ? "note bad" : "note" },
      `${new Date(event.at).toLocaleTimeString("en-GB")} ${event.reason}`), element("div", {}, event.message)))),
  ].flat().filter(Boolean);
}

async function explain(key) {
  const response = await fetch(`why?${encodeURIComponent(key)}`);
  const why = await response.json();
  if (selectedKey !== key) return;
  const [namespace, name] = key.split("/");
  byId("details").replaceChildren(
    element("h2", {}, element("span", {}, element("span", { class: "note" }, `${namespace}/`), name),
      element("button", { class: "close", type: "button", "aria-label": "Close", onclick: close }, "×")),
    ...body(key, why));
}

export function open(key) {
  if (!isOpen()) previousFocus = document.activeElement;
  selectedKey = key;
  explainedStatus = "";
  const panel = byId("details");
  panel.replaceChildren(element("h2", {}, key));
  panel.hidden = false;
  panel.focus();
  for (const old of document.querySelectorAll(".selected")) old.classList.remove("selected");
  document.querySelector(`.service[data-key="${CSS.escape(key)}"]`)?.classList.add("selected");
  explain(key).catch(() => {}); // the banner already reports a lost connection
}

// Reloads the explanation if the Service's status or the findings have changed.
export function refresh(state) {
  const now = selectedKey && JSON.stringify([state.services.get(selectedKey), state.findings]);
  if (!now || now === explainedStatus) return;
  if (explainedStatus) explain(selectedKey).catch(() => {});
  explainedStatus = now;
}

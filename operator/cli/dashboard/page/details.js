// One Service explained as `kubectl metallb why` does.
import { byId, element, probeText } from "./dom.js";

let shown = null; // its key
let asked = ""; // its state when it was last explained
let before = null; // what had the focus

export const isOpen = () => shown !== null;

export function close() {
  shown = null;
  byId("details").hidden = true;
  before?.focus();
  for (const old of document.querySelectorAll(".chosen")) old.classList.remove("chosen");
}

const part = (title, ...lines) => lines.flat().length > 0 && [element("h3", {}, title), element("ul", {}, lines.flat())];
const line = (...text) => element("li", {}, ...text);
const note = (text) => element("div", { class: "note" }, text);

function nodesText(nodes) {
  return nodes.length > 6 ? `${nodes.slice(0, 5).join(", ")} and ${nodes.length - 5} more` : nodes.join(", ");
}

function reasons(title, all = {}) {
  return part(title, Object.entries(all).map(([why, nodes]) => line(why, note(nodesText(nodes)))));
}

function fixLine(reported) {
  const fix = reported.fix ?? "";
  return fix && element("div", {}, "Fix: ", fix.startsWith("kubectl ") ? element("code", {}, fix) : fix);
}

function reportedLine(by) {
  const where = by.protocol === "bgp" ? `BGP to ${by.peers.join(", ") || "no router"}`
    : by.interfaces.length ? `layer 2 on ${by.interfaces.join(", ")}` : "layer 2 on all interfaces";
  const down = by.peersDown?.length ? `, session down: ${by.peersDown.join(", ")}` : "";
  return line(`${by.node}: ${where}${down} (${probeText(by.probe)})`, note(`since ${new Date(by.since).toLocaleString("en-GB")}`));
}

function body(key, why) {
  if (!why) return [element("p", {}, "This Service is not there any more, or MetalLB does not serve it.")];
  const { addresses, pool, reason, reported, bgp = [], events = [] } = why;
  const announced = reported?.announcedBy ?? [];
  return [
    element("p", {}, addresses.length ? `${addresses.join(", ")}${pool ? ` from pool ${pool}` : ""}` : "no address"),
    reason && element("p", { class: "problem" }, reason),
    reported?.why && element("div", { class: "problem" }, `Not announced: ${reported.why}`, fixLine(reported)),
    reported?.duplicateOwners && element("div", { class: "problem" }, `Split brain: ${reported.duplicateOwners}`),
    part("Announced by", announced.slice(0, 8).map(reportedLine),
      announced.length > 8 ? [line(`and ${announced.length - 8} more nodes`)] : []),
    part("Failed nodes", (reported?.nodeProblems ?? []).map((problem) => line(problem.message))),
    part("Routes", bgp.map((route) => line(`${route.prefix} to ${route.peer}`,
      note([route.localPref ? `localPref ${route.localPref}` : "", ...route.communities, `from ${nodesText(route.nodes)}`].filter(Boolean).join(", "))))),
    reasons("Layer 2: why not on other nodes", why.layer2Reasons),
    reasons("BGP: why not on other nodes", why.bgpReasons),
    part("Last events", events.map((event) => line(element("span", { class: event.type === "Warning" ? "note bad" : "note" },
      `${new Date(event.at).toLocaleTimeString("en-GB")} ${event.reason}`), element("div", {}, event.message)))),
  ].flat().filter(Boolean);
}

async function explain(key) {
  const answer = await fetch(`why?${encodeURIComponent(key)}`);
  const why = await answer.json();
  if (shown !== key) return;
  const [namespace, name] = key.split("/");
  byId("details").replaceChildren(
    element("h2", {}, element("span", {}, element("span", { class: "note" }, `${namespace}/`), name),
      element("button", { class: "close", type: "button", "aria-label": "Close", onclick: close }, "×")),
    ...body(key, why));
}

export function open(key) {
  if (!isOpen()) before = document.activeElement;
  shown = key;
  asked = "";
  const panel = byId("details");
  panel.replaceChildren(element("h2", {}, key));
  panel.hidden = false;
  panel.focus();
  for (const old of document.querySelectorAll(".chosen")) old.classList.remove("chosen");
  document.querySelector(`.service[data-key="${CSS.escape(key)}"]`)?.classList.add("chosen");
  explain(key).catch(() => {}); // the notice tells that the command is gone
}

// Explain it again when it has changed.
export function refresh(state) {
  const now = shown && JSON.stringify(state.services.get(shown) ?? null);
  if (!now || now === asked) return;
  if (asked) explain(shown).catch(() => {});
  asked = now;
}

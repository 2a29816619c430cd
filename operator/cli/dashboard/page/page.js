// SPDX-License-Identifier: Apache-2.0
// Receives the cluster status as server-sent events and renders it on every change.
import { byId, count, element, findingRows, patch, timeText } from "./dom.js";
import { bestMatch, draw, drawLinks, isBroken, nextService } from "./topology.js";
import { drawDetails, reload } from "./details.js";
import { drawMoves } from "./moves.js";

const AGE_MAX_MS = 12000; // the Lease's poll interval, plus the time that model/watch.c allows for a reply
const emptyStatus = () => ({ services: new Map(), findings: [], nodes: [], peers: [], pools: [], unread: {}, ageMs: 0, known: false });
let status = emptyStatus(); // see dashboard.c
let currentAt = null; // when the status was last known to be current, by this browser's clock
let disconnected = false, staleTimer;
let query = "";
let selected = null; // "namespace/name" of the Service in the panel
let previousFocus = null; // restored when the panel closes

const keyOf = (service) => `${service.namespace}/${service.name}`;
const findingsOf = (severity) => status.findings.filter((finding) => finding.severity === severity);

// The first message of a connection is the full status; later messages are deltas.
function applyUpdate(update, isFull) {
  const { services = [], deleted = [], ...rest } = update;
  if (isFull) status = emptyStatus();
  for (const key of deleted) status.services.delete(key);
  for (const service of services) status.services.set(keyOf(service), { ...service, key: keyOf(service) });
  Object.assign(status, rest);
  status.known ||= "services" in update;
  currentAt = status.known && status.ageMs !== null ? Date.now() - status.ageMs : null;
}

// Returns why the status is not current, or null.
function staleReason() {
  if (disconnected) return "Disconnected from kubectl metallb dashboard. If it was restarted, open the new URL that it printed.";
  if (status.problem) return `Retrying: ${status.problem}`;
  if (status.known && (currentAt === null || Date.now() - currentAt >= AGE_MAX_MS))
    return "No update from kubectl metallb dashboard. Check that it is running and reaches the API server.";
  return null;
}

function drawFacts() {
  const { speakers, leader, version, server, known } = status;
  const expired = findingsOf("bad").some((finding) => finding.check === "leader");
  const facts = [
    ["Cluster", server?.replace(/^https?:\/\//, "")],
    ["Speakers", known && (speakers ? `${speakers.ready} of ${speakers.total} Ready` : status.allocationOnly ? "disabled" : "unknown")],
    ["Leader", known && (leader === null ? "unknown" : leader && expired ? "Lease expired" : leader || "none")],
    ["Version", version],
  ];
  patch(byId("facts"), facts.filter(([, value]) => value)
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", { title: value }, value))));
}

function drawProblems(now) {
  const names = { bad: "problem", warning: "warning", waiting: "pending change", unknown: "incomplete check" };
  // Without the API server, every check lacks data for the reason in the notice.
  const findings = status.findings.filter((finding) => !status.problem || finding.severity !== "unknown" || finding.check === "permissions");
  const counts = Object.entries(names).map(([severity, name]) => [findings.filter((finding) => finding.severity === severity).length, name])
    .filter(([n]) => n > 0);
  // Findings merge and come and go during an outage, so the Services have their own counts.
  const services = [[isBroken, "broken"], [(service) => service.hasWarning, "at risk"]]
    .map(([test, state]) => [[...status.services.values()].filter(test).length, state]).filter(([n]) => n > 0);
  const summary = [counts.map(([n, name]) => count(n, name)).join(", "), ...services.map(([n, state]) => `${count(n, "Service")} ${state}`)]
    .filter(Boolean).join("; ");
  byId("problems").hidden = counts.length === 0;
  byId("problems-count").hidden = !summary;
  patch(byId("problems-count"), summary);
  patch(byId("problems"), findingRows(findings, now));
}

function render() {
  const stale = staleReason();
  // The ages of stale data stand still.
  const state = { ...status, query, selected, stale, now: stale && currentAt ? currentAt : Date.now() };
  document.title = titleText();
  document.body.classList.toggle("stale", stale !== null);
  byId("notice").hidden = stale === null;
  patch(byId("notice"), stale && `Not up to date${currentAt ? ` since ${timeText(currentAt)}` : ""}. ${stale}`);
  byId("loading").hidden = status.known || stale !== null;
  byId("topology").hidden = !status.known;
  drawFacts();
  drawProblems(state.now);
  draw(state, { onService: select, onQuery: search });
  drawMoves(state, select);
  drawDetails(state, () => select(null));
}

function titleText() {
  if (staleReason()) return "(not up to date) metallb-c";
  if (!status.known) return "(loading) metallb-c";
  const marks = [findingsOf("bad").length || [...status.services.values()].filter(isBroken).length, findingsOf("unknown").length > 0 && "incomplete"].filter(Boolean);
  return marks.length > 0 ? `(${marks.join(", ")}) metallb-c` : "metallb-c";
}

let renderPending = false;
function scheduleRender() {
  document.title = titleText(); // A background tab gets no animation frames.
  if (renderPending) return;
  renderPending = true;
  requestAnimationFrame(() => {
    renderPending = false;
    render();
  });
}

function search(text) {
  byId("search").value = query = text;
  if (text) byId("legend").scrollIntoView({ block: "nearest" });
  scheduleRender();
}

// Opens the panel for a Service, or closes it for null.
function select(key) {
  if (selected === null) previousFocus = document.activeElement;
  selected = key;
  byId("details").hidden = key === null;
  (key === null ? previousFocus : byId("details"))?.focus({ preventScroll: true });
  reload(key, scheduleRender);
  render();
}

function listen() {
  const events = new EventSource("events");
  let first = true;
  events.onopen = () => {
    first = true;
  };
  events.onmessage = (event) => {
    const update = JSON.parse(event.data), hasChanges = first || Object.keys(update).some((member) => member !== "ageMs");
    applyUpdate(update, first);
    first = disconnected = false;
    clearTimeout(staleTimer);
    if (!staleReason() && status.known) staleTimer = setTimeout(scheduleRender, currentAt + AGE_MAX_MS - Date.now() + 100);
    if (hasChanges || document.title !== titleText()) scheduleRender();
    // The explanation also depends on objects that the status omits, such as Events and advertisements.
    reload(selected, scheduleRender);
  };
  events.onerror = () => {
    disconnected = true;
    scheduleRender();
  };
}

function onKey(event) {
  const typing = event.target === byId("search");
  if (event.key === "/" && !typing) {
    event.preventDefault();
    byId("search").select();
  } else if (event.key === "Escape") {
    if (selected !== null) select(null);
    else search("");
    byId("search").blur();
  } else if ((event.key === "ArrowRight" || event.key === "ArrowLeft") && !typing) {
    nextService(event.key === "ArrowRight" ? 1 : -1);
  } else if (event.key === "Enter" && typing) {
    event.preventDefault();
    render();
    bestMatch(query)?.focus();
    bestMatch(query)?.click();
  }
}

function chooseTheme() {
  const dark = matchMedia("(prefers-color-scheme: dark)");
  let chosen = null;
  const apply = () => {
    document.documentElement.dataset.theme = chosen ?? (dark.matches ? "dark" : "light");
  };
  dark.addEventListener("change", apply);
  byId("theme").addEventListener("click", () => {
    chosen = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
    apply();
  });
  apply();
}

chooseTheme();
document.addEventListener("keydown", onKey);
byId("search").addEventListener("input", (event) => search(event.target.value));
new ResizeObserver(() => drawLinks()).observe(byId("topology"));
setInterval(scheduleRender, 10000); // refreshes the displayed ages
scheduleRender();
listen();

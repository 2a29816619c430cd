// SPDX-License-Identifier: Apache-2.0
// Receives the cluster status as server-sent events and renders it on every change.
import { byId, count, element, findingRows } from "./dom.js";
import { draw, drawLinks, nextService } from "./topology.js";
import { close, isOpen, open, refresh } from "./details.js";
import { drawMoves } from "./moves.js";

const state = { services: new Map(), findings: [], query: "", known: false };
const keyOf = (service) => `${service.namespace}/${service.name}`;
const findingsOf = (severity) => state.findings.filter((finding) => finding.severity === severity);

// The first message of a connection is the full status; later messages are deltas.
function applyUpdate(update, isFull) {
  const { services = [], deleted = [], ...rest } = update;
  if (isFull) state.services.clear();
  for (const key of deleted) state.services.delete(key);
  for (const service of services) state.services.set(keyOf(service), { ...service, key: keyOf(service) });
  Object.assign(state, rest);
  state.known = state.known || "services" in update;
}

function drawFacts() {
  const { speakers, leader, version, server } = state;
  const facts = [
    ["Cluster", server?.replace(/^https?:\/\//, "")],
    ["Speakers", state.known && (speakers ? `${speakers.ready} of ${speakers.total} Ready` : state.allocationOnly ? "disabled" : "unknown")],
    ["Leader", state.known && (leader === null ? "unknown" : leader || "none")],
    ["Version", version],
  ];
  byId("facts").replaceChildren(...facts.filter(([, value]) => value)
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", { title: value }, value))));
}

function drawProblems() {
  const names = { bad: "problem", warning: "warning", waiting: "pending change" }, notChecked = findingsOf("unknown");
  const counts = Object.entries(names).filter(([severity]) => findingsOf(severity).length > 0);
  byId("problems").hidden = byId("problems-count").hidden = counts.length === 0;
  // One finding of any severity can put many Services at risk.
  const atRisk = [...state.services.values()].filter((service) => service.hasWarning).length;
  byId("problems-count").textContent = counts.map(([severity, name]) => count(findingsOf(severity).length, name)).join(", ") +
    (atRisk > 0 ? `; ${count(atRisk, "Service")} at risk` : "");
  byId("problems").replaceChildren(...findingRows(state.findings));
  const lines = [
    state.disconnected && "Disconnected from kubectl metallb dashboard. Showing the last known state.",
    state.problem && `Not up to date, retrying: ${state.problem}`,
    state.known && !state.problem && notChecked.length > 0 && `${notChecked[0].check}: ${notChecked[0].message}`,
  ].filter(Boolean);
  byId("notice").hidden = lines.length === 0;
  byId("notice").textContent = lines[0] ?? "";
}

let renderPending = false;
function scheduleRender() {
  if (renderPending) return;
  renderPending = true;
  requestAnimationFrame(() => {
    renderPending = false;
    byId("loading").hidden = state.known || state.disconnected === true;
    byId("topology").hidden = !state.known;
    drawFacts();
    drawProblems();
    draw(state, { onService: open, onQuery: search });
    drawMoves(state, open);
    refresh(state);
    document.title = findingsOf("bad").length ? `(${findingsOf("bad").length}) metallb-c` : "metallb-c";
  });
}

function search(text) {
  byId("search").value = text;
  state.query = text;
  scheduleRender();
}

function listen() {
  const events = new EventSource("events");
  let first = true;
  events.onopen = () => {
    first = true;
    state.disconnected = false;
  };
  events.onmessage = (event) => {
    applyUpdate(JSON.parse(event.data), first);
    first = false;
    scheduleRender();
  };
  events.onerror = () => {
    state.disconnected = true;
    scheduleRender();
  };
}

function onKey(event) {
  const typing = event.target === byId("search");
  if (event.key === "/" && !typing) {
    event.preventDefault();
    byId("search").select();
  } else if (event.key === "Escape") {
    if (isOpen()) close();
    else search("");
  } else if ((event.key === "ArrowRight" || event.key === "ArrowLeft") && !typing) {
    nextService(event.key === "ArrowRight" ? 1 : -1);
  } else if (event.key === "Enter" && typing) {
    nextService(1);
  }
}

function chooseTheme() {
  const dark = matchMedia("(prefers-color-scheme: dark)");
  let selected = null;
  const apply = () => {
    document.documentElement.dataset.theme = selected ?? (dark.matches ? "dark" : "light");
  };
  dark.addEventListener("change", apply);
  byId("theme").addEventListener("click", () => {
    selected = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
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

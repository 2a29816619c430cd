// What the command sends, kept as `state`, and drawn again when it changes.
import { age, byId, count, element } from "./dom.js";
import { draw, drawLinks, nextService } from "./picture.js";
import { close, isOpen, open, refresh } from "./details.js";
import { drawMoves } from "./moves.js";

const state = { services: new Map(), query: "", known: false };
const keyOf = (service) => `${service.namespace}/${service.name}`;

// The whole at first, then only what differs.
function take(news, whole) {
  const { services = [], gone = [], ...rest } = news;
  if (whole) state.services.clear();
  for (const key of gone) state.services.delete(key);
  for (const service of services) state.services.set(keyOf(service), { ...service, key: keyOf(service) });
  Object.assign(state, rest);
  state.known = state.known || "services" in news;
}

function drawFacts() {
  const { speakers, leader, version, server } = state;
  const facts = [
    ["Cluster", server?.replace(/^https?:\/\//, "")],
    ["Speakers", speakers ? `${speakers.ready} of ${speakers.total} Ready` : "not known"],
    ["Leader", leader === null ? "not known" : leader || "none"],
    ["Version", version],
  ];
  byId("facts").replaceChildren(...facts.filter(([, value]) => value)
    .map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", { title: value }, value))));
}

function drawProblems() {
  const problems = state.problems ?? [], warnings = state.warnings ?? [], unread = state.notChecked ?? [];
  const fix = (text) => text && element("div", {}, "Fix: ", text.startsWith("kubectl ") ? element("code", {}, text) : text);
  const duration = (one) => (one.since ? ` (for ${age(one.since, Date.now())})` : "");
  const rows = (list, style) => list.map((one) => element("div", { class: style }, one.message, duration(one), fix(one.fix)));
  const groups = [[problems, "problem", "problem"], [warnings, "warning", "problem warning"], [state.history ?? [], "past problem", "problem past"]]
    .filter(([list]) => list.length > 0);
  byId("problems").hidden = byId("problems-count").hidden = groups.length === 0;
  byId("problems-count").textContent = groups.map(([list, name]) => count(list.length, name)).join(", ");
  byId("problems").replaceChildren(...groups.flatMap(([list, , style]) => rows(list, style)));
  const lines = [
    state.lost && "The command has ended, or its connection is lost. This is what it showed last.",
    state.problem && `Not up to date, trying again: ${state.problem}`,
    !state.known && !state.lost && "Reading the cluster …",
    state.known && !state.problem && unread.length > 0 && `${unread[0].check}: ${unread[0].message}`,
  ].filter(Boolean);
  byId("notice").hidden = lines.length === 0;
  byId("notice").textContent = lines[0] ?? "";
}

let planned = false;
function plan() {
  if (planned) return;
  planned = true;
  requestAnimationFrame(() => {
    planned = false;
    drawFacts();
    drawProblems();
    draw(state, { onService: open, onQuery: search });
    drawMoves(state, open);
    refresh(state);
    document.title = state.problems?.length ? `(${state.problems.length}) MetalLB` : "MetalLB";
  });
}

function search(text) {
  byId("search").value = text;
  state.query = text;
  plan();
}

function listen() {
  const events = new EventSource("events");
  let first = true;
  events.onopen = () => {
    first = true;
    state.lost = false;
  };
  events.onmessage = (event) => {
    take(JSON.parse(event.data), first);
    first = false;
    plan();
  };
  events.onerror = () => {
    state.lost = true;
    plan();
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
new ResizeObserver(() => drawLinks()).observe(byId("picture"));
setInterval(plan, 10000); // ages
plan();
listen();

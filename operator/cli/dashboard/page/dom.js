// SPDX-License-Identifier: Apache-2.0
// DOM helpers. Strings are inserted as text nodes, so cluster data is never parsed as HTML.

const isPresent = (value) => value !== undefined && value !== null && value !== false;
const nodesOf = (children) => children.flat(Infinity).filter(isPresent).map((child) => (child instanceof Node ? child : new Text(child)));

function setAttribute(node, name, value) {
  if (name === "style") node.style.cssText = value; // The Content-Security-Policy forbids setting the attribute.
  else node.setAttribute(name, value);
}

export function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (!isPresent(value)) continue;
    if (name.startsWith("on")) created.addEventListener(name.slice(2), value);
    else setAttribute(created, name, value);
  }
  created.append(...nodesOf(children));
  return created;
}

export const byId = (id) => document.getElementById(id);

const keyOf = (node) => node.dataset?.key ?? node.nodeName;

function patchNode(node, model) {
  if (node.nodeType === Node.TEXT_NODE) {
    if (node.data !== model.data) node.data = model.data;
    return;
  }
  for (const name of node.getAttributeNames()) if (!model.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of model.attributes) if (node.getAttribute(name) !== value) setAttribute(node, name, value);
  patch(node, [...model.childNodes]);
}

// Makes the container's children equal to `children`, and changes only what differs, which preserves focus, selected
// text and running animations. A child is matched by its data-key, or else by its tag and order. It keeps its listeners.
export function patch(container, ...children) {
  const unmatched = new Map();
  for (const node of [...container.childNodes].reverse()) {
    if (!unmatched.has(keyOf(node))) unmatched.set(keyOf(node), []);
    unmatched.get(keyOf(node)).push(node);
  }
  const wanted = nodesOf(children).map((model) => {
    const node = unmatched.get(keyOf(model))?.pop();
    if (node) patchNode(node, model);
    return node ?? model;
  });
  for (const node of [...unmatched.values()].flat()) node.remove();
  let at = container.firstChild;
  for (const node of wanted) {
    if (node === at) at = at.nextSibling;
    else container.insertBefore(node, at);
  }
}

// Returns the time of day, with the date unless that is today.
export function timeText(time) {
  const date = new Date(time);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString("en-GB") : date.toLocaleString("en-GB");
}

export function age(since, now) {
  const seconds = Math.max(0, (now - Date.parse(since)) / 1000);
  if (Number.isNaN(seconds)) return "";
  for (const [each, below, unit] of [[1, 120, "s"], [60, 7200, "m"], [3600, 172800, "h"]])
    if (seconds < below) return `${Math.floor(seconds / each)}${unit}`;
  return `${Math.floor(seconds / 86400)}d`;
}

// Describes the result of the peers' checks of a node against the canary.
export const checksText = (checks) => `node checks ${checks ?? "unavailable"}`;

export const note = (text, style = "") => element("div", { class: `note ${style}`.trim() }, text);

// Returns a note if one of the resources (labels of model/facts.c) could not be read, or else false.
export function unreadNote(state, subject, ...resources) {
  const unread = resources.find((resource) => state.unread[resource]);
  return unread !== undefined && element("div", { class: "note warn", title: state.unread[unread] }, `${subject} could not be read.`);
}

export const count = (n, one, many = `${one}s`) => `${n.toLocaleString("en")} ${n === 1 ? one : many}`;

export const listText = (names) => (names.length > 6 ? `${names.slice(0, 5).join(", ")} and ${names.length - 5} more` : names.join(", "));

const FINDING_STYLES = { bad: "problem", warning: "problem warning", waiting: "problem waiting", unknown: "problem unknown" };

// Returns the lines of a finding's remedy. Their style sets them apart from any text in the message.
function remedy({ fix, command }) {
  const line = (label, content) => element("div", { class: "remedy" }, element("b", {}, `${label}: `), content);
  const hasText = fix !== command;
  return [hasText && line("Fix", fix), command && line(hasText ? "Run" : "Fix", element("code", {}, command))];
}

// Returns a row for each finding that the page shows, worst first.
export function findingRows(findings, now) {
  return Object.entries(FINDING_STYLES).flatMap(([severity, style]) => findings.filter((finding) => finding.severity === severity)
    .map((finding) => element("div", { class: style, "data-key": `${finding.check}\n${finding.fix}\n${finding.command}` }, finding.message,
      finding.since ? ` (detected ${age(finding.since, now)} ago)` : "", remedy(finding))));
}

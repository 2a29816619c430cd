// SPDX-License-Identifier: Apache-2.0
// DOM helpers. Strings are inserted as text nodes, so cluster data is never parsed as HTML.

export function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) created.addEventListener(name.slice(2), value);
    else created.setAttribute(name, value === true ? "" : value);
  }
  created.append(...children.flat().filter((child) => child !== null && child !== undefined && child !== false));
  return created;
}

export const byId = (id) => document.getElementById(id);

// Updates the container to have one child per item. Elements are reused by key,
// which preserves focus and running animations.
export function reconcile(container, items, keyOf, create, update) {
  const old = new Map([...container.children].map((child) => [child.dataset.key, child]));
  let at = container.firstElementChild;
  for (const item of items) {
    const key = keyOf(item);
    let child = old.get(key);
    if (child) {
      old.delete(key);
    } else {
      child = create(item);
      child.dataset.key = key;
    }
    update(child, item);
    if (child === at) at = at.nextElementSibling;
    else container.insertBefore(child, at);
  }
  for (const child of old.values()) child.remove();
}

export function age(since, now) {
  const seconds = Math.max(0, (now - Date.parse(since)) / 1000);
  if (Number.isNaN(seconds)) return "";
  for (const [each, below, unit] of [[1, 120, "s"], [60, 7200, "m"], [3600, 172800, "h"]])
    if (seconds < below) return `${Math.floor(seconds / each)}${unit}`;
  return `${Math.floor(seconds / 86400)}d`;
}

// Describes the result of the peers' checks of a node against the canary.
export const checksText = (checks) => (["passing", "failing"].includes(checks) ? `checks ${checks}` : "not checked");

export const count = (n, one, many = `${one}s`) => `${n.toLocaleString("en")} ${n === 1 ? one : many}`;

const FINDING_STYLES = { bad: "problem", warning: "problem warning", waiting: "problem waiting" };

// Returns the lines of a finding's remedy. Their style sets them apart from any text in the message.
function remedy({ fix, command }) {
  const line = (label, content) => element("div", { class: "remedy" }, element("b", {}, `${label}: `), content);
  const hasText = fix !== command;
  return [hasText && line("Fix", fix), command && line(hasText ? "Run" : "Fix", element("code", {}, command))];
}

// Returns a row for each finding that the page shows, worst first.
export function findingRows(findings) {
  return Object.entries(FINDING_STYLES).flatMap(([severity, style]) => findings.filter((finding) => finding.severity === severity)
    .map((finding) => element("div", { class: style }, finding.message,
      finding.since ? ` (detected ${age(finding.since, Date.now())} ago)` : "", remedy(finding))));
}

// SPDX-License-Identifier: Apache-2.0
// The timeline of owner changes and BGP session transitions, newest first.
import { byId, element, patch, timeText, unreadNote } from "./dom.js";

const isSession = (move) => move.peer !== undefined;
const nameOf = (move) => (isSession(move) ? `BGPPeer ${move.peer}` : `${move.namespace}/${move.name}`);

function describe(move) {
  if (isSession(move)) return `session ${move.up ? "up" : "down"} on ${move.node}`;
  return move.from ? `${move.from} → ${move.to}` : `announced by ${move.to}`;
}

const keyOf = (move) => `${move.at} ${nameOf(move)} ${describe(move)}`;
let initial = null; // the keys of the first list of moves, which is not highlighted

function moveLine(move, onService) {
  const bad = isSession(move) && !move.up;
  const name = isSession(move) ? element("span", {}, nameOf(move)) : element("button", { type: "button", onclick: () => onService(nameOf(move)) },
    element("span", { class: "ns" }, `${move.namespace}/`), element("span", { class: "name" }, move.name));
  return element("li", { class: initial.has(keyOf(move)) ? null : "new", "data-key": keyOf(move) },
    element("time", { datetime: move.at }, timeText(move.at)),
    name,
    element("span", { class: bad ? "bad" : null }, describe(move)),
    element("span", { class: "why" }, move.why));
}

export function drawMoves(state, onService) {
  const moves = [...(state.moves ?? [])].reverse();
  const unread = unreadNote(state, "Moves", "services", "service-events") || unreadNote(state, "Session changes", "events");
  if (state.moves) initial ??= new Set(moves.map(keyOf));
  byId("moves").hidden = moves.length === 0;
  byId("timeline").hidden = moves.length === 0 && !unread;
  patch(byId("moves-unread"), unread);
  patch(byId("moves"), moves.map((move) => moveLine(move, onService)));
}

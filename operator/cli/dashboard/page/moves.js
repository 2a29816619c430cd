// SPDX-License-Identifier: Apache-2.0
// The timeline of owner changes and BGP session transitions, newest first.
import { byId, element, patch, timeText, unreadNote } from "./dom.js";
import { filterOf, wordsOf } from "./topology.js";

const isSession = (move) => move.peer !== undefined;
const nameOf = (move) => (isSession(move) ? `BGPPeer ${move.peer}` : `${move.namespace}/${move.name}`);

function describe(move) {
  if (isSession(move)) return `session ${move.up ? "up" : "down"} on ${move.node}`;
  return `${move.from} → ${move.to}`;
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

// A word of the search matches the entry's name or one of its nodes, or else the entry's Service.
function matches(move, word, state) {
  const nodes = [move.node, move.from, move.to].filter(Boolean).map((node) => node.toLowerCase()), service = state.services.get(nameOf(move));
  if (word.startsWith("node:")) return nodes.includes(word.slice(5));
  return [nameOf(move).toLowerCase(), ...nodes].some((text) => text.includes(word)) || (service !== undefined && filterOf(word)(service));
}

export function drawMoves(state, onService) {
  const moves = (state.moves ?? []).filter((move) => wordsOf(state.query).every((word) => matches(move, word, state))).reverse();
  const unread = unreadNote(state, "Moves", "services", "service-events") || unreadNote(state, "Session changes", "events");
  if (state.moves) initial ??= new Set(state.moves.map(keyOf));
  byId("moves").hidden = moves.length === 0;
  byId("timeline").hidden = moves.length === 0 && !unread;
  patch(byId("moves-unread"), unread);
  patch(byId("moves"), moves.map((move) => moveLine(move, onService)));
}

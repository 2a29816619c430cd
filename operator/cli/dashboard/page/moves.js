// SPDX-License-Identifier: Apache-2.0
// The timeline of owner changes and BGP session transitions, newest first.
import { byId, element, reconcile } from "./dom.js";

const isSession = (move) => move.peer !== undefined;
const nameOf = (move) => (isSession(move) ? `BGPPeer ${move.peer}` : `${move.namespace}/${move.name}`);

function describe(move) {
  if (isSession(move)) return `session ${move.up ? "up" : "down"} on ${move.node}`;
  if (!move.to) return `${move.from} → no node`;
  return `${move.from} → ${move.to}`.trim();
}

function create(move, known, onService) {
  const at = new Date(move.at), bad = isSession(move) ? !move.up : !move.to;
  const name = isSession(move) ? element("span", {}, nameOf(move))
    : element("button", { type: "button", onclick: () => onService(nameOf(move)) }, nameOf(move));
  return element("li", { class: known ? "new" : null },
    element("time", { datetime: move.at, title: at.toLocaleString() }, at.toLocaleTimeString("en-GB")),
    name,
    element("span", { class: bad ? "bad" : null }, describe(move)),
    element("span", { class: "why", title: move.why }, move.why));
}

// The speaker's Event with the reason arrives shortly after the move.
function updateReason(line, move) {
  const why = line.lastElementChild;
  if (why.textContent !== move.why) why.textContent = why.title = move.why;
}

let known = false;
export function drawMoves(state, onService) {
  const moves = [...(state.moves ?? [])].reverse();
  byId("timeline").hidden = moves.length === 0;
  reconcile(byId("moves"), moves, (move) => `${move.at} ${nameOf(move)} ${describe(move)}`, (move) => create(move, known, onService), updateReason);
  known = known || state.known;
}

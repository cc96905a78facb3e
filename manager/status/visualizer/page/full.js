// What only a viewer with full access gets: the responses of the API to GET /stacks and GET /status. They are
// fetched again when the stream shows a change that can affect them. Other viewers get status 204.
import { isPlacement } from './choice.js';
import { request } from './stream.js';

/** @typedef {{Service?: string, Text?: string, Output?: string}} Failure */
/** @typedef {{Number: number, Time: string, Author?: string, Commit?: string}} Revision */
/** @typedef {{Name: string, State: string, Revision: number, Modified: string[], Failure?: Failure, Revisions: Revision[]}} Stack */
/** @typedef {{Name: string, Survives: boolean, Unwritten: string[], SavedAt?: string, Unsaved: number,
 *   Causes: {Kind: string, Text: string, Command?: string}[]}} Survival */
/** @typedef {{Type: string, Name: string, Hostname?: string, Services: string[], Content: string, SavedAt?: string,
 *   Unchanged?: boolean}} Place */
/** @typedef {import('./scene.js').Scene} Scene */

const PAUSE_MS = 2000;
const PAUSE_FACTOR = 20; // the responses cost more in a large cluster, so they are fetched less often there
const OLDEST_MS = 60000; // for changes that the stream does not show

/** @type {{stacks: Stack[], survival: Survival[], places: Place[]} | undefined} */
let known;
let isRefused = false;
let fetchedFor = '';
let restUntil = 0;
let outdatedAt = 0;
let redraw = () => {};

export const isGranted = () => !!known;
/** Nothing of it is known for a past time, or without a connection.
 * @param {Scene} scene */
export const at = scene => scene.model.moment || scene.blind ? undefined : known;

/** @param {string} path */
async function get(path) {
  const answer = await request(path);
  isRefused = answer.status === 204;
  if (answer.status !== 200) throw new Error(`status ${answer.status}`);
  return answer.json();
}

async function load() {
  const began = performance.now();
  restUntil = Infinity;
  try {
    const stacks = await get('stacks'), status = await get('status');
    known = { stacks, survival: status.Stacks.Survival || [], places: status.Data.Items };
  } catch {
    known = undefined;
    fetchedFor = '';
  }
  const now = performance.now();
  restUntil = now + Math.max(PAUSE_MS, known ? (now - began) * PAUSE_FACTOR : 0);
  outdatedAt = now + OLDEST_MS;
  redraw();
}

/** @param {Scene} scene */
export function refresh({ model, blind }) {
  const now = performance.now();
  if (isRefused || model.moment || blind || now < restUntil || (known && isPlacement())) return;
  const inputs = JSON.stringify([model.leader, [...model.stacks.values()],
    [...model.nodes.values()].map(n => [n.state, n.role, n.availability, n.backups]),
    [...model.services.values()].map(s => [s.health, s.wanted, s.specs, s.volumes])]);
  if (inputs === fetchedFor && now < outdatedAt) return;
  fetchedFor = inputs;
  load();
}

/** @param {() => void} draw called when the responses have arrived */
export function start(draw) {
  redraw = draw;
}

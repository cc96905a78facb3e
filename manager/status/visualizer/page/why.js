// The part of the page that shows what "swarm service why" prints. The report is not part
// of the event stream: it is fetched while it is shown.
import { glyph, h } from './dom.js';
import { groups } from './scene.js';
import { request } from './stream.js';
import { withTimeLeft } from './volumes.js';
import { cause, dotted, duration, order, plain, plural, time } from './words.js';

/** @typedef {{End: string, ExitCode: number, Output?: string}} Probe */
/** @typedef {{ID: string, Name: string, Hostname?: string, State: string, Timestamp: string, Reason: string,
 *   Similar: number, StartAfter?: string, ExitCode?: number, Output?: string, Probe?: Probe}} TaskReport */
/** @typedef {{Hostname: string, Tasks: number, Refusals: {Filter: string, Reason: string}[]}} NodeReport */
/** @typedef {{Notes: string[], Tasks: TaskReport[], OmittedTasks: number, PendingTask: string, Nodes: NodeReport[],
 *   TotalNodes: number, AcceptingNodes: number}} Report */
/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./model.js').Model} Model */

const REFRESH_MS = 2000;
const PAUSE_FACTOR = 20; // a report costs more in a large cluster, so it is fetched less often there
const UNUSED_MS = 3000; // then a report is forgotten
const NAMES_MAX = 8;

/** @typedef {{service: number, dueAt: number, usedAt: number, report?: Report, failed?: boolean}} Held */
/** @type {Map<number, Held>} by service */
const reports = new Map();
let redraw = () => {};

/** @param {() => void} draw called when a report has arrived */
export function start(draw) {
  redraw = draw;
}

/** @param {Held} into */
async function load(into) {
  const began = performance.now();
  into.dueAt = Infinity;
  try {
    const answer = await request(`why.json?service=${into.service}`);
    into.report = answer.ok ? await answer.json() : undefined;
  } catch {
    into.report = undefined;
  }
  into.failed = !into.report;
  const now = performance.now();
  into.dueAt = now + Math.max(REFRESH_MS, into.failed ? 0 : (now - began) * PAUSE_FACTOR);
  redraw();
}

/** @param {string} label @param {string | undefined} text */
export const lines = (label, text = '') => plain(text) && h('pre', { tabindex: 0, role: 'group', 'aria-label': label }, plain(text));

/** @param {Model} model @param {TaskReport} t @param {string | undefined} shownOutput is in the panel already */
function task(model, t, shownOutput) {
  const failed = t.State === 'failed' || t.State === 'rejected', reason = withTimeLeft(model, cause({ error: t.Reason }));
  const exit = t.ExitCode !== undefined && !reason.startsWith('exit ') && `exit ${t.ExitCode}`;
  const lost = t.Reason === 'its node is down', pending = t.State === 'pending' || t.State === 'new';
  return h('li', { key: t.ID }, glyph(failed ? 'failed' : lost ? 'lost' : pending ? 'pending' : 'starting'),
    h('span', '', `${t.Name} ${lost ? 'was ' : ''}${t.State}${t.Hostname ? ` on ${t.Hostname}` : ''}`),
    h('span', 'age', time(Date.parse(t.Timestamp))),
    h('span', failed ? 'more bad' : 'more', dotted(reason, exit,
      t.StartAfter && `starts in ${duration(Date.parse(t.StartAfter) - model.clock())}`,
      t.Similar && `${t.Similar} more like it`)),
    t.Probe && h('span', 'more', `Last health probe at ${time(Date.parse(t.Probe.End))}: exit ${t.Probe.ExitCode}`),
    lines('Output of the health probe', t.Probe?.Output),
    t.Output !== shownOutput && lines('Last lines', t.Output));
}

/** @param {NodeReport[]} alike nodes with the same refusals */
function nodes(alike) {
  const names = alike.map(n => n.Hostname).sort(order.compare), { Refusals } = alike[0];
  const rest = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  return h('li', '', glyph(Refusals.length ? 'failed' : 'running'), h('span', '', names.slice(0, NAMES_MAX).join(', ') + rest),
    h('span', 'age', Refusals.length ? 'refused' : 'fits'),
    ...Refusals.map(r => h('span', 'more', h('b', '', r.Filter), `: ${r.Reason}`)));
}

/** Returns the last report on a service, and fetches another if that is due.
 * @param {number} service */
function heldFor(service) {
  const now = performance.now();
  for (const [key, old] of reports) if (now - old.usedAt > UNUSED_MS) reports.delete(key);
  const held = reports.get(service) || { service, dueAt: 0, usedAt: 0 };
  reports.set(service, held);
  held.usedAt = now;
  if (now >= held.dueAt) load(held);
  return held;
}

/** Returns the most telling part of the report: the task with output or a probe, and the nodes that refuse a pending one.
 * @param {Model} model @param {number} service @returns {Child} */
export function brief(model, service) {
  const r = model.moment ? undefined : heldFor(service).report;
  if (!r) return undefined;
  const pending = r.PendingTask && r.Tasks.find(t => t.State === 'pending');
  const first = pending || r.Tasks.find(t => t.Output || t.Probe) || r.Tasks.find(t => t.State === 'failed') || r.Tasks[0];
  const refusing = pending ? [...groups(r.Nodes.filter(n => n.Refusals.length), n => JSON.stringify(n.Refusals)).values()] : [];
  return h('ul', 'rows reasons', first && task(model, first, undefined), ...refusing.slice(0, 3).map(nodes));
}

/** Returns the section of the details panel. Past states have no report.
 * @param {Model} model @param {number} service @param {string | undefined} shownOutput @returns {Child} */
export function section(model, service, shownOutput) {
  if (model.moment) return undefined;
  const held = heldFor(service), r = held.report;
  if (!r) return held.failed && h('p', 'hint', 'The manager did not answer the request for reasons.');
  const listed = [...groups(r.Nodes, n => JSON.stringify(n.Refusals)).values()];
  return h('div', 'reasons',
    (r.Notes.length || r.Tasks.length) && h('h3', '', 'Reasons'),
    ...r.Notes.map(note => h('p', 'note', note)),
    h('ul', { key: 'tasks', class: 'rows tasks' }, ...r.Tasks.map(t => task(model, t, shownOutput)),
      r.OmittedTasks && h('li', '', h('span', 'more', `and ${plural(r.OmittedTasks, 'task')} with other reasons`))),
    h('h3', { key: 'title' },
      `${r.PendingTask ? 'The pending task' : 'A new task'} fits on ${r.AcceptingNodes} of ${plural(r.TotalNodes, 'node')}`),
    h('ul', { key: 'nodes', class: 'rows nodes' }, ...listed.map(nodes),
      r.TotalNodes > r.Nodes.length && h('li', '', h('span', 'more', `and ${r.TotalNodes - r.Nodes.length} more`))));
}

// The age of each volume's backup, in the summary line and in the panels of a service and of a node. The fields are
// explained in volumes.h.
import { h } from './dom.js';
import { dotted, duration, plural } from './words.js';

/** @typedef {{name: string, saved?: number, failed?: number, excluded?: number}} Backup */
/** @typedef {import('./model.js').Model} Model */

/** @param {Model} model @param {Backup} b @param {string} name */
function row(model, b, name) {
  const age = b.excluded ? 'excluded' : b.saved ? `${duration(model.clock() - b.saved)} ago` : 'never';
  return h('li', '', h('span', '', name), h('span', b.failed ? 'bad' : '', dotted(age, b.failed && 'failing')));
}

/** @param {import('./dom.js').Child[]} rows */
const section = rows => rows.length > 0 && h('div', 'backups', h('h3', '', 'Last backup'), h('ul', 'volumes', ...rows));

/** Every node has the field while there is a schedule.
 * @param {Model} model */
const areScheduled = model => [...model.nodes.values()].some(n => n.backups);

/** Returns nothing if no service has a volume.
 * @param {Model} model */
export function summary(model) {
  if (![...model.services.values()].some(s => s.volumes)) return null;
  if (!areScheduled(model)) return h('span', 'mild', 'no backups scheduled');
  const wanted = [...model.nodes.values()].flatMap(n => n.backups || []).filter(b => !b.excluded);
  const unsaved = wanted.filter(b => !b.saved).length;
  if (unsaved) return h('span', 'mild', `${plural(unsaved, 'volume')} not backed up`);
  if (!wanted.length) return h('span', 'mild', 'no volume backed up');
  return `backed up ${duration(model.clock() - wanted.reduce((oldest, b) => Math.min(oldest, b.saved || 0), Infinity))} ago`;
}

/** @param {Model} model @param {import('./model.js').Node} n */
export const ofNode = (model, n) => section((n.backups || []).map(b => row(model, b, b.name)));

/** @param {Model} model @param {import('./model.js').Service} s */
export const ofService = (model, s) => s.volumes && !areScheduled(model)
  ? section([h('li', '', h('span', 'mild', 'no backups scheduled'))])
  : section((s.volumes || []).flatMap(v =>
    (model.nodes.get(v.node || 0)?.backups || []).filter(b => b.name === v.name)
      .map(b => row(model, b, `${model.nodeName(v.node)}/${b.name}`))));

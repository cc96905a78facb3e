// The list of latest changes.
import * as choice from './choice.js';
import { fill, h } from './dom.js';
import { LOG_MAX, colour, taskName } from './model.js';
import { FAILED, stateOf } from './scene.js';
import { cause, duration, plural } from './words.js';

/** @typedef {import('./model.js').Model} Model */
/** @typedef {import('./model.js').Change} Change */

/** A past state has no list of changes, so one is derived from the timestamps of its tasks.
 * @param {Model} model @returns {Change[]} */
function fromTasks(model) {
  return [...model.tasks.values()].sort((a, b) => b.since - a.since).slice(0, LOG_MAX)
    .map(t => ({ ...t, id: -t.key, at: t.since, kind: 'task', name: taskName(t), to: stateOf(t) }));
}

/** @param {Model} model @param {Change} c */
function row(model, c) {
  const name = `${c.kind === 'task' ? '' : `${c.kind} `}${c.name || '?'}`;
  const way = (c.from && c.from !== c.to ? `${c.from} → ${c.to}` : c.to) +
    (c.kind === 'task' && c.node ? ` on ${model.nodeName(c.node)}` : '');
  if ((c.service && !choice.isChosen(c.service)) || !choice.finds(name, way, c.error, model.tasks.get(c.key)?.image)) return null;
  const tone = FAILED.has(c.to) || c.to === 'down' ? ' bad' : '';
  const { failures = 0, exits = 0 } = c;
  const counts = failures + exits > 1 ? [
    failures > 0 && h('span', 'failures bad', plural(failures, 'failure')),
    exits > 0 && h('span', 'failures mild', `${plural(exits, 'exit')} with 0`)] : [];
  return h('li', { key: c.id }, h('span', `swatch ${colour(c.service || 0)}`), h('b', '', name),
    h('span', 'age', duration(model.clock() - c.at)), h('span', `more way${tone}`, way, ...counts),
    c.error && h('span', `more error${tone}`, cause(c)));
}

/** @param {Model} model */
export function draw(model) {
  const rows = (model.moment ? fromTasks(model) : model.log).map(c => row(model, c));
  fill('log', ...rows);
  fill('log-empty', !rows.some(Boolean) && 'Nothing yet.');
}

// Descriptions of problems, and the bar that lists them.
import { cuttable, fill, glyph, h } from './dom.js';
import { withTimeLeft } from './volumes.js';
import { cause, dotted, duration, plural, time } from './words.js';

/** @typedef {import('./model.js').Problem} Problem */
/** @typedef {import('./model.js').Model} Model */
/** @typedef {import('./scene.js').Scene} Scene */
/** @typedef {{kind: string, key: number, name?: string}} Named a problem, or its span */

/** @type {Record<string, {is: string, over: string, glyph: string, mild?: boolean, resource?: boolean}>} most severe first */
export const KINDS = {
  cut: { is: 'sees no leader', over: 'sees a leader again', glyph: 'unknown' },
  down: { is: 'down', over: 'is no longer down', glyph: 'failed' },
  impaired: { is: 'impaired', over: 'is no longer impaired', glyph: 'failed' },
  volume: { is: 'has left data behind', over: 'no longer has a diverged volume', glyph: 'failed' },
  unavailable: { is: 'is not available', over: 'is available again', glyph: 'failed', resource: true },
  loop: { is: 'restarting', over: 'is no longer restarting', glyph: 'restarting' },
  failed: { is: 'failed', over: 'is no longer failed', glyph: 'failed' },
  route: { is: 'has a failing route', over: 'no longer has a failing route', glyph: 'failed' },
  address: { is: 'has a problem', over: 'no longer has a problem', glyph: 'failed', resource: true },
  held: { is: 'is not fully in service', over: 'is fully in service', glyph: 'paused', resource: true },
  backup: { is: 'has a backup problem', over: 'no longer has a backup problem', glyph: 'failed', resource: true },
  certificate: { is: 'has a certificate problem', over: 'no longer has a certificate problem', glyph: 'failed', resource: true },
  skipped: { is: 'skips runs', over: 'no longer skips runs', glyph: 'paused' },
  degraded: { is: 'has one current copy', over: 'has two copies again', glyph: 'unknown', mild: true, resource: true },
  conflict: { is: 'has a diverged copy', over: 'no longer has a diverged copy', glyph: 'paused', mild: true, resource: true },
  unconverted: { is: 'was not converted', over: 'no longer has a failed conversion', glyph: 'failed', mild: true, resource: true },
  differed: { is: 'had copies that differed', over: 'no longer keeps overwritten blocks', glyph: 'failed', resource: true },
  faulty: { is: 'had a primary that could not serve', over: 'has had no fault for an hour', glyph: 'paused', mild: true, resource: true },
  unmoved: { is: 'cannot leave its drained node', over: 'no longer blocks a drain', glyph: 'paused', mild: true, resource: true },
  full: { is: 'is nearly full', over: 'is no longer nearly full', glyph: 'unknown', mild: true, resource: true },
  drain: { is: 'cannot be drained', over: 'no longer has a blocked drain', glyph: 'paused', mild: true },
  paused: { is: 'update paused', over: 'is no longer paused', glyph: 'paused', mild: true },
  waiting: { is: 'waiting', over: 'is no longer waiting', glyph: 'pending', mild: true },
  warning: { is: 'has a warning', over: 'no longer has a warning', glyph: 'unknown', mild: true },
};

/** @param {Named} p */
export const idOf = p => `${p.kind} ${p.key}`;
/** @param {Named} p */
export const subject = p => p.kind === 'cut' || p.kind === 'gap' ? 'This manager' : p.name || '?';
/** @param {Named} p */
export const isOfNode = p => ['cut', 'down', 'impaired', 'warning', 'drain'].includes(p.kind);
/** @param {Named} p */
export const tone = p => p.kind === 'gap' ? 'gap' : KINDS[p.kind].mild ? 'mild' : 'bad';

/** Like tone(), but every problem of a service that is unavailable is severe.
 * @param {Scene} scene @param {Problem} p */
export const toneIn = (scene, p) => scene.isUnavailable(p.key) ? 'bad' : tone(p);

/** @param {Model} model @param {number} key of a job with a schedule */
export function lastSuccess(model, key) {
  const at = model.services.get(key)?.succeeded;
  return at ? `last success ${duration(model.clock() - at)} ago` : 'no success yet';
}

/** Returns the part of a problem's description that follows subject().
 * @param {Model} model @param {Problem} p */
export function predicate(model, p) {
  const { is } = KINDS[p.kind], tasks = plural(p.count || 0, 'task');
  const since = (p.kind === 'cut' && model.cut) || p.since, lasts = duration(model.clock() - since);
  if (KINDS[p.kind].resource) return dotted(is, p.error);
  switch (p.kind) {
    case 'cut':
      return dotted(is, `no updates since ${time(since)}, ${lasts} ago`);
    case 'down':
      return dotted(`${is} ${lasts}`,
        p.moved && `${plural(p.moved, 'task')} moved, ${p.running || 0} running`,
        p.pending && `${plural(p.pending, 'task')} without a node`, !p.moved && !p.pending && p.error);
    case 'impaired':
      return dotted(`${is} ${lasts}`, p.error);
    case 'warning':
    case 'route':
    case 'drain':
    case 'volume':
      return dotted(is, p.error);
    case 'loop':
      return dotted(is, p.count !== 1 && `${p.count} replicas`,
        `${p.failures} ${p.completed ? 'exits' : 'failures'} in ${duration(Math.max(1000, (p.last || 0) - since))}`,
        !model.problems.some(o => o.kind === 'paused' && o.key === p.key && o.error === p.error) && cause(p));
    case 'paused':
      return dotted(model.services.get(p.key)?.update === 'rollback paused' ? 'rollback paused' : is, cause(p));
    case 'skipped':
      return dotted(is, p.error, lastSuccess(model, p.key));
    case 'failed':
      if (p.run) return dotted(`run failed ${lasts} ago`, cause(p), lastSuccess(model, p.key));
      return dotted(`stopped ${lasts} ago`, `${tasks} not restarted`, cause(p));
    default:
      return dotted(`${is} ${lasts}`, tasks, withTimeLeft(model, cause(p)));
  }
}

/** @param {import('./model.js').Span} s */
export const spanText = s =>
  `${subject(s)} ${s.kind === 'gap' ? 'recorded nothing' : KINDS[s.kind].is} ${s.to ? `${time(s.from)} to ${time(s.to)}` : `since ${time(s.from)}`}`;

/** Returns the item that the details panel opens for this problem.
 * @param {Model} model @param {Problem} p */
function target(model, p) {
  if (p.kind === 'cut') return `node ${[...model.nodes.values()].find(n => n.raft === model.self)?.key}`;
  if (KINDS[p.kind].resource) return `resource ${p.key}`;
  if (isOfNode(p)) return `node ${p.key}`;
  return p.kind !== 'volume' && p.replicas?.length === 1 ? `replica ${p.key}/${p.replicas[0]}` : `service ${p.key}`;
}

/** Unavailable services come first, after only the nodes that are down, which are the likely cause.
 * @param {Scene} scene */
export function draw(scene) {
  const { model } = scene, byKind = Object.keys(KINDS).flatMap(kind => model.problems.filter(p => p.kind === kind));
  const worst = byKind.filter(p => p.kind === 'cut' || p.kind === 'down' || scene.isUnavailable(p.key));
  const sorted = [...new Set([...worst, ...byKind])];
  fill('problems', ...sorted.map(p => h('li', { key: idOf(p) },
    // The label has no durations, because a screen reader repeats a focused label whenever it
    // changes.
    h('button', {
      class: `problem ${toneIn(scene, p)}`, 'data-show': target(model, p), 'data-reveal': '',
      'aria-label': dotted(`${subject(p)} ${KINDS[p.kind].is}`, cause(p)),
    }, glyph(KINDS[p.kind].glyph), h('span', 'says', h('b', '', cuttable(subject(p))), ` ${predicate(model, p)}`)))));
}

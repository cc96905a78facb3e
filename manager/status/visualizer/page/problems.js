// Descriptions of problems, and the bar that lists them.
import { isPlacement } from './choice.js';
import { fill, glyph, h } from './dom.js';
import { HEALTHS, hasFailed, isSettled, lastSuccess, mark } from './health.js';
import { KINDS } from './kinds.js';
import { withTimeLeft } from './volumes.js';
import { cause, dotted, duration, plural, quoted, time } from './words.js';

/** @typedef {import('./model.js').Problem} Problem */
/** @typedef {import('./model.js').Model} Model */
/** @typedef {import('./scene.js').Scene} Scene */
/** @typedef {{kind: string, key: number, name?: string}} Named a problem, or its span */

/** Shorter wording and other glyphs for the kinds that the board also shows.
 * @type {Record<string, {is?: string, over?: string, glyph?: string}>} */
const SHORT = {
  cut: { is: 'sees no leader', over: 'sees a leader again', glyph: 'unknown' },
  down: { is: 'down', over: 'is no longer down' },
  impaired: { is: 'impaired', over: 'is no longer impaired' },
  loop: { is: 'restarting', over: 'is no longer restarting', glyph: 'restarting' },
  failed: { is: 'failed', over: 'is no longer failed' },
  skipped: { is: 'skips runs', over: 'no longer skips runs', glyph: 'paused' },
  drain: { glyph: 'paused' },
  paused: { is: 'update paused', over: 'is no longer paused', glyph: 'paused' },
  waiting: { is: 'waiting', over: 'is no longer waiting', glyph: 'pending' },
};
// The saved history may have a kind of a later version.
const OTHER = { severity: 'warning', object: 'other', subject: '', predicate: 'has a problem', remedy: '' };

/** @param {Named} p */
export function kindOf(p) {
  const kind = KINDS[p.kind] || OTHER;
  return { ...kind, is: kind.predicate, over: `no longer has the problem "${kind.predicate}"`,
    glyph: kind.severity === 'error' ? 'failed' : 'unknown', ...SHORT[p.kind] };
}

/** @param {Named} p */
export const idOf = p => `${p.kind} ${p.key}`;
/** @param {Named} p */
const isOfThisManager = p => ['cut', 'manager-unwritable', 'gap'].includes(p.kind);
/** @param {Named} p */
export const subject = p =>
  isOfThisManager(p) ? 'This manager' : kindOf(p).object === 'cluster' ? kindOf(p).subject : p.name || '?';
/** @param {Named} p */
export const isOfNode = p => kindOf(p).object === 'node';
/** @param {Named & {until?: number}} p */
export const tone = p => p.kind === 'gap' ? 'gap' : p.until || kindOf(p).severity !== 'error' ? 'mild' : 'bad';

/** Like tone(), but every problem of a service that is unavailable is severe.
 * @param {Scene} scene @param {Problem} p */
export const toneIn = (scene, p) => scene.hasRecovered(p) ? 'mild' : scene.isUnavailable(p.key) ? 'bad' : tone(p);
/** @param {Problem} p */
export const remedy = p => kindOf(p).remedy.replaceAll('NAME', () => quoted(p.name || 'NAME'));

/** Returns the part of a problem's description that follows subject().
 * @param {Model} model @param {Problem} p */
export function predicate(model, p) {
  return dotted(describe(model, p), p.until && `expected for another ${duration(Math.max(0, p.until - model.clock()))}`);
}

/** @param {Model} model @param {Problem} p */
function describe(model, p) {
  const { is } = kindOf(p), tasks = plural(p.count || 0, 'task');
  const since = (p.kind === 'cut' && model.cut) || p.since, lasts = duration(model.clock() - since);
  switch (p.kind) {
    case 'cut':
      return dotted(is, `no updates since ${time(since)}, ${lasts} ago`);
    case 'down':
      return dotted(`${is} ${lasts}`,
        p.moved && `${plural(p.moved, 'task')} moved, ${p.running || 0} running`,
        p.pending && `${plural(p.pending, 'task')} without a node`, !p.moved && !p.pending && p.error);
    case 'impaired':
      return dotted(`${is} ${lasts}`, p.error);
    case 'loop':
      return dotted(model.services.get(p.key)?.health === 'working' ? 'running again' : is, p.count !== 1 && `${p.count} replicas`,
        `${p.failures} ${p.completed ? 'exits' : 'failures'} in ${duration(Math.max(1000, (p.last || 0) - since))}`,
        !model.problems.some(o => o.kind === 'paused' && o.key === p.key && o.error === p.error) && cause(p));
    case 'paused':
      return dotted(model.services.get(p.key)?.update === 'rollback paused' ? 'rollback paused' : is, cause(p));
    case 'skipped':
      return dotted(is, p.error, lastSuccess(model, p.key));
    case 'failed':
      if (p.run) return dotted(`run failed ${lasts} ago`, cause(p), lastSuccess(model, p.key));
      return dotted(`stopped ${lasts} ago`, `${tasks} not restarted`, cause(p));
    case 'waiting':
      return dotted(`${is} ${lasts}`, tasks, withTimeLeft(model, cause(p)));
    default:
      return dotted(is, p.error);
  }
}

/** @param {import('./model.js').Span} s */
export const spanText = s =>
  `${subject(s)} ${s.kind === 'gap' ? 'recorded nothing' : kindOf(s).is} ${s.to ? `${time(s.from)} to ${time(s.to)}` : `since ${time(s.from)}`}`;

/** Returns the item that the details panel opens for this problem.
 * @param {Model} model @param {Problem} p */
export function target(model, p) {
  if (isOfThisManager(p)) return `node ${[...model.nodes.values()].find(n => n.raft === model.self)?.key}`;
  if (isOfNode(p)) return `node ${p.key}`;
  if (kindOf(p).object !== 'service') return `resource ${p.key}`;
  return p.kind !== 'volume' && p.replicas?.length === 1 ? `replica ${p.key}/${p.replicas[0]}` : `service ${p.key}`;
}

/** Unavailable services come first, after only the nodes that are down, which are the likely cause. That a service
 * has no healthy task is left out if another problem says why.
 * @param {Scene} scene */
export function sorted(scene) {
  const { problems } = scene.model, byKind = Object.keys(KINDS).flatMap(kind => problems.filter(p => p.kind === kind))
    .filter(p => p.kind !== 'service-down' || !problems.some(o => o.key === p.key && ['waiting', 'loop'].includes(o.kind)));
  const worst = byKind.filter(p => p.kind === 'cut' || p.kind === 'down' || scene.isUnavailable(p.key));
  return [...new Set([...worst, ...byKind.filter(p => !scene.hasRecovered(p)), ...byKind])];
}

/** Returns the services that have failed too recently to have a problem.
 * @param {Model} model */
export function earlyFailures(model) {
  const named = new Set(model.problems.map(p => p.key));
  return [...model.services.values()].filter(s => hasFailed(s.health) && !named.has(s.key));
}

/** Says in the header what is worst, or that there are no problems.
 * @param {Scene} scene */
function drawVerdict(scene) {
  const { model } = scene, healths = scene.services.map(s => scene.health(s));
  const worst = HEALTHS.filter(health => healths.includes(health)).pop();
  const deploys = [...model.stacks.values()].filter(s => !['done', 'withdrawn', 'failed'].includes(s.state)).length;
  const unknown = [...model.nodes.values()].filter(n => n.unconfirmed).length;
  // As in "swarm status", a pending condition is no problem.
  const all = sorted(scene), problems = all.filter(p => !p.until), recovered = problems.filter(p => scene.hasRecovered(p)).length;
  const [health, text] = scene.blind || !model.leader ? ['unknown', 'State unknown']
    : worst && !isSettled(worst) && (hasFailed(worst) || !problems.length)
      ? [worst, `${plural(healths.filter(one => one === worst).length, 'service')} ${worst}`]
      : problems.length ? ['degraded', dotted(plural(problems.length, 'problem'), recovered && `${plural(recovered, 'service')} running again`)]
        : unknown ? ['unknown', `${plural(unknown, 'node')} unknown`]
          : all.length ? ['starting', plural(all.length, 'pending condition')]
            : deploys ? ['updating', `${plural(deploys, 'deploy')} in progress`] : ['working', 'No problems'];
  // A past state may be from a time whose problems were not recorded.
  fill('verdict', !model.moment && h('b', `health is-${health}`, mark(health), text));
}

/** The view of the applications lists the problems itself.
 * @param {Scene} scene */
export function draw(scene) {
  const { model } = scene;
  drawVerdict(scene);
  if (!isPlacement()) return fill('problems');
  fill('problems', ...sorted(scene).map(p => h('li', { key: idOf(p) },
    // The label has no durations, because a screen reader repeats a focused label whenever it
    // changes.
    h('button', {
      class: `problem ${toneIn(scene, p)}`, 'data-show': target(model, p), 'data-reveal': '',
      'aria-label': dotted(`${subject(p)} ${kindOf(p).is}`, cause(p)),
    }, glyph(kindOf(p).glyph), h('span', 'says', h('b', '', subject(p)), ` ${predicate(model, p)}`)))));
}

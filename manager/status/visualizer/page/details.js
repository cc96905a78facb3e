// The contents of the details panel for a replica, a node or a service.
import { meters, nodeState } from './board.js';
import { command, glyph, h, link } from './dom.js';
import { amount } from './health.js';
import { colour, serviceName, taskName } from './model.js';
import { idOf, predicate, remedy, subject, toneIn } from './problems.js';
import { isBad, isLive, phaseOf, stateOf, tally } from './scene.js';
import * as backups from './backups.js';
import * as full from './full.js';
import * as routes from './routes.js';
import * as volumes from './volumes.js';
import * as why from './why.js';
import { cause, cpus, dotted, duration, fullImage, plain, quoted, size, time } from './words.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {import('./model.js').Task} Task */
/** @typedef {import('./scene.js').Card} Card */
/** @typedef {import('./scene.js').Scene} Scene */
/** @typedef {{name: string, colour: string, body: Child[]} | undefined} Details undefined if the item does not exist */

const LISTED_MAX = 100;

/** @param {Record<string, Child>} rows */
const facts = rows => h('dl', '', ...Object.entries(rows).flatMap(([term, value]) =>
  [value && h('dt', '', term), value && h('dd', term === 'Error' ? 'bad' : '', value)]));
/** @param {Scene} scene @param {import('./model.js').Problem[]} list */
const problems = (scene, list) =>
  h('div', '', ...list.map(p => h('p', { key: idOf(p), class: `note ${toneIn(scene, p)}` }, predicate(scene.model, p),
    h('span', 'remedy', remedy(p)))));

/** @param {Scene} scene @param {Task} t @param {string} state @param {boolean} links */
export function taskFacts({ model }, t, state, links) {
  const n = model.nodes.get(t.node || 0), s = model.services.get(t.service);
  const node = model.nodeName(t.node) + (n && n.state !== 'ready' ? ` (${n.state})` : '');
  return facts({
    State: state,
    Since: `${duration(model.clock() - t.since)} ago, ${time(t.since)}`,
    Error: !links && volumes.withTimeLeft(model, t.error), // the panel shows these in the list of attempts
    'Exit code': !links && t.exit && String(t.exit),
    Note: t.halted && isLive(t) && 'started again after its node lost power or was restarted',
    Node: links && n ? link(`node ${t.node}`, node) : node,
    Service: links && s && link(`service ${s.key}`, s.name),
    Image: fullImage(t),
    Ports: s?.ports?.join(', '),
    Reserved: dotted(t.cpus && `${cpus(t.cpus)} CPU`, t.memory && size(t.memory)),
    'Task ID': t.id,
  });
}

/** @param {Scene} scene @param {Task} t */
function attempt(scene, t) {
  const away = scene.isAway(t), reason = away ? 'its node is down' : volumes.withTimeLeft(scene.model, cause(t));
  return h('li', { key: t.key }, glyph(away ? 'lost' : phaseOf(t) || 'stopping'),
    h('span', '', `${away ? 'lost' : stateOf(t)}${t.node ? ` on ${scene.model.nodeName(t.node)}` : ''}`),
    h('span', 'age', time(t.since)), reason && h('span', phaseOf(t) === 'failed' ? 'more bad' : 'more', reason));
}

/** @param {Task[]} tasks @returns {Task | undefined} */
const lastFailed = tasks => tasks.filter(t => t.state === 'failed' && !t.halted).sort((a, b) => b.since - a.since)[0];

/** @param {Scene} scene @param {Task[]} tasks @param {number} service */
const reasons = ({ model }, tasks, service) => model.services.has(service) && why.section(model, service, lastFailed(tasks)?.output);

/** Shows the output of the task that failed last, or how to obtain it.
 * @param {Scene} scene @param {Task[]} tasks @param {number} service */
function output({ model }, tasks, service) {
  const failed = lastFailed(tasks);
  if (!tasks.some(t => t.node)) return null; // no task has run
  return h('div', '', h('h3', '', failed?.output ? `Last lines before the failure at ${time(failed.since)}` : 'Output'),
    failed?.output && h('pre', { tabindex: 0, role: 'group', 'aria-label': 'Last lines' }, plain(failed.output)),
    failed && !failed.output && !full.isGranted() && h('p', 'hint', model.output ? 'The failed attempt left no output.'
      : 'Shown here with “swarm visualizer”, or if swarmd runs with --visualizer-output. Or run:'),
    command(`swarm service logs --tail 20 ${quoted(serviceName(service))}`));
}

/** @param {Card[]} cards @param {(c: Card) => string} aside */
function cardList(cards, aside) {
  const sorted = [...cards.filter(isBad), ...cards.filter(c => !isBad(c))];
  return h('ul', 'rows', ...sorted.slice(0, LISTED_MAX).map(c => h('li', { key: c.id }, glyph(c.look),
    link(`replica ${c.replica}`, c.name), h('span', 'age', aside(c)),
    (c.look !== 'running' || c.version) &&
      h('span', isBad(c) ? 'more bad' : 'more', dotted(c.state, c.version, c.version && fullImage(c.task), cause(c))))),
  cards.length > LISTED_MAX && h('li', '', h('span', 'more', `and ${cards.length - LISTED_MAX} more`)));
}

/** @param {Scene} scene @param {string} id @returns {Details} */
function replica(scene, id) {
  const attempts = scene.replicas.get(id);
  if (!attempts) return undefined;
  const t = attempts[0], place = scene.model.placeOf(t);
  return { name: taskName(t), colour: colour(t.service), body: [
    problems(scene, scene.model.problems.filter(p => p.key === t.service && p.replicas?.includes(place))),
    taskFacts(scene, t, scene.cards.find(c => c.id === id)?.state || stateOf(t), true),
    (t.state !== 'running' || lastFailed(attempts)) && reasons(scene, attempts, t.service),
    output(scene, attempts, t.service),
    h('h3', '', 'Attempts'), h('ol', 'rows attempts', ...attempts.map(one => attempt(scene, one))),
  ] };
}

/** @param {Scene} scene @param {number} key @returns {Details} */
function node(scene, key) {
  const { model } = scene, n = model.nodes.get(key), cards = scene.byNode.get(key) || [];
  /** @param {Card} c */
  const movedTo = c => c.id === c.replica ? '' : `→ ${model.nodeName(scene.replicas.get(c.replica)?.[0].node)}`;
  return n && { name: model.nodeName(key), colour: 'c-none', body: [
    problems(scene, model.problems.filter(p => p.key === key || p.kind === 'cut')),
    facts({
      State: nodeState(scene, n), Error: n.state !== 'ready' && n.message,
      Role: dotted(n.role, n.raft && n.raft === model.leader && !scene.blind && 'leader', n.raft && n.raft === model.self && 'serves this page'),
      Availability: n.availability, Address: n.addr, 'Node ID': n.id,
    }),
    meters(scene, n), command(`swarm node ps ${quoted(n.id)}`), volumes.ofNode(model, key), backups.ofNode(model, n),
    h('h3', '', tally(cards) || 'No tasks'), cardList(cards, movedTo),
  ] };
}

/** @param {Scene} scene @param {number} key @returns {Details} */
function service(scene, key) {
  const { model } = scene, s = model.services.get(key), cards = scene.byService.get(key) || [];
  const tasks = [...model.tasks.values()].filter(t => t.service === key);
  return s && { name: serviceName(key), colour: colour(key), body: [
    problems(scene, model.problems.filter(p => p.key === key)),
    facts({
      Stopped: s.stopped && `${duration(model.clock() - s.stopped)} ago, ${time(s.stopped)}`,
      State: dotted(scene.health(s), amount(scene, s)), Stack: s.stack,
      Mode: s.stopped && s.replicas ? `${s.mode}, ${s.replicas} wanted when started` : s.mode, Image: fullImage(s), Ports: s.ports?.join(', '),
      Schedule: s.schedule,
      'Last success': s.schedule && (s.succeeded ? `${duration(model.clock() - s.succeeded)} ago, ${time(s.succeeded)}` : 'none yet'),
      Update: dotted(s.update, scene.progress(s)),
      Running: scene.images(s, fullImage).map(({ n, image }) => `${n} × ${image}`).join('\n'),
      Message: s.update !== 'completed' && s.updateMessage, 'Service ID': s.id,
    }),
    s.canary && command(`swarm service promote ${quoted(serviceName(key))}`),
    s.schedule && command(`swarm service runs ${quoted(serviceName(key))}`),
    s.update === 'paused' && command(`swarm service rollback ${quoted(serviceName(key))}`),
    s.stopped && command(`swarm service start ${quoted(serviceName(key))}`),
    reasons(scene, tasks, key), output(scene, tasks, key),
    routes.ofService(model, s), volumes.ofService(model, s), backups.ofService(model, s),
    h('h3', '', tally(cards) || 'No tasks'), cardList(cards, c => model.nodeName(c.node)),
  ] };
}

/** The page knows a resource, such as a certificate, only by its problems.
 * @param {Scene} scene @param {number} key @returns {Details} */
function resource(scene, key) {
  const list = scene.model.problems.filter(p => p.key === key);
  const body = list.length ? problems(scene, list) : h('p', 'hint', 'It has no problem.');
  return { name: list.length ? subject(list[0]) : '', colour: 'c-none', body: [body] };
}

/** @param {Scene} scene @param {string} what "replica 7/1", "node 3", "service 7" */
export function details(scene, what) {
  const [kind, id] = what.split(' ');
  if (kind === 'resource') return resource(scene, Number(id));
  return kind === 'replica' ? replica(scene, id) : (kind === 'node' ? node : service)(scene, Number(id));
}

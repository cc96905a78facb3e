// Derives what is displayed from a model: replicas, their cards, and totals. It is rebuilt after
// every change. No DOM here.
import { serviceName, taskName } from './model.js';
import { dotted, imageOf, order, plural } from './words.js';

/** @typedef {import('./model.js').Task} Task */
/** @typedef {import('./model.js').Service} Service */
/**
 * @typedef {object} Card
 * @property {string} id      the replica's id for the newest attempt, so that the card survives restarts
 * @property {string} replica
 * @property {Task} task
 * @property {string} name
 * @property {number} node    the node under which it is drawn; 0 if it is not scheduled
 * @property {string} phase   one of PHASES
 * @property {string} look    the phase whose colour and symbol it has
 * @property {string} state   the text to display
 * @property {string} error
 * @property {string} version "outdated", "new" or "restored" while its service has outdated tasks; otherwise ""
 */

const ENDED = new Set(['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']);
export const FAILED = new Set(['failed', 'rejected', 'orphaned']);
const STOP = new Set(['shutdown', 'remove', 'orphaned']);
const WAITING = new Set(['new', 'pending', 'assigned', 'accepted']);
const PHASES = ['restarting', 'failed', 'lost', 'pending', 'starting', 'running', 'stopping', 'complete', 'unknown'];
const UPDATES = ['updating', 'paused', 'rolling back', 'rollback paused'];

/** Returns the phase judging by the task alone; '' if it was shut down.
 * @param {Task} t */
export function phaseOf(t) {
  if (FAILED.has(t.state)) return t.halted ? 'lost' : 'failed';
  if (t.state === 'complete') return 'complete';
  if (ENDED.has(t.state)) return '';
  if (STOP.has(t.desired)) return 'stopping';
  if (t.state === 'running') return 'running';
  return WAITING.has(t.state) ? 'pending' : 'starting';
}

/** @param {Task} t */
export const isLive = t => !ENDED.has(t.state) && !STOP.has(t.desired);
/** @param {Task} t */
export const stateOf = t => t.halted && ENDED.has(t.state) ? 'interrupted' : t.state;
/** @param {Card[]} cards @param {string} phase */
export const count = (cards, phase) => cards.reduce((n, c) => n + Number(c.phase === phase), 0);
/** @param {Card} c */
export const isBad = c => c.look === 'failed' || c.look === 'restarting';

/** "1 failed · 40 running"
 * @param {Card[]} cards */
export function tally(cards) {
  return dotted(...PHASES.map(phase => {
    const n = count(cards, phase);
    return n && `${n} ${phase}`;
  }));
}

/** @template T, K @param {Iterable<T>} all @param {(one: T) => K} keyOf @returns {Map<K, T[]>} */
export function groups(all, keyOf) {
  const found = new Map();
  for (const one of all) {
    const key = keyOf(one);
    if (found.has(key)) found.get(key).push(one); else found.set(key, [one]);
  }
  return found;
}

export class Scene {
  /** @param {import('./model.js').Model} model @param {boolean} isLost whether the connection is */
  constructor(model, isLost) {
    this.model = model;
    this.blind = isLost || model.problems.some(p => p.kind === 'cut');
    /** Replica -> its problem. */
    this.loops = new Map(model.problems.filter(p => p.kind === 'loop' && !this.hasRecovered(p))
      .flatMap(p => (p.replicas || []).map(place => [`${p.key}/${place}`, p])));
    /** Service -> the slots that have left data behind. */
    this.diverged = new Map(model.problems.filter(p => p.kind === 'volume').map(p => [p.key, p.replicas || []]));
    /** Replica -> its attempts, newest first, except that a live one goes before newer ones that have ended. */
    this.replicas = groups([...model.tasks.values()].sort((a, b) => b.key - a.key),
      t => `${t.service}/${model.placeOf(t)}`);
    for (const attempts of this.replicas.values()) {
      const present = attempts.findIndex(t => isLive(t) && !this.isAway(t));
      if (present > 0) attempts.unshift(...attempts.splice(present, 1));
    }
    this.services = [...model.services.values()]
      .sort((a, b) => Number(!a.stack) - Number(!b.stack) || order.compare(a.stack || '', b.stack || '') ||
        order.compare(serviceName(a.key), serviceName(b.key)) || a.key - b.key);
    this.stacks = new Map([...model.stacks.values()].map(stack => [stack.name, stack]));
    /** The name of a stack -> its services; "" for those without one. */
    this.byStack = groups(this.services, s => s.stack || '');
    for (const name of this.stacks.keys()) if (!this.byStack.has(name)) this.byStack.set(name, []);
    const rank = new Map(this.services.map((s, i) => [s.key, i]));
    this.cards = [...this.replicas].flatMap(([replica, attempts]) => this.#cards(replica, attempts))
      .sort(({ task: a }, { task: b }) => (rank.get(a.service) ?? a.service) - (rank.get(b.service) ?? b.service) ||
        (a.slot || 0) - (b.slot || 0) || a.key - b.key);
    this.byNode = groups(this.cards, c => c.node);
    this.byService = groups(this.cards, c => c.task.service);
    for (const s of this.services) this.#markVersions(s);
  }

  /** @param {Service} s */
  #markVersions(s) {
    const cards = this.byService.get(s.key) || [];
    const outdated = new Set(cards.filter(c => s.specs && !s.specs.includes(c.task.spec || 0)));
    const stack = this.stacks.get(s.stack || '');
    const goesBack = s.update?.startsWith('roll') || stack?.state === 'withdrawing' || stack?.restores;
    if (!outdated.size && !UPDATES.includes(s.update || '')) return;
    for (const c of cards) c.version = outdated.has(c) ? 'outdated' : goesBack ? 'restored' : 'new';
  }

  /** A task that has ended is shown until it is replaced, its node is removed, or its job runs again.
   * @param {string} replica @param {Task[]} attempts */
  #cards(replica, attempts) {
    return attempts.filter((t, i) => !ENDED.has(t.state) ||
      (i === 0 && phaseOf(t) && t.desired !== 'remove' && this.#isOfCurrentRun(t) &&
        (!t.node || this.model.nodes.has(t.node))))
      .map(t => this.#card(replica, t, attempts));
  }

  /** @param {Task} t */
  #isOfCurrentRun(t) {
    const s = this.model.services.get(t.service);
    return !!s && t.iteration === s.iteration;
  }

  /** @param {string} replica @param {Task} task @param {Task[]} attempts @returns {Card} */
  #card(replica, task, attempts) {
    const newest = task === attempts[0], loop = newest && this.loops.get(replica);
    // Until a new attempt is scheduled, it is drawn under the node of the previous one.
    const node = task.node || (!task.error && attempts[1]?.node) || 0;
    let phase = phaseOf(task), state = phase === 'stopping' ? phase : stateOf(task), error = task.error;
    const isUnknown = this.blind || this.model.nodes.get(task.node || 0)?.unconfirmed;
    if (!ENDED.has(task.state) && (isUnknown || this.isAway(task))) {
      phase = isUnknown ? 'unknown' : 'lost';
      state = `was ${task.state}`;
    } else if (loop) {
      phase = 'restarting';
      state = 'crash loop';
      error ||= (attempts.find(t => t.error) || loop).error;
    }
    const diverged = ['running', 'complete'].includes(phase) && this.diverged.get(task.service)?.includes(task.slot || 0);
    if (diverged) error ||= 'has left data behind';
    return {
      id: newest ? replica : `${replica}#${task.key}`, replica, task, name: taskName(task), phase,
      look: diverged ? 'failed' : phase,
      node: this.model.nodes.has(node) ? node : 0,
      state: dotted(state, task.restarts && plural(task.restarts, 'restart')), error: error || '', version: '',
    };
  }

  /** Returns true if the task has not ended and its node is down.
   * @param {Task} t */
  isAway(t) { return !ENDED.has(t.state) && this.model.nodes.get(t.node || 0)?.state === 'down'; }

  /** Returns the manager's word for it; nothing for a past state.
   * @param {Service | undefined} s */
  health(s) { return this.model.moment || !s ? undefined : this.blind ? 'unknown' : s.health || 'unknown'; }

  /** @param {Service} s */
  running(s) { return s.health ? s.running || 0 : count(this.byService.get(s.key) || [], 'running'); }

  /** The problem of a crash loop ends only some minutes after its last failure.
   * @param {import('./model.js').Problem} p */
  hasRecovered(p) { return p.kind === 'loop' && this.model.services.get(p.key)?.health === 'working'; }

  /** Returns true if the manager says that the service fails, or said so at that time.
   * @param {number} key */
  isUnavailable(key) {
    if (!this.model.moment) return this.health(this.model.services.get(key)) === 'failing';
    return this.model.problems.some(p => p.key === key && (p.unavailable || (p.kind === 'service-down' && !p.until)));
  }

  /** Returns "12 of 25 new", or '' if no update is in progress.
   * @param {Service} s */
  progress(s) {
    if (!UPDATES.includes(s.update || '')) return '';
    const done = (this.byService.get(s.key) || []).filter(c => c.version !== 'outdated');
    return `${count(done, 'running')} of ${s.wanted ?? s.replicas ?? '?'} ${s.update?.startsWith('roll') ? 'back' : 'new'}`;
  }

  /** Returns the running tasks of each image and version, such as "2 × web:1@5f3a9c1 (outdated)".
   * @param {Service} s @param {(t: Task) => string} nameOf */
  images(s, nameOf = imageOf) {
    const running = (this.byService.get(s.key) || []).filter(c => c.task.state === 'running' && c.phase !== 'lost');
    return [...groups(running, c => nameOf(c.task) + (c.version && ` (${c.version})`))]
      .map(([image, list]) => ({ image, n: list.length, version: list[0].version }));
  }
}

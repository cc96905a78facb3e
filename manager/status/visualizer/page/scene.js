// Derives what is displayed from a model: replicas, their cards, and totals. It is rebuilt after
// every change. No DOM here.
import { serviceName, taskName } from './model.js';
import { dotted, order, plural } from './words.js';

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
/** @param {Service} s */
export const isJob = s => s.mode.endsWith('-job');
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
  /** @param {import('./model.js').Model} model */
  constructor(model) {
    this.model = model;
    this.blind = model.problems.some(p => p.kind === 'cut');
    /** Replica -> its problem. */
    this.loops = new Map(model.problems.filter(p => p.kind === 'loop')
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
      .sort((a, b) => order.compare(serviceName(a.key), serviceName(b.key)) || a.key - b.key);
    const rank = new Map(this.services.map((s, i) => [s.key, i]));
    this.cards = [...this.replicas].flatMap(([replica, attempts]) => this.#cards(replica, attempts))
      .sort(({ task: a }, { task: b }) => (rank.get(a.service) ?? a.service) - (rank.get(b.service) ?? b.service) ||
        (a.slot || 0) - (b.slot || 0) || a.key - b.key);
    this.byNode = groups(this.cards, c => c.node);
    this.byService = groups(this.cards, c => c.task.service);
  }

  /** A task that has ended is shown until it is replaced, or until the next run of its job.
   * @param {string} replica @param {Task[]} attempts */
  #cards(replica, attempts) {
    return attempts.filter((t, i) => !ENDED.has(t.state) ||
      (i === 0 && phaseOf(t) && t.desired !== 'remove' && this.#isOfCurrentRun(t)))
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
    if (!ENDED.has(task.state) && (this.blind || this.isAway(task))) {
      phase = this.blind ? 'unknown' : 'lost';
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
      state: dotted(state, task.restarts && plural(task.restarts, 'restart')), error: error || '',
    };
  }

  /** Returns true if the task has not ended and its node is down.
   * @param {Task} t */
  isAway(t) { return !ENDED.has(t.state) && this.model.nodes.get(t.node || 0)?.state === 'down'; }

  /** @param {Service} s */
  wanted(s) {
    if (s.mode === 'replicated') return s.replicas || 0;
    if (s.mode === 'replicated-job') return s.replicas || 1;
    return (this.byService.get(s.key) || []).filter(c => c.phase !== 'stopping' && c.phase !== 'lost').length;
  }

  /** Returns true if the service has a problem, and by the manager's verdict none of its replicas works.
   * @param {number} key */
  isUnavailable(key) {
    return !this.blind &&
      this.model.problems.some(p => p.key === key && (p.unavailable || (p.kind === 'service-down' && !p.until)));
  }

  /** Returns "12 of 25 new", or '' if no update is in progress.
   * @param {Service} s */
  progress(s) {
    if (!UPDATES.includes(s.update || '')) return '';
    const done = (this.byService.get(s.key) || []).filter(c => s.specs?.includes(c.task.spec || 0));
    return `${count(done, 'running')} of ${this.wanted(s)} ${s.update?.startsWith('roll') ? 'back' : 'new'}`;
  }
}

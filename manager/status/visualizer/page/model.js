// The cluster state as received from the stream. No DOM here. The fields are explained in feed.h,
// state.h, changes.h, problems.h and spans.h; an absent field is empty or zero.

/**
 * @typedef {{key: number, id: string, name?: string, role: string, raft?: string, availability: string,
 *   state: string, message?: string, addr?: string, since?: number, cpus?: number, memory?: number,
 *   unconfirmed?: number, usedCpus?: number, usedMemory?: number, disks?: import('./disks.js').Disk[],
 *   backups?: import('./backups.js').Backup[]}} Node
 * @typedef {{key: number, id: string, name?: string, mode: string, replicas?: number, image?: string,
 *   ports?: string[], update?: string, updateMessage?: string, specs?: number[], stopped?: number,
 *   stack?: string, digest?: string, health?: string, running?: number, wanted?: number,
 *   routes?: import('./routes.js').Route[], routeCount?: number,
 *   volumes?: Volume[], canary?: number, iteration?: number, schedule?: string, succeeded?: number}} Service
 * @typedef {{key: number, name: string, state: string, since: number, revision?: number, time?: number,
 *   restores?: number, requested?: number, worked?: number}} Stack
 * @typedef {{name?: string, node?: number, hostname?: string, lost?: number, state?: string, standby?: number}} Volume
 * @typedef {{key: number, id: string, service: number, slot?: number, node?: number, state: string,
 *   desired: string, image?: string, digest?: string, since: number, error?: string, exit?: number, cpus?: number,
 *   memory?: number, spec?: number, output?: string, halted?: number, restarts?: number, iteration?: number}} Task
 * @typedef {{id: number, at: number, kind: string, key: number, service?: number, node?: number,
 *   name?: string, from?: string, to: string, error?: string, failures?: number, exits?: number}} Change
 * @typedef {{kind: string, key: number, name?: string, since: number, last?: number, error?: string,
 *   moved?: number, running?: number, count?: number, failures?: number, completed?: number, replicas?: number[],
 *   pending?: number, run?: number, until?: number, unavailable?: number}} Problem
 * @typedef {{kind: string, key: number, name?: string, from: number, to?: number}} Span
 * @typedef {{now: number, self: string, leader: string, cut?: number, kept?: number, nodes: Node[],
 *   services: Service[], tasks: Task[], changes: Change[], changeIds?: number[], gone?: number[], problems?: Problem[],
 *   stacks?: Stack[], spans?: Span[], output?: boolean, hidden?: number}} News
 */

const TASKS_MAX = 5000; // a full state has at most 4000 tasks; changes may add more
const SERVICES_MAX = 2000;
const COLOURS = 12;
export const LOG_MAX = 64;

/**
 * Names and colours of services, including removed ones that still have tasks. Shared by live and past models.
 * @type {Map<number, {name: string, colour: number}>}
 */
const known = new Map();

/** @param {number} service */
export const colour = service => `c${known.get(service)?.colour ?? '-none'}`;
/** @param {number} service */
export const serviceName = service => known.get(service)?.name || 'removed service';
/** @param {Task} t */
export const taskName = t => serviceName(t.service) + (t.slot ? `.${t.slot}` : '');

export class Model {
  /** @type {Map<number, Node>} */ nodes = new Map();
  /** @type {Map<number, Stack>} */ stacks = new Map();
  /** @type {Map<number, Service>} */ services = new Map();
  /** @type {Map<number, Task>} */ tasks = new Map();
  /** @type {Change[]} newest first */ log = [];
  /** @type {Problem[]} */ problems = [];
  /** @type {Span[]} */ spans = [];
  ahead = 0; // the manager's clock minus ours, ms
  self = '';
  leader = '';
  cut = 0;
  kept = 0;

  /** @param {News} state @param {boolean} past whether this is a past state, whose clock is frozen */
  constructor(state, past = false) {
    this.moment = past ? state.now : 0;
    this.hidden = state.hidden || 0;
    this.output = !!state.output;
    this.change(state);
  }

  clock() { return this.moment || Date.now() + this.ahead; }

  /** @param {number} now */
  setClock(now) { this.ahead = now - Date.now(); }

  nodeName(key = 0) {
    const n = this.nodes.get(key);
    return n ? n.name || n.id : key ? 'removed node' : 'no node yet';
  }

  /** Returns the task's slot, which is numbered from 0 in a job, or its node if the service is global.
   * @param {Task} t */
  placeOf(t) { return t.slot || (this.services.get(t.service)?.mode !== 'replicated-job' && t.node) || 0; }

  /** @param {News} news */
  change(news) {
    this.setClock(news.now);
    this.self = news.self;
    this.leader = news.leader;
    this.cut = news.cut || 0;
    this.kept = news.kept || 0;
    this.problems = news.problems || this.problems;
    this.spans = news.spans || this.spans;
    for (const key of news.gone || []) for (const map of [this.nodes, this.stacks, this.services, this.tasks]) map.delete(key);
    for (const n of news.nodes) this.nodes.set(n.key, n);
    for (const s of news.stacks || []) this.stacks.set(s.key, s);
    for (const s of news.services) this.#meet(s);
    for (const t of news.tasks) {
      if (this.tasks.has(t.key) || this.tasks.size < TASKS_MAX) this.tasks.set(t.key, t); else this.hidden++;
    }
    const ids = news.changeIds;
    if (ids) this.log = this.log.filter(c => ids.includes(c.id));
    for (const c of news.changes) this.log = [c, ...this.log.filter(o => o.id !== c.id)].slice(0, LOG_MAX);
  }

  /** @param {Service} s */
  #meet(s) {
    const name = s.name || '?';
    this.services.set(s.key, s);
    known.set(s.key, { name, colour: known.get(s.key)?.colour ?? this.#freeColour(name) });
    if (known.size < this.services.size + SERVICES_MAX) return;
    for (const key of known.keys()) if (key < s.key && !this.services.has(key)) known.delete(key);
  }

  /** Picks the least used colour. The search starts at a hash of the name, so a service tends to keep its colour.
   * @param {string} name */
  #freeColour(name) {
    const used = new Array(COLOURS).fill(0);
    for (const [key, s] of known) if (this.services.has(key)) used[s.colour]++;
    const start = [...name].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % COLOURS, 0);
    let best = start;
    for (let i = 1; i < COLOURS; i++) {
      const c = (start + i * 5) % COLOURS; // 5 and 12 are coprime, so all colours are visited
      if (used[c] < used[best]) best = c;
    }
    return best;
  }
}

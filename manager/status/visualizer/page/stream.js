// The event stream: connects, detects silence, and reconnects with exponential backoff. No DOM
// here.

/** @typedef {{name: string, data: string, at: number}} Message an event and its time, or "lost" and the retry time */

const FIRST_MS = 500;
const LAST_MS = 15000;
const SILENCE_MS = 3500; // the manager sends a heartbeat every second
const GIVE_UP_MS = 25000; // on a slow connection, the full state may take this long
const REQUEST_MS = 35000;

/** Resolves a path relative to the page, dropping any credentials in the page's URL.
 * @param {string} path */
export const beside = path => new URL(path, location.origin + location.pathname).href;

/** Fetches such a path, with a deadline.
 * @param {string} path */
export function request(path) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), REQUEST_MS);
  return fetch(beside(path), { signal: controller.signal });
}

export class Stream {
  /** @type {EventSource | undefined} */
  #source;
  #timer = 0;
  #silence = 0;
  #pause = FIRST_MS;

  /** @param {(m: Message) => void} tell */
  constructor(tell, patience = GIVE_UP_MS) {
    this.tell = tell;
    this.patience = patience;
  }

  /** Connects now, replacing any open connection. The first event is the full state. */
  open() {
    this.close();
    this.#source = new EventSource(beside('events'));
    this.#source.onerror = () => this.#lost();
    for (const name of ['state', 'change', 'beat']) {
      this.#source.addEventListener(name, e => {
        this.#pause = FIRST_MS;
        this.#listen();
        // The connection stays open, because the next event may only be late.
        this.#silence = setTimeout(() => this.tell({ name: 'lost', data: '', at: Date.now() }), SILENCE_MS);
        this.tell({ name, data: e.data, at: Date.now() });
      });
    }
    this.#listen();
  }

  close() {
    clearTimeout(this.#silence);
    clearTimeout(this.#timer);
    this.#source?.close();
  }

  #listen() {
    clearTimeout(this.#silence);
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#lost(), this.patience);
  }

  #lost() {
    const pause = this.#pause * (0.75 + Math.random() / 2);
    this.close();
    this.#pause = Math.min(LAST_MS, this.#pause * 2);
    this.#timer = setTimeout(() => this.open(), pause);
    this.tell({ name: 'lost', data: '', at: Date.now() + pause });
  }
}

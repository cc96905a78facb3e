// The stream of events: opened, watched, opened again with growing pauses. No DOM here.

/** @typedef {{name: string, data: string, at: number}} Message an event and when it came; or "lost" and the next try */

const FIRST_MS = 500;
const LAST_MS = 15000;
const SILENCE_MS = 25000; // the manager beats every 10 s

/** Beside the page, without a password that its address may have.
 * @param {string} path */
export const beside = path => new URL(path, location.origin + location.pathname).href;

export class Stream {
  /** @type {EventSource | undefined} */
  #source;
  #timer = 0;
  #pause = FIRST_MS;

  /** @param {(m: Message) => void} tell */
  constructor(tell, silence = SILENCE_MS) {
    this.tell = tell;
    this.silence = silence;
  }

  /** Now, in place of the one that is open. The whole state comes first. */
  open() {
    this.close();
    this.#source = new EventSource(beside('events'));
    this.#source.onerror = () => this.#lost();
    for (const name of ['state', 'change', 'beat']) {
      this.#source.addEventListener(name, e => {
        this.#pause = FIRST_MS;
        this.#listen();
        this.tell({ name, data: e.data, at: Date.now() });
      });
    }
    this.#listen();
  }

  close() {
    clearTimeout(this.#timer);
    this.#source?.close();
  }

  #listen() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#lost(), this.silence);
  }

  #lost() {
    const pause = this.#pause * (0.75 + Math.random() / 2);
    this.close();
    this.#pause = Math.min(LAST_MS, this.#pause * 2);
    this.#timer = setTimeout(() => this.open(), pause);
    this.tell({ name: 'lost', data: '', at: Date.now() + pause });
  }
}

// This tab's connection to the event stream, and the display of its status. Events come from
// worker.js, or from the tab's own EventSource if the browser has no shared workers.
import { $, fill, h, onClick } from './dom.js';
import { Stream, beside } from './stream.js';
import { duration, time } from './words.js';

/** @typedef {import('./stream.js').Message} Message */

const HIDDEN_MS = 60000; // how long a hidden tab keeps its own stream open
// silence after which the worker is presumed dead; it reports even a lost stream
const WORKER_MS = 40000;
/** @type {{open: () => void, close: () => void}} */
let source;
let heardAt = 0;
let retryAt = 0;

export const isLost = () => retryAt !== 0;

/** @param {(m: Message) => void} tell @param {() => void} failed */
function shared(tell, failed) {
  const url = beside('worker.js');
  const policy = /** @type {any} */ (window).trustedTypes?.createPolicy('worker', { createScriptURL: () => url });
  const worker = new SharedWorker(policy ? policy.createScriptURL('') : url, { type: 'module' });
  let timer = 0;
  const watch = () => { clearTimeout(timer); timer = setTimeout(failed, WORKER_MS); };
  worker.onerror = failed;
  worker.port.onmessage = e => { if (timer) { watch(); tell(e.data); } };
  return {
    open() { watch(); worker.port.postMessage('join'); },
    close() { clearTimeout(timer); timer = 0; worker.port.postMessage('leave'); },
  };
}

/** @param {(m: Message) => void} tell */
function useOwnStream(tell) {
  let timer = 0;
  source?.close();
  source = new Stream(tell);
  source.open();
  document.addEventListener('visibilitychange', () => {
    clearTimeout(timer);
    if (document.hidden) timer = setTimeout(() => source.close(), HIDDEN_MS); else source.open();
  });
}

/** @param {(m: Message) => void} take */
export function start(take) {
  /** @param {Message} m */
  const tell = m => {
    retryAt = m.name === 'lost' ? m.at : 0;
    if (!isLost()) heardAt = m.at;
    take(m);
  };
  const retry = () => { if (isLost() && !document.hidden) source.open(); };
  try {
    source = shared(tell, () => useOwnStream(tell));
    source.open();
  } catch {
    useOwnStream(tell);
  }
  onClick('retry', retry);
  addEventListener('online', retry);
  document.addEventListener('visibilitychange', retry);
  addEventListener('pagehide', () => source.close());
  addEventListener('pageshow', e => { if (e.persisted) source.open(); });
  document.addEventListener('freeze', () => source.close());
  document.addEventListener('resume', () => source.open());
}

/** @param {import('./model.js').Model | undefined} live @param {boolean} past whether a past state is displayed */
export function draw(live, past) {
  const [state, word] = isLost() ? ['lost', 'connection lost'] : !live ? ['connecting', 'connecting']
    : past ? ['past', 'the past'] : live.leader ? ['live', 'live'] : ['cut', 'no leader'];
  if ($('link').dataset.state !== state) $('link').dataset.state = state;
  fill('link-text', word);
  const left = retryAt - Date.now();
  fill('banner',
    isLost() && h('p', { id: 'banner-text' }, 'No connection to this manager. ',
      heardAt && `What is shown is from ${time(heardAt)}. `,
      left > 0 ? `Trying again in ${duration(left + 999)}…` : 'Trying now…'),
    isLost() && h('button', { id: 'retry', class: 'small', 'data-retry': '' }, 'Try now'));
}

// One stream for all tabs of a browser, which allows six connections to a server. A shared worker is
// not slowed down in the background as tabs are, and needs no HTTPS as Web Locks do.
import { Stream } from './stream.js';

const REPLAY_MAX = 100;
/** @type {Set<MessagePort>} */
const tabs = new Set();
/** @type {import('./stream.js').Message[] | null} all that a new tab needs; null: it needs a new stream */
let replay = null;

const stream = new Stream(message => {
  if (message.name === 'state') replay = [];
  if (message.name === 'lost' || replay?.length === REPLAY_MAX) replay = null;
  replay?.push(message);
  for (const tab of tabs) tab.postMessage(message);
});

/** @param {MessagePort} tab */
function join(tab) {
  tabs.add(tab);
  if (!replay) stream.open();
  replay ||= [];
  for (const message of replay) tab.postMessage(message);
}

/** @param {MessagePort} tab */
function leave(tab) {
  tabs.delete(tab);
  if (tabs.size) return;
  stream.close();
  replay = null;
}

addEventListener('connect', e => {
  const tab = /** @type {MessageEvent} */ (e).ports[0];
  tab.onmessage = ({ data }) => data === 'join' ? join(tab) : leave(tab);
});

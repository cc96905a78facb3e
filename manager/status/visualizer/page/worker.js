// One event stream for all tabs, because a browser allows only six connections per server. A shared
// worker is not throttled in the background as tabs are, and unlike Web Locks it does not need
// HTTPS.
import { Stream } from './stream.js';

const REPLAY_MAX = 100;
/** @type {Set<MessagePort>} */
const tabs = new Set();
/** @type {import('./stream.js').Message[] | null} messages to replay to a new tab; null: reconnect instead */
let replay = null;

const stream = new Stream(message => {
  if (message.name === 'state') replay = [];
  if (replay?.[replay.length - 1]?.name === 'beat') replay.pop();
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

// Start here. Messages of the link change the model; a scene is made of it, or of a moment of the past;
// each part of the page draws the scene. A hidden tab keeps its model and its title, and draws nothing.
import * as board from './board.js';
import * as choice from './choice.js';
import { $ } from './dom.js';
import { keepFocus } from './keys.js';
import * as link from './link.js';
import * as log from './log.js';
import { Model } from './model.js';
import * as notice from './notice.js';
import * as panel from './panel.js';
import * as problems from './problems.js';
import { Scene } from './scene.js';
import * as services from './services.js';
import * as timeline from './timeline.js';
import * as tip from './tip.js';

const AGES_MS = 1000; // from one drawing to the next at most,
const PAUSE_MS = 500; // and at least, unless the reader does something

/** @type {Model | undefined} */ let live;
/** @type {Model | undefined} */ let past;
/** @type {Scene | undefined} none: it is outdated */ let scene;
let timer = 0;
let drawnAt = -Infinity;

/** @param {number} ms after the last drawing */
function drawAfter(ms) {
  clearTimeout(timer);
  timer = setTimeout(draw, Math.max(0, drawnAt + ms - performance.now()));
}

function draw() {
  if (document.hidden) return;
  drawnAt = performance.now();
  drawAfter(AGES_MS);
  link.draw(live, !!past);
  if (!live) return;
  const shown = scene ||= new Scene(past || live);
  timeline.draw(live, shown.model);
  problems.draw(shown.model);
  services.draw(shown);
  keepFocus(() => board.draw(shown, panel.shown));
  panel.draw(shown);
  log.draw(shown.model);
  tip.draw(shown);
}

/** @param {import('./stream.js').Message} message */
function take({ name, data, at }) {
  if (name !== 'lost') {
    const news = JSON.parse(data);
    news.now += Date.now() - at; // it may have waited in the worker
    if (name === 'state') live = new Model(news);
    else if (name === 'change') live?.change(news);
    else live?.setClock(news.now);
    if (name !== 'beat' && !past) scene = undefined;
  }
  if (live) notice.update(live, link.isLost());
  if (!document.hidden && !link.isLost()) notice.caughtUp();
  drawAfter(PAUSE_MS);
}

document.addEventListener('visibilitychange', () => {
  if (live) notice.update(live, link.isLost());
  draw();
});
document.addEventListener('keydown', e => {
  if (e.key !== 'Escape' || tip.hide()) return;
  const byChip = panel.shown.startsWith('service') && choice.services.size > 0; // one click did both
  if (!(panel.close() || timeline.goTo(Infinity)) || byChip) choice.clear();
});
new ResizeObserver(() => document.documentElement.style.setProperty('--top', `${$('top').offsetHeight}px`)).observe($('top'));

choice.start(draw);
board.start(draw);
panel.start(draw, () => scene);
timeline.start({ live: () => live, draw, show(moment) { past = moment; scene = undefined; draw(); } });
link.start(take);

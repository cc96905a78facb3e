// Entry point. Messages from link.js update the model. A scene is derived from the live model or from a past state,
// and each part of the page draws that scene. A hidden tab updates its model and title but draws nothing.
import * as applications from './applications.js';
import * as attention from './attention.js';
import * as board from './board.js';
import * as choice from './choice.js';
import { $, patch } from './dom.js';
import * as full from './full.js';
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

const AGES_MS = 1000; // longest time between two redraws
const PAUSE_MS = 500; // shortest time between two redraws, except after user input

/** @type {Model | undefined} */ let live;
/** @type {Model | undefined} */ let past;
/** @type {Scene | undefined} undefined when outdated */ let scene;
let wasLost = false;
let timer = 0;
let drawnAt = -Infinity;

/** @param {number} ms time since the last redraw */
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
  const shown = scene ||= new Scene(past || live, !past && link.isLost());
  document.body.classList.toggle('stale', shown.blind);
  document.body.classList.toggle('placement', choice.isPlacement());
  full.refresh(shown);
  timeline.draw(live, shown.model);
  problems.draw(shown);
  services.draw(shown);
  attention.draw(shown);
  applications.draw(shown);
  if (choice.isPlacement()) keepFocus(() => board.draw(shown, panel.shown)); else patch($('board'), []);
  panel.draw(shown);
  log.draw(shown.model);
  tip.draw(shown);
}

/** @param {import('./stream.js').Message} message */
function take({ name, data, at }) {
  if (name !== 'lost') {
    const news = JSON.parse(data);
    news.now += Date.now() - at; // the message may have been queued in the worker
    if (name === 'state') live = new Model(news);
    else if (name === 'change') live?.change(news);
    else live?.setClock(news.now);
  }
  const turned = link.isLost() !== wasLost;
  wasLost = link.isLost();
  if ((name !== 'beat' || turned) && !past) scene = undefined;
  if (live) notice.update(live, link.isLost());
  if (!document.hidden && !link.isLost()) notice.caughtUp();
  if (name !== 'beat' || turned) drawAfter(turned ? 0 : PAUSE_MS);
}

document.addEventListener('visibilitychange', () => {
  if (live) notice.update(live, link.isLost());
  draw();
});
document.addEventListener('keydown', e => {
  if (e.key !== 'Escape' || tip.hide()) return;
  // one click opened the panel and set the filter
  const byChip = panel.shown.startsWith('service') && choice.services.size > 0;
  if (!(panel.close() || timeline.goTo(Infinity)) || byChip) choice.clear();
});
new ResizeObserver(() => document.documentElement.style.setProperty('--top', `${$('top').offsetHeight}px`)).observe($('top'));

choice.start(draw);
full.start(draw);
board.start(draw);
panel.start(draw, () => scene);
timeline.start({ live: () => live, draw, show(moment) { past = moment; scene = undefined; draw(); } });
link.start(take);

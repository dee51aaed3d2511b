// How far an install or an erase is. The bar moves by itself; the words under it name the four stages.

import { signOf } from '../lib/condition.js';
import { h, keep } from '../lib/html.js';
import { bytes, duration, rate, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
export const stages = { partitioning: 'erasing', downloading: 'downloading', installing: 'verifying', configuring: 'making bootable' };

export class Progress {
  #fill = h('i');
  #track = h('div.track', { role: 'progressbar', aria: { valuemin: '0', valuemax: '100' } }, this.#fill);
  #steps = h('ol');
  #figures = h('p');
  el = h('div.card.way', { hidden: true }, this.#figures, this.#track, this.#steps);

  /** @param {import('../list/row.js').Row} row @param {API.Task|null} task with its byte counts @param {number} now */
  paint(row, task, now) {
    const percent = row.bar, erases = Boolean(row.task?.erase), stage = row.task?.progress?.stage;
    this.el.hidden = percent === null;
    if (percent === null) return;
    this.el.dataset.phase = row.written ? signOf(row) : row.phase;
    this.#fill.style.transform = `scaleX(${(percent / 100).toFixed(4)})`;
    this.#track.setAttribute('aria-valuenow', String(Math.round(percent)));
    this.#track.setAttribute('aria-valuetext', row.says);
    this.#track.setAttribute('aria-label', erases ? 'Erase' : 'Install');
    this.#steps.hidden = this.#figures.hidden = erases; // each disk has a line of its own
    keep(this.#steps, stage ?? '', () => Object.entries(stages).map(([each, word]) => h('li', { aria: each === stage ? { current: 'step' } : {} }, word)));
    const share = `${percent.toFixed(1)} %`, says = figures(row, task, now);
    keep(this.#figures, [share, says], () => [h('b', null, share), h('span.soft', null, says && ` · ${says}`)]);
  }
}

/** @param {import('../list/row.js').Row} row @param {API.Task|null} task @param {number} now */
function figures(row, task, now) {
  const live = row.task?.progress, percent = row.bar ?? 0;
  // The task is fetched now and then, so its figures may be those of the stage before.
  const fetched = task?.progress?.stage === live?.stage ? task?.progress : undefined;
  const { details, message } = fetched ?? {};
  const started = when(task?.started_at);
  const predictable = percent > 5 && percent < 100 && started && !live?.details?.queue;
  return [
    row.working ? message !== live?.stage && message : 'written',
    details?.bytes_total && `${bytes(details.bytes_downloaded)} of ${bytes(details.bytes_total)} downloaded`,
    details?.bytes_written && `${bytes(details.bytes_written)} written`,
    rate(row.speed),
    predictable && now > started && `about ${duration((now - started) * (100 - percent) / percent)} left`,
  ].filter(Boolean).join(' · ');
}

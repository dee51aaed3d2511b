// @ts-check
// Each disk that a task empties: how far it is or, afterwards, what is left on it.

import { commandText } from './words.js';
import { h, keep } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { bytes } from '../lib/text.js';

/** @import * as API from '../types.js' */

await styles('erase/erase.css');

/** @param {API.DiskProgress} d @param {boolean} running */
function phaseOf(d, running) {
  if (d.state === 'done') return 'erased';
  return running && d.state !== 'failed' && d.state !== 'kept_data' ? 'erasing' : 'failed';
}

export class EraseProgress {
  el = h('div', { hidden: true });
  /** @type {ReturnType<typeof line>[]} */ #lines = [];

  /** @param {{emptying?: API.DiskProgress[], status: string, progress: {disks: {percentage: number}[]}}|null} task */
  paint(task) {
    const disks = task?.emptying ?? [];
    this.el.hidden = !disks.length;
    if (!task) return;
    keep(this.el, disks.map((d) => [d.id, d.wwn, d.command]), () => {
      this.#lines = disks.map((d) => line(d, disks.some((other) => other !== d && other.id === d.id)));
      return disks.length && h('section.card', null, h('h2', null, 'Erase'), h('ul.erase-progress', null, this.#lines.map(({ li }) => li)));
    });
    disks.forEach((d, i) => {
      const { li, track, fill, says } = this.#lines[i], { percentage } = task.progress.disks[i];
      li.dataset.phase = phaseOf(d, task.status === 'installing');
      track.hidden = li.dataset.phase !== 'erasing';
      track.setAttribute('aria-valuenow', String(Math.round(percentage)));
      fill.style.transform = `scaleX(${percentage / 100})`;
      keep(says, d.text, () => d.text);
    });
  }
}

/** @param {API.DiskProgress} d @param {boolean} sharesSerial */
function line(d, sharesSerial) {
  const fill = h('i'), says = h('span');
  const track = h('div.track', { role: 'progressbar', aria: { label: `Disk ${d.id}` } }, fill);
  const li = h('li', null,
    h('div', null, h('i.sign', { aria: { hidden: 'true' } }), h('b', null, ` ${bytes(d.size_bytes)} `), h('span.mono', null, d.id, sharesSerial && ` ${d.wwn ?? ''}`),
      h('span.soft', null, ` by ${commandText(d.command)}`)),
    h('div.erase-doing', null, track, says));
  return { li, track, fill, says };
}

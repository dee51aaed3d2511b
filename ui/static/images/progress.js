// How far the import or the copying of an image is: a bar, and the same in words.

import { h, state } from '../lib/html.js';
import { bytes, text } from '../lib/text.js';

export class Progress {
  /** @param {string} label for screen readers */
  constructor(label) {
    this.bar = h('i');
    this.track = h('div.track', { role: 'progressbar', aria: { label, valuemin: '0', valuemax: '100' } }, this.bar);
    this.words = h('span.soft');
    /** @type {HTMLElement} */
    this.el = h('div.import-progress', { data: { phase: 'installing' } }, this.track, this.words);
  }

  /** @param {number} [read] @param {number} [total] 0 if it is not known @param {string} [notice] why nothing arrives */
  show(read = 0, total = 0, notice = '') {
    const share = total > 0 ? Math.min(1, read / total) : 0;
    this.bar.style.transform = `scaleX(${share.toFixed(4)})`;
    this.track.setAttribute('aria-valuenow', String(Math.round(share * 100)));
    this.words.textContent = notice || inWords(read, total);
  }
}

/** @param {number} read @param {number} total */
function inWords(read, total) {
  if (read === 0) return 'Starting…';
  if (total === 0) return `${bytes(read)} read`;
  return read < total ? `${bytes(read)} of ${bytes(total)}` : 'Verifying and saving…';
}

/** How much of an image a node holds, with a bar while it is incomplete. @param {{have: number, total: number}} copy */
export function holds({ have, total }) {
  if (have === 0) return h('span.soft', null, text.cluster.none);
  if (have >= total) return state('installed', text.cluster.chunks(have, total));
  const fill = h('i');
  fill.style.transform = `scaleX(${(have / total).toFixed(4)})`;
  return h('span.part', { data: { phase: 'installing' } }, h('span.track', { aria: { hidden: 'true' } }, fill), text.cluster.chunks(have, total));
}

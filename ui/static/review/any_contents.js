// @ts-check
// The option to approve disks by identity, for machines whose OS may have changed them since the last inventory.

import { someOf } from '../batch/actions.js';
import { h, keep } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {API.ReviewRow[]} rows */
const countOffered = (rows) => rows.flatMap((row) => row.any_contents?.disks ?? []).length;

export class AnyContents {
  limits = h('div', { aria: { live: 'polite' } });

  /** @param {() => void} onchange */
  constructor(onchange) {
    /** @type {HTMLInputElement} */
    this.box = h('input', { type: 'checkbox', id: 'any-contents', onchange });
    const label = h('label.check', null, this.box, 'Erase these disks whatever they now hold');
    this.el = h('div', { hidden: true }, label, this.limits);
  }

  /** How many disks of these machines are approved by identity. @param {API.ReviewRow[]} rows */
  count(rows) { return this.box.checked ? countOffered(rows) : 0; }

  /** @param {API.ReviewRow[]} rows */
  paint(rows) {
    this.el.hidden = !countOffered(rows);
    if (this.el.hidden) this.box.checked = false;
    const limited = rows.filter((row) => this.box.checked && row.any_contents?.limit);
    const texts = [...new Set(limited.map((row) => row.any_contents?.limit))].map((limit) => {
      const names = limited.filter((row) => row.any_contents?.limit === limit).map((row) => row.name);
      return `${someOf(names)}: ${limit}.`;
    });
    keep(this.limits, texts, () => texts.map((text) => h('p.note', null, text)));
  }
}

// @ts-check
// The choice to approve installs that the node refuses because they are known to fail. Selecting a machine is not that choice.

import { h, keep } from '../lib/html.js';

/** @import * as API from '../types.js' */

export class FailureOverride {
  #label = h('b.data-loss');
  /** What the user has agreed to. Another machine or consequence needs a new choice. */
  #shown = '';

  /** @param {() => void} onchange */
  constructor(onchange) {
    /** @type {HTMLInputElement} */
    this.box = h('input', { type: 'checkbox', id: 'allow-lockout', onchange });
    this.el = h('label.check', { hidden: true }, this.box, this.#label);
  }

  get isMissing() { return !this.el.hidden && !this.box.checked; }

  get isGiven() { return !this.el.hidden && this.box.checked; }

  /** @param {API.ReviewRow[]} selected */
  paint(selected) {
    const failing = selected.filter((row) => row.plan_hash && row.will_fail);
    const consequences = [...new Set(failing.flatMap((row) => row.consequences ?? []))];
    const shown = JSON.stringify([failing.map((row) => row.machine_id), consequences]);
    if (shown !== this.#shown) this.box.checked = false;
    this.#shown = shown;
    this.el.hidden = !failing.length;
    keep(this.#label, consequences, () => `Install anyway, although ${consequences.join(', and ')}`);
  }
}

// @ts-check
// The static IP of the one machine in a review. It belongs to the machine's record, not to the install settings.

import { api } from '../client/api.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { markSaved } from '../lib/typed.js';

/** @import * as API from '../types.js' */

export class StaticAddress {
  /** @param {API.Machine} machine @param {import('../review/subjects.js').Listeners} on */
  constructor(machine, on) {
    const save = () => this.#save(machine.id).then(on.changed, on.failed);
    this.saved = machine.address ?? '';
    this.input = textInput({ placeholder: '10.0.0.5/24' });
    this.input.value = this.saved;
    this.input.onkeydown = (/** @type {KeyboardEvent} */ e) => {
      if (e.key !== 'Enter' || !this.isUnsaved) return;
      e.preventDefault();
      save();
    };
    this.button = h('button.small', { type: 'button', data: { do: 'save-address' }, onclick: save }, 'Save to machine record');
    this.el = field('address', 'Static IP', this.input);
    this.el.append(this.button);
  }

  get isUnsaved() { return !this.el.hidden && this.input.value.trim() !== this.saved; }

  /** @param {boolean} isStatic */
  paint(isStatic) {
    this.el.hidden = !isStatic;
    this.button.hidden = !this.isUnsaved;
  }

  /** @param {string} id */
  async #save(id) {
    const address = this.input.value.trim();
    await api.putMachine(id, { address });
    this.saved = address;
    markSaved(this.el);
    this.input.focus(); // the button is about to go
    this.button.hidden = !this.isUnsaved;
  }
}

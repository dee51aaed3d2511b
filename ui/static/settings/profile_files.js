// The files of a profile: choosing them in a form, and sending them to the node.

import { call } from '../client/api.js';
import { field } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { bytes } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** The name under which the node keeps a file, as on the command line. @param {string} name */
export function storedName(name) {
  return name.replace(/[^\w.-]/gu, '_').slice(-64).replace(/^[._-]+/, '') || 'file';
}

/** A field for files. Those that are stored stay while they are ticked, or until a single one is replaced. */
export class FilesField {
  /** @param {string} name as the API calls it @param {string} label @param {{stored?: API.ProfileFile|API.ProfileFile[], multiple?: boolean, hint?: string}} options */
  constructor(name, label, { stored = [], multiple = false, hint = '' }) {
    /** @type {HTMLInputElement} */
    this.input = h('input', { type: 'file', multiple });
    this.kept = [stored].flat().map((file) => ({ file, tick: h('input', { type: 'checkbox', checked: true }) }));
    this.el = field(name, label, this.input, hint);
    this.input.before(...this.kept.map(({ file, tick }) => h('label.check', null, tick, `Keep ${file.name} (${bytes(file.size_bytes)})`)));
    this.input.addEventListener('change', () => {
      const chosen = this.#chosen().map((file) => storedName(file.name));
      for (const { file, tick } of this.kept) {
        const replaced = multiple ? chosen.includes(file.name) : chosen.length > 0;
        if (replaced) tick.checked = false;
        tick.disabled = replaced;
      }
    });
  }

  #chosen() { return [...this.input.files ?? []]; }

  /** Uploads what was chosen. @param {HTMLElement} status @param {AbortSignal} signal @returns {Promise<API.ProfileFile[]>} */
  async send(status, signal) {
    const files = this.kept.filter(({ tick }) => tick.checked).map(({ file }) => file);
    try {
      for (const file of this.#chosen()) {
        status.replaceChildren(h('p.note.info', null, `Uploading ${file.name} (${bytes(file.size)})…`));
        status.scrollIntoView({ block: 'nearest' });
        files.push(await call('POST', `/profile-files?name=${storedName(file.name)}`, file, signal));
      }
    } finally {
      status.replaceChildren();
    }
    // The order of initramfs files matters, so one that replaces another takes its place.
    const places = this.kept.map(({ file }) => file.name);
    const placeOf = (/** @type {API.ProfileFile} */ file) => (places.includes(file.name) ? places.indexOf(file.name) : places.length);
    return files.sort((a, b) => placeOf(a) - placeOf(b));
  }
}

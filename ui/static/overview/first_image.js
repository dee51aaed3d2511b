// The checklist's step that imports a system from the catalogue with one click.

import { call } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { h, keep } from '../lib/html.js';

/** @import * as API from '../types.js' */

export class FirstImage {
  /** @type {API.CatalogEntry[]} */ #entries = [];
  #asked = false;
  /** How far each import is, in percent. @type {Map<string, number>} */ #running = new Map();

  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    this.systems = h('div.systems');
    this.wrong = h('div');
    this.el = h('div.todo', null,
      h('p', null, 'Select an OS to download its latest x86-64 image from upstream.'), this.systems, this.wrong,
      h('p', null, 'To use your own image, or if the node has no internet access, drop an image file on this page. See ', h('a', { href: '#/images' }, 'Images'), ' for arm64 images and imports from a URL.'));
    app.store.addEventListener('frame', this.#onFrame);
  }

  leave() { this.app.store.removeEventListener('frame', this.#onFrame); }

  /** @param {API.FrameEvent} event */
  #onFrame = ({ detail: frame }) => {
    if (frame.type !== 'import' || !frame.import) return;
    const run = frame.import;
    if (run.done) this.#running.delete(run.name);
    else this.#running.set(run.name, run.bytes_total ? Math.floor(100 * run.bytes_read / run.bytes_total) : 0);
  };

  async #load() {
    this.#asked = true;
    try {
      /** @type {API.CatalogEntry[]} */
      const entries = (await call('GET', '/catalog')).entries;
      this.#entries = entries.filter((e) => e.arch === 'amd64');
    } catch (e) {
      this.wrong.replaceChildren(errorNote(e));
    }
    this.app.dirty();
  }

  paint() {
    if (!this.#asked) this.#load();
    const why = this.app.why('admin');
    // The buttons stay while their words change, so that the focus does too.
    keep(this.systems, [this.#entries, why], () => [
      this.#entries.map((e) => h('button', { type: 'button', disabled: Boolean(why), title: `Verified by: ${e.check}`, data: { system: e.name }, onclick: () => this.#fetch(e) }, h('b', null, e.title), h('small'))),
      why && h('p.soft', null, why)]);
    this.systems.querySelectorAll('small').forEach((/** @type {HTMLElement} */ el, /** @type {number} */ i) => {
      const says = this.#status(this.#entries[i]);
      keep(el, says, () => says);
    });
  }

  /** @param {API.CatalogEntry} entry */
  #status(entry) {
    if (this.#running.has(entry.name)) return `downloading, ${this.#running.get(entry.name)} %`;
    return this.app.store.images.has(entry.name) ? 'imported' : entry.host;
  }

  /** @param {API.CatalogEntry} entry */
  async #fetch(entry) {
    if (this.#running.has(entry.name) || this.app.store.images.has(entry.name)) return;
    this.#running.set(entry.name, 0);
    this.wrong.replaceChildren();
    this.paint();
    try {
      await call('POST', '/catalog/import', { entry: entry.name, replace: false });
    } catch (e) {
      this.wrong.replaceChildren(errorNote(e));
    }
    this.#running.delete(entry.name);
    this.app.dirty();
  }
}

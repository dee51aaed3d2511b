// What uses each image. It is counted from what the page knows, so it follows every install.

import { api } from '../client/api.js';
import { follow } from '../client/follow.js';
import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import { App } from '../main.js' */

/** @typedef {{machines: number, older: number, installs: number, presets: string[]}} Use */

const openStatuses = new Set(['pending', 'ready', 'booting', 'pending_approval', 'needs_review', 'approved', 'installing']);

export class Usage {
  /** @type {{name: string, image?: string}[]} */ #presets = [];
  /** @type {Map<string, {machines: number, older: number, installs: number}>} */ #counts = new Map();
  /** The store's shape when it was counted. */
  #shape = -1;

  /** @param {App} app */
  constructor(app) {
    this.store = app.store;
    this.stop = follow(app.store, (frame) => frame.type.startsWith('preset'), async () => {
      this.#presets = await api.presets().then((list) => list.presets, () => this.#presets); // the page says when the node does not answer
      app.dirty();
    }).stop;
  }

  /** @param {string} image @returns {Use} */
  of(image) {
    if (this.#shape !== this.store.shape) this.#count();
    const presets = this.#presets.filter((p) => p.image === image).map((p) => p.name);
    return { machines: 0, older: 0, installs: 0, ...this.#counts.get(image), presets };
  }

  #count() {
    this.#shape = this.store.shape;
    this.#counts.clear();
    const countOf = (/** @type {string} */ image) => {
      const count = this.#counts.get(image) ?? { machines: 0, older: 0, installs: 0 };
      this.#counts.set(image, count);
      return count;
    };
    for (const machine of this.store.machines.values()) {
      if (machine.installed?.image) countOf(machine.installed.image).machines++;
      if (machine.installed?.image && machine.old_image) countOf(machine.installed.image).older++;
    }
    for (const task of this.store.tasks.values()) {
      if (task.image && openStatuses.has(task.status)) countOf(task.image).installs++;
    }
  }

  /** @param {string} image */
  inWords(image) {
    const { machines, older, installs, presets } = this.of(image);
    const counts = [machines > 0 && plural(machines, 'machine', 'machines'), installs > 0 && plural(installs, 'active install', 'active installs')].filter(Boolean);
    if (counts.length + presets.length === 0) return h('span.soft', null, 'not in use');
    return h('span.image-use', null,
      counts.length > 0 && h('a', { href: `#/?${new URLSearchParams({ q: `image=${image}` })}` }, counts.join(', ')), ' ',
      older > 0 && [h('a', { href: `#/?${new URLSearchParams({ q: `image=${image} is:old-image` })}` }, `${older} on an older build`), ' '],
      presets.length > 0 && h('a', { href: '#/presets' }, `${presets.length > 1 ? 'presets' : 'preset'} ${presets.join(', ')}`));
  }
}

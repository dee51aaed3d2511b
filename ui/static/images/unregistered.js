// @ts-check
// The images that this node stores and the cluster's records do not know, as after a restore.

import { call } from '../client/api.js';
import { follow } from '../client/follow.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { wideTable } from '../lib/sheet.js';
import { bytes, stamp } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {API.UnregisteredImage} image */
const shortDigest = (image) => image.digest.slice(0, 12);

export class Unregistered {
  /** @type {API.UnregisteredImage[]} */ #images = [];

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.list = h('div.unregistered-images');
    this.el = card({
      title: 'Unregistered images',
      says: ['This node stores these images, but the records do not know them, for example after a restore. ', manual('cluster#unregistered-images')],
    }, this.list);
    this.el.hidden = true;
    this.stop = follow(app.store, (frame) => frame.type.startsWith('image'), () => this.#load()).stop;
  }

  async #load() {
    this.#images = await call('GET', '/unregistered-images').then((list) => list.images, () => this.#images);
    this.app.dirty();
  }

  paint() {
    const why = this.app.why('admin');
    this.el.hidden = this.#images.length === 0;
    redraw(this.list, [this.#images, why], () => this.#images.length > 0
      && wideTable(['Digest', 'Former name', 'Size', 'Stored', ''], this.#images.map((image) => this.#row(image, why))));
  }

  /** @param {API.UnregisteredImage} image @param {string} why the user cannot act, or "" */
  #row(image, why) {
    /** @param {string} verb @param {string} refusal @param {() => void} onclick */
    const button = (verb, refusal, onclick) => h('button.small',
      { type: 'button', disabled: Boolean(refusal), title: refusal, aria: { label: `${verb} ${shortDigest(image)}` }, onclick }, `${verb}…`);
    return [
      h('span.mono', null, shortDigest(image)), image.former_name ?? 'unknown',
      [bytes(image.size_bytes), image.incomplete && ' (incomplete)'], stamp(image.stored_at, this.app.store.now()),
      h('div.actions', null,
        button('Register', image.incomplete ? 'The image is incomplete.' : why, () => this.#register(image)),
        button('Delete', why, () => this.#remove(image))),
    ];
  }

  /** @param {API.UnregisteredImage} image */
  #register(image) {
    const name = textInput({ required: true, value: image.former_name ?? '' });
    const replace = h('input', { type: 'checkbox' });
    ask('register', {
      title: `Register image ${shortDigest(image)}?`, button: 'Register', says: 'The image becomes available for installs.',
      body: [field('name', 'Name', name), h('label.check', null, replace, 'Replace an existing image with this name')],
      run: () => call('POST', `/unregistered-images/${image.digest}`, { name: name.value.trim(), replace: replace.checked }),
    });
  }

  /** @param {API.UnregisteredImage} image */
  #remove(image) {
    ask('delete', {
      title: `Delete image ${shortDigest(image)}?`, button: 'Delete', danger: true, says: 'This may be the only copy of the image.',
      run: () => call('DELETE', `/unregistered-images/${image.digest}`), done: () => this.#load(),
    });
  }
}

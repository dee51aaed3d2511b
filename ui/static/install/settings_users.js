// @ts-check
// Warnings for the deletion of an image or a preset that other settings name.

import { api } from '../client/api.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

const mostNames = 12;

/** @param {{name: string}[]} all */
export function names(all) {
  const first = all.slice(0, mostNames).map((x) => x.name).join(', ');
  return all.length > mostNames ? `${first} and ${(all.length - mostNames).toLocaleString('en')} more` : first;
}

/** An element that fills in once the node has answered. @param {API.Store} store @param {string} image */
export function imageUsers(store, image) {
  const installed = [...store.machines.values()].filter((m) => m.installed?.image === image);
  const el = h('div', null, installed.length > 0 && h('p.note', null, `Reinstalling these machines will require a different image: ${names(installed)}.`));
  api.presets().then((/** @type {API.PresetList} */ { presets }) => {
    const naming = presets.filter((p) => p.image === image);
    if (naming.length) el.prepend(h('p.note', null, `These presets use this image and must be updated: ${names(naming)}.`));
  }, () => el.prepend(h('p.note', null, 'Failed to load presets. Some may use this image.')));
  return el;
}

/** @param {API.Store} store @param {string} preset */
export function presetUsers(store, preset) {
  const naming = [...store.machines.values()].filter((m) => m.preset === preset);
  return naming.length > 0 && `These machines use this preset and cannot be reinstalled until you assign a different preset: ${names(naming)}.`;
}

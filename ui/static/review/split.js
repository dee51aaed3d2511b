// The layout of a dialog that erases: what happens to the disks, and beside it the settings that lead to that.

import { loadInstallers } from '../install/installers.js';
import { show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { openWith } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';

/** @import * as API from '../types.js' */

await Promise.all([styles('review/review.css'), styles('review/disks.css')]);

/**
 * @param {any[]} outcome @param {any[]} settings
 * @returns {HTMLElement}
 */
export function split(outcome, settings) {
  return h('div.split', null, h('div.split-main', null, outcome), h('div.split-side', null, settings));
}

/** Starts an install, unless there is neither an image nor an installer. @param {API.Store} store @param {() => unknown} start */
export function withOS(store, start) {
  if (store.images.size) return start();
  return openWith([loadInstallers()], ([installers]) => (installers.length ? start() : askForImage()));
}

function askForImage() {
  const go = h('a.button.primary', { href: '#/images', onclick: () => dialog.close() }, 'Add an image');
  const dialog = show({
    title: 'Image required', narrow: true, cancel: 'Close', buttons: [go],
    body: h('p', null, 'There are no OS images to install yet. Import one from the image catalog or upload your own, then try again. ', manual('images')),
  });
  go.focus();
}

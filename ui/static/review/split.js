// The layout of a dialog that erases: what happens to the disks, and beside it the settings that lead to that.

import { show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { styles } from '../lib/styles.js';

await Promise.all([styles('review/review.css'), styles('review/disks.css')]);

/**
 * @param {any[]} outcome @param {any[]} settings
 * @returns {HTMLElement}
 */
export function split(outcome, settings) {
  return h('div.split', null, h('div.split-main', null, outcome), h('div.split-side', null, settings));
}

/** Stands in for an install while there is nothing to install. */
export function askForImage() {
  const go = h('a.button.primary', { href: '#/images', onclick: () => dialog.close() }, 'Add an image');
  const dialog = show({
    title: 'Image required', narrow: true, cancel: 'Close', buttons: [go],
    body: h('p', null, 'There are no OS images to install yet. Import one from the image catalog or upload your own, then try again. ', manual('images')),
  });
  go.focus();
}

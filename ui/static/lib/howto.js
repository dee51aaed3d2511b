// A dialog for what has to be done on a command line.

import { show } from './dialogs.js';
import { h } from './html.js';
import { command } from './command.js';

/** @param {string} title @param {[any, string?][]} steps what to do or know, and the command for it */
export function showHowTo(title, steps) {
  if (document.querySelector('dialog[open]')) return;
  show({ title, cancel: 'Close', body: steps.map(([says, line]) => h('div', null, h('p', null, says), line && command(line))) });
}

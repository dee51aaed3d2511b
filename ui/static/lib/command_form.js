// A dialog whose fields build one complete command, for jobs that need the user's own shell.

import { command, quote } from './command.js';
import { show } from './dialogs.js';
import { h } from './html.js';

/** Quotes a path, but lets the shell expand a leading "~/". @param {string} path */
export function quotePath(path) {
  return path.startsWith('~/') ? `~/${quote(path.slice(2))}` : quote(path);
}

/** A checkbox that adds a flag. @param {string} flag @param {string} label @param {Record<string, any>} [props] */
export function flagOption(flag, label, props) {
  return h('label.check', null, h('input', { type: 'checkbox', value: flag, ...props }), label);
}

/**
 * @typedef {object} CommandForm
 * @property {string} title
 * @property {any[]} fields
 * @property {(flags: string[]) => {line: string}|{missing: string}} build gets the selected flags
 * @property {string} where says where to run the command
 * @property {any[]} notes
 */

/** @param {CommandForm} form */
export function showCommandForm({ title, fields, build, where, notes }) {
  if (document.querySelector('dialog[open]')) return;
  const output = h('div', { data: { part: 'command' } });
  const dialog = show({ title, cancel: 'Close', body: [fields, output, notes] });
  dialog.dataset.transient = ''; // nothing is ever saved
  const update = () => {
    const built = build([...dialog.querySelectorAll('input')].filter((box) => box.checked).map((box) => box.value));
    if ('missing' in built) output.replaceChildren(h('p.note.info', null, built.missing));
    else output.replaceChildren(h('p', null, where), command(built.line));
  };
  dialog.addEventListener('input', update);
  update();
}

// @ts-check
// The answer files and kernel arguments that each machine's installer gets. They are loaded when the reader asks.

import { errorNote } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {string} title @param {string} [text] */
const part = (title, text) => (text ? [h('b', null, title), h('pre', { tabIndex: 0 }, text)] : []);

/** @param {API.Answers} answers */
function contents({ problem, args, script, files = [] }) {
  if (problem) return [h('p.note', null, `Not known yet: ${problem}.`)];
  return [...part('Kernel arguments', args), ...part('Script', script), ...files.flatMap(({ name, text }) => part(name, text)),
    h('p.soft', null, 'NODE stands for the node’s address, and TOKEN for the secret of this install.')];
}

/** @param {API.ReviewRow[]} rows those with an installer @param {(row: API.ReviewRow) => Promise<API.Answers>} load */
export function answerFiles(rows, load) {
  const choice = h('select', { hidden: rows.length === 1, aria: { label: 'Machine' }, onchange: fill }, rows.map((row) => h('option', null, row.name)));
  const body = h('div');
  /** @type {HTMLDetailsElement} */
  const el = h('details', { id: 'answers', ontoggle: fill }, h('summary', null, 'Answer files'), choice, body);
  async function fill() {
    if (!el.open) return;
    const row = rows[choice.selectedIndex];
    body.replaceChildren(h('p.soft', null, 'Loading…'));
    const parts = await load(row).then(contents, (e) => [errorNote(e)]);
    if (row === rows[choice.selectedIndex]) body.replaceChildren(...parts);
  }
  return el;
}

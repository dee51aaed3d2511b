// Building blocks of pages and dialogs, with their stylesheet.

import { errorNote, show } from './dialogs.js';
import { h, table } from './html.js';
import { styles } from './styles.js';

await styles('lib/sheet.css');

/** Names and values, without the empty ones. @param {[string, any][]} pairs */
export function facts(pairs) {
  return h('dl.facts', null, pairs.filter(([, v]) => v).map(([k, v]) => [h('dt', null, k), h('dd', null, v)]));
}

/** @param {string|undefined} s */
export function mono(s) { return s ? h('span.mono', null, s) : ''; }

/** Lets each row of a table become a card on a narrow screen. @param {HTMLTableElement} el */
export function stacking(el) {
  const [heads, ...rows] = Array.from(el.rows, (row) => Array.from(row.cells));
  for (const cells of rows) {
    // The first cell is the card's title, and buttons need no name.
    cells.forEach((cell, i) => { if (i > 0 && heads[i].textContent && !cell.querySelector('button')) cell.dataset.head = heads[i].textContent; });
  }
  el.classList.add('cards');
  return el;
}

/** @param {string[]} heads @param {any[][]} rows */
export function stackingTable(heads, rows) { return stacking(table(heads, rows)); }

/** A table that scrolls sideways if it has to. @param {string[]} heads @param {any[][]} rows */
export function wideTable(heads, rows) {
  return h('div.wide', { tabIndex: 0, role: 'region', aria: { label: heads.join(', ') } }, stackingTable(heads, rows));
}

/** Opens a dialog once the node has sent what it needs. @param {any[]} requests @param {(answers: any[]) => unknown} open */
export async function openWith(requests, open) {
  const answers = await Promise.all(requests).catch((e) => e);
  if (document.querySelector('dialog[open]')) return; // a second click came first
  if (Array.isArray(answers)) open(answers);
  else show({ title: 'Failed to load details', narrow: true, cancel: 'Close', body: errorNote(answers) });
}

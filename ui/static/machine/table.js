// The parts that the disk and NIC tables share.

import { h } from '../lib/html.js';
import { wideTable } from '../lib/sheet.js';

/** A cell's second line. @param {...unknown} parts empty ones are left out */
export function detail(...parts) {
  const text = parts.filter(Boolean).join(' · ');
  return text && h('small', null, text);
}

/** @param {string[]} heads @param {{cells: any[], marks: Record<string, unknown>}[]} rows marks are CSS classes */
export function deviceTable(heads, rows) {
  /** @param {any} content */
  const cell = (content) => {
    const el = h('div', null, content);
    return el.hasChildNodes() && el;
  };
  const el = wideTable(heads, rows.map((row) => row.cells.map(cell)));
  el.classList.add('devices');
  el.querySelectorAll('tbody tr').forEach((/** @type {HTMLElement} */ tr, /** @type {number} */ i) => {
    for (const [name, on] of Object.entries(rows[i].marks)) tr.classList.toggle(name, Boolean(on));
  });
  return el;
}

// Lets the user choose the table's columns. The choice is kept in the browser.

import { allColumns } from './columns.js';
import { h } from '../lib/html.js';
import { choice } from './popover.js';

/** @param {import('./list.js').List} list @returns {HTMLElement} */
export function columnChooser({ table, tally }) {
  // A label that no machine has is offered too while it is shown, so that it can be removed.
  const shownLabels = table.columns.filter((c) => c.id.startsWith('label:')).map((c) => c.id.slice('label:'.length));
  const offered = allColumns([...new Set([...tally.labels, ...shownLabels])].sort()).filter((c) => !c.always);
  const says = h('p.soft');
  const reset = h('button.small', { type: 'button', data: { do: 'reset' }, onclick: () => choose(undefined) }, 'Reset');
  const shown = () => table.chosen ?? table.columns.filter((c) => !c.always).map((c) => c.id);

  const reflect = () => {
    for (const box of el.querySelectorAll('input')) box.checked = shown().includes(box.value);
    says.textContent = table.chosen ? 'Saved in this browser.' : 'Columns adjust to the window width, and empty ones are hidden.';
    if (!table.chosen && document.activeElement === reset) el.querySelector('input').focus();
    reset.disabled = !table.chosen;
  };
  /** @param {string[]|undefined} ids */
  const choose = (ids) => {
    table.chosen = ids;
    if (ids) localStorage.setItem('columns', ids.join(' '));
    else localStorage.removeItem('columns');
    table.layOut();
    reflect();
  };
  /** @param {string} id */
  const toggle = (id) => choose(shown().includes(id) ? shown().filter((other) => other !== id) : [...shown(), id]);
  /** @param {string} title @param {import('./columns.js').Column[]} columns */
  const group = (title, columns) => h('fieldset', null, h('legend', null, title),
    columns.map((c) => choice({ value: c.id, onchange: () => toggle(c.id) }, h('span', null, c.title))),
    columns.length === 0 && h('p.soft', null, 'Add labels to machines to show them as columns.'));

  const labels = offered.filter((c) => c.id.startsWith('label:'));
  const el = h('div.column-chooser', null,
    h('div.panes', null, group('Details', offered.filter((c) => !labels.includes(c))), group('Labels', labels)),
    h('footer', null, says, reset));
  el.querySelector('input').autofocus = true;
  reflect();
  return el;
}

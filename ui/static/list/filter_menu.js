// The filter menu. It keeps nothing itself: each tick is written into the search box, which teaches the language.

import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { choices, fieldFacets, labelFacet, ticked, toggled } from './facets.js';
import { choice } from './popover.js';

/** @typedef {import('./facets.js').Facet} Facet */

/** A label may have another value on every machine. */
const mostValues = 100;

/** @param {import('../main.js').App} app @returns {HTMLElement} */
export function filterMenu({ list, store }) {
  const rows = () => [...store.rows.values()];
  const fields = fieldFacets.filter((facet) => rows().some((row) => facet.values(row).some(Boolean)));
  const labels = [...list.tally.labels].sort().map(labelFacet);
  const facets = [...fields, ...labels];
  const first = facets.find((facet) => ticked(list.look.q, facet).length > 0) ?? fieldFacets[0];
  const values = h('fieldset.values');
  const clear = h('button.small', { type: 'button', data: { do: 'clear' }, onclick: () => clearAll() }, 'Clear');
  const badges = new Map(facets.map((facet) => [facet, h('span.badge')]));
  let current = first;

  /** @param {string} q */
  const write = (q) => {
    list.change({ q });
    reflect();
  };
  const reflect = () => {
    for (const [facet, badge] of badges) {
      badge.textContent = ticked(list.look.q, facet).length;
      badge.hidden = badge.textContent === '0';
    }
    clear.disabled = !list.look.q;
  };
  const clearAll = () => {
    el.querySelector('.facets :checked')?.focus();
    write('');
    show(current);
  };
  /** @param {Facet} facet */
  const show = (facet) => {
    current = facet;
    const all = choices(rows(), list.look.q, facet), on = ticked(list.look.q, facet);
    const isOn = (/** @type {string} */ value) => on.includes(value.toLowerCase());
    const offered = all.filter(({ value }, i) => i < mostValues || isOn(value));
    const more = all.length - offered.length;
    values.replaceChildren(h('legend', null, h('code', null, `${facet.start}…`)), ...offered.map(({ value, count }) => choice(
      { value, checked: isOn(value), onchange: () => write(toggled(list.look.q, facet, value)) },
      h('span', null, value), h('small', null, count.toLocaleString('en')))));
    if (more > 0) values.append(h('p.soft', null, `${more.toLocaleString('en')} more not shown. Type ${facet.start} and the value into the search box.`));
    if (all.length === 0) values.append(h('p.soft', null, 'No values for the matching machines.'));
    values.scrollTop = 0;
  };
  /** @param {Facet} facet */
  const tab = (facet) => choice({ type: 'radio', name: 'facet', checked: facet === first, autofocus: facet === first, onchange: () => show(facet) },
    h('span', null, facet.title), badges.get(facet));

  const el = h('div.filter-menu', null,
    h('div.panes', null,
      h('fieldset.facets', null, h('legend.vh', null, 'Filter by'), fields.map(tab), labels.length > 0 && h('p.legend', null, 'Labels'), labels.map(tab)),
      values),
    h('footer', null, manual('command-line#filters', 'Filter syntax'), clear));
  show(first);
  reflect();
  return el;
}

// What an import would do, for a list of any length: counts that narrow the table, a search, and a page of rows at a time.

import { textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { linked } from '../lib/manual.js';
import { plural } from '../lib/text.js';
import { hostTable, results } from './table.js';

/** @import * as API from '../types.js' */

const pageSize = 100;
/** A warning of this many hosts is said once, above the table. */
const shared = 4;
/** So many warnings are said there at most. */
const mostShared = 3;

export class Preview {
  /** The rows that the pressed count stands for. @type {API.HostRow[]} */ #chosen;
  #page = 0;
  #table = h('div.host-rows', { tabIndex: 0, role: 'region', aria: { label: 'Hosts' } });
  #range = h('span.soft', { role: 'status' });
  #back = h('button.small', { type: 'button', onclick: () => this.#show(this.#page - 1) }, 'Previous');
  #next = h('button.small', { type: 'button', onclick: () => this.#show(this.#page + 1) }, 'Next');
  #pager = h('div.actions.host-pager', null, this.#range, this.#back, this.#next);
  #search = textInput({
    type: 'search', placeholder: 'Search the list', aria: { label: 'Search the list' }, oninput: () => this.#show(0),
    onkeydown: (/** @type {KeyboardEvent} */ e) => { if (e.key === 'Enter') e.preventDefault(); }, // it would import
  });

  /** @param {API.HostRow[]} rows */
  constructor(rows) {
    const common = commonWarnings(rows);
    this.saidOnce = new Set(common.map(([warning]) => warning));
    const rank = (/** @type {API.HostRow} */ row) => {
      if (row.problem) return -2;
      if (row.cautions) return -1;
      return row.warnings?.some((warning) => !this.saidOnce.has(warning)) ? 0 : Object.keys(results).indexOf(row.result);
    };
    this.#chosen = rows.toSorted((a, b) => rank(a) - rank(b) || a.line - b.line);
    /** @type {HTMLElement[]} */
    this.parts = [
      ...common.map(([warning, count]) => h('p.note', null, h('b', null, `${plural(count, 'host', 'hosts')}: `), linked(warning))),
      h('div.host-tools', null, this.#counts(this.#chosen), this.#search), this.#table, this.#pager];
    this.#show(0);
  }

  /** @param {API.HostRow[]} rows */
  #counts(rows) {
    /** @type {[string, API.HostRow[]][]} */
    const byResult = Object.entries(results).map(([result, { word }]) => [word, rows.filter((row) => row.result === result)]);
    /** @type {[string, API.HostRow[]][]} */
    const groups = [['total', rows], ...byResult, ['renamed', rows.filter((row) => row.renames)],
      ['renumbered', rows.filter((row) => row.replaces)], ['risky', rows.filter((row) => row.cautions)],
      ['with warnings', rows.filter((row) => row.warnings?.length)]];
    const buttons = groups.filter(([, group]) => group.length > 0).map(([word, group], index) => {
      const onclick = () => {
        buttons.forEach((button, i) => button.setAttribute('aria-pressed', String(i === index)));
        this.#chosen = group;
        this.#show(0);
      };
      return h('button.small', { type: 'button', onclick, aria: { pressed: index === 0 } }, h('b', null, group.length.toLocaleString('en')), ` ${word}`);
    });
    return h('div.actions', { role: 'group', aria: { label: 'Filter by result' } }, buttons);
  }

  /** @param {number} page */
  #show(page) {
    const word = this.#search.value.trim().toLowerCase();
    const found = word ? this.#chosen.filter((row) => textOf(row).includes(word)) : this.#chosen;
    const first = page * pageSize, rows = found.slice(first, first + pageSize);
    const focused = document.activeElement;
    this.#page = page;
    this.#table.replaceChildren(rows.length ? hostTable(rows, this.saidOnce) : h('p.soft', null, 'No matching hosts.'));
    this.#table.scrollTop = 0;
    this.#pager.hidden = found.length <= pageSize;
    this.#range.textContent = `${(first + 1).toLocaleString('en')} to ${(first + rows.length).toLocaleString('en')} of ${found.length.toLocaleString('en')}`;
    this.#back.disabled = page === 0;
    this.#next.disabled = first + pageSize >= found.length;
    if (focused?.matches(':disabled')) this.#table.focus();
  }
}

/** The warnings that many hosts have, with their counts. @param {API.HostRow[]} rows @returns {[string, number][]} */
function commonWarnings(rows) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const warning of rows.flatMap((row) => row.warnings ?? [])) counts.set(warning, (counts.get(warning) ?? 0) + 1);
  return [...counts].filter(([, count]) => count >= shared).sort((a, b) => b[1] - a[1]).slice(0, mostShared);
}

/** @param {API.HostRow} row */
function textOf(row) {
  return [row.name, row.problem, ...(row.cells ?? []).flatMap((cell) => [cell.value, cell.was])].join(' ').toLowerCase();
}

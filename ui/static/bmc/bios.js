// @ts-check
// A machine's BIOS settings, read only. The module is loaded when an admin asks for them.

import { call } from '../client/api.js';
import { command, quote } from '../lib/command.js';
import { errorNote } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** Reads the settings from the BMC, and shows them. @param {HTMLElement} el @param {string} machineID */
export async function showBIOS(el, machineID) {
  const query = el.querySelector('input')?.value ?? '';
  el.replaceChildren(h('p.soft', { role: 'status' }, 'Reading the settings from the BMC…'));
  try {
    el.replaceChildren(...searchable(await call('GET', `/machines/${encodeURIComponent(machineID)}/bios`), query));
    el.querySelector('input')?.focus();
  } catch (e) {
    el.replaceChildren(errorNote(e));
  }
}

/** @param {API.BIOS} bios @param {string} query @returns {HTMLElement[]} */
function searchable(bios, query) {
  const settings = bios.settings ?? [];
  const count = h('p.soft', { role: 'status' });
  const results = h('div');
  const label = 'Search BIOS settings';
  /** @type {HTMLInputElement} */
  const search = h('input', { type: 'search', value: query, placeholder: label, aria: { label }, oninput: filter });
  function filter() {
    const words = search.value.toLowerCase().split(/\s+/);
    const found = settings.filter((s) => words.every((word) => searchText(s).includes(word)));
    count.textContent = `${found.length} of ${plural(settings.length, 'setting', 'settings')}`;
    results.replaceChildren(found.length > 0 ? wideTable(['Setting', 'Value', 'Pending', 'Allowed'], found.map(row)) : '');
  }
  filter();
  return [search, count, results, h('p', null, 'To change a setting:'), command(`lpmos machine bios ${quote(bios.name)} NAME=VALUE`)];
}

/** @param {API.BIOSSetting} s */
function searchText(s) {
  return [s.name, s.description, s.value, s.pending === undefined ? '' : `pending ${s.pending}`].join(' ').toLowerCase();
}

/** @param {API.BIOSSetting} s */
function row(s) {
  const allowed = [s.allowed?.join(' | ') ?? s.range, s.read_only && '(read-only)'].filter(Boolean).join(' ');
  return [[mono(s.name), s.description && h('div.soft', null, s.description)], s.value, s.pending === '' ? '(empty)' : s.pending, allowed];
}

// The hosts of a list as a table: a row for each host, a column for each field or label.

import { furtherFields } from '../client/record_fields.js';
import { h } from '../lib/html.js';
import { linked } from '../lib/manual.js';

/** @import * as API from '../types.js' */

/** The titles of the fields, in the order of their columns. The name heads its row. */
const fields = new Map([['macs', 'MAC'], ['serial', 'Serial'], ['address', 'IP address'], ['address_card', 'Assigned NIC'], ['gateway', 'Gateway'],
  ['dns', 'DNS'], ['disk', 'Disk'], ['preset', 'Preset'], ['bmc', 'BMC'], ['bmc_password', 'BMC password'], ['out_of_service', 'Out of service'], ['note', 'Note']]);
for (const { key, title } of furtherFields) fields.set(key, title);
fields.set('other_addresses', 'Other NICs').set('dhcp_options', 'DHCP options');
const monospaced = new Set(['bond_macs', 'other_addresses', 'dhcp_options', 'macs', 'serial', 'address', 'address_card', 'gateway', 'dns']);
/** Labels beyond these share one column. */
const mostLabels = 16;

/** The word and the look of each result, in the order of the table. @type {Record<string, {word: string, badge: string}>} */
export const results = {
  refused: { word: 'rejected', badge: 'span.badge.bad.refused' }, changed: { word: 'changed', badge: 'span.badge.warn' },
  added: { word: 'new', badge: 'span.badge.good' }, unchanged: { word: 'unchanged', badge: 'span.badge' },
};

/** @param {API.HostRow[]} rows @param {Set<string>} saidOnce warnings that stand above the table @returns {HTMLElement} */
export function hostTable(rows, saidOnce) {
  const all = rows.flatMap((row) => row.cells ?? []);
  const usedFields = [...fields.keys()].filter((field) => all.some((cell) => cell.field === field));
  const allLabels = [...new Set(all.flatMap((cell) => cell.label ?? []))].sort();
  const labels = allLabels.slice(0, mostLabels), hasOthers = allLabels.length > labels.length;
  const heads = [...usedFields.map((field) => fields.get(field)), ...labels.map((label) => h('span.tag', null, label)), hasOthers && 'Other labels'].filter(Boolean);
  if (heads.length === 0) heads.push('Details');

  /** @param {API.HostRow} row */
  const values = (row) => {
    const cells = row.cells ?? [];
    const others = cells.filter((cell) => cell.label && !labels.includes(cell.label));
    return [
      usedFields.map((field) => valueCell(row, cells.find((cell) => cell.field === field))),
      labels.map((label) => valueCell(row, cells.find((cell) => cell.label === label))),
      hasOthers && h('td', null, others.map((cell) => h('div', null, `${cell.label}=`, value(row, cell))))];
  };
  /** @param {any} words */
  const across = (words) => h('td.across', { colSpan: heads.length }, h('div', null, words));

  /** @param {API.HostRow} row */
  const body = (row) => {
    const name = row.cells?.find((cell) => cell.field === 'name');
    const { word, badge } = results[row.result];
    const notes = notesOf(row, saidOnce);
    return h('tbody', { data: { result: row.result } },
      h('tr', null, h('td.line', null, row.line), h('th', { scope: 'row' }, name ? value(row, name) : row.name), h('td.result', null, h(badge, null, row.renames ? 'renamed' : word)),
        row.problem ? across([row.column && h('b', null, `Column ${row.column}: `), linked(row.problem)]) : values(row)),
      notes.length > 0 && h('tr.notes', null, h('td', { colSpan: 3 }), across(notes)));
  };
  return h('table.plain', null, h('thead', null, h('tr', null, ['Line', 'Machine', 'Result', ...heads].map((head) => h('th', { scope: 'col' }, head)))), rows.map(body));
}

/** Its own warnings, and a change that no cell shows. @param {API.HostRow} row @param {Set<string>} saidOnce */
function notesOf(row, saidOnce) {
  const notes = (row.warnings ?? []).filter((warning) => !saidOnce.has(warning)).map((warning) => h('p.warn', null, linked(warning)));
  notes.unshift(...(row.cautions ?? []).map((caution) => h('p.warn', null, h('b', null, 'Risky: '), caution)));
  if (row.result === 'changed' && !row.cells?.some((cell) => cell.changed)) notes.push(h('p', null, row.changes?.join(' · ')));
  return notes;
}

/** @param {API.HostRow} row @param {API.HostCell} [cell] */
function valueCell(row, cell) {
  if (!cell) return h('td');
  return h('td', { data: { head: cell.label ?? fields.get(cell.field) } }, h(monospaced.has(cell.field) ? 'div.mono' : 'div', null, value(row, cell)));
}

/** Everything of a new machine is new, so only the changes of a known one are marked. @param {API.HostRow} row @param {API.HostCell} cell */
function value(row, { value: is, was, changed }) {
  if (row.result !== 'changed' || !changed) return is;
  return [was && h('del', null, h('span.vh', null, 'was '), was), ' ', h('ins', null, h('span.vh', null, 'becomes '), is ?? 'none')];
}

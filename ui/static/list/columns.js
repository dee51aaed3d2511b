// The columns of the machine list: header, cell and sort order. list/layout.js decides which are shown.

import { fields } from '../filter/filter.js';
import { h, keep } from '../lib/html.js';
import { memory, rate, secondBar, span, text } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @typedef {import('./row.js').Row} Row */
/**
 * @typedef {object} Context
 * @property {number} now The node's time in ms.
 * @property {string} why Why actions are disabled, or "".
 * @property {API.Who|null} who The user.
 * @property {(row: Row) => string[]} foundDisks The IDs of the disks that the search has found.
 */

/**
 * @typedef {object} Column
 * @property {string} id Its name in `?sort=ID` and in the class `c-ID`.
 * @property {string} title
 * @property {boolean} [always] It cannot be left out.
 * @property {number} width Its smallest width in pixels.
 * @property {number} [grow] Its share of the spare width.
 * @property {string} [below] The ID of the column whose second line it is.
 * @property {number} [track] Its position from the left, once it is laid out.
 * @property {string} [line] `upper` or `lower`, if it shares that position.
 * @property {boolean} [live] It also changes with progress, the time or the connection.
 * @property {string} [classes] Any of `soft`, `code` and `right`.
 * @property {(row: Row, context?: Context) => string} [text] The content of a plain cell.
 * @property {(td: HTMLElement) => (row: Row, context: Context) => void} [cell] In place of `text`: builds a cell and returns what updates it.
 * @property {(row: Row) => string} [order] Makes the column sortable: a key that is compared with <.
 */

const byUrgency = ['waiting', 'failed', 'lost', 'erasing', 'installing', 'queued', 'discovered', 'expected', 'erased', 'installed'];

/** @param {Row} row */
const urgency = (row) => String(byUrgency.indexOf(row.phase));

/** A key that puts web-9 before web-10: each number follows its length. Much cheaper than a collator. @param {string} s */
export const natural = (s) => s.toLowerCase().replace(/0*(\d+)/g, (_, n) => `0${String.fromCharCode(n.length)}${n}`);

/** A value that is shown and sorted as it is; rows without one come last. @param {(row: Row) => string} get @returns {Partial<Column>} */
const value = (get) => ({ text: get, order: (r) => natural(get(r)) || '\uffff' });

/** @type {Record<string, string>} */
const actionLabels = text.action;

/** @type {Column[]} */
const columns = [
  { id: 'pick', title: 'Select', always: true, width: 16, cell: pickCell },
  { id: 'name', title: 'Machine', always: true, width: 170, grow: 6, ...value((r) => r.name), cell: nameCell },
  { id: 'ip', title: 'Address', below: 'name', width: 110, classes: 'soft code', ...value((r) => r.ip || r.staticIP) },
  { id: 'power', title: 'Power', width: 50, ...value((r) => r.machine?.power?.state ?? ''), cell: powerCell },
  { id: 'state', title: 'State', always: true, width: 230, grow: 8, cell: stateCell, order: urgency },
  { id: 'doing', title: 'Detail', always: true, below: 'state', width: 230, live: true, cell: statusCell },
  { id: 'image', title: 'Image', width: 110, grow: 3, ...value((r) => r.image) },
  { id: 'holder', title: 'Holder', width: 72, grow: 2, ...value(holder) },
  { id: 'pool', title: 'Pool', below: 'holder', width: 72, grow: 2, classes: 'soft', ...value(pool) },
  { id: 'health', title: 'Health', width: 56, classes: 'soft', ...value((r) => r.machine?.health ?? '') },
  { id: 'hw', title: 'Hardware', width: 164, grow: 3, ...value(hardware) },
  { id: 'model', title: 'Model', below: 'hw', width: 164, classes: 'soft', ...value((r) => r.machine?.summary?.product ?? '') },
  { id: 'gpu', title: 'GPU', width: 164, grow: 2, ...value(gpus) },
  { id: 'bios', title: 'BIOS version', width: 164, grow: 2, ...value((r) => r.machine?.summary?.bios_version ?? '') },
  { id: 'bmc', title: 'BMC version', below: 'bios', width: 164, classes: 'soft', ...value((r) => r.machine?.summary?.bmc_version ?? '') },
  { id: 'serial', title: 'Serial', width: 150, grow: 2, classes: 'code', ...value((r) => r.machine?.ids?.serial ?? '') },
  { id: 'mac', title: 'MAC', below: 'serial', width: 130, classes: 'soft code', ...value((r) => r.mac) },
  { id: 'seen', title: 'Last seen', width: 80, classes: 'soft age', live: true, text: lastSeen, order: (r) => String(9e14 - r.silentSince) },
  { id: 'act', title: 'Action', always: true, width: 84, classes: 'right', live: true, cell: actionCell },
];

/** The default labels, which share one narrow column. @type {Map<string, Partial<Column>>} */
const defaultLabels = new Map([
  ['rack', { title: 'Rack', width: 72 }],
  ['role', { title: 'Role', width: 72, below: 'label:rack', classes: 'soft' }],
]);

/** @param {string} key @returns {Column} */
const labelColumn = (key) => ({
  id: `label:${key}`, title: key, width: 140, grow: 2, ...value((r) => r.label(key)), cell: (td) => labelCell(td, key),
  ...defaultLabels.get(key),
});

/** All columns in their order, with one for each of these labels. @param {string[]} labels */
export const allColumns = (labels = []) => columns.toSpliced(columns.findIndex((c) => c.id === 'health'), 0, ...labels.map(labelColumn));

/** @param {string} id */
export const findColumn = (id) => allColumns([id.replace('label:', '')]).find((c) => c.id === id);

/** @param {Row} row */
export function hardware(row) {
  /** @type {Partial<API.Summary>} */
  const s = row.machine?.summary ?? {};
  const disks = s.disk_count;
  return [s.threads && `${s.cores || s.threads} c`, memory(s.memory_bytes), disks && `${disks} ${disks > 1 ? 'disks' : 'disk'}`].filter(Boolean).join(' · ');
}

/** @param {Row} row */
function gpus(row) {
  return (row.machine?.hardware?.gpus ?? []).map((g) => [g.count, '×', g.maker, g.id].filter(Boolean).join(' ')).join(', ');
}

/** @param {Row} row */
function holder(row) {
  const member = row.machine?.pool;
  return member?.state === 'held' ? member.allocation?.holder.name ?? '' : '';
}

/** @param {Row} row */
function pool(row) { return row.machine?.pool?.pool ?? ''; }

/** The power state as an icon and a word. @param {Row} row */
export function powerSign(row) {
  const state = row.machine?.power?.state;
  if (state !== 'on' && state !== 'off') {
    return h('span.power-sign', { role: 'img', title: 'Power state unknown' }, '–');
  }
  return h('span.power-sign', { data: { state } }, h('i'), state === 'on' ? 'On' : 'Off');
}

/** @param {HTMLElement} td @returns {(row: Row) => void} */
function powerCell(td) {
  return (row) => keep(td, [row.machine?.power?.state], () => powerSign(row));
}

/** @param {Row} row @param {Context} [context] */
function lastSeen({ silentSince }, context) {
  return silentSince && context ? `${span(context.now - silentSince)} ago` : '';
}

/** @param {HTMLElement} td @returns {(row: Row) => void} */
function pickCell(td) {
  const box = add(td, 'input', { type: 'checkbox', tabindex: '-1' });
  return (row) => setAttrs(box, { 'aria-label': `Select ${row.name}` }).toggleAttribute('hidden', !row.machine);
}

/** @param {HTMLElement} td @returns {(row: Row, context: Context) => void} */
function stateCell(td) {
  add(td, 'i', { class: 'sign', 'aria-hidden': 'true' });
  const word = add(td, 'span'), flags = add(td, 'div', { class: 'flags' }), found = h('mark');
  const note = h('small');
  return (row, { foundDisks }) => {
    setText(word, row.state);
    showFlags(flags, row);
    setText(note, row.machine?.note ?? '');
    if (row.machine?.note) td.append(note); else note.remove();
    const disks = foundDisks(row);
    setText(found, disks.length === 1 ? `Disk ${disks[0]}` : `${disks.length} disks match`);
    if (disks.length > 0) td.append(found); else found.remove();
  };
}

/** @param {HTMLElement} td @returns {(row: Row, context: Context) => void} */
function nameCell(td) {
  const link = add(td, 'a');
  return (row, { foundDisks }) => {
    setText(setAttrs(link, { href: row.href(foundDisks(row)), title: row.machine ? row.name : row.mac }), row.name);
  };
}

/** Says whether a machine is off, is protected, is out of service or has a note. @param {Row} row */
function flagsOf({ machine: m }) {
  return { off: m?.power?.state === 'off' && 'Powered off', locked: m?.protected && 'Protected', out: m?.out_of_service && `Out of service: ${m.out_of_service}`, noted: m?.note && `Note: ${m.note}` };
}

/** @param {HTMLElement} el @param {Row} row */
export function showFlags(el, row) {
  const flags = flagsOf(row);
  keep(el, flags, () => Object.entries(flags).map(([kind, label]) => label && h(`i.${kind}`, { role: 'img', title: label, aria: { label } })));
}

/** @param {HTMLElement} td @returns {(row: Row, context: Context) => void} */
function statusCell(td) {
  const track = add(td, 'div', { class: 'track', role: 'progressbar', 'aria-label': 'Progress' });
  const fill = add(track, 'i');
  const stalled = td.appendChild(h('b.stalled', null, text.stalled));
  const status = add(td, 'span'), aside = add(td, 'small');
  return (row, { now }) => {
    const { bar, stall } = row;
    const says = row.status(now).replace(/^stalled: /, ''); // the badge has that word
    track.toggleAttribute('hidden', bar === null || Boolean(stall));
    if (bar !== null) {
      fill.style.transform = `scaleX(${(bar / 100).toFixed(4)})`;
      setAttrs(track, { 'aria-valuenow': String(Math.round(bar)) });
    }
    stalled.toggleAttribute('hidden', row.problems[0]?.kind !== 'stalled');
    setText(setAttrs(status, { title: stall?.hint ?? (row.working ? '' : says) }), says);
    setText(aside, row.group === 'needs' ? '' : rate(row.speed));
  };
}

/** A value for a filter, quoted as in a shell. @param {string} v */
export const filterValue = (v) => /^[\w.-]+$/.test(v) ? v : `"${v.replaceAll('"', `"'"'"`)}"`;

/** Whether key=value selects by this label alone, unlike with one that is called state or name. @param {string} key */
export const isPlainLabel = (key) => /^\w[\w./-]*$/.test(key) && !Object.hasOwn(fields, key.toLowerCase());

/** The filter that finds a label. @param {string} key @param {string} v */
export function labelFilter(key, v) {
  return isPlainLabel(key) ? `${key}=${filterValue(v)}` : `label=${filterValue(key)}=${filterValue(v)}`;
}

/** @param {HTMLElement} td @param {string} key @returns {(row: Row) => void} */
function labelCell(td, key) {
  const link = add(td, 'a', { tabindex: '-1' });
  return (row) => {
    const filter = labelFilter(key, row.label(key));
    setAttrs(link, { href: `#/?q=${encodeURIComponent(filter)}`, 'data-filter': filter }).hidden = !row.label(key);
    setText(link, row.label(key));
  };
}

/** @param {HTMLElement} td @returns {(row: Row, context: Context) => void} */
function actionCell(td) {
  const button = add(td, 'button', { type: 'button', class: 'small', tabindex: '-1' });
  return ({ button: action, name, task }, { why, who }) => {
    const label = actionLabels[action] ?? action;
    button.toggleAttribute('hidden', !action || (action === 'approve' && Boolean(secondBar(task?.first_word?.by, who))));
    button.toggleAttribute('disabled', Boolean(why));
    setText(setAttrs(button, { 'aria-label': `${label} ${name}`, 'data-act': action, title: why }), label);
  };
}

/** An element of index.html. @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);

/** Appends a new element. @param {Element} parent @param {string} tag @param {Record<string, string>} attributes */
export function add(parent, tag, attributes = {}) {
  return parent.appendChild(setAttrs(document.createElement(tag), attributes));
}

/** Sets the attributes that differ. @param {HTMLElement} el @param {Record<string, string>} attributes */
export function setAttrs(el, attributes) {
  for (const [name, v] of Object.entries(attributes)) if (el.getAttribute(name) !== v) el.setAttribute(name, v);
  return el;
}

/** Sets the text if it differs. @param {Node} el @param {string} s */
export function setText(el, s) {
  if (el.textContent === s) return;
  // Changing a text node costs less layout than replacing it.
  const only = el.firstChild;
  if (s && only instanceof Text && !only.nextSibling) only.data = s; else el.textContent = s;
}

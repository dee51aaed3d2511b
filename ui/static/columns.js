// The columns of the machine list. One entry of `columns` is everything about a column:
// header, cell, width, hiding, sort order and search.

import { memory, plural, rate, span, text } from './text.js';

/** @typedef {import('./feed.js').Row} Row */
/** @typedef {{now: number, why: string}} Context The node's time in ms, and why actions are disabled. */

/**
 * @typedef {object} Column
 * @property {string} id Its name in `?sort=ID`, in the search `ID:value` and in the class `c-ID`.
 * @property {string} title
 * @property {string} width A CSS grid track.
 * @property {number} [hideAt] Hidden in windows of this many pixels or fewer. Give a new column 720 or more: from there down, a row is a card laid out in style.css.
 * @property {string} [classes] Any of `soft`, `code` and `right`.
 * @property {(row: Row, context: Context) => string} [text] The content of a plain cell.
 * @property {(td: HTMLElement) => (row: Row, context: Context) => void} [cell] In place of `text`: builds a cell and returns what updates it.
 * @property {(a: Row, b: Row) => number} [order] Makes the column sortable.
 * @property {(row: Row) => string} [search] The text that a search looks in.
 */

export const compare = new Intl.Collator('en', { numeric: true }).compare;
const urgency = ['waiting', 'failed', 'lost', 'erasing', 'installing', 'queued', 'discovered', 'installed'];

/** @param {Row} a @param {Row} b */
export const byUrgency = (a, b) => urgency.indexOf(a.phase) - urgency.indexOf(b.phase);

/** A value that is shown, searched and sorted as it is. @param {(row: Row) => string} get @returns {Partial<Column>} */
const value = (get) => ({ text: get, search: get, order: (a, b) => compare(get(a), get(b)) });

/** @type {Column[]} */
export const columns = [
  { id: 'state', title: 'State', width: '7.6rem', cell: stateCell, order: byUrgency },
  { id: 'name', title: 'Machine', width: 'minmax(8rem, 1fr)', ...value((r) => r.name), cell: nameCell },
  { id: 'doing', title: 'Status', width: 'minmax(12rem, 3fr)', cell: statusCell },
  { id: 'rate', title: 'Speed', width: '5.4rem', hideAt: 1000, classes: 'soft right', text: (r) => rate(r.speed) },
  { id: 'image', title: 'Image', width: 'minmax(5.5rem, .6fr)', hideAt: 900, ...value((r) => r.image) },
  { id: 'serial', title: 'Serial', width: 'minmax(6rem, .8fr)', hideAt: 1000, classes: 'soft code', ...value((r) => r.machine?.ids?.serial ?? '') },
  { id: 'mac', title: 'MAC', width: '9rem', hideAt: 1100, classes: 'soft code', text: (r) => r.mac, search: (r) => [r.mac, ...r.machine?.ids?.macs ?? []].join(' ') },
  { id: 'ip', title: 'Address', width: '6.6rem', hideAt: 1240, classes: 'soft code', ...value((r) => r.ip) },
  { id: 'hw', title: 'Hardware', width: '12.4rem', hideAt: 1480, classes: 'soft', text: hardware },
  { id: 'seen', title: 'Last seen', width: '5.6rem', classes: 'soft right age', text: (r, { now }) => r.seen ? span(now - r.seen) : '', order: (a, b) => (b.seen || 0) - (a.seen || 0) },
  { id: 'act', title: 'Action', width: '6rem', classes: 'right', cell: actionCell },
];

/** @param {Row} row */
function hardware(row) {
  const s = row.machine?.summary ?? {};
  return [s.threads && `${s.cores || s.threads} c`, memory(s.memory_bytes), s.disks?.length && plural(s.disks.length, 'disk', 'disks')].filter(Boolean).join(' · ');
}

/** @param {HTMLElement} td @returns {(row: Row) => void} */
function stateCell(td) {
  add(td, 'i', { class: 'sign', 'aria-hidden': 'true' });
  const word = add(td, 'span');
  /** @type {Record<string, string>} */ const names = text.phase;
  return (row) => setText(word, row.question ? 'question' : names[row.phase] ?? row.phase);
}

/** @param {HTMLElement} td @returns {(row: Row) => void} */
function nameCell(td) {
  const link = add(td, 'a');
  return (row) => setText(setAttrs(link, { href: `#/${row.key}` }), row.name);
}

/** @param {HTMLElement} td @returns {(row: Row) => void} */
function statusCell(td) {
  const track = add(td, 'div', { class: 'track', role: 'progressbar', 'aria-valuemin': '0', 'aria-valuemax': '100' });
  const fill = add(track, 'i');
  const stalled = add(td, 'b', { class: 'stalled' });
  add(stalled, 'i', { 'aria-hidden': 'true' }).after(text.stalled);
  const status = add(td, 'span');
  return ({ bar, stall, says, name, working }) => {
    track.hidden = bar === null;
    if (bar !== null) {
      fill.style.transform = `scaleX(${(bar / 100).toFixed(4)})`;
      setAttrs(track, { 'aria-valuenow': String(Math.round(bar)), 'aria-valuetext': says, 'aria-label': name });
    }
    stalled.hidden = !stall;
    setText(status, stall?.text ?? says);
    setAttrs(status, { title: stall ? `${stall.text}\n${stall.hint}` : working ? '' : says });
  };
}

/** @param {HTMLElement} td @returns {(row: Row, context: Context) => void} */
function actionCell(td) {
  const button = add(td, 'button', { type: 'button', class: 'small', tabindex: '-1' });
  /** @type {Record<string, string>} */ const labels = text.action;
  return ({ button: action, name }, { why }) => {
    const label = labels[action] ?? action;
    button.hidden = !action;
    button.toggleAttribute('disabled', Boolean(why));
    setText(setAttrs(button, { 'aria-label': `${label} ${name}`, 'data-act': action, title: why }), label);
  };
}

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
  if (el.textContent !== s) el.textContent = s;
}

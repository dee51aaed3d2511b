// What a line of a review unfolds to: each disk of the machine, with what is on it and what becomes of it.

import { howText } from '../erase/words.js';
import { h } from '../lib/html.js';
import { lastSeen } from './start.js';
import { blank, bytes, diskID } from '../lib/text.js';

/** @typedef {import('../batch/ticks.js').ReviewRow} ReviewRow */
/** @typedef {{ids: string[], kind: string, holds?: string, hasData?: boolean, isOldSystem?: boolean, fate: string, stays?: boolean}} DiskLine */

/** @param {{size_bytes: number, model?: string}} d */
export const kindOf = (d) => `${bytes(d.size_bytes)} ${d.model ?? ''}`.trim();

/** What stands before the contents of disks that lose something. @param {ReviewRow} row @param {boolean} [isOldSystem] */
export function lossLabel(row, isOldSystem) {
  if (isOldSystem) return 'Its old system: ';
  return h('strong', null, row.other_data ? 'Other data: ' : 'Holds data: ');
}

/** The disks that a row erases. @param {ReviewRow} row @returns {DiskLine[]} */
export function erasedLines({ erase, used, emptied = [], disks, contents, has_data: hasData, old_system: oldSystem = [] }) {
  /** @param {import('../lib/text.js').Disk} d @param {string|undefined} holds @param {string} fate @returns {DiskLine} */
  const line = (d, holds, fate) => ({ ids: [diskID(d)], kind: kindOf(d), holds, hasData: !blank(d.contents), isOldSystem: oldSystem.some((old) => diskID(old) === diskID(d) && old.wwn === d.wwn), fate });
  const lines = used?.map((d) => line(d, d.contents_text, `Erased, becomes ${d.becomes}`)) ?? [];
  if (erase && !used && disks !== emptied.length) {
    const system = line(erase, contents, 'Erased, gets the image');
    lines.push(emptied.length ? system : { ...system, hasData });
  }
  return [...lines, ...emptied.map((d) => line(d, d.contents_text, `Erased by ${howText(d)}`))];
}

/** @param {ReviewRow} row @returns {DiskLine[]} */
function otherLines({ relabel = [], untouched = [] }) {
  return [
    ...relabel.map((d) => ({ ids: [d.id], kind: kindOf(d), fate: 'Its label cidata is changed' })),
    ...untouched.map((d) => ({ ids: [d.id], kind: kindOf(d), holds: d.contents_text, fate: d.kept_as ? `Kept as ${d.kept_as}` : 'Not touched', stays: true })),
  ];
}

/** Disks that differ only in their serials share a line. @param {DiskLine[]} lines */
function merged(lines) {
  /** @type {Map<string, DiskLine>} */
  const alike = new Map();
  for (const line of lines) {
    const key = JSON.stringify({ ...line, ids: [] });
    alike.set(key, { ...line, ids: [...alike.get(key)?.ids ?? [], ...line.ids] });
  }
  return [...alike.values()];
}

/** @param {ReviewRow} row @param {number} now */
export function diskDetails(row, now) {
  const lines = merged([...erasedLines(row), ...otherLines(row)]).map((line) => h('li', null,
    h('div', null, line.ids.length > 1 && `${line.ids.length} × `, line.kind, h('span.review-serials.mono.soft', null, line.ids.map((id) => [' ', h('span', null, id)]))),
    h('div', null, line.hasData && lossLabel(row, line.isOldSystem), line.holds),
    h(line.stays ? 'div.stays' : 'div.dies', null, h('span.verdict', null, line.fate))));
  return [h('ul.review-disks', null, lines), row.start?.in_advance && h('p.soft', null, lastSeen(row.start, now))];
}

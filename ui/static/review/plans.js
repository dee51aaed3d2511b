// @ts-check
// What a review's plans do to each disk, and which machines have the same plan. No DOM, so that Node tests it.

import { hasConcern } from '../batch/ticks.js';
import { howText, sentence } from '../erase/words.js';
import { blank, diskID } from '../lib/text.js';
import { atRisk, contentsOf, isSameDisk } from './contents.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {import('../lib/text.js').Disk} Disk
 * @typedef {{data: number, os: number, blank: number}} Losses how many disks to erase hold each
 * @typedef {object} Change what happens to one or more identical disks
 * @property {string[]} ids
 * @property {number} size
 * @property {string} [model]
 * @property {keyof Losses} [loss] set if they are erased
 * @property {string} before
 * @property {string} after
 * @property {'written'|'emptied'|'at-risk'|'relabelled'|'stays'} fate
 * @typedef {{key: string, changes: Change[], rows: API.ReviewRow[]}} Group
 */

/** In a reinstall, only the machine's own OS counts as an OS. @param {API.ReviewRow} row @param {Disk} d @returns {keyof Losses} */
function lossOf(row, d) {
  if (blank(d.contents)) return row.has_data && (row.disks ?? 1) === 1 ? 'data' : 'blank';
  if (row.old_system || row.other_data) return row.old_system?.some((old) => isSameDisk(old, d)) ? 'os' : 'data';
  return contentsOf(row, d).role === 'os' ? 'os' : 'data';
}

/** @param {API.ReviewRow} row @returns {Change[]} */
function erasures(row) {
  const { erase, used, emptied = [] } = row;
  /** @param {Disk} d @param {string} before @param {string} after @param {Change['fate']} fate @returns {Change} */
  const change = (d, before, after, fate) => ({ ids: [diskID(d)], size: d.size_bytes, model: d.model, loss: lossOf(row, d), before, after, fate });
  const written = used?.map((d) => change(d, d.contents_text, sentence(d.becomes), 'written')) ?? [];
  if (erase && !used && row.disks !== emptied.length) written.push(change(erase, row.contents ?? '', `New OS: ${row.image}`, 'written'));
  return [...written, ...emptied.map((d) => change(d, d.contents_text, `Erased by ${howText(d)}`, 'emptied'))];
}

/** @param {Change} change */
const gravity = ({ loss = 'blank' }) => ['blank', 'os', 'data'].indexOf(loss);

/** Every disk of a machine, the worst loss first. @param {API.ReviewRow} row @returns {Change[]} */
export function changesOf(row) {
  const { relabel = [], untouched = [], at_risk: endangered = [] } = row;
  /** @param {API.DiskSummary} d @param {string} after @param {Change['fate']} fate @returns {Change} */
  const change = (d, after, fate) => ({ ids: [d.id], size: d.size_bytes, model: d.model, before: d.contents_text, after, fate });
  return [
    ...erasures(row).sort((a, b) => gravity(b) - gravity(a)),
    ...endangered.map((d) => change(d, atRisk, 'at-risk')),
    ...relabel.map((d) => change(d, 'The old cloud-init volume (cidata) will be relabeled', 'relabelled')),
    ...untouched.map((d) => change(d, d.kept_as ? `Kept as ${d.kept_as}` : 'Unchanged', 'stays')),
  ];
}

/** @param {API.ReviewRow[]} rows @returns {Losses} */
export function losses(rows) {
  const sum = { data: 0, os: 0, blank: 0 };
  for (const { loss } of rows.flatMap(erasures)) {
    if (loss) sum[loss]++;
  }
  return sum;
}

/** How many disks that are not blank the user data may erase. @param {API.ReviewRow[]} rows */
export const countAtRisk = (rows) => rows.flatMap((row) => row.at_risk ?? []).filter((d) => d.role !== 'blank').length;

/** Contents may differ only between disks that are safe, so a group never hides a loss. @param {Change} change */
const keyOf = (change) => JSON.stringify({ ...change, ids: [], before: change.fate === 'stays' ? '' : change.before });

/** Groups the machines that have no problem. Those that need a closer look come first. @param {API.ReviewRow[]} rows @returns {Group[]} */
export function groupsOf(rows) {
  /** @type {Map<string, {rows: API.ReviewRow[], changes: Map<string, Change>}>} */
  const groups = new Map();
  for (const row of rows.filter((each) => !each.problem)) {
    const changes = changesOf(row);
    const key = JSON.stringify([row.image, Boolean(row.plan_hash), changes.map(keyOf).sort()]);
    const group = groups.get(key) ?? { rows: /** @type {API.ReviewRow[]} */ ([]), changes: new Map() };
    for (const change of changes) {
      const shared = group.changes.get(keyOf(change)) ?? { ...change, ids: [] };
      if (!group.rows.length) shared.ids.push(...change.ids);
      if (shared.before !== change.before) shared.before = 'contents vary';
      group.changes.set(keyOf(change), shared);
    }
    group.rows.push(row);
    groups.set(key, group);
  }
  return [...groups].map(([key, group]) => ({ key, rows: group.rows, changes: [...group.changes.values()] }))
    .sort((a, b) => rank(a) - rank(b) || a.rows.length - b.rows.length);
}

/** @param {Group} group */
function rank({ changes, rows }) {
  const loses = (/** @type {keyof Losses} */ what) => changes.some((change) => change.loss === what);
  return [loses('data'), countAtRisk(rows) > 0, rows.some(hasConcern), loses('os'), true].indexOf(true);
}

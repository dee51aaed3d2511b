// @ts-check
// What a review's plans do to each disk, and which machines have the same plan. No DOM, so that Node tests it.

import { hasConcern } from '../batch/ticks.js';
import { howText, sentence } from '../erase/words.js';
import { blank, diskID, diskIDKind } from '../lib/text.js';
import { contentsOf, isSameDisk, mayHoldData } from './contents.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {import('../lib/text.js').Disk} Disk
 * @typedef {API.ReviewRow & {inPool?: boolean}} Row
 * @typedef {{data: number, unseen: number, os: number, blank: number}} Losses how many disks to erase hold each; unseen ones may hold data
 * @typedef {object} Change what happens to one or more identical disks
 * @property {string[]} ids
 * @property {number} size
 * @property {string} [model]
 * @property {keyof Losses} [loss] set if they are erased
 * @property {API.PlanDisk} [disk] the first of them, if they are erased
 * @property {boolean} [isUnused] neither changed nor mounted
 * @property {string} before
 * @property {string} after
 * @property {'written'|'emptied'|'at-risk'|'relabelled'|'stays'} fate
 * @typedef {{key: string, changes: Change[], rows: API.ReviewRow[]}} Group
 */

/** In a reinstall, only the machine's own OS counts as an OS. @param {Row} row @param {Disk} d @returns {keyof Losses} */
function lossOf(row, d) {
  const isErasedNow = row.inPool && row.has_data;
  if (isErasedNow && contentsOf(row, d).role === 'data') return 'data'; // even if it was blank when last seen
  if (blank(d.contents) && row.has_data && (row.disks ?? 1) === 1) return 'data';
  if (blank(d.contents)) return mayHoldData(row, d) ? 'unseen' : 'blank';
  if (row.old_system || row.other_data) return row.old_system?.some((old) => isSameDisk(old, d)) ? 'os' : 'data';
  return contentsOf(row, d).role === 'os' ? 'os' : 'data';
}

/** @param {Row} row @returns {Change[]} */
function erasures(row) {
  const { erase, used, emptied = [] } = row;
  /** @param {API.PlanDisk} d @param {string} before @param {string} after @param {Change['fate']} fate @returns {Change} */
  const change = (d, before, after, fate) => ({ ids: [diskID(d)], size: d.size_bytes, model: d.model, disk: d, loss: lossOf(row, d), before, after, fate });
  const written = used?.map((d) => change(d, d.contents_text, sentence(d.becomes), 'written')) ?? [];
  if (erase && !used && row.disks !== emptied.length) written.push(change(erase, row.contents ?? '', `New OS: ${row.image}`, 'written'));
  const inPool = row.has_data ? 'Erased now' : 'On return, erased';
  const erased = row.inPool ? inPool : 'Erased';
  return [...written, ...emptied.map((d) => change(d, d.contents_text, `${erased} by ${howText(d)}`, 'emptied'))];
}

/** The IDs that confirm the loss of a machine's data. As on the node, one emptied disk stands for all. @param {Row} row */
export function serialsToType(row) {
  const erased = erasures(row), lost = erased.filter(({ loss }) => loss === 'os' || loss === 'data');
  const kind = diskIDKind(lost[0]?.disk ?? { size_bytes: 0 });
  if (row.confirm) return { kind, serials: erased.length > 1 ? row.confirm.split(',') : [row.confirm] };
  return { kind, serials: lost.filter(({ fate }, i) => fate !== 'emptied' || i === 0).flatMap(({ ids }) => ids) };
}

/** @param {Change} change */
const gravity = ({ loss = 'blank' }) => ['blank', 'os', 'unseen', 'data'].indexOf(loss);

/** Every disk of a machine, the worst loss first. A BMC's virtual media is no disk. @param {Row} row @returns {Change[]} */
export function changesOf(row) {
  const { relabel = [], untouched = [], at_risk: endangered = [] } = row;
  const unchanged = row.inPool ? 'Never erased' : 'Unchanged';
  /** @param {API.DiskSummary} d @param {string} after @param {Change['fate']} fate @returns {Change} */
  const change = (d, after, fate) => ({ ids: [d.id], size: d.size_bytes, model: d.model, before: d.contents_text, after, fate });
  return [
    ...erasures(row).sort((a, b) => gravity(b) - gravity(a)),
    ...endangered.map((d) => change(d, 'May be erased by the user data', 'at-risk')),
    ...relabel.map((d) => change(d, 'The old cloud-init volume (cidata) will be relabeled', 'relabelled')),
    ...untouched.filter((d) => d.external !== 'virtual_media')
      .map((d) => ({ ...change(d, d.kept_as ? `Kept as ${d.kept_as}` : unchanged, 'stays'), isUnused: !d.kept_as })),
  ];
}

/** @param {API.ReviewRow[]} rows @returns {Losses} */
export function losses(rows) {
  const sum = { data: 0, unseen: 0, os: 0, blank: 0 };
  for (const { loss } of rows.flatMap(erasures)) {
    if (loss) sum[loss]++;
  }
  return sum;
}

/** How many disks that are not blank the user data may erase. @param {API.ReviewRow[]} rows */
export const countAtRisk = (rows) => rows.flatMap((row) => row.at_risk ?? []).filter((d) => d.role !== 'blank').length;

/** Contents may differ only between disks that are safe, so a group never hides a loss. @param {Change} change */
const keyOf = (change) => JSON.stringify({ ...change, ids: [], disk: undefined, before: change.fate === 'stays' ? '' : change.before });

/** Groups the machines that have no problem. Those that need a closer look come first. @param {API.ReviewRow[]} rows @returns {Group[]} */
export function groupsOf(rows) {
  /** @type {Map<string, {rows: API.ReviewRow[], changes: Map<string, Change>}>} */
  const groups = new Map();
  for (const row of rows.filter((each) => !each.problem && !each.raid?.unchanged)) {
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
  return [loses('data'), loses('unseen'), countAtRisk(rows) > 0, rows.some(hasConcern), loses('os'), true].indexOf(true);
}

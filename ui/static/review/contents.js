// @ts-check
// What a disk holds. The node describes it, and this finds the description.

import { blank, diskID } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../lib/text.js').Disk} Disk */
/** @typedef {{role?: string, text: string, read_only?: boolean, unseen?: boolean}} Contents */
/** @typedef {{disk_contents?: (Disk & Contents)[], others_at_risk?: boolean}} Described */

/** @param {Disk} a @param {Disk} b */
export const isSameDisk = (a, b) => diskID(a) === diskID(b) && (a.wwn ?? '') === (b.wwn ?? '') && a.size_bytes === b.size_bytes;

/** The contents of a disk of a preview, a task or a row of a review. @param {Described} described @param {Disk} disk @returns {Contents} */
export function contentsOf(described, disk) {
  return described.disk_contents?.find((d) => isSameDisk(d, disk)) ?? { text: '' };
}

/** Whether a disk was blank when it was last read, but may have been used since. @param {Described} described @param {Disk} disk */
export const mayHoldData = (described, disk) => blank(disk.contents) && contentsOf(described, disk).role === 'data';

/** The contents of a disk of a machine's inventory, which its summary lists in the same order. @param {API.Machine} machine @param {API.Disk} disk @returns {Contents} */
export function reportedContents(machine, disk) {
  const summary = machine.summary?.disks?.[machine.inventory?.disks.indexOf(disk) ?? -1];
  return { role: summary?.role, text: summary?.contents_text ?? '' };
}

/** Every disk that a plan erases. @param {NonNullable<API.Task['plan']>} plan @returns {API.PlanDisk[]} */
export const erasedDisks = (plan) => [plan.erase, ...plan.also_erase ?? []];

// @ts-check
// What a disk holds. The node describes it; this finds the description, and labels what erasing it would lose.

import { h } from '../lib/html.js';
import { diskID } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../lib/text.js').Disk} Disk */
/** @typedef {{role?: string, text: string, read_only?: boolean}} Contents */
/** @typedef {{disk_contents?: (Disk & Contents)[], others_at_risk?: boolean}} Described */

/** @param {Disk} a @param {Disk} b */
export const isSameDisk = (a, b) => diskID(a) === diskID(b) && (a.wwn ?? '') === (b.wwn ?? '') && a.size_bytes === b.size_bytes;

/** The contents of a disk of a preview, a task or a row of a review. @param {Described} described @param {Disk} disk @returns {Contents} */
export function contentsOf(described, disk) {
  return described.disk_contents?.find((d) => isSameDisk(d, disk)) ?? { text: '' };
}

/** The same for a disk of a machine's inventory, which its summary lists in the same order. @param {API.Machine} machine @param {API.Disk} disk @returns {Contents} */
export function reportedContents(machine, disk) {
  const summary = machine.summary?.disks?.[machine.inventory?.disks.indexOf(disk) ?? -1];
  return { role: summary?.role, text: summary?.contents_text ?? '' };
}

/** What stands before the contents of a disk that is erased. @param {boolean} isOS */
export const lossLabel = (isOS) => (isOS ? 'Old OS: ' : h('strong.data-loss', null, 'Data will be lost: '));

/** The fate of a disk that LPMOS leaves alone, if the user data formats disks. */
export const atRisk = 'May be erased by the user data';

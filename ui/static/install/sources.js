// Where installs get their bytes from, in words. No DOM.

import { bytes } from '../lib/text.js';

/** One line about the rows that download, or "". Each counts for its main source. @param {(import('../list/row.js').Row|null)[]} rows */
export function downloads(rows) {
  let active = 0, queued = 0, neighbours = 0, node = 0, shared = 0, total = 0;
  for (const row of rows) {
    const p = row?.task?.progress;
    const awaitsFirstChunk = p?.stage === 'partitioning' && p.details?.queue;
    if (!row?.working || (p?.stage !== 'downloading' && !awaitsFirstChunk)) continue;
    const { bytes_downloaded: all = 0, bytes_from_neighbours: part = 0, queue } = p.details ?? {};
    total += all;
    shared += part;
    if (queue) { queued++; continue; }
    active++;
    if (part > all / 2) neighbours++; else if (all) node++;
  }
  const count = (/** @type {number} */ n, /** @type {string} */ what) => n && `${n.toLocaleString('en')} ${what}`;
  const from = join(', ', count(neighbours, 'from peers'), count(node, 'from a node'));
  return join(' · ', join(': ', count(active, 'downloading'), from), count(queued, 'queued'), shared && `peers sent ${Math.round(100 * shared / total)} %`);
}

/** The sources of one install, or "". @param {Record<string, number>} details of its progress */
export function sources({ bytes_downloaded: all = 0, bytes_from_neighbours: part = 0, bytes_kept: kept = 0 } = {}) {
  return join(', ', part && `${bytes(part)} from peers`, all > part && `${bytes(all - part)} from a node`, kept && `${bytes(kept)} already on the disk`);
}

/** @param {string} separator @param {unknown[]} parts */
const join = (separator, ...parts) => parts.filter(Boolean).join(separator);

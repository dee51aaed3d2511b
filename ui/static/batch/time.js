// @ts-check
// Where the time of a batch went.

import { h, table } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { duration, plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** The name of each part, and what it covers. @type {Record<string, [string, string]>} */
const parts = {
  power: ['Power', 'until power-on'],
  firmware: ['Firmware', 'until network boot'],
  other: ['Other', 'such as a manual power-on'],
  agent: ['Agent', 'until the first disk write'],
  write: ['Write', 'until the image is verified'],
  erase: ['Erase', 'until the disks are erased'],
  first_boot: ['First boot', 'until the OS reports its first boot'],
  total: ['Total', 'since approval'],
};

/** @param {number} ms */
export const took = (ms) => (ms < 9950 ? `${(ms / 1000).toFixed(1)} s` : duration(ms));

/** @param {API.TimeSpent[]} spent the total comes last @param {API.BatchItem[]} items */
export function timeCard(spent, items) {
  const finished = spent[spent.length - 1].machines, several = finished > 1;
  const longest = Math.max(1, ...spent.slice(0, -1).map((p) => p.median_ms));
  const rows = spent.map((p) => {
    const [name, covers] = parts[p.part] ?? [p.part, ''], id = items.find((item) => item.name === p.slowest)?.machine_id;
    const bar = p.part !== 'total' && h('i');
    if (bar) bar.style.width = `${100 * p.median_ms / longest}%`;
    const cells = [[h('b', null, name), ' ', h('span.soft', null, covers, p.machines < finished && ` (${plural(p.machines, 'machine', 'machines')})`)],
      h('div.batch-took', null, h('span', null, took(p.median_ms)), h('span', { aria: { hidden: 'true' } }, bar))];
    return several ? [...cells, [h('span', null, took(p.slowest_ms)), ' ', h('a', { href: `#/m/${id}` }, p.slowest)]] : cells;
  });
  return card({ title: 'Time by phase', actions: manual('installing#where-the-time-went', 'How it is measured') },
    table(several ? ['Phase', 'Median', 'Slowest'] : ['Phase', 'Time'], rows));
}

// @ts-check
// Disks before and after a plan, with their capacities drawn to scale.

import { h } from '../lib/html.js';
import { bytes, partition } from '../lib/text.js';
import { changesOf } from './plans.js';

/** @typedef {import('./plans.js').Change} Change */

/** More unchanged disks than this are folded. */
const mostUnfolded = 3;

/** The disks that a group of machines has in common. @param {Change[]} changes @param {number} largest the scale */
export const drawGroup = (changes, largest) => withHeads(changes.map((change) => drawChange(change, largest)));

/** Every disk of one machine, with its identifiers and partitions. @param {import('./plans.js').Row} row */
export function drawMachine(row) {
  const changes = changesOf(row), largest = Math.max(...changes.map((change) => change.size));
  const unchanged = changes.filter((change) => change.isUnused);
  const folded = unchanged.length > mostUnfolded ? unchanged : [];
  const draw = (/** @type {Change} */ change) => {
    const { ids: [id], disk: d } = change;
    const sectors = d && d.logical_sector > 512 && `${d.logical_sector} B sectors`;
    const facts = [d?.wwn !== id && d?.wwn, d?.transport, sectors, d?.name].filter(Boolean).join(' · ');
    const parts = d?.contents?.partitions?.map((p) => h('li', null, partition(p)));
    return drawChange(change, largest, h('p', null, h('span.mono', null, id), ' ', h('span.soft', null, facts)),
      parts && h('ul.parts', null, parts));
  };
  return [withHeads(changes.filter((change) => !folded.includes(change)).map(draw)), folded.length > 0
    && h('details', null, h('summary', null, `${folded.length} other disks are unchanged`), folded.map(draw))];
}

/** @param {HTMLElement[]} disks */
function withHeads(disks) {
  if (!disks.length) return h('p.soft', null, 'No disk inventory yet.');
  return [h('div.plan-disk.plan-columns', { aria: { hidden: 'true' } }, h('span', null, 'Disk'),
    h('div.change', null, h('span', null, 'Before'), h('span'), h('span', null, 'After'))), disks];
}

/**
 * @param {Change} change @param {number} largest @param {HTMLElement} [identity] @param {HTMLElement} [partitions]
 * @returns {HTMLElement}
 */
function drawChange({ ids, size, model, loss, before, after, fate }, largest, identity, partitions) {
  const capacity = h('i.plan-capacity');
  capacity.style.width = `${100 * size / largest}%`;
  const alarm = (loss === 'data' && 'Data will be lost: ') || (loss === 'unseen' && 'May hold data: ');
  const label = alarm ? h('strong.data-loss', null, alarm) : loss === 'os' && 'Old OS: ';
  return h(`div.plan-disk.${loss ? 'dies' : fate}`, null,
    h('div', null, h('b', null, ids.length > 1 && `${ids.length} × `, bytes(size)), ' ', h('span.soft', null, model), identity, capacity),
    h('div.change', { data: { fate, loss: loss ?? 'none' } },
      h('div.change-before', null, h('div', null, label, before), partitions),
      h('i.change-arrow', { role: 'img', aria: { label: 'becomes' } }),
      h('div.change-after', null, h('span.verdict', null, after))));
}

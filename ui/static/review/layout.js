// @ts-check
// Disks, arrays and mounts, drawn from left to right. The node works the layout out; to a screen reader it is nested lists.

import { h, state } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { bytes, diskID } from '../lib/text.js';

/** @import * as API from '../types.js' */

await styles('review/layout.css');

/** @type {Record<string, string>} */
const roles = { system: 'OS', data: 'Data', added: 'Added after install' };

/** Each state borrows the shape and the colour of a phase. @type {Record<string, string>} */
const phases = { in_sync: 'installed', whole: 'installed', spare: 'discovered', rebuilding: 'installing', degraded: 'waiting', lost: 'failed', stopped: 'failed' };

/** More disks than this are drawn side by side. */
const mostInColumn = 4;

/** What a disk of a plan is for, or undefined. @param {API.StorageLayout|undefined} layout @param {import('../lib/text.js').Disk} disk */
export function purposeOf(layout, disk) {
  return layout?.groups.find((group) => group.disks.some((d) => d.id === diskID(disk) && d.wwn === disk.wwn))?.purpose;
}

/** A line for each purpose that some disks of a plan have. @param {API.StorageLayout} layout @param {import('../lib/text.js').Disk[]} disks */
export function byPurpose(layout, disks) {
  const purposes = disks.map((d) => purposeOf(layout, d) ?? 'left empty');
  return [...new Set(purposes)].map((purpose) => h('p', null, h('span.mono', null, disks.filter((_, i) => purposes[i] === purpose).map(diskID).join(', ')), `: ${purpose}`));
}

/** @param {API.StorageLayout} layout @returns {HTMLElement} */
export function drawLayout({ groups }) {
  return h('div.layout', null, groups.map((group, i) => {
    // Disks that are mounted one by one share a title.
    const before = groups[i - 1];
    const continues = before && before.disks.length === 1 && group.disks.length === 1 && before.role === group.role && before.kept === group.kept;
    return [!continues && title(group), h('div.layout-group', { data: { kind: group.kept ? 'kept' : group.role } },
      h(group.disks.length > mostInColumn ? 'ul.layout-disks.tray' : 'ul.layout-disks.fan', { aria: { label: 'Disks' } }, group.disks.map(drawDisk)),
      h('ul.layout-devices.fan', { aria: { label: 'Arrays and filesystems' } }, group.devices.map(drawDevice)))];
  }));
}

/** @param {API.DiskGroup} group */
function title(group) {
  // A kept array may lack a disk too.
  const isWhole = !group.kept && group.devices.every((d) => !d.state || d.state === 'whole');
  return h('p.layout-title', null, h('b', null, roles[group.role] ?? group.role), ' ',
    group.kept && state('installed', 'kept'), isWhole && h('span.soft', null, group.redundancy));
}

/** @param {string|undefined} word */
const stateOf = (word) => word && state(phases[word] ?? 'discovered', word.replace('_', ' '));

/** @param {API.LayoutDisk} d */
function drawDisk(d) {
  return h('li', null, h('div.layout-box.layout-disk', { data: { health: d.state ?? '' } }, h('i.layout-drive', { aria: { hidden: 'true' } }),
    h('div', null, h('p', null, h('b', null, d.size_bytes ? bytes(d.size_bytes) : 'Disk'), ' ', h('span.soft', null, d.model)),
      (d.id || d.state) && h('p.layout-line', null, h('span.mono', null, d.id), ' ', stateOf(d.state)))));
}

/** @param {API.LayoutDevice} d */
function drawDevice(d) {
  return h('li', null,
    d.kind ? h('div.layout-box.layout-array', { data: { health: d.state ?? '' } },
      h('p.layout-line', null, h('b', null, d.kind), ' ', stateOf(d.state)),
      h('p.soft', null, h('span.mono', null, d.name), d.size_bytes ? ` · ${bytes(d.size_bytes)}` : '')) : h('i.layout-wire'),
    d.mounts && h('ul.layout-mounts.fan', { aria: { label: 'Mount points' } }, d.mounts.map(drawMount)));
}

/** @param {API.LayoutMount} m */
function drawMount(m) {
  return h('li', null, h('p.layout-mount', null, h('b.mono', null, m.path), ' ', h('span.soft', null, [m.filesystem, bytes(m.size_bytes)].filter(Boolean).join(' · '))));
}

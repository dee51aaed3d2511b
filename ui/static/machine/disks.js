// A machine's disks as one table.

import { h, state } from '../lib/html.js';
import { card } from '../lib/page.js';
import { bytes, diskID, partition, plural, stamp } from '../lib/text.js';
import { isSameDisk, reportedContents } from '../review/contents.js';
import { detail, deviceTable } from './table.js';

/** @import * as API from '../types.js' */

const heads = ['Disk', 'Bay', 'Size', 'Health', 'Wear', 'Errors', 'Contents'];
/** Transports whose disks claim to rotate, whatever they are stored on. */
const virtual = ['virtio', 'xen', 'hyperv'];

/**
 * @param {API.Machine} m a machine with its inventory
 * @param {{erased: API.PlanDisk[], found: string[], now: number}} view the disks that a plan erases, and those of a search
 */
export function disksCard(m, { erased, found, now }) {
  /** @type {API.Disk[]} */
  const devices = m.inventory?.disks ?? [];
  const media = devices.filter((_, i) => m.summary.disks[i].external === 'virtual_media');
  const disks = devices.filter((d) => !media.includes(d));
  /** @type {API.LostDisk[]} */
  const lost = m.storage?.lost ?? [];
  const unlisted = lost.filter(({ id }) => !disks.some((d) => diskID(d) === id));
  const rows = [...unlisted.map((d) => lostRow(d, found)), ...disks.map((d) => diskRow(m, d, erased, found))];
  const readAt = stamp(m.checkup?.read_at, now);
  return card({ title: 'Disks', says: readAt ? `Health data from ${readAt}.` : 'No health data reported.' },
    rows.length > 0 ? deviceTable(heads, rows) : h('p.soft', null, 'No disks found.'),
    media.length > 0 && h('p.soft', null, `BMC virtual media: ${media.map((d) => d.model || d.name).join(', ')}.`));
}

/** @param {API.Machine} m @param {API.Disk} d @param {API.PlanDisk[]} erased @param {string[]} found */
function diskRow(m, d, erased, found) {
  /** @type {API.CheckedDisk|undefined} */
  const checked = m.checkup?.disks?.find((/** @type {API.CheckedDisk} */ c) => c.name === d.name);
  /** @type {Partial<API.DiskHealth>} */
  const reading = checked?.reading ?? {};
  const id = diskID(d);
  const lost = m.storage?.lost?.find((/** @type {API.LostDisk} */ l) => l.id === id);
  const toErase = erased.some((other) => isSameDisk(d, other));
  return {
    marks: { drive: true, failing: lost || checked?.grade === 'bad', found: found.includes(id), 'to-erase': toErase },
    cells: [
      [serial(id || d.name, found), detail(d.model, d.name), d.serial && detail(d.wwn)],
      bay(reading.place),
      [bytes(d.size_bytes), kind(d)],
      lost ? [lostHealth(lost), checked?.grade === 'bad' && detail(checked.reason)] : health(checked),
      wear(reading),
      [counter(reading.media_errors, 'media error'), counter(reading.bad_sectors, 'bad sector')],
      [toErase && h('p', null, h('span.badge.bad', null, 'To be erased')), contents(m, d)],
    ],
  };
}

/** An array member that the inventory does not list. @param {API.LostDisk} lost @param {string[]} found */
function lostRow(lost, found) {
  return {
    marks: { drive: true, failing: true, found: found.includes(lost.id) },
    cells: [serial(lost.id || 'Unknown disk', found), lost.place, '', lostHealth(lost), '', '', ''],
  };
}

/** @param {string} id @param {string[]} found */
const serial = (id, found) => h('b.mono', null, found.includes(id) ? h('mark', null, id) : id);

/** @param {API.DiskPlace} [place] */
function bay(place = {}) {
  if (place.bay) return [`Bay ${place.bay}`, place.enclosure && h('small', { title: 'Enclosure' }, place.enclosure)];
  return place.slot && `PCIe slot ${place.slot}`;
}

/** @param {API.Disk} d */
function kind(d) {
  return detail(d.transport, d.rotational && !virtual.includes(d.transport ?? '') && 'HDD',
    d.logical_sector > 512 && `${d.logical_sector} B sectors`, d.removable && 'removable', d.read_only && 'read-only');
}

/** @param {API.LostDisk} lost */
const lostHealth = (lost) => [state('failed', 'Lost'), detail(`Missing from ${lost.arrays.join(', ')}`)];

/** @param {API.CheckedDisk} [checked] */
function health(checked) {
  const { grade, reason, reading, test } = checked ?? {};
  let sign = state('discovered', 'Unknown');
  if (grade === 'good') sign = state('installed', 'Healthy');
  if (grade === 'bad') sign = state('failed', 'Failing');
  const temperature = reading?.celsius !== undefined && `${reading.celsius} °C`;
  const speed = test?.bytes_per_second && `reads ${bytes(test.bytes_per_second)}/s`;
  return [sign, (reading || grade === 'bad') && detail(reason), detail(temperature, speed),
    test?.grade === 'unknown' && detail('Read test inconclusive', test.reason)];
}

/** @param {Partial<API.DiskHealth>} reading */
function wear({ percent_used: used, power_on_hours: hours }) {
  const age = hours !== undefined && detail(`${plural(hours, 'hour', 'hours')} powered on`);
  if (used === undefined) return age;
  const fill = h('i');
  fill.style.transform = `scaleX(${Math.min(1, used / 100)})`; // NVMe counts up to 255 %
  return [h('span.part', null, h('span.track', { aria: { hidden: 'true' } }, fill), `${used}%`), age];
}

/** A counter that the disk does not report is left out, since that is not zero. @param {number|undefined} n @param {string} noun */
function counter(n, noun) {
  return n !== undefined && h(n > 0 ? 'p.counter.warn' : 'p.counter.soft', null, plural(n, noun, `${noun}s`));
}

/** @param {API.Machine} m @param {API.Disk} d */
function contents(m, d) {
  const { role, text } = reportedContents(m, d);
  /** @type {any[]} */
  const partitions = d.contents?.partitions ?? [];
  if (partitions.length === 0) return h(role === 'blank' ? 'span.soft' : 'span', null, text);
  return h('details', null, h('summary', null, text || 'Partitions'), partitions.map((p) => detail(partition(p))));
}

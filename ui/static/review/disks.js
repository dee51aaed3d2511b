// @ts-check
// Disks drawn to scale, with their contents. The worst mistake of this kind
// of tool is the wrong disk, so each is named by what is printed on it.

import { howText, sentence } from '../erase/words.js';
import { h } from '../lib/html.js';
import { atRisk, contentsOf } from './contents.js';
import { purposeOf } from './layout.js';
import { beforeAndAfter, lossHeadline } from './picture.js';
import { styles } from '../lib/styles.js';
import { blank, bytes, partition } from '../lib/text.js';

await styles('review/disks.css');

/** Transports whose disks claim to rotate, whatever they are stored on. */
const virtual = ['virtio', 'xen', 'hyperv'];

/** More untouched disks than this are folded. */
const mostUnfolded = 3;

/** A disk's contents in order of position: partitions, and the gaps between them. @param {any} d */
function segments(d) {
  // Data without partitions: a volume on the whole disk, or an install that the agent has not looked at since.
  const { marker, signatures, partitions, os } = d.contents ?? {};
  if ((marker || signatures?.length) && !partitions?.length) return [{ size: d.size_bytes, part: { label: signatures?.join(', ') || os } }];
  const parts = [...(d.contents?.partitions ?? [])].sort((a, b) => a.start_bytes - b.start_bytes);
  const out = [];
  let at = 0;
  for (const p of parts) {
    // Less than a thousandth of the disk is alignment, not free space.
    if (p.start_bytes - at > d.size_bytes / 1000) out.push({ size: p.start_bytes - at, part: null });
    out.push({ size: p.size_bytes, part: p });
    at = Math.max(at, p.start_bytes + p.size_bytes);
  }
  if (d.size_bytes - at > d.size_bytes / 1000) out.push({ size: d.size_bytes - at, part: null });
  return out;
}

/**
 * One disk.
 * @param {any} d a disk of a plan
 * @param {number} largest bytes of the largest disk beside it: it sets the scale
 * @param {"dies"|"relabelled"|"at-risk"|"stays"} fate
 * @param {string} verdict
 * @param {import('./contents.js').Contents} holds
 */
function disk(d, largest, fate, verdict, holds) {
  const bar = h('div.platter', { aria: { hidden: 'true' } }, segments(d).map((s) => {
    const share = s.size / d.size_bytes;
    const isThin = s.size / largest < 0.08;
    const label = s.part ? s.part.fs_label || s.part.label || s.part.filesystem || s.part.type || '' : '';
    const i = h(`i${s.part ? '' : '.free'}${isThin ? '.thin' : ''}`, { title: s.part ? s.part.number && partition(s.part) : `free, ${bytes(s.size)}` }, isThin ? '' : label);
    i.style.flex = `${share} 1 0`;
    return i;
  }));
  bar.style.width = `${100 * d.size_bytes / (largest || d.size_bytes)}%`;
  const facts = [d.transport, d.rotational && !virtual.includes(d.transport) ? 'HDD' : '', d.logical_sector > 512 ? `${d.logical_sector} B sectors` : '', d.removable ? 'removable' : '', d.read_only ? 'read-only' : '', d.name].filter(Boolean).join(' · ');
  const loss = fate === 'dies' ? lossOf(d, holds) : undefined;
  const erased = d.emptied ? 'emptied' : 'written';
  return h(`li.disk.${fate}${loss === 'data' ? '.loses-data' : ''}`, null,
    h('div.who', null, h('b', null, [bytes(d.size_bytes), d.model].filter(Boolean).join(' ')),
      d.serial && h('span.mono', null, d.serial), d.wwn && h('span.mono.soft', null, d.wwn),
      !d.serial && !d.wwn && d.path && h('span.mono', null, d.path), h('span.soft', null, facts)),
    bar,
    beforeAndAfter({ loss, before: holds.text, after: verdict, fate: loss ? erased : fate },
      fate !== 'stays' && d.contents?.partitions?.length > 0 && h('ul.parts', null, d.contents.partitions.map((/** @type {any} */ p) => h('li', null, partition(p))))));
}

/** @param {any} d @param {import('./contents.js').Contents} holds */
function lossOf(d, holds) {
  if (blank(d.contents)) return 'blank';
  return holds.role === 'os' ? 'os' : 'data';
}

/** What a plan destroys, in one line. @param {import('./contents.js').Described & {plan: any}} offer */
export function planHeadline(offer) {
  const lost = { data: 0, os: 0, blank: 0 };
  for (const d of erasedDisks(offer.plan)) lost[lossOf(d, contentsOf(offer, d))]++;
  const others = offer.others_at_risk ? offer.plan.untouched ?? [] : [];
  return lossHeadline(lost, others.filter((/** @type {any} */ d) => !blank(d.contents) && !contentsOf(offer, d).read_only).length);
}

/** Every disk that a plan erases. @param {any} plan @returns {any[]} */
export const erasedDisks = (plan) => [plan.erase, ...plan.also_erase ?? []];

/**
 * The disks of a plan: what it does not reach, those to erase, kept data disks, those to relabel, then the untouched ones, folded if they are many.
 * @param {import('./contents.js').Described & {plan: any, profile?: object, storage_layout?: import('./layout.js').Layout}} offer a preview or a task
 */
export function planDisks(offer) {
  const { plan, storage_layout: layout } = offer;
  const others = plan.untouched ?? [], relabelled = plan.relabel ?? [];
  const largest = Math.max(...[...erasedDisks(plan), ...relabelled, ...others].map((/** @type {any} */ d) => d.size_bytes));
  /** @param {any} d @param {"dies"|"relabelled"|"at-risk"|"stays"} fate @param {string} verdict */
  const draw = (d, fate, verdict) => disk(d, largest, fate, verdict, contentsOf(offer, d));
  const endangered = others.filter((/** @type {any} */ d) => offer.others_at_risk && !contentsOf(offer, d).read_only);
  const safe = others.filter((/** @type {any} */ d) => !endangered.includes(d));
  const kept = safe.filter((/** @type {any} */ d) => purposeOf(layout, d));
  const stay = safe.filter((/** @type {any} */ d) => !kept.includes(d)).map((/** @type {any} */ d) => draw(d, 'stays', 'Unchanged'));
  const fate = (/** @type {any} */ d) => {
    if (d.emptied) return `Will be erased by ${howText(d)}`;
    if (offer.profile) return 'May be erased';
    if (layout) return `Will be erased and used as ${purposeOf(layout, d)}`;
    return `Will be erased to install ${plan.image.name}`;
  };
  const notReached = plan.erasure?.not_reached ?? [];
  return h('ul.disks', null,
    notReached.length > 0 && h('li.note.bad', null, h('p', null, h('b', null, 'Data may remain in areas that cannot be erased:')), notReached.map((/** @type {string} */ place) => h('p', null, sentence(place)))),
    erasedDisks(plan).map((d) => draw(d, 'dies', fate(d))),
    endangered.map((/** @type {any} */ d) => draw(d, 'at-risk', atRisk)),
    kept.map((/** @type {any} */ d) => draw(d, 'stays', `Kept as ${purposeOf(layout, d)}`)),
    relabelled.map((/** @type {any} */ d) => draw(d, 'relabelled', 'The old cloud-init volume (cidata) will be relabeled')),
    stay.length < 2 ? stay : h('li', null, h('details', { open: stay.length <= mostUnfolded },
      h('summary', null, `${stay.length} other disks are unchanged`), h('ul.disks', null, stay))));
}

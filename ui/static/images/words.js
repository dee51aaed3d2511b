// What the pages say about an image.

import { h } from '../lib/html.js';
import { text, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {API.Image} image */
export function systemName(image) {
  const parts = [image.os_type, image.os_version].filter(Boolean);
  return image.facts?.os || (parts.join('-') === image.name ? '' : parts.join(' '));
}

/** Which firmware starts it, or "" if that is not known. @param {API.Image} image */
export function firmware({ facts }) {
  if (!facts) return '';
  return [facts.bios && 'BIOS', facts.uefi && 'UEFI'].filter(Boolean).join(' and ') || 'not bootable';
}

/** What an image installs, on which machines. @param {API.Image} image */
export function system(image) {
  return [systemName(image), image.arch, firmware(image)].filter(Boolean).join(' · ');
}

/** How much of an image a node has. @param {API.Member} member @param {API.Image} image @returns {{have: number, total: number}} */
export const copyOn = (member, image) => member.described?.images?.[image.digest] ?? { have: 0, total: 0 };

/** Nodes tell of a new image a few seconds after its import. @param {API.Image} image @param {number} now */
export const isFresh = (image, now) => now - when(image.created_at) < 10000;

/** Who holds an image: names, and how much of it where that is not all. @param {API.Image} image @param {API.Member[]} members @param {number} now */
export function holders(image, members, now) {
  const names = members.filter((m) => copyOn(m, image).have > 0).map((m) => {
    const { have, total } = copyOn(m, image);
    return (have >= total ? m.name : `${m.name} (${text.cluster.chunks(have, total)})`) + (m.reachable ? '' : ' (unreachable)');
  });
  return [names.join(', '), noCopyNote(image, members, now)];
}

/** A warning if no install can get the image. @param {API.Image} image @param {API.Member[]} members @param {number} now */
export function noCopyNote(image, members, now) {
  const serves = (/** @type {API.Member} */ m) => {
    const { have, total } = copyOn(m, image);
    return m.reachable && have > 0 && have >= total;
  };
  if (members.length === 0 || isFresh(image, now) || members.some(serves)) return null;
  const silent = members.filter((m) => !m.reachable).map((m) => m.name).join(' and ');
  return h('p.note.bad', null, `Installs are waiting: no reachable node has a complete copy of this image. ${silent ? `Start ${silent}, or import` : 'Import'} the same file again.`);
}

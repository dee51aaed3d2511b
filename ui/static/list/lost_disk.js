// A filter never matches a machine by what it once had, so the empty list says where such a disk was.

import { call } from '../client/api.js';
import { h } from '../lib/html.js';
import { stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {HTMLElement} el @param {string} query @param {number} now */
export async function showWhereDiskWas(el, query, now) {
  const id = /^(?:disk[:=])?([\w.-]{6,64})$/.exec(query.trim())?.[1];
  /** @type {API.DiskStay[]} */
  const [last] = id ? (await call('GET', `/disks?${new URLSearchParams({ id })}`)).places : [];
  if (last?.gone) el.append(`Disk ${id} was last seen in `, h('a', { href: `#/m/${last.machine_id}/hardware` }, last.name), `. It was reported missing at ${stamp(last.at, now)}.`);
}

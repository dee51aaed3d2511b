// What a change to a network would do.

import { h } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { labelOf, nodeTable, shownValue, sourceBadge, warningNotes } from './subnet_parts.js';

/** @import * as API from '../types.js' */

/** Longer lists are folded, so that they do not push the rest out of view. */
const mostUnfolded = 8;

/** @param {API.SubnetResult} result @param {boolean} adds the network is new @returns {HTMLElement[]} */
export function preview(result, adds) {
  if (!result.changed) return [h('p', null, 'No changes. The network already has these settings.')];
  return [
    result.removed && h('p.note.bad', null, 'LPMOS will stop responding to DHCP and PXE requests from this network.'),
    lostAddresses(result),
    ...warningNotes(result.warnings),
    !result.removed && (adds ? newSettings(result.network) : changes(result)),
    leases(result),
    overrides(result),
    result.nodes.length > 0 && section(`Applies to ${plural(result.nodes.length, 'node', 'nodes')}`,
      nodeTable(result.nodes, () => 'No restart required.')),
  ].filter(Boolean);
}

/** @param {string} title @param {...any} body */
const section = (title, ...body) => h('section', null, h('h3', null, title), body);

/** @param {API.SubnetResult} result */
function lostAddresses(result) {
  const lost = result.leases.filter(({ effect }) => effect === 'moves' || effect === 'ends').length;
  if (lost === 0) return null;
  const mayBeMore = lost === result.leases.length && lost < result.lease_count;
  return h('p.note', null, mayBeMore && 'At least ', plural(lost, 'client will lose its IP address.', 'clients will lose their IP addresses.'));
}

/** @param {API.Subnet} subnet */
function newSettings(subnet) {
  return section(`Settings for ${subnet.network}`,
    wideTable(['Setting', 'Value', 'Source'], subnet.settings.map((s) => [labelOf(s.key), shownValue(s.key, s.value), sourceBadge(s.source)])));
}

/** @param {API.SubnetResult} result */
function changes(result) {
  return section('Changes', wideTable(['Setting', 'Current', 'New', 'New source'],
    result.changes.map(({ key, from, to, source }) => [labelOf(key), shownValue(key, from), shownValue(key, to), sourceBadge(source)])));
}

/** @param {API.SubnetResult} result */
function leases(result) {
  const total = result.lease_count;
  if (total === 0) return h('p', null, 'No leases are affected.');
  return list(plural(total, 'affected lease', 'affected leases'), total, ['IP address', 'Client', 'Effect'],
    result.leases.map((lease) => [mono(lease.address), lease.machine || mono(lease.mac), lease.detail]));
}

/** @param {API.SubnetResult} result */
function overrides(result) {
  const total = result.override_count;
  if (total === 0) return null;
  return list(plural(total, 'machine override stays in effect', 'machine overrides stay in effect'), total, ['Machine', 'Setting', 'Value'],
    result.overrides.map(({ machine, key, value }) => [machine, labelOf(key), shownValue(key, value)]));
}

/** @param {string} title @param {number} total @param {string[]} heads @param {any[][]} rows */
function list(title, total, heads, rows) {
  return h('details', { open: total <= mostUnfolded }, h('summary', null, title), wideTable(heads, rows),
    total > rows.length && h('p.soft', null, `Only the first ${rows.length} are shown.`));
}

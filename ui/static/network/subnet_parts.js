// The types, labels and small elements that the views of a network's settings share.

import { h } from '../lib/html.js';
import { linked } from '../lib/manual.js';
import { wideTable } from '../lib/sheet.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../main.js').App} App */

/** The settings, in the order of the form. @type {Record<string, {label: string, hint: string}>} */
export const settingWords = {
  range: { label: 'DHCP range', hint: 'FIRST-LAST. Without a range, only reservations and static IPs are served.' },
  router: { label: 'Gateway', hint: 'IP address of the default router.' },
  dns: { label: 'DNS servers', hint: 'IP addresses, separated by commas.' },
  ntp: { label: 'NTP servers', hint: 'IP addresses, separated by commas.' },
  domain: { label: 'Domain', hint: 'For example, example.org.' },
  search: { label: 'Search domains', hint: 'Domain names, separated by commas.' },
  routes: { label: 'Static routes', hint: 'For example, 10.8.0.0/16 via 10.0.0.254. Separate routes with commas.' },
  mtu: { label: 'MTU', hint: 'In bytes, for example 9000.' },
  lease_time: { label: 'Lease time', hint: 'For example, 30m or 1h. The maximum is 90m.' },
  permanent_lease_time: { label: 'Lease time for known machines', hint: 'From 2h to 30d. Long leases let machines keep their IP addresses during an outage.' },
  only_listed: { label: 'PXE boot known machines only', hint: 'If yes, unknown machines get no boot file.' },
  relays: { label: 'Allowed relays', hint: 'If empty, any relay with an IP address in a relayed network is allowed.' },
};

/** @param {string} key */
export const labelOf = (key) => (key === 'via' ? 'Served through' : settingWords[key]?.label ?? key);

/** The network's path in the API. @param {string} network */
export const pathOf = (network) => `/networks/${network.split('/').map(encodeURIComponent).join('/')}`;

/** @param {string} network */
export const pageOf = (network) => `#/network/${encodeURIComponent(network)}`;

/** Lets a list wrap after its commas. @param {string} value */
export const spaced = (value) => value.replace(/, */g, ', ');

/** @param {string} key @param {string} value */
export function shownValue(key, value) {
  if (!value) return h('span.soft', null, key === 'relays' ? 'any in a relayed network' : 'none');
  if (key === 'only_listed') return value === 'true' ? 'yes' : 'no';
  return h('span.mono', null, spaced(value));
}

/** @param {string} source */
export const sourceBadge = (source) => h('span.badge', { data: { source } }, source);

/** @param {API.RangeUsage} [usage] */
export const almostFull = (usage) => usage !== undefined && usage.used >= 0.9 * usage.size;

/** @param {API.RangeUsage} usage */
export function usageBar(usage) {
  const fill = h('i');
  fill.style.transform = `scaleX(${Math.min(1, usage.used / usage.size)})`;
  const full = usage.free === 0;
  return h('span.range-usage', null, h('span.track', { aria: { hidden: 'true' } }, fill),
    h('span', null, `${usage.used.toLocaleString('en')} of ${usage.size.toLocaleString('en')}`),
    almostFull(usage) && h(full ? 'span.badge.bad' : 'span.badge.warn', null, full ? 'full' : 'almost full'));
}

/** @param {string[]} [warnings] */
export const warningNotes = (warnings = []) => warnings.map((warning) => h('p.note.sentence', null, linked(warning)));

/** @param {API.SubnetNode[]} nodes @param {(node: API.SubnetNode) => any} healthy the status of a node without a problem */
export function nodeTable(nodes, healthy) {
  /** @param {API.SubnetNode} node */
  const status = (node) => {
    if (node.problem) return [h('span.badge.bad', null, 'error'), ' ', node.problem];
    if (node.unreachable) return [h('span.badge.warn', null, 'unreachable'), ' Applies changes when it reconnects.'];
    return healthy(node);
  };
  return wideTable(['Node', 'Region', 'Interface', 'Status'], nodes.map((n) => [n.name, n.region, n.interface, status(n)]));
}

/** @param {string} tag @param {string} label @param {string} why it is disabled @param {() => void} onclick @param {string} [name] */
export function actionButton(tag, label, why, onclick, name) {
  return h(tag, { type: 'button', disabled: Boolean(why), title: why, onclick, aria: name && { label: name } }, label);
}

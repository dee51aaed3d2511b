// @ts-check
// What the page says: every word in one table, so that another language is
// another table, and the units people read. No DOM here.

export const text = {
  title: 'LPMOS',
  action: {
    install: 'Install…', erase: 'Erase…', approve: 'Review…', reject: 'Reject', retry: 'Retry', scan: 'Rescan…', cancel: 'Cancel task',
    delete: 'Delete task', forget: 'Forget machine', resolve: 'Resolve…',
    boot: 'Boot once…', cancel_boot: 'Cancel one-time boot…', end_every_boot: 'Stop persistent boot…',
    protect: 'Protect', unprotect: 'Unprotect…', release: 'Release…', edit: 'Edit…', console: 'Console',
  },
  link: {
    live: 'live', catching: 'syncing', reconnecting: 'reconnecting', offline: 'offline', connecting: 'connecting',
  },
  /** @param {string} at @param {number} s */
  asOf: (at, s) => `as of ${at}, retrying ${s > 0 ? `in ${s} s` : 'now'}`,
  offlineNow: 'This browser is offline. Data may be out of date.',
  noServer: 'Unavailable: the node is unreachable.',
  noMajority: 'Unavailable: this site is disconnected.',
  /** @param {string} at empty if it is unknown */
  heardAt: (at) => (at ? `Data as of ${at}.` : 'Data may be out of date.'),
  offline: {
    title: 'This site is disconnected.',
    viewer: 'Your session is read-only until the site reconnects. For power, consoles and the rescue system, run sudo lpmos login-link on this node.',
    emergency: 'Emergency access: you can use power, consoles and the rescue system for machines at this site. '
      + 'Installs and erases need quorum.',
  },
  /** @param {string} name @param {string} at */
  nodeLost: (name, at) => `Lost connection to node ${name}. This page shows data from ${at}, and the current state is unknown.`,
  elsewhere: 'Continue on another node:',
  cluster: {
    role: { leader: 'leader', voter: 'voter', standby: 'standby' },
    roleMeans: {
      leader: 'commits changes to the cluster', voter: 'counts toward quorum', standby: 'has all data and serves machines, but does not vote',
    },
    here: 'this node', reached: 'reachable', never: 'not seen yet',
    /** @param {string} at */
    silent: (at) => `unreachable since ${at}`,
    action: { promote: 'Make voter', demote: 'Make standby', transfer: 'Make leader', away: 'Step down', remove: 'Remove…' },
    /** @param {number} have @param {number} total */
    chunks: (have, total) => have >= total ? 'complete' : `${have.toLocaleString('en')} of ${plural(total, 'chunk', 'chunks')}`,
    none: 'none',
    noCluster: 'This node is not part of a cluster.',
    odd: 'The cluster keeps an odd number of voters (1, 3 or 5), so another node may gain or lose its vote. With fewer than 3 candidates there is one voter, and the cluster is read-only while it is down.',
  },
  signIn: {
    title: 'Sign in', signIn: 'Sign in', name: 'Name', password: 'Password',
    wrong: 'Invalid name or password, or the account is disabled.',
    ended: 'You were signed out. Your session expired or was revoked, or your account was disabled.',
    reconnected: 'This site reconnected, so your offline session expired. Sign in again.',
    disconnected: 'This site is disconnected.', offlineSSO: 'Single sign-on is unavailable until the site reconnects.',
    offline: 'With a local password, you can view the fleet. A sign-in link gives emergency access.',
    offlineLink: 'Use a sign-in link for emergency access.',
    oldLink: 'This link is expired or was already used. For a new link, run lpmos login-link on the node.',
    lost: 'No password? For a sign-in link, run on the node:',
    setUpTitle: 'Setup', setUp: 'Create admin account', nobody: 'No accounts yet.',
    code: 'Setup code', codeHint: 'For a new code, run lpmos setup-code on the node.',
    wrongCode: 'This code is invalid, already used or expired. For a new code, run lpmos setup-code on the node.',
    passwordHint: 'At least 12 characters. A few random words work well.',
  },
  /** @param {string} need */
  mayNot: (need) => `Only ${need === 'admin' ? 'an admin' : 'an operator or admin'} can do this.`,
  stalled: 'stalled', whatToDo: 'What to do',
  /** @param {string} at */
  stalledSince: (at) => `No progress since ${at}.`,
  timeline: {
    title: 'Timeline', slowest: 'slowest', waited: 'waiting for approval', every: 'All events', before: 'Earlier boots',
    asks: 'first request', address: 'got IP address', loader: 'got bootloader', ipxe: 'iPXE started', script: 'got boot script', kernel: 'got kernel', initrd: 'got agent',
    agent: 'agent reported', task: 'task created', approved: 'approved', erasing: 'erasing', downloading: 'downloading', installing: 'verifying', configuring: 'made bootable', written: 'written', erased: 'erased', failed: 'failed', up: 'booted',
    stalled: 'stalled', 'goes-on': 'resumed',
  },
  activity: { none: 'No machines seen on the network since this node started.', unknown: 'No agent report yet.' },
  paused: 'Updates paused',
  /** @param {number} n @param {number} bps bytes a second @param {number} erases of those n */
  working: (n, bps, erases = 0) => n === 0 ? '' : `${[n > erases && plural(n - erases, 'install', 'installs'), erases && plural(erases, 'erase', 'erases')].filter(Boolean).join(' and ')} running`
    + (bps > 0 ? `, ${bytes(bps)}/s in total` : ''),
  newMachineName: (/** @type {string} */ mac) => `…${mac.slice(-9)} (not seen yet)`,
  empty: {
    loading: 'Loading…',
    log: 'No events yet.',
    audit: 'The audit log is empty.',
    timeline: 'No boot events since this node started.',
  },
  live: {
    lostLink: 'Lost connection to the node.',
    gotLink: 'Reconnected.',
    decides: 'The cluster accepts changes again.',
  },
};

const locale = 'en';
const plurals = new Intl.PluralRules(locale);

/** One form or the other, with its number. @param {number} n @param {string} one @param {string} other */
export function plural(n, one, other) {
  return `${n.toLocaleString(locale)} ${plurals.select(n) === 'one' ? one : other}`;
}

/** A size as it is printed on disks: powers of 1000, three digits. @param {number|undefined} n */
export function bytes(n) {
  if (n === undefined || !Number.isFinite(n)) return '';
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  let u = 0;
  while (n >= 999.5 && u < units.length - 1) { n /= 1000; u++; }
  const digits = u === 0 || n >= 99.95 ? 0 : n >= 9.995 ? 1 : 2;
  return `${n.toFixed(digits)} ${units[u]}`;
}

/** Memory is sold in powers of 1024. @param {number|undefined} n */
export function memory(n) {
  if (!n) return '';
  const gib = n / 2 ** 30;
  return gib >= 1 ? `${+gib.toFixed(gib < 10 ? 1 : 0)} GiB` : `${Math.round(n / 2 ** 20)} MiB`;
}

/** Megabits a second, shown as bytes. @param {number|undefined} mbps */
export function rate(mbps) {
  return mbps ? `${bytes(mbps * 125000)}/s` : '';
}

/** A span of time in its largest unit. @param {number} ms */
export function span(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} d`;
}

/** A span with its second unit, for durations that are over. @param {number} ms */
export function duration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${s % 60} s`;
  return `${Math.floor(s / 3600)} h ${Math.floor(s / 60) % 60} min`;
}

/** The zero time of Go means "never". @param {string|null|undefined} at @returns {number} ms, NaN for never */
export function when(at) {
  return !at || at.startsWith('0001-') ? NaN : Date.parse(at);
}

/** Clock time, local, in 24 hours. @param {number|string|null|undefined} at */
export function clock(at) {
  const ms = typeof at === 'number' ? at : when(at);
  return Number.isNaN(ms) ? '' : new Date(ms).toLocaleTimeString('en-GB');
}

/** Date and clock time, the date left out when it is today. @param {string|null|undefined} at @param {number} now */
export function stamp(at, now) {
  const ms = when(at);
  if (Number.isNaN(ms)) return '';
  const d = new Date(ms);
  const today = new Date(now).toDateString() === d.toDateString();
  return (today ? '' : d.toLocaleDateString('en-CA') + ' ') + d.toLocaleTimeString('en-GB');
}

/** Rewrites the UTC times in a sentence of the node in the browser's time zone. @param {string} sentence @param {number} now */
export function localTimes(sentence, now) {
  return sentence.replace(/(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC/g, (all, day, time) => stamp(`${day}T${time}Z`, now) || all);
}

/** @import * as API from '../types.js' */

/** @param {API.Batch} b */
export const batchText = (b) => [b.summary, b.roll?.paused && (b.roll.failure ? 'stopped' : 'paused'),
  b.approved_failures && `${b.approved_failures} still approved`].filter(Boolean).join('; ');

/**
 * Why this user cannot give the second approval, or "".
 * @param {string|undefined} firstBy @param {{name: string, role: string}|null} who
 */
export function secondBar(firstBy, who) {
  if (!firstBy || !who) return '';
  if (who.name === firstBy) return 'You approved this. The second approval must come from a different admin.';
  return who.role === 'admin' ? '' : `${firstBy} approved this. The second approval must come from an admin.`;
}

/** @typedef {{size_bytes:number, serial?:string, wwn?:string, path?:string, model?:string, name?:string, contents?:any}} Disk */

/** What a disk is known by: virtual ones often have nothing but the place where they are attached. @param {Disk} d */
export function diskID(d) {
  return d.serial || d.wwn || d.path || '';
}

/** What that is called. @param {Disk} d */
export function diskIDKind(d) {
  return d.serial ? 'serial number' : d.wwn ? 'WWN' : 'path';
}

/** A disk as people say it. @param {Disk} d */
export function diskName(d) {
  return [bytes(d.size_bytes), d.model, diskID(d)].filter(Boolean).join(' ');
}

/** Whether writing would destroy nothing that was found. @param {any} c */
export function blank(c) {
  return !c || !(c.table || c.partitions?.length || c.signatures?.length || c.marker || c.unreadable || c.os);
}

/** One partition, in words. @param {any} p */
export function partition(p) {
  const label = p.fs_label || p.label;
  return [`${p.number}.`, bytes(p.size_bytes), p.filesystem || p.type, label && `“${label}”`].filter(Boolean).join(' ');
}

/** What people call a phase. "Expected" would sound like the expectations of hardware. @param {string} phase */
export const phaseWord = (phase) => (phase === 'expected' ? 'declared' : phase);

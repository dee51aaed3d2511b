// @ts-check
// The progress of one machine of a batch, as a bar with a segment for each phase.

import { h } from '../lib/html.js';
import { duration } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @typedef {{id: string, label: string, parts: string[]}} Phase parts are the keys of took_ms that it covers */

const boot = { id: 'boot', label: 'Network boot', parts: ['power', 'firmware', 'other', 'agent'] };

/** @param {number} ms */
const took = (ms) => (ms < 9950 ? `${(ms / 1000).toFixed(1)} s` : duration(ms));

/** @param {API.Batch} batch @returns {Phase[]} */
export function phasesOf({ erase, machines = [] }) {
  if (erase) return [boot, { id: 'write', label: 'Erase', parts: ['erase'] }];
  // An installer reports only once, at its end.
  const onlyInstallers = machines.some((item) => item.profile) && machines.every((item) => item.profile || !item.task_id);
  if (onlyInstallers) return [boot, { id: 'write', label: 'Installer', parts: ['write', 'first_boot'] }];
  return [boot, { id: 'write', label: 'Write and verify', parts: ['write'] }, { id: 'first_boot', label: 'First boot', parts: ['first_boot'] }];
}

/** @param {Phase[]} phases */
export const phaseHeads = (phases) => h('div.phases', null, phases.map(({ id, label }) => h('span', { data: { part: id } }, `${label} `)));

/** @param {Phase[]} phases @param {API.BatchItem} item @param {number|null} percent of the write, while it runs */
export function phaseBar(phases, item, percent) {
  const current = currentPhase(phases, item, percent);
  // A written machine has a reason once no report of its first boot is expected.
  const isIdle = item.cancelled || item.state === 'waiting' || (item.state === 'written' && Boolean(item.reason));
  return phases.map(({ id, label, parts }, i) => {
    let status = i < current ? 'done' : 'pending';
    if (i === current && !isIdle) status = item.state === 'failed' ? 'failed' : 'running';
    if (id === 'first_boot' && item.first_boot_result === 'failed') status = 'failed';
    const data = { part: id, status };
    if (status === 'running' && percent !== null) {
      const el = h('span', { data, role: 'progressbar', aria: { valuenow: percent, label: `${item.name}: ${label}` } }, `${percent} %`);
      el.style.setProperty('--done', `${percent}%`);
      return el;
    }
    const isUntimed = item.profile && status === 'pending'; // the end of an installer that does not report is unknown
    const times = isUntimed ? [] : parts.flatMap((part) => item.took_ms?.[part] ?? []);
    const time = times.length ? took(times.reduce((sum, ms) => sum + ms)) : '';
    const says = `${label}: ${status} ${time}`.trim();
    return h('span', { data, role: 'img', title: says, aria: { label: says } }, status === 'failed' ? 'failed' : time);
  });
}

/** @param {Phase[]} phases @param {API.BatchItem} item @param {number|null} percent */
function currentPhase(phases, item, percent) {
  if (item.state === 'up' || item.state === 'erased') return phases.length;
  if (item.phase === 'done') return phases.length - 1; // a rollout's readiness check has not passed
  const isInInstaller = item.profile && item.phase === 'first_boot';
  const id = percent === null && !isInInstaller ? item.phase : 'write'; // progress arrives before the batch is reloaded
  return phases.findIndex((phase) => phase.id === id);
}

// The cards about a machine's record and its tasks.

import { furtherFields } from '../client/record_fields.js';
import { labelFilter } from '../list/columns.js';
import { erasedDisks } from '../review/contents.js';
import { signOf } from '../lib/condition.js';
import { h, state } from '../lib/html.js';
import { byPurpose, purposeOf } from '../review/layout.js';
import { manual } from '../lib/manual.js';
import { card, empty } from '../lib/page.js';
import { facts, mono, wideTable } from '../lib/sheet.js';
import { sources } from '../install/sources.js';
import { bytes, clock, diskID, diskName, duration, plural, stamp, text, when } from '../lib/text.js';
import { bootDisks } from './notes.js';
import { stages } from './progress.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../lib/text.js').Disk} Disk */

/** What people have said about the machine. Each label leads to the machines that share it. @param {API.MachinePage} page @param {number} now */
export function detailsCard({ full, actions }, now) {
  const m = /** @type {API.Machine} */ (full);
  const labels = Object.entries(m.labels ?? {}).map(([key, value]) => h('a', { href: `#/?q=${encodeURIComponent(labelFilter(key, value))}` }, `${key}=${value}`));
  const boot = m.last_boot;
  return card({ title: 'Details', actions: actions.button('edit', { small: true }) }, facts([
    ['Labels', labels.length ? h('span.label-links', null, labels) : h('span.soft', null, 'none')], ['Note', m.note && h('span.typed', null, m.note)],
    ['Serial', mono(m.ids.serial)], ['MACs', !m.inventory && m.ids.macs?.length > 1 && mono(m.ids.macs.join(', '))],
    ['Preset', m.preset], ['Install disk', m.disk], ...furtherFields.map(({ key, title }) => /** @type {[string, any]} */ ([title, m[key]])),
    ['Pairing code', mono(m.pairing_code)], ['First seen', stamp(m.first_seen, now)],
    ['Last boot profile', boot && `Booted ${boot.profile} at ${stamp(boot.at, now)}, as requested by ${boot.by || 'an unknown user'}.${boot.disk ? ` The profile was allowed to erase ${bootDisks(boot)}.` : ''}`],
  ]));
}

/** @param {API.MachinePage} page @param {API.Batch|undefined} batch @param {number} now */
export function taskCard({ row, task: t, full: m }, batch, now) {
  if (!t && m?.installed) return card({ title: 'Installed' }, facts([['Image', m.installed.image], ['Since', stamp(m.installed.at, now)]]));
  if (!t) {
    return h('section.card', null, empty('No task yet',
      ['Installs and erases appear here with their approvals. Nothing is erased until you review the disks. ', manual('installing', 'How machines are installed')]));
  }
  const firstBoot = t.plan?.first_boot ?? t.network_config ?? {}, { approval } = t;
  const took = when(t.finished_at) - when(t.started_at);
  const approvers = approval && [approval.first, approval.by || 'operator'].filter(Boolean).join(' and ');
  const times = [['created', t.created_at], ['started', t.started_at], ['finished', t.finished_at]].filter(([, at]) => when(at)).map(([what, at]) => `${what} ${stamp(at, now)}`);
  return card({ title: t.erase ? 'Erase task' : 'Install task', actions: taskState(t, signOf(row) === 'installed') }, facts([
    t.profile ? ['Installer', t.profile] : ['Image', t.image], ...diskFacts(t, m), ['Sources', sources(t.progress?.details)],
    ['Batch', batch && h('a', { href: `#/b/${batch.id}` }, plural(batch.total, 'machine', 'machines'))],
    ['Hostname', firstBoot.hostname], ['SSH keys', firstBoot.ssh_keys?.length && plural(firstBoot.ssh_keys.length, 'key', 'keys')],
    [approval?.approved ? 'Approved' : 'Rejected', approval && `by ${approvers} at ${stamp(approval.at, now)}${approval.notes ? `: ${approval.notes}` : ''}`],
    ['Timing', times.join(', ') + (took > 0 ? ` (${duration(took)})` : '')],
    ['Task', [mono(t.id), t.generation > 1 && h('span.soft', null, `, attempt ${t.generation}`)]],
  ]));
}

/** A task stays approved when its machine fails to start. @param {API.Task} t @param {boolean} isHealthy its OS is known to be healthy */
function taskState({ phase, status, profile, came_up: cameUp, first_boot: boot }, isHealthy = false) {
  if (profile && status === 'completed' && !cameUp) return state('idle', 'handed over');
  if (boot?.result === 'failed' && !isHealthy) return state('warning', status);
  const sign = phase === 'installed' && !isHealthy ? 'idle' : phase;
  return state(sign, phase === 'failed' && status !== 'interrupted' ? 'failed' : status.replaceAll('_', ' '));
}

/** What a task does to each disk. @param {API.Task} t @param {API.Machine|null} [m] @returns {[string, any][]} */
function diskFacts(t, m) {
  const media = m?.summary?.disks?.filter((d) => d.external === 'virtual_media').map((d) => d.id) ?? [];
  const { plan, storage_layout: layout } = t;
  /** @type {Disk[]} */
  const others = plan?.untouched?.filter((d) => !media.includes(diskID(d))) ?? [];
  const kept = others.filter((d) => purposeOf(layout, d)), untouched = others.filter((d) => !kept.includes(d));
  const written = plan ? erasedDisks(plan).slice(0, t.profile ? undefined : 1) : [];
  const emptied = plan ? plural(erasedDisks(plan).length, 'disk', 'disks') : t.erase_disks?.join(', ') ?? 'all disks';
  return [
    ['Disk', !t.erase && !layout && (plan ? written.map((d) => h('p', null, diskName(d))) : t.disk_layout?.disk)],
    ['Erases', plan && layout && byPurpose(layout, erasedDisks(plan))], ['Keeps', kept.length > 0 && layout && byPurpose(layout, kept)],
    ['Erase', t.erase && `${emptied} (${t.erase})`], ['Other disks', t.erase_others && `erased (${t.erase_others})`],
    ['Not erasable', plan?.erasure?.not_reached?.map((/** @type {string} */ place) => h('p', null, place))],
    ['Relabeled', plan?.relabel?.map((/** @type {Disk} */ d) => `old first-boot data on ${diskID(d)}`).join(', ')],
    ['Unchanged', untouched.length > 3 ? `${untouched.length} other disks` : untouched.map((d) => `${bytes(d.size_bytes)} ${diskID(d)}`).join(', ')],
  ];
}

/** @param {{at: string, text: string}[]|null} logs */
export function taskLog(logs) {
  const lines = (logs ?? []).toReversed().map((line) => h('li', null, h('time', { title: line.at }, clock(line.at)), h('span', null, stages[line.text] ?? line.text)));
  return lines.length ? h('ol.lines', { tabIndex: 0, aria: { label: 'Task log' } }, lines) : h('p.soft', null, text.empty.log);
}

/** @param {API.Task[]} tasks @param {number} now */
export function earlierTasks(tasks, now) {
  const rows = tasks.map((t) => [taskState(t), t.erase ? `none (erase, ${t.erase})` : t.image, stamp(t.created_at, now), t.phase_text]);
  return card({ title: 'Task history' }, wideTable(['State', 'Image', 'Created', 'Details'], rows));
}

/** @param {() => object} read is called when it is unfolded */
export function rawData(read) {
  const pre = h('pre', { tabIndex: 0 });
  const ontoggle = () => { pre.textContent = fold.open ? JSON.stringify(read(), null, 2) : ''; };
  const fold = h('details.card', { ontoggle }, h('summary', null, 'Raw data (JSON)'), pre);
  return fold;
}

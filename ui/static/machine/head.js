// The top of a machine's page: its name and state, and the facts that people come for.

import { reportedContents } from '../review/contents.js';
import { signOf } from '../lib/condition.js';
import { h, state } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { addressText } from './hardware.js';
import { memory, plural, stamp, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
const switchedBy = { redfish: 'BMC (Redfish)', ipmi: 'BMC (IPMI)', bmc: 'BMC', webhook: 'webhook', wol: 'Wake-on-LAN', button: 'no BMC' };

/** @param {import('../list/row.js').Row} row @param {number} now */
export function headline(row, now) {
  const sign = state(signOf(row), row.state === 'not seen' ? row.unseenFor(now) : row.state);
  return [h('span', null, row.name), sign, row.machine?.protected && h('span.badge', { title: 'Installs and erases are blocked.' }, 'protected')];
}

/** One sentence under the name, unless a note says it. @param {API.MachinePage} page @param {number} now @returns {string} */
export function situation({ row, task, full }, now) {
  const up = row.phase === 'installed' && task?.came_up;
  if (up) return row.unseen || row.problems.length > 0 ? '' : `Booted from the local disk at ${stamp(up.at, now)}${up.hostname ? ` as ${up.hostname}` : ''}.`;
  if (task?.plan && task.status === 'pending_approval' && !row.question) return '';
  if (row.stall && row.state === 'discovered') return ''; // it is not ready to install
  return isInNotes(row, task, full) ? '' : row.says;
}

/**
 * Whether the cause of the machine's phase has a note of its own.
 * @param {import('../list/row.js').Row} row @param {API.Task|null} task @param {API.Machine|null} full
 */
function isInNotes({ phase, machine, question, says }, task, full) {
  if (question) return false;
  const causes = [task?.error?.message, machine?.power?.problem, (full ?? task)?.held?.reason, task?.review, machine?.verdict?.unsettled,
    full?.bmc_job?.open ? full.bmc_job.text : ''];
  if (causes.some((cause) => cause && says.endsWith(cause)) || task?.problem?.startsWith(says)) return true;
  if (phase === 'failed') return false;
  if (machine?.power?.doing) return false;
  const fastBoot = full?.fast_boot_text && task?.status === 'completed' && full.installed?.fast_boot?.state;
  if (phase === 'waiting') return fastBoot === 'silent';
  if (phase === 'installed') return fastBoot === 'restarted' || Boolean(machine?.out_of_service);
  if (phase !== 'discovered' && phase !== 'erased') return false;
  const onlyFaults = Boolean(full?.verdict?.concerns) && !full?.verdict?.obstacles;
  return onlyFaults || Boolean(machine?.out_of_service);
}

/** @param {API.MachinePage} page @param {number} now */
export function strip({ row, full: m, task }, now) {
  if (!m) return task && h('dl.card.strip', null, cell('MAC', h('span.mono', null, row.mac), 'not discovered yet'), cell('Image', task.image));
  const address = m.login?.address || row.ip || addressText(m, task, row.mac), recorded = row.staticIP;
  return h('dl.card.strip', null,
    powerCell(row.machine?.power),
    cell('Address', address || none('None yet'), [recorded && !address.includes(recorded) && h('div', null, `static IP ${recorded}, not in use`),
      row.mac && h('span.mono', null, row.mac)]),
    systemCell(m, task, now), hardwareCell(m), m.login && loginCell(m.login),
    m.rescue && cell('Rescue system', command(m.rescue.text), m.rescue.fingerprints?.join(', ')));
}

/** @param {string} name @param {any} value @param {any} [more] */
function cell(name, value, more) {
  return h('div', { data: { fact: name } }, h('dt', null, name), h('dd', null, value), more && h('dd.more', null, more));
}

/** @param {string} words */
const none = (words) => h('span.soft', null, words);

/** @param {API.Power} [power] */
function powerCell({ state: is, doing, driver } = { state: 'unknown', driver: 'button' }) {
  const word = { on: 'On', off: 'Off', unknown: undefined }[is];
  return cell('Power', word ? [h('i.lamp', { data: { power: is } }), word] : none('Unknown'), doing || (switchedBy[driver] ?? driver));
}

/** @param {API.Machine} m @param {API.Task|null} task @param {number} now */
function systemCell(m, task, now) {
  if (m.unfinished) return cell('OS', none('None'), 'install or erase incomplete');
  if (m.every_boot) return cell('OS', m.every_boot.profile, 'booted from the network');
  if (m.erased) return cell('OS', none('None'), 'disks erased');
  if (m.installed) return cell('OS', m.installed.image, m.login ? `installed ${stamp(m.installed.at, now)}` : 'possibly replaced by a boot profile');
  if (task?.profile && when(task.started_at) >= when(m.reported_at)) return cell('OS', none('Unknown'), `handed over to ${task.image}`);
  const found = m.inventory?.disks?.find((d) => d.contents?.os && reportedContents(m, d).role === 'os')?.contents.os;
  if (found) return cell('OS', found, 'detected on disk');
  return cell('OS', none(m.inventory ? 'None found' : 'Unknown'));
}

/** @param {API.Machine} m */
function hardwareCell({ inventory, summary: s }) {
  if (!inventory) return cell('Hardware', none('Not reported yet'));
  const parts = [s.cores && plural(s.cores, 'core', 'cores'), memory(s.memory_bytes), plural(s.disk_count ?? 0, 'disk', 'disks')];
  return cell('Hardware', [s.vendor, s.product].filter(Boolean).join(' ') || none('No model reported'), parts.filter(Boolean).join(' · '));
}

/** @param {API.Login} login */
function loginCell({ user, address, port, text, no_ssh: noSSH, fingerprints }) {
  if (noSSH) return cell('Log in', none(text));
  if (!address) return cell('Log in', user ? `as ${user}` : none('Username unknown'), 'IP address unknown');
  const target = `${user || 'USER'}@${address}`;
  const line = `ssh ${port ? `-p ${port} ` : ''}${target.startsWith('-') ? '-- ' : ''}${quote(target)}`;
  const keys = fingerprints && h('span', { title: fingerprints.join('\n') }, 'Host keys: ',
    h('code', null, 'lpmos machine ssh'), ' or ', h('code', null, 'lpmos machine known-hosts'));
  return cell('Log in', command(line), user ? keys : 'Username unknown. See the image’s documentation.');
}

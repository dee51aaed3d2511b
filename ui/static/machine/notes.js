// What needs a person, or is about to happen to a machine. It stands above the tabs.

import { notYours } from '../review/approval.js';
import { erasedDisks } from '../review/contents.js';
import { sentence } from '../erase/words.js';
import { signOf } from '../lib/condition.js';
import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { linked, manual } from '../lib/manual.js';
import { jobNote } from './bmc_job.js';
import { firstBootNote } from './first_boot.js';
import { healthNote } from './health.js';
import { missingNote } from './history.js';
import { revocationNote } from './revocation.js';
import { heldText } from '../pools/words.js';
import { acceptSilenceButton } from './silence.js';
import { storageNote } from './storage.js';
import { withCommand } from '../lib/prepare_command.js';
import { diskName, localTimes, plural, stamp, text } from '../lib/text.js';
import { consoleLink, stallNote } from './timeline.js';
import { powerAdvice, refusalAdvice, stallAdvice } from './advice.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** The disks of a one-time boot. @param {API.NextBoot|API.LastBoot} boot */
export const bootDisks = ({ disk, disks = [] }) => (disks.length > 1 ? `disks ${disks.join(', ')}` : `disk ${disk}`);

/** The buttons for those actions that are possible now. @param {API.MachinePage} page @param {string[]} names */
const buttons = ({ actions }, names) => names.map((name) => actions.button(name, { small: true })).map((button) => button && [' ', button]);

/** @param {API.MachinePage} page @param {import('./advice.js').Advice} advice */
export function advise(page, { says, actions }) {
  return [withCommand(says).map((part) => (typeof part === 'string' ? linked(part) : part)), buttons(page, actions)];
}

/** @param {API.MachinePage} page @param {import('./advice.js').Advice} advice */
const nextStep = (page, advice) => h('p', null, h('b', null, `${text.whatToDo}: `), advise(page, advice));

/** @param {API.MachinePage} page @param {number} now */
export function notes(page, now) {
  const why = page.app.emergency ? '' : page.app.whyNotUse(page.row.machine); // each action then says why not
  return [page.problem && h('p.note.bad', null, page.problem), otherProblems(page), faults(page, now), poolNote(page, now), taskNotes(page, now), machineNotes(page, now), why && h('p.soft', null, why)];
}

/** The kinds of problem that the heading or a more detailed note describes. */
const describedKinds = ['failed', 'lost', 'waiting', 'held', 'conflict', 'degraded', 'bad', 'user_data', 'unreported', 'bmc', 'bmc_job', 'revoked', 'no_key', 'stalled', 'unsettled', 'approval'];

/** Every other problem gets a plain note. @param {API.MachinePage} page */
function otherProblems(page) {
  const { row } = page, isOff = row.machine?.power?.state === 'off';
  const isDescribed = (/** @type {string} */ kind) => (kind === 'unreachable' ? row.unseen && !isOff : describedKinds.includes(kind));
  /** @type {Record<string, unknown[]|false>} */
  const nextSteps = {
    unreachable: isOff && !row.machine?.booting && [' If it should stay off, choose Power off to clear this problem.', buttons(page, ['power_on', 'power_off'])],
    profile: buttons(page, ['edit', 'end_every_boot']),
  };
  return row.problems.filter(({ kind }) => !isDescribed(kind)).map(({ kind, severity, text: says }) =>
    h(severity === 'critical' ? 'p.note.bad' : 'p.note', { data: { kind } }, `${sentence(says)}.`, nextSteps[kind]));
}

/** @param {API.MachinePage} page @param {number} now */
function faults(page, now) {
  const { app, row, full: m, task: t } = page, power = row.machine?.power, held = m?.held ?? t?.held;
  return [
    power?.problem && h(signOf(row) === 'warning' ? 'div.note.power-problem' : 'div.note.bad.power-problem', { role: 'alert' },
      h('p', null, h('b', null, power.problem)),
      nextStep(page, powerAdvice(power)),
      h('p.soft', null, manual('power#when-power-control-fails'))),
    m && power?.failed_action && failedActionNote(page, m, power.failed_action),
    m && jobNote(page, m),
    m?.missing_disks && missingNote(app, m),
    m?.verdict?.revoked && m.revocation && revocationNote(m.verdict.revoked, m.revocation),
    m && row.stall?.id !== 'user-data-running' && firstBootNote(page, m),
    m?.verdict?.no_key && h('p.note.bad', { role: 'alert' }, h('b', null, 'No recovery key: '), `${m.verdict.no_key}. `,
      manual('encryption#a-missing-key', 'Save a passphrase while the TPM still works')),
    m?.storage && storageNote(app, m),
    m?.checkup && healthNote(page, m.checkup, m.storage?.text),
    row.stall && stallNote({ ...row.stall, hint: advise(page, stallAdvice(row.stall, row.runsInstaller)) }, now,
      [consoleLink(app, row.machine), ' ', acceptSilenceButton(app, m)]),
    m?.unseen_since && power?.state !== 'off' && unseenNote(page, m, stamp(m.unseen_since, now)),
    (t?.error || (m?.unfinished && !row.working)) && failureNote(page),
    held && h('div.note.bad', { role: 'alert' }, h('p', null, h('b', null, 'On hold: '), `${held.reason}.`),
      h('p', null, `The machine has been on hold since ${stamp(held.since, now)}. Check its console, then choose Release.`, buttons(page, ['console']))),
  ];
}

/** @param {API.MachinePage} page @param {API.Machine} m @param {'on'|'off'|'cycle'} action */
function failedActionNote({ app, actions }, m, action) {
  const name = { on: 'power-on', off: 'power-off', cycle: 'reboot' }[action], why = app.whyNotUse(m);
  const onclick = () => ask('dismiss-power', {
    title: `Dismiss the failed ${name} of ${m.name}?`, button: 'Dismiss', says: 'Continue only if it is no longer needed.',
    run: () => call('POST', `/machines/${encodeURIComponent(m.id)}/dismiss-power-failure`),
  });
  return h('p.note.failed-action', null, `The ${name} was not carried out. `, actions.button(`power_${action}`, { small: true, label: 'Retry…' }), ' ',
    h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'dismiss-power' }, onclick }, 'Dismiss…'));
}

/** @param {API.MachinePage} page @param {API.Machine} m @param {string} since */
function unseenNote(page, m, since) {
  const says = `The OS last responded on the network at ${since}. `;
  if (page.row.machine?.booting) return h('p.note', { data: { kind: 'booting' } }, says, 'The machine is booting, which can take several minutes.', buttons(page, ['console']));
  if (!m.other_mac) return h('p.note.bad', null, says, 'Check the machine’s power, cabling and console.', buttons(page, ['console', 'power_cycle']));
  return h('p.note.bad', null, says, 'Another MAC answers at its address. Check the console, and accept that MAC only if it is the machine’s own, such as a bridge’s.',
    buttons(page, ['console']), ' ', !page.row.stall && acceptSilenceButton(page.app, m));
}

/** @param {API.MachinePage} page @param {number} now */
function poolNote({ row, full: m, actions }, now) {
  if (!row.machine?.pool) return null;
  const { pool, state, allocation, unapproved } = row.machine.pool, held = state === 'held';
  const hasOwnNote = m?.missing_disks || (state === 'unavailable' && !unapproved && row.machine.power?.problem);
  const problem = !hasOwnNote && row.machine.pool.problem;
  const says = held && allocation ? heldText(allocation, now) : [sentence(state), problem].filter(Boolean).join(': ');
  return h(problem || (held && (allocation?.ending || allocation?.suspended_until)) ? 'p.note' : 'p.note.info', null, h('a', { href: '#/pools' }, `Pool ${pool}`), `. ${says}. `,
    unapproved && [h('a.button.small', { href: '#/pools' }, 'Review in Pools'), ' '],
    actions.button('extend', { small: true }), ' ', (held || problem) && actions.button('return', { small: true }));
}

/** @param {API.MachinePage} page */
function failureNote({ full: m, task: t, actions }) {
  const left = t?.erase ? 'The erase did not finish. The machine will not boot and may still contain data.' : 'The install did not finish. The machine will not boot from its disk.';
  return h('div.note.bad', null,
    t?.error && h('p', null, h('b', null, t.error.message), ' ', h('span.mono.soft', null, [t.error.code, t.error.details].filter(Boolean).join(' · '))),
    m?.unfinished && h('p', null, left),
    t?.error?.trace && h('details', null, h('summary', null, 'Recent commands'), h('pre', { tabIndex: 0 }, t.error.trace.join('\n')),
      h('p', null, 'To report this problem, record the hardware before the machine reboots. ', actions.button('recording', { small: true }))));
}

/** @param {API.MachinePage} page @param {number} now */
function approvalNote(page, now) {
  const { row } = page, approved = row.stillApproved(now), install = row.machine?.approved_install;
  if (approved && install?.next_boot) {
    return h('p.note.approved', null, h('b', null, `The ${row.work} starts at the next network boot. `),
      `It will erase ${install.disks.join(', ')}, and is ${approved}. LPMOS does not reboot the machine.`, buttons(page, ['cancel']));
  }
  const isProfile = install && !install.task_id;
  return approved && h('p.note.approved', null, `The ${isProfile ? 'one-time boot' : row.work} is ${approved}.`,
    install && ` Booting this machine will erase ${install.disks.join(', ')}.`, buttons(page, [isProfile ? 'cancel_boot' : 'cancel']));
}

/** @param {API.MachinePage} page */
function manualBootNote(page) {
  const { row } = page, problem = row.phase === 'queued' && row.problems.find(({ kind }) => kind === 'waiting');
  if (!problem) return null;
  const hasBMC = !['button', 'wol'].includes(row.machine?.power?.driver ?? 'button');
  const says = hasBMC ? `${sentence(problem.text)}.`
    : `${sentence(problem.text)}. The boot menu usually opens with F12, F11 or Esc. A machine that boots its disk first would otherwise start its old OS.`;
  return h('div.note.manual-boot', null, nextStep(page, { says, actions: ['power_cycle', 'power_on'] }));
}

/** Why a task has no plan. @param {API.MachinePage} page @param {API.Task} t */
function refusalNote(page, t) {
  const { says } = page.row;
  const hasMoreCauses = t.refusal?.hints || t.refusal?.because;
  if (!t.refusal || hasMoreCauses || !t.problem?.startsWith(says)) return h('p.note', null, withCommand(t.problem), buttons(page, ['cancel']));
  return h('div.note', null, h('p', null, h('b', null, `${sentence(says)}.`)), nextStep(page, refusalAdvice(t.refusal)));
}

/** @param {API.MachinePage} page @param {number} now */
function taskNotes(page, now) {
  const { row, task: t } = page, refusal = t?.second?.refusal;
  const down = row.problems.find(({ kind }) => kind === 'approval');
  return [
    approvalNote(page, now),
    manualBootNote(page),
    down && h('p.note.bad', null, `The machine ${down.text}.`),
    !down && t?.review && t.status === 'needs_review' && h('p.note.bad', null, h('b', null, 'Review required before anything is written: '), t.review),
    t?.plan && t.status === 'pending_approval' && h('div.note.waits', null,
      h('p', null, h('b', null, `This ${row.work} is waiting for approval.`), ` ${planText(t)}`),
      t.first_word && h('p', null, `${t.first_word.by || 'An unknown user'} approved it at ${stamp(t.first_word.at, now)}. `,
        refusal ? notYours(refusal) : 'A second approval is required.')),
    t?.first_word && t.status !== 'pending_approval' && h('p.note', null, `${t.first_word.by || 'An unknown user'} approved this plan at ${stamp(t.first_word.at, now)}. A second approval is required.`),
    t?.problem && refusalNote(page, t),
  ];
}

/** @param {API.Task} task one with a plan */
function planText({ plan, erase, image }) {
  if (!plan) return '';
  const all = erasedDisks(plan), which = all.length > 1 ? plural(all.length, 'disk', 'disks') : diskName(all[0]);
  return erase ? `If approved, it will erase ${which}.` : `If approved, it will erase ${which} and install ${image}.`;
}

/** @param {App} app @param {API.Machine} m */
function fastBootNote(app, m) {
  const silent = m.installed?.fast_boot?.state === 'silent', toConsole = silent && consoleLink(app, m);
  return h(silent ? 'p.note.bad' : 'p.note.info', { id: 'fast-boot' }, h('b', null, 'Fast boot: '), `${m.name} ${m.fast_boot_text}. `,
    manual('installing#fast-boot-kexec', 'About fast boot'), toConsole && [' · ', toConsole]);
}

/** @param {API.MachinePage} page @param {number} now */
function machineNotes({ app, row, full: m, actions }, now) {
  if (!m) return null;
  const { next_boot: once, every_boot: always } = m;
  // The task has its own notes. A profile that erases has no task only if an earlier release accepted it.
  const isInstallerTask = once?.erases && row.task?.profile && row.actions.includes('cancel');
  const start = row.actions.includes('power_on') ? 'Use the Power menu to boot the machine from the network, or start an install. ' : 'Power on the machine and boot it from the network. ';
  return [
    m.out_of_service && h('p.note', null, h('b', null, 'Out of service: '), m.out_of_service, h('span.soft', null, ' · New installs are blocked. '), actions.button('service', { small: true })),
    row.phase === 'expected' && h('p.note.info', null, start, 'Hardware and disks appear here after the agent reports them.'),
    once && !isInstallerTask && h(once.erases ? 'p.note' : 'p.note.info', null, h('b', null, `Boots ${once.profile} once: `),
      `requested by ${once.by || 'an unknown user'}; ${once.waits}. Expires at ${stamp(once.expires, now)}.`, once.erases && ` The profile may erase ${bootDisks(once)}.`),
    always && h('p.note.info', null, h('b', null, `Boots ${always.profile} every time: `),
      `set by ${always.by || 'an unknown user'} at ${stamp(always.at, now)}. A one-time boot takes precedence, and an install clears this setting.`),
    row.machine?.drift && h('p.note.info', null, `${sentence(row.machine.drift)}. `, !row.hasFailedUserData && actions.button('use_preset', { small: true })),
    m.old_image && h('p.note.info', null, `${sentence(m.old_image)}. `, !row.hasFailedUserData && actions.button('install', { small: true })),
    m.fast_boot_text && fastBootNote(app, m),
    m.hung_model && h('div.note.info', null, h('p', null, `Fast boot hung on this machine, so it is disabled for all ${m.hung_model} machines. To enable it again:`),
      command(`lpmos machine resolve ${quote(m.name)} fast-boot`)),
    m.not_booted && h('p.note', null, `${sentence(m.not_booted.reason)}.`),
    m.troubles?.map((/** @type {string} */ trouble) => h('p.note', null, localTimes(trouble, now))),
  ];
}

// One entry of the machine list, and what follows from the node's views of it. No DOM.

import { secondBar, span, stamp, text, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

export const phases = ['expected', 'discovered', 'waiting', 'queued', 'erasing', 'installing', 'installed', 'erased', 'failed', 'lost'];

/** @type {Record<string, string>} */
const groupOf = {
  discovered: 'fresh', expected: 'expected', waiting: 'working', failed: 'working', lost: 'working',
  queued: 'working', erasing: 'working', installing: 'working', installed: 'rest', erased: 'erased',
};
const restingPhases = ['discovered', 'installed', 'erased'];
/** The row's button is the first of these that the node allows. */
const primary = ['release', 'resolve', 'settle', 'approve', 'retry', 'scan', 'install'];

/** A machine with its task, or a task whose machine has not been seen. */
export class Row {
  /** The newest revision of any row. */
  static revision = 0;

  #store;

  /** @param {string} key "m/ID" or "t/ID" @param {{batches: Map<string, API.Batch>}} [store] */
  constructor(key, store) {
    this.key = key;
    this.#store = store;
    /** @type {API.Machine|null} */ this.machine = null;
    /** @type {API.Task|null} */ this.task = null;
    /** Rises with every change. */
    this.version = 0;
    /** Rises with every change but progress. */
    this.revision = 0;
    this.name = '';
    this.phase = 'discovered';
    this.group = 'rest';
    // Set by Lines: whether the filter lets it through, the heading above it, and what it is sorted by.
    this.matches = false;
    this.heading = '';
    this.order = '';
  }

  /** Call it after setting machine and task. */
  derive() {
    const m = this.machine, t = this.task;
    this.version++;
    this.revision = ++Row.revision;
    this.name = m?.name || t?.network_config?.hostname || text.newMachineName(this.mac);
    this.phase = (m ?? t)?.phase ?? '';
    if (this.problems.length > 0) this.group = 'needs';
    else this.group = this.handedOver ? 'handedOver' : groupOf[this.phase] ?? 'rest';
  }

  /** @returns {string} */
  get says() { return this.question || (this.machine ?? this.task)?.phase_text || ''; }
  /** Every problem, worst first, and then what else the machine is doing. @returns {string} */
  get detail() {
    const { problems, says, machine } = this;
    if (problems.length === 0) return (machine ?? this.task)?.detail || says;
    // "Booted as web-1" and "ready to install" would only distract from the problem.
    const isRoutine = restingPhases.includes(this.phase) && !this.unseen && !this.question;
    const texts = problems.map((problem) => {
      if (problem.kind === 'stalled') return `stalled: ${problem.text}`;
      const isInPhaseText = problem.kind === this.phase || (!isRoutine && says.includes(problem.text));
      return isInPhaseText ? says : problem.text;
    });
    const hasCause = problems.some(({ kind }) => kind === 'approval'); // its text ends with the cause of the phase
    if (!isRoutine && !hasCause) texts.push(says);
    if (machine?.out_of_service) texts.push(`out of service: ${machine.out_of_service}`);
    return texts.reduce((all, next) => (all.includes(next) ? all : `${all}; ${next}`));
  }
  /** Why it needs attention, worst first. @returns {{kind: string, severity: string, rank: number, text: string}[]} */
  get problems() { return (this.machine ?? this.task)?.problems ?? []; }
  /** @returns {string} */
  get question() { return this.machine?.question ?? ''; }
  /** @returns {API.Stall|null} */
  get stall() { return (this.machine ?? this.task)?.stall ?? null; }
  /** @returns {string} */
  get mac() { return this.machine?.boot_mac || this.machine?.ids?.macs?.[0] || this.task?.target_mac || ''; }
  /** @returns {string} */
  get ip() {
    const m = this.machine;
    return m?.current_address || m?.agent_ip || '';
  }

  /** The address in the record, which the machine may not have yet. */
  get staticIP() { return this.machine?.address?.split('/')[0] ?? ''; }
  /** @returns {string} */
  get image() {
    const planned = ['cancelled', 'rejected'].includes(this.task?.status ?? '') ? '' : this.task?.image;
    return (this.working || this.task?.phase === 'waiting' ? planned : '') || this.machine?.installed?.image || planned || '';
  }
  get working() { return this.phase === 'installing' || this.phase === 'erasing'; }
  /** The disk is complete, but its system has not come up yet. */
  get written() { return this.state === 'written'; }
  /** Its task has started an installer, whose OS has yet to report. */
  get runsInstaller() { return Boolean(this.task?.profile) && this.task?.status === 'installing'; }
  /** Its installer does not report, so the result is unknown. */
  get handedOver() { return this.state === 'handed over'; }
  /** What its task is. */
  get work() { return this.task?.erase ? 'erase' : 'install'; }
  /** Its system has lost a disk, or its storage has a fault. */
  get degraded() { return this.machine?.storage?.state === 'degraded'; }
  /** What is on its disk, as opposed to what a task was to put there. @returns {string} */
  get system() { return this.machine?.unfinished ? 'None' : this.machine?.installed?.image ?? ''; }
  get unseen() { return Boolean(this.machine?.unseen_since); }
  /** @returns {number} */
  get percent() { return this.task?.progress?.percentage ?? 0; }
  /** How full the bar is, or null for none. An installer reports no progress. */
  get bar() {
    if (this.task?.profile) return null;
    return this.working ? this.percent : this.written ? 100 : null;
  }
  /** Megabits a second. @returns {number} */
  get speed() { return this.phase === 'installing' ? this.task?.progress?.details?.speed_mbps ?? 0 : 0; }
  /** When it was last heard from, in ms; NaN for never. */
  get seen() {
    const m = this.machine;
    return when(m?.unseen_since) || Math.max(...[m?.contact_at, m?.reported_at, this.task?.came_up?.at].map((at) => when(at) || 0)) || NaN;
  }
  /** The same for a machine that is off, lost or not seen, and otherwise 0: one that is well has no reason to call. */
  get silentSince() {
    const silent = this.unseen || this.phase === 'lost' || this.machine?.power?.state === 'off';
    return (silent && this.seen) || 0;
  }
  /** What a person may do, according to the node. @returns {string[]} */
  get actions() { return [...new Set([...(this.task?.actions ?? []), ...(this.machine?.actions ?? [])])]; }
  /** Whether the node would accept a retry, and that would not repeat user data which has failed in the same batch. */
  get isRetryAdvised() {
    return this.actions.includes('retry') && !this.#store?.batches.get(this.task?.batch_id ?? '')?.failed_user_data;
  }
  get hasFailedUserData() { return this.problems.some(({ kind }) => kind === 'user_data'); }
  /** The obvious next action. Installing over a system, or against the node's verdict, is never that. */
  get button() {
    // A task that somebody has stopped, and that left the machine as it was, may have settings that are outdated by now.
    const wasCalledOff = this.phase !== 'failed' && !this.task?.erase && ['cancelled', 'rejected'].includes(this.task?.status ?? '');
    /** @type {Record<string, boolean>} */
    const advised = { scan: this.group === 'needs', retry: this.isRetryAdvised && !wasCalledOff };
    const action = primary.find((a) => this.actions.includes(a) && (advised[a] ?? true)) ?? '';
    if (action && this.phase !== 'installed' && !(action === 'install' && (this.machine?.installed || this.machine?.verdict || (this.machine?.pool && !this.machine.pool.only_listed)))) return action;
    return this.stall && this.actions.includes('console') ? 'console' : '';
  }

  /** It needs a person, and this user can do something about it. @param {API.Who|null} [who] */
  needs(who) {
    const approved = this.phase === 'waiting' && secondBar(this.task?.first_word?.by, who ?? null);
    return this.group === 'needs' && who?.role !== 'viewer' && !approved;
  }

  /** The state in a word. @returns {string} */
  get state() { return this.machine?.state ?? this.phase; }

  /** Says for how long a start would erase the machine, or "". @param {number} now */
  stillApproved(now) {
    const install = this.machine?.approved_install;
    const mayStart = install || (this.phase === 'failed' && this.task?.status === 'approved');
    if (!mayStart || this.working) return '';
    const until = stamp(install?.until, now).slice(0, -3); // without the seconds
    return until ? `still approved until ${until}` : 'still approved';
  }

  /** The state in a sentence. @param {number} now the node's time in ms */
  status(now) {
    let { detail } = this;
    const hasOtherPhaseText = this.machine?.out_of_service || this.machine?.power?.state === 'off';
    if (this.state === 'not seen' && !hasOtherPhaseText) detail = detail.replace(this.says, this.unseenFor(now));
    return this.withApproval(detail, now);
  }

  /** @param {number} now */
  unseenFor(now) { return `not seen for ${span(now - when(this.machine?.unseen_since))}`; }

  /** Puts the worst problem before a text, unless it has been said. @param {string} says @param {string} [saidAbove] */
  withWorstProblem(says, saidAbove = '') {
    const [worst] = this.problems;
    const problem = worst?.kind === this.phase ? this.says : worst?.text;
    if (!problem || says.includes(problem) || saidAbove.includes(problem)) return says;
    return problem.includes(says) ? problem : `${problem}; ${says}`;
  }

  /** @param {string} says @param {number} now */
  withApproval(says, now) {
    const approved = this.stillApproved(now);
    return approved ? `${says} · ${approved}${this.phase === 'failed' ? ', so booting erases data' : ''}` : says;
  }

  /** The address of its page. @param {string[]} disks the IDs of the disks to highlight */
  href(disks) {
    if (disks.length === 0) return `#/${this.key}`;
    return `#/${this.key}/disks?${new URLSearchParams(disks.map((id) => ['disk', id]))}`;
  }

  /** A label's value, or "". @param {string} key @returns {string} */
  label(key) {
    const value = this.machine?.labels?.[key];
    return typeof value === 'string' ? value : ''; // "constructor" is a valid key
  }
}

/** Whether the user holds a member of a pool. @param {API.Who|null} who @param {API.PoolMember} member @returns {boolean} */
export function holds(who, member) {
  const holder = member?.state === 'held' && member.allocation?.holder;
  return Boolean(holder && who?.holders?.some((own) => own.user_id === holder.user_id && (own.user_id || own.name === holder.name)));
}

/** The driver "bmc" has yet to find out its protocol. @param {API.Machine|null|undefined} machine */
export const mayHaveRedfish = (machine) => ['redfish', 'bmc'].includes(machine?.power?.driver ?? '');

// @ts-check
// The review of installs, erases, pools and RAID changes, for one machine or many. It approves the plans that are on the
// screen, by their hashes, and follows what changes while it is open.

import { machines, showRefusals, someOf } from './actions.js';
import { ReviewGroups } from './groups.js';
import { canTick, Ticks } from './ticks.js';
import { Refused } from '../client/api.js';
import { follow } from '../client/follow.js';
import { sentence } from '../erase/words.js';
import { errorNote, show } from '../lib/dialogs.js';
import { showError } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { facts, openWith } from '../lib/sheet.js';
import { plural, span, when } from '../lib/text.js';
import { heldText, holderName } from '../pools/words.js';
import { answerFiles } from '../review/answers.js';
import { AnyContents } from '../review/any_contents.js';
import { SecondPerson } from '../review/approval.js';
import { Confirmation } from '../review/confirmation.js';
import { inFormWords } from '../review/form_words.js';
import { drawLayout } from '../review/layout.js';
import { Notices } from '../review/notices.js';
import { FailureOverride } from '../review/override.js';
import { countAtRisk, losses } from '../review/plans.js';
import { powerOnOffer } from '../review/power_on.js';
import { prepareAdvice, prepareNote } from '../review/prepare.js';
import { raidChange, volumeOffer } from '../review/raid.js';
import { leaveOutButtons, refusedSettings } from '../review/refused_settings.js';
import { repairButtons, repairFields, reviewButtons, showField } from '../review/repair.js';
import { reviewSettings } from '../review/settings.js';
import { split, withOS } from '../review/split.js';
import { allowsRestart, checkedAgain } from '../review/start.js';
import * as subjects from '../review/subjects.js';
import { noticesFrom, noticesOfRow, topicsOf } from '../review/topics.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */
/** @import { Field } from '../review/repair.js' */

const typingPause = 300;

const standingApproval = 'Holders will be able to install and erase their machines without further approval. '
  + 'Returned machines are shut down and erased.';

/**
 * @param {App} app
 * @param {{machines?: string[], erase?: boolean, batch?: string, task?: string, pool?: string, after?: string, updates?: boolean, stays?: boolean,
 *   repair?: {from: API.FormerSettings, field: Field}, profile?: string, raid?: import('../review/raid.js').Spec}} what
 *   after is a finished batch whose settings the form starts from. updates starts a drifted machine from its preset.
 *   stays says that the current page shows the progress. repair has the settings of the waiting tasks to replace.
 *   profile is the installer to start with
 */
export function open(app, { machines: ids, erase = false, batch, task, pool, after, updates, stays = false, repair, profile, raid }) {
  /** @type {ReviewDialog} */
  let dialog;
  /** @type {subjects.Listeners} */
  const on = { changed: () => dialog.edited(), failed: (e) => showError(dialog.dialog, dialog.wrong, e) };
  const subject = () => {
    if (raid) return raidChange(app.store, ids ?? [], raid, on);
    if (batch) return subjects.waitingBatch(app.store, batch);
    if (task) return subjects.waitingTask(app.store, task);
    return pool ? subjects.pool(pool) : subjects.selection(app.store, ids ?? [], erase, on, { after, updates, from: repair?.from, profile });
  };
  const start = () => openWith([subject()], ([loaded]) => {
    dialog = new ReviewDialog(app, loaded, stays);
    if (repair) dialog.goTo(repair.field);
  });
  return ids && !erase && !raid ? withOS(app.store, start) : start();
}

class ReviewDialog {
  prepare = h('div');
  repair = h('div');
  volumes = h('div');
  removals = h('div');
  powerOn = h('div');
  answers = h('div.split-shown');
  /** @type {subjects.Review|undefined} */ review;
  /** The table is out of date until the reader's last edit is answered. */
  edits = 1;
  answered = 0;
  failed = false;
  busy = false;
  wasLoaded = false;

  /** @param {App} app @param {subjects.Subject} subject @param {boolean} stays */
  constructor(app, subject, stays) {
    this.app = app;
    this.subject = subject;
    this.stays = stays;
    this.notices = new Notices(subject.settings);
    this.ticks = new Ticks(subject.isOneMachine);
    this.shown = h('div.split-shown', { id: 'shown' });
    this.layouts = h('div');
    this.secondNote = h('div', { id: 'second', aria: { live: 'polite' } });
    this.age = h('div.review-age.soft');
    this.about = h('div', { aria: { live: 'polite' } }, h('p.soft', null, 'Checking disks…'));
    this.wrong = h('div');
    this.refusal = h('div');
    this.news = h('div.review-news', { role: 'alert' });
    this.groups = new ReviewGroups(this.ticks, Boolean(subject.isOneMachine), () => this.paint());
    /** @param {string} tag @param {object} data @param {string} label @param {() => Promise<void>} request */
    const button = (tag, data, label, request) => h(tag, { type: 'button', data, onclick: () => this.attempt(request) }, label);
    this.reject = button('button', { do: 'reject' }, 'Reject', () => this.rejectAll());
    this.later = button('button', { do: 'later' }, 'Approve later', () => this.approve(this.withoutPlans()));
    this.go = button('button.danger', { confirm: subject.kind === 'install' ? 'erase' : subject.kind }, '', () => this.approve(this.ticks.approval()));
    this.confirmation = new Confirmation(() => this.paintFooter(), () => this.go.click());
    this.secondPerson = new SecondPerson(() => app.store.now(), () => {
      this.paint();
      this.confirmation.input.focus();
    });
    this.anyContents = new AnyContents(() => {
      this.confirmation.clear();
      this.paint();
    });
    this.override = new FailureOverride(() => this.paintFooter());
    const onlink = () => this.paint();
    app.socket.addEventListener('link', onlink);
    this.follower = follow(app.store, (frame) => this.concerns(frame), () => this.load());
    const standing = subject.kind === 'pool' && h('p.note.info', null, h('b', null, 'This is a standing approval. '), standingApproval);
    this.dialog = show({
      title: subject.title, cancel: 'Close',
      body: split([this.wrong, this.refusal, standing, this.notices.problems, this.removals, this.repair, this.volumes, this.powerOn, this.prepare, this.groups.summary, this.notices.warnings,
        this.secondNote, this.about, this.groups.el, this.layouts, this.notices.routine, this.age, this.anyContents.el, this.override.el, this.answers],
      [subject.form, this.shown]),
      buttons: [this.reject, this.later, this.confirmation.el, this.go],
      closed: () => {
        this.follower.stop();
        app.socket.removeEventListener('link', onlink);
      },
    });
    this.dialog.classList.add('many', 'review');
    this.dialog.classList.toggle('one-machine', Boolean(subject.isOneMachine));
    this.dialog.querySelector('footer')?.before(this.news);
    subject.opened?.();
    this.paintFooter();
  }

  /** The audit tells of other people's approvals and of a changed policy. @param {API.Frame} frame */
  concerns(frame) {
    const machine = frame.machine?.id ?? frame.task?.machine_id ?? frame.machine_id, { lines } = this.ticks;
    // Each look at a RAID change reads all its BMCs, so events elsewhere in the fleet must not cause one.
    if (this.subject.kind === 'raid') return lines.has(machine ?? '') || Boolean(frame.audit?.kind?.startsWith('policy'));
    return /^(preset|image|batch|audit)/.test(frame.type) || Boolean(machine && (!lines.size || lines.has(machine)));
  }

  edited() {
    this.edits++;
    this.confirmation.clear();
    this.follower.again(typingPause);
    this.paintFooter();
  }

  async load() {
    const { edits, subject } = this;
    if (subject.missing?.()) return; // the table stays out of date, so nothing can be approved
    try {
      const review = await subject.load();
      if (edits !== this.edits || this.busy) return;
      if (this.ticks.take(review.machines, edits !== this.answered, Boolean(review.roll && !subject.form))) this.confirmation.clear();
      Object.assign(this, { review, answered: edits, failed: false });
      this.offerPrepare(review.machines);
      showError(this.dialog, this.wrong);
    } catch (e) {
      if (edits !== this.edits) return;
      this.failed = true;
      this.offerPrepare(e instanceof Refused && e.problem ? [e.problem] : []);
      if (e instanceof Refused && this.advice) e.fields = e.fields.map((f) => ({ ...f, message: e.reason ?? f.message }));
      showError(this.dialog, this.wrong, e);
    }
    this.paint();
    if (!this.wasLoaded && edits === 1 && !document.activeElement?.closest('.split-side :is(textarea, [type=text])')) {
      this.confirmation.input.focus();
    }
    this.wasLoaded = true;
  }

  /** @param {import('../review/prepare.js').Row[]} rows */
  offerPrepare(rows) {
    const advice = prepareAdvice(rows, this.app.store.images, this.subject.install?.());
    this.advice = advice;
    keep(this.prepare, [advice], () => advice && prepareNote(advice));
  }

  paint() {
    const { review, second, secondPerson } = this;
    keep(this.secondNote, [second, secondPerson.askedToLift], () => secondPerson.note(second));
    this.paintNotices();
    this.paintRemovals();
    this.paintRepair();
    this.paintAnswers();
    const off = review?.machines.filter((row) => row.awaited?.power_on) ?? [];
    keep(this.powerOn, off.map((row) => row.machine_id), () => powerOnOffer(off, (request) => this.attempt(request)));
    const notes = commonNotes(review?.machines ?? []);
    const whose = review?.machines.map(({ machine_id, name, settings_hash }) => [machine_id, name, settings_hash]);
    keep(this.shown, [notes, review?.erase, review?.facts, review?.settings, whose], () => review && [
      !this.subject.form && facts([['Method', review.erase], ...review.facts ?? []]),
      reviewSettings(review.settings ?? [], review.machines), notes.map((note) => h('p.soft', null, `${sentence(inFormWords(note))}.`))]);
    const layouts = review?.storage_layouts ?? [];
    keep(this.layouts, [layouts, whose], () => reviewLayouts(layouts, review?.machines ?? []));
    const changed = this.ticks.rows((line) => line.changed).map((row) => row.name);
    keep(this.news, changed, () => changed.length && h('p', null, h('b', null, 'Deselected because the plan changed: '), someOf(changed)));
    this.groups.paint(Boolean(review?.roll));
    this.paintFooter();
  }

  paintAnswers() {
    const { review } = this, mayRead = ['operator', 'admin'].includes(this.app.socket.who?.role ?? '');
    const rows = review?.machines.filter((row) => mayRead && row.profile) ?? [];
    this.answers.hidden = !rows.length;
    keep(this.answers, rows.map((row) => [row.machine_id, row.hostname, row.plan_hash, row.settings_hash]),
      () => review && rows.length > 0 && answerFiles(rows, subjects.answersLoader(review)));
  }

  paintRemovals() {
    const { settings } = this.subject, refused = refusedSettings(this.review?.machines ?? []);
    keep(this.removals, refused, () => settings && leaveOutButtons(refused, (name) => {
      settings.leaveOut(name);
      settings.form.image.focus(); // the button is about to go
    }));
  }

  /** A waiting task's settings are fixed, so its repair is the review of a new task that replaces it. */
  paintRepair() {
    const rows = this.review?.machines.filter((row) => row.repair_fields) ?? [], from = this.review?.repair_from;
    const fields = repairFields(rows), ids = rows.map((row) => row.machine_id);
    const reopen = (/** @type {Parameters<typeof open>[1]} */ what) => {
      this.dialog.close();
      open(this.app, { ...what, stays: this.stays });
    };
    const diskless = this.review?.machines.filter((row) => row.kind === 'no_disk_fits').map((row) => row.machine_id) ?? [];
    keep(this.volumes, diskless, () => volumeOffer(this.app, diskless, reopen));
    keep(this.repair, [fields, from, rows.map((row) => [row.machine_id, row.name, row.task_id])], () => {
      if (this.subject.form) return repairButtons(fields.filter((field) => field !== 'settings'), (field) => this.goTo(field));
      if (!from) return rows.length > 1 && reviewButtons(rows, (task) => reopen({ task }));
      const hint = `A new install replaces the waiting ${rows.length > 1 ? 'tasks' : 'task'}.`;
      return repairButtons(fields, (field) => reopen({ machines: ids, repair: { from, field } }), hint);
    });
  }

  /** @param {Field} field */
  goTo(field) {
    if (field === 'user_data') this.subject.settings?.showUserData(); // its editor may still be loading
    else showField(this.dialog, field);
  }

  paintNotices() {
    const { review } = this, now = this.app.store.now(), rows = this.ticks.rows(() => true);
    const common = review?.notices ?? [];
    const refused = `Cannot be ${{ install: 'installed', erase: 'erased', pool: 'approved', raid: 'changed' }[this.subject.kind]}`;
    // Holders can only install their own machines, so an allocation is no news to them.
    const heldLevel = this.app.socket.who?.role === 'holder' ? 'routine' : 'warning';
    const noticed = rows.map((row) => ({
      name: row.name,
      notices: [...noticesOfRow(row, common, refused).map((n) => (this.advice && n.reason ? { ...n, text: n.reason } : n)),
        ...row.allocation ? noticesFrom(heldLevel, `Allocated to ${holderName(row.allocation.holder)}`, [heldText(row.allocation, now)]) : []],
    }));
    this.notices.paint(topicsOf(noticed), rows.length > 1, now);
    const aboutBatch = review?.warnings?.filter((text) => !common.some((notice) => notice.text === text));
    const rollouts = stoppedRollouts(this.app.store, rows);
    keep(this.about, [rollouts, aboutBatch, review?.roll_text, review?.image_waits], () => [
      rollouts.map((id) => h('p', null, h('a', { href: `#/b/${id}` }, `Open stopped rollout ${id}`))),
      aboutBatch?.map((text) => h('p.note', null, sentence(text))),
      review?.image_waits?.map((text) => h('p.note', null, text)),
      review?.roll_text && h('p.note.info', null, review.roll_text)]);
    const reports = rows.filter((row) => row.start?.in_advance && !row.raid).map((row) => when(row.start?.reported_at));
    this.anyContents.paint(rows);
    const ifChanged = this.anyContents.count(rows) ? 'Data that is not shown here will be erased too.' : checkedAgain;
    keep(this.age, [reports, ifChanged], () => reports.length > 0 && `Disks are shown as last reported, up to ${span(now - Math.min(...reports))} ago. ${ifChanged}`);
  }

  /** Set if the selected machines need a second approver. @returns {API.Second|undefined} */
  get second() {
    const second = this.review?.second;
    const selected = this.ticks.rows((line) => line.ticked && line.row.plan_hash).length;
    // With nothing selected yet, as when every disk holds data, it speaks of all rows.
    const count = selected || this.ticks.rows((line) => line.row.plan_hash).length;
    return second?.reason && (second.first || count > second.after) ? { ...second, after: 0 } : undefined;
  }

  /** Whether the click gives only the first of two approvals. */
  get isFirstApproval() { return Boolean(this.second && !this.second.first && !this.secondPerson.isLifted(this.second)); }

  /** The node would refuse the approval without this choice, or "" if there is none. */
  get missingChoice() {
    if (this.override.isMissing) return 'Correct the settings, or select “Install anyway”.';
    const needsAnyContents = this.ticks.rows(({ ticked, row }) => ticked && row.any_contents?.required).length > 0;
    return needsAnyContents && !this.anyContents.box.checked ? 'Select “Erase these disks whatever they now hold” to continue.' : '';
  }

  paintFooter() {
    this.override.paint(this.ticks.rows((line) => line.ticked));
    const { subject } = this, { plans, confirm, shutdowns } = this.ticks.approval();
    const offline = this.app.why(['pool', 'raid'].includes(subject.kind) ? 'admin' : 'holder');
    const isRefused = Boolean(this.secondPerson.refusal(this.second));
    const cannotSend = offline || subject.missing?.();
    const why = cannotSend || this.missingChoice || (isRefused && (this.second?.first ? 'Waiting for a second approver.' : 'Sign in with your own account to approve.'));
    const hasChoice = this.ticks.rows(({ row }) => canTick(row) && !row.will_fail).length > 0;
    const idle = this.groups.cards.size ? (hasChoice ? 'Select a machine to continue.' : 'Correct the problem above to continue.') : '';
    if (why || !plans.length) this.confirmation.say(why || idle);
    else this.askToConfirm(confirm);
    const stale = this.failed || this.edits !== this.answered;
    const isBlocked = Boolean(cannotSend) || stale || this.busy || !plans.length;
    this.groups.el.setAttribute('aria-busy', String(stale));
    this.reject.hidden = !subject.reject || !this.review?.machines.length;
    this.reject.disabled = Boolean(offline) || this.busy;
    this.later.hidden = !subject.form || !subject.isOneMachine || !confirm || subject.kind === 'raid';
    this.later.disabled = isBlocked;
    const onlyTasks = !confirm && plans.length > 0;
    this.go.className = onlyTasks && !shutdowns ? 'primary' : 'danger';
    const label = onlyTasks ? `Create ${plans.length > 1 ? 'tasks' : 'task'}, approve later` : this.approveLabel;
    // A first approval starts nothing. Only machines without a plan are rebooted at once, to report their disks.
    const reboots = this.isFirstApproval ? plans.filter((plan) => plan.power === 'restart' && !plan.plan_hash).length : shutdowns;
    this.go.textContent = reboots ? `${label} (reboots ${machines(reboots)})` : label;
    this.go.disabled = isBlocked || isRefused || Boolean(this.missingChoice) || !this.confirmation.isGiven;
  }

  get approveLabel() {
    const { review } = this;
    if (this.isFirstApproval) return 'Give first approval';
    if (this.subject.button) return this.subject.button;
    if (this.subject.kind === 'pool') return 'Give standing approval';
    if (this.subject.kind === 'install') return `Erase and install ${review?.image ?? ''}`;
    return review?.erase ? `Erase disks (${review.erase})` : 'Erase disks';
  }

  /** As in the CLI, the count includes each running machine whose disks are unknown. @param {number} disks */
  askToConfirm(disks) {
    const { confirmation } = this, planned = this.ticks.rows((line) => line.ticked && line.row.plan_hash);
    if (this.subject.kind === 'pool') {
      const atOnce = planned.filter((row) => row.has_data).length;
      confirmation.askForCount(disks, `approve ${plural(disks, 'disk', 'disks')}`, atOnce ? ` and erase ${machines(atOnce)} now` : '');
      return;
    }
    if (this.subject.kind === 'raid') {
      const change = `reconfigure ${plural(disks, 'drive', 'drives')}`;
      const loss = planned.some((row) => row.has_data) ? ' and lose any data on them' : '';
      const asksForSerials = this.subject.isOneMachine && confirmation.askForSerials(planned[0], change, loss);
      if (!asksForSerials) confirmation.askForCount(disks, change, loss);
      return;
    }
    const unknown = this.ticks.rows(({ ticked, row }) => ticked && !row.plan_hash && row.start?.how === 'restart').length;
    const { data, os, unseen } = losses(planned), atRisk = countAtRisk(planned);
    const some = (/** @type {number} */ n, /** @type {string} */ what) => (n ? `${n < disks ? `, ${n}` : ''} ${what}` : '');
    const byIdentity = this.anyContents.count(planned);
    const anyContents = byIdentity > 1 && byIdentity === disks ? ', all with any contents' : some(byIdentity, 'with any contents');
    const purpose = [unknown && `shut down ${machines(unknown)} with unknown disks`,
      disks && `erase ${plural(disks, 'disk', 'disks')}${some(os, 'with an OS')}`].filter(Boolean).join(' and ');
    const danger = some(data, 'with data') + some(unseen, 'that may hold data') + anyContents
      + (atRisk ? ` (${atRisk} more with data at risk)` : '');
    if (this.subject.isOneMachine && disks && confirmation.askForSerials(planned[0], purpose, danger)) return;
    if (purpose) confirmation.askForCount(disks + unknown, purpose, danger);
    else confirmation.say('Nothing is erased yet.');
  }

  /** Runs one request at a time, shows its refusal, and looks again. @param {() => Promise<void>} request */
  async attempt(request) {
    if (this.busy) return;
    this.busy = true;
    this.refusal.replaceChildren();
    this.paintFooter();
    try {
      await request();
    } catch (e) {
      this.confirmation.clear();
      if (e instanceof Refused) e.message = inFormWords(e.message);
      this.refusal.replaceChildren(errorNote(e));
      this.refusal.scrollIntoView({ block: 'nearest' });
    }
    this.busy = false;
    this.follower.again();
  }

  async rejectAll() {
    await this.subject.reject?.();
    this.dialog.close();
  }

  /** Creates the tasks, but approves nothing and leaves the power as it is. @returns {API.BatchApproval} */
  withoutPlans() {
    const plans = this.ticks.approval().plans.map(({ machine_id, hostname, settings_hash, replaces }) => ({ machine_id, hostname, settings_hash, replaces }));
    return { plans: plans.map((plan) => ({ ...plan, power: 'none' })), confirm: 0, shutdowns: 0 };
  }

  /** @param {API.BatchApproval} approval */
  async approve(approval) {
    const { review, ticks } = this;
    if (!review) return;
    const over_cap = this.secondPerson.isLifted(this.second) || undefined;
    const restart = ticks.rows((line) => line.ticked && allowsRestart(line.row.start)).length > 0 || undefined;
    const any_contents = this.anyContents.count(ticks.rows((line) => line.ticked)) > 0 || undefined;
    const allow_lockout = this.override.isGiven || undefined;
    const mayWait = this.isFirstApproval || review.roll || !approval.confirm;
    const { place, batch, notice } = await this.subject.approve({ ...approval, over_cap, restart, any_contents, allow_lockout }, review, this.confirmation.serials);
    this.dialog.close();
    if (place) this.app.clearSelection();
    if (place && !this.stays) this.app.go(place);
    if (notice) show({ title: 'First approval recorded', narrow: true, cancel: 'Close', body: h('p', null, notice) });
    const sent = (batch?.machines ?? []).filter((item) => ticks.lines.get(item.machine_id)?.ticked);
    showRefusals(sent.map(({ machine_id, name, state, reason }) => {
      const stuck = state === 'waiting' && !mayWait && ticks.lines.get(machine_id)?.row.plan_hash;
      return { name, problem: stuck || state === 'left_out' ? inFormWords(reason ?? '') : '' };
    }));
  }
}

/**
 * Each layout of a review once, with its machines unless all have it.
 * @param {API.SharedLayout[]} layouts @param {{machine_id: string, name: string}[]} rows
 */
function reviewLayouts(layouts, rows) {
  return layouts.map((layout) => {
    const names = rows.filter((row) => layout.machine_ids.includes(row.machine_id)).map((row) => row.name);
    const whose = names.length > 1 && names.length === rows.length ? `all ${names.length} machines` : someOf(names);
    return h('details.layout-shared', { open: layouts.length <= 2 && rows.length <= 12 }, h('summary', null, `Layout of ${whose}`), drawLayout(layout));
  });
}

/** Each note once, with its machines unless it holds for all. @param {API.ReviewRow[]} rows */
function commonNotes(rows) {
  const noted = rows.filter((row) => row.notes);
  return [...new Set(noted.flatMap((row) => row.notes ?? []))].map((note) => {
    const names = noted.filter((row) => row.notes?.includes(note)).map((row) => row.name);
    return names.length === noted.length ? note : `${note} (${someOf(names)})`;
  });
}

/** The IDs of the stopped rollouts that refused machines are waiting in. @param {API.Store} store @param {API.ReviewRow[]} rows */
function stoppedRollouts(store, rows) {
  const tasks = rows.filter((row) => row.problem).map((row) => store.find(row.machine_id)?.task);
  const batches = tasks.filter((task) => task?.status === 'approved').map((task) => task?.batch_id ?? '');
  return [...new Set(batches)].filter((id) => store.batches.get(id)?.roll?.paused);
}

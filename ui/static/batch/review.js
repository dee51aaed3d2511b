// @ts-check
// The review of many installs or erases: machines grouped by plan, one typed number, one approval. It approves the plans that
// are on the screen, by their hashes, and follows what changes while it is open.

import { api } from '../client/api.js';
import { capEnds, notYours, policyText } from '../review/approval.js';
import { machines, showRefusals, someOf } from './actions.js';
import { rollFields } from './roll.js';
import { BatchSettings } from './settings.js';
import { ReviewGroups } from './groups.js';
import { Ticks } from './ticks.js';
import { errorNote, show } from '../lib/dialogs.js';
import { EraseForm } from '../erase/form.js';
import { sentence } from '../erase/words.js';
import { showError, textInput } from '../lib/fields.js';
import { follow } from '../client/follow.js';
import { h, keep } from '../lib/html.js';
import { allowsRestart, checkedAgain } from '../review/start.js';
import { hasOwnSettings } from '../install/own_settings.js';
import { losses } from '../review/plans.js';
import { drawLayout } from '../review/layout.js';
import { Notices } from '../review/notices.js';
import { heldText, holderName } from '../pools/words.js';
import { noticesFrom, noticesOfRow, topicsOf } from '../review/topics.js';
import { askForImage, split } from '../review/split.js';
import { reviewSettings } from '../review/settings.js';
import { plural, span, when } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @typedef {{machines?: string[], batch?: string, erase?: boolean}} Subject */

const typingPause = 300;

/** @param {App} app @param {Subject} subject machines for a new batch, or a batch that waits */
export function open(app, subject) {
  if (document.querySelector('dialog[open]')) return;
  if (subject.batch || subject.erase || app.store.images.size) new ReviewDialog(app, subject);
  else askForImage();
}

class ReviewDialog {
  ticks = new Ticks();
  notices = new Notices();
  /** @type {BatchSettings|undefined} */ settings;
  /** @type {API.Review|undefined} */ review;
  /** The preset and settings that the review answers. @type {object|undefined} */ request;
  /** @type {API.ErasePolicy|undefined} */ policy;
  /** The table is out of date until the reader's last edit is answered. */
  edits = 1;
  answered = 0;
  failed = false;
  busy = false;
  /** An admin has lifted the cap for this batch. */
  overCap = false;

  /** @param {App} app @param {Subject} subject */
  constructor(app, subject) {
    this.app = app;
    this.ids = subject.machines ?? [];
    this.batch = subject.batch;
    this.erase = subject.erase ? new EraseForm(() => this.edited()) : undefined;
    this.onlyErases = Boolean(this.erase ?? app.store.batches.get(this.batch ?? '')?.erase);
    this.roll = this.ids.length > 1 && !this.erase ? rollFields(() => this.edited()) : undefined;
    this.shown = h('div.split-shown', { id: 'shown' });
    this.layouts = h('div');
    this.second = h('div', { id: 'second', aria: { live: 'polite' } });
    this.age = h('div.review-age.soft');
    this.about = h('div', { aria: { live: 'polite' } }, h('p.soft', null, 'Checking disks…'));
    this.wrong = h('div');
    this.refusal = h('div');
    this.news = h('div.review-news', { role: 'alert' });
    this.groups = new ReviewGroups(this.ticks, () => this.paint());
    this.typed = textInput({ id: 'count', inputMode: 'numeric', oninput: () => this.paintFooter() });
    this.prompt = h('label', { htmlFor: 'count' });
    this.typedShutdowns = textInput({ id: 'shutdowns', inputMode: 'numeric', oninput: () => this.paintFooter() });
    this.shutdownsPrompt = h('label', { htmlFor: 'shutdowns' });
    this.shutdownsField = h('div.review-count', { hidden: true }, this.shutdownsPrompt, this.typedShutdowns);
    this.reject = h('button', { type: 'button', hidden: true, data: { do: 'reject' }, onclick: () => this.attempt(() => this.rejectBatch()) }, 'Reject');
    this.go = h('button.danger', { type: 'button', data: { confirm: 'erase' }, onclick: () => this.attempt(() => this.approve()) });
    // Not a submit button: Enter in a setting or on a checkbox must not erase anything.
    this.typed.onkeydown = this.typedShutdowns.onkeydown = (e) => {
      if (e.key !== 'Enter') return;
      e.preventDefault();
      this.go.click();
    };
    const onlink = () => this.paint();
    app.socket.addEventListener('link', onlink);
    this.follower = follow(app.store, (frame) => this.concerns(frame), () => this.load());
    this.dialog = show({
      title: this.title(), cancel: 'Close',
      body: split([this.wrong, this.refusal, this.notices.problems, this.groups.summary, this.notices.warnings, this.second, this.about,
        this.groups.el, this.layouts, this.notices.routine, this.age],
        [this.erase?.el, this.roll?.el, this.shown]),
      buttons: [this.reject, h('div.review-count', null, this.prompt, this.typed), this.shutdownsField, this.go],
      closed: () => {
        this.follower.stop();
        app.socket.removeEventListener('link', onlink);
      },
    });
    this.dialog.classList.add('many', 'review');
    this.dialog.querySelector('footer')?.before(this.news);
    this.paintFooter();
  }

  title() {
    if (this.batch) return `Approve these ${this.onlyErases ? 'erases' : 'installs'}?`;
    if (this.erase) return `Erase ${machines(this.ids.length)}`;
    return `Install ${machines(this.ids.length)}`;
  }

  /** The audit tells of other people's approvals and of a changed policy. @param {API.Frame} frame */
  concerns(frame) {
    const machine = frame.machine?.id ?? frame.task?.machine_id ?? frame.machine_id;
    return /^(preset|image|batch|audit)/.test(frame.type) || Boolean(machine && (!this.review || this.ticks.lines.has(machine)));
  }

  clearNumbers() {
    this.typed.value = '';
    this.typedShutdowns.value = '';
  }

  edited() {
    this.edits++;
    this.clearNumbers();
    this.follower.again(typingPause);
    this.paintFooter();
  }

  /** @param {API.Preset[]} presets */
  async addSettings(presets) {
    const { store } = this.app, known = this.ids.filter((id) => store.machines.has(id));
    const own = known.some((id) => hasOwnSettings(store.machines.get(id))) ? await api.ownSettings(known) : undefined;
    this.settings = new BatchSettings(store, known, presets, own, { changed: () => this.edited(), failed: (e) => showError(this.dialog, this.wrong, e) });
    (this.roll?.el ?? this.shown).before(this.settings.main, this.settings.more);
  }

  async load() {
    const { edits } = this, first = !this.policy;
    if (this.erase?.complete === false) return; // the table stays out of date, so nothing can be approved
    try {
      const [policy, list] = await Promise.all([api.policy(), !this.batch && !this.erase && api.presets()]);
      this.policy = policy;
      if (this.settings) this.settings.take(list.presets);
      else if (list) await this.addSettings(list.presets);
      const request = this.erase ? { settings: this.erase.read() } : this.settings?.request();
      const known = this.ids.filter((id) => this.app.store.machines.has(id));
      /** @type {API.Review} */
      /** @type {API.Review} */
      const review = await (this.batch ? api.reviewBatch(this.batch) : api.planBatch({ ...request, machines: known, roll: this.roll?.read(), restart: true }));
      if (edits !== this.edits || this.busy) return;
      if (this.ticks.take(review.machines, edits !== this.answered, Boolean(this.batch && review.roll))) this.clearNumbers();
      Object.assign(this, { review, request, answered: edits, failed: false });
      this.settings?.form.network.preview(review.machines.find((row) => row.network_config)?.network_config);
      showError(this.dialog, this.wrong);
    } catch (e) {
      if (edits !== this.edits) return;
      this.failed = true;
      showError(this.dialog, this.wrong, e);
    }
    this.paint();
    if (first && !this.erase && !this.settings?.main.contains(document.activeElement)) this.typed.focus();
  }

  paint() {
    const { review } = this, second = this.secondPerson();
    keep(this.second, second, () => second && h('div.note.offer', null,
      h('p', null, h('b', null, second.headline), ' ', second.text, second.policy && [policyText(second.policy), capEnds(second.until, this.app.store.now())]),
      second.mayLift && h('button.small', { type: 'button', data: { do: 'over-cap' }, onclick: () => this.liftCap() }, 'Override the cap for this batch only')));
    this.paintNotices();
    const notes = commonNotes(review?.machines ?? []);
    keep(this.shown, [notes, review?.image, review?.machines.map((row) => row.settings_hash)], () => review && [
      reviewSettings(review.settings ?? [], review.machines), notes.map((note) => h('p.soft', null, `${sentence(note)}.`))]);
    const layouts = review?.storage_layouts ?? [];
    keep(this.layouts, layouts, () => reviewLayouts(layouts, review?.machines ?? []));
    const changed = this.ticks.rows((line) => line.changed).map((row) => row.name);
    keep(this.news, changed, () => changed.length && h('p', null, h('b', null, 'Deselected because the plan changed: '), someOf(changed)));
    this.groups.paint(Boolean(review?.roll));
    this.paintFooter();
  }

  paintNotices() {
    const { review } = this, now = this.app.store.now(), rows = this.ticks.rows(() => true);
    const common = review?.notices ?? [], refused = this.onlyErases ? 'Cannot be erased' : 'Cannot be installed';
    // Holders can only install their own machines, so an allocation is no news to them.
    const heldLevel = this.app.socket.who?.role === 'holder' ? 'routine' : 'warning';
    const noticed = rows.map((row) => ({
      name: row.name,
      notices: [...noticesOfRow(row, common, refused),
        ...row.allocation ? noticesFrom(heldLevel, `Allocated to ${holderName(row.allocation.holder)}`, [heldText(row.allocation, now)]) : []],
    }));
    this.notices.paint(topicsOf(noticed), rows.length > 1, now);
    const isSettled = this.batch && review?.machines.length === 0;
    const aboutBatch = review?.warnings?.filter((text) => !common.some((notice) => notice.text === text));
    keep(this.about, [isSettled, aboutBatch, review?.roll_text, review?.image_waits], () => [
      isSettled && h('p', null, 'Nothing in this batch is waiting for approval.'),
      aboutBatch?.map((text) => h('p.note', null, sentence(text))),
      review?.image_waits?.map((text) => h('p.note', null, text)),
      review?.roll_text && h('p.note.info', null, review.roll_text)]);
    const reports = rows.filter((row) => row.start?.in_advance).map((row) => when(row.start?.reported_at));
    keep(this.age, reports, () => reports.length > 0 && `Disks are shown as last reported, up to ${span(now - Math.min(...reports))} ago. ${checkedAgain}`);
  }

  /**
   * What the policy means for the ticked rows, if anything.
   * @returns {{headline: string, text?: string, policy?: string, until?: string, mayLift?: boolean, lifted?: boolean, barred?: boolean, waits?: boolean}|undefined}
   */
  secondPerson() {
    if (!this.review) return undefined;
    const { after, reason = '', first, refusal, until } = this.review.second;
    const ticked = this.ticks.rows((line) => line.ticked && line.row.plan_hash).length;
    // With nothing ticked yet, as when every disk holds data, it speaks of all rows.
    const all = this.ticks.rows((line) => line.row.plan_hash).length;
    if (!reason || (ticked || all) <= after) return undefined;
    const admin = this.app.socket.who?.role === 'admin';
    const mayLift = admin && this.policy?.second_approver === 'cap';
    if (mayLift && this.overCap) return { headline: 'The approval cap is overridden for this batch only.', text: 'No second approval is required. The policy is unchanged.', lifted: true };
    if (!first) return { headline: 'Two approvals are required.', policy: reason, until, mayLift, waits: true };
    if (!refusal) return { headline: `${first} approved this.`, text: 'Erasing starts when you give the second approval.' };
    return { headline: `${first} approved this.`, text: notYours(refusal), mayLift, barred: true };
  }

  paintFooter() {
    const { plans, confirm, shutdowns } = this.ticks.approval(), second = this.secondPerson();
    const { data: withData, os: withOS } = losses(this.ticks.rows((line) => line.ticked && line.row.plan_hash));
    const why = this.app.why('holder') || (second?.barred ? 'Waiting for a second approver.' : '');
    const stale = this.failed || this.edits !== this.answered;
    const idle = plans.length ? 'Nothing is erased yet.' : 'No machines selected.';
    // Where both numbers are the same, it is typed once.
    const both = shutdowns > 1 && shutdowns === confirm, running = plural(shutdowns, 'running machine', 'running machines');
    keep(this.prompt, [why, confirm, withData, withOS, both, idle], () => why || (confirm
      ? ['Type ', h('b', null, confirm), ` to ${both ? `shut down ${running} and ` : ''}erase ${plural(confirm, 'disk', 'disks')}`,
        withOS && `, ${withOS} with an OS`, withData && h('b.refused', null, `, ${withData} with data`)] : idle));
    keep(this.shutdownsPrompt, shutdowns, () => ['Type ', h('b', null, shutdowns), ` to shut down ${running}`]);
    this.shutdownsField.hidden = shutdowns < 2 || both || Boolean(why);
    this.reject.hidden = !this.app.store.batches.get(this.batch ?? '')?.actions?.includes('reject');
    this.reject.disabled = Boolean(this.app.why('holder')) || this.busy;
    this.typed.hidden = !confirm || Boolean(second?.barred);
    this.groups.el.setAttribute('aria-busy', String(stale));
    const onlyTasks = !confirm && plans.length > 0;
    this.go.className = onlyTasks && !shutdowns ? 'primary' : 'danger';
    const does = this.onlyErases ? `Erase disks${this.review?.erase ? ` (${this.review.erase})` : ''}` : `Erase and install ${this.review?.image ?? ''}`;
    const label = onlyTasks ? 'Create tasks, approve later' : second?.waits ? 'Give first approval' : does;
    this.go.textContent = shutdowns ? `${label} (reboots ${machines(shutdowns)})` : label;
    const disksCounted = onlyTasks || this.typed.value.trim() === String(confirm);
    const shutdownsCounted = this.shutdownsField.hidden || this.typedShutdowns.value.trim() === String(shutdowns);
    this.go.disabled = Boolean(why) || stale || this.busy || !plans.length || !disksCounted || !shutdownsCounted;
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
      this.clearNumbers();
      this.refusal.replaceChildren(errorNote(e));
      this.refusal.scrollIntoView({ block: 'nearest' });
    }
    this.busy = false;
    this.follower.again();
  }

  liftCap() {
    this.overCap = true;
    this.paint();
    this.typed.focus();
  }

  async rejectBatch() {
    if (this.batch) await api.rejectBatch(this.batch);
    this.dialog.close();
  }

  async approve() {
    const { waits, lifted } = this.secondPerson() ?? {};
    const approval = { ...this.ticks.approval(), over_cap: lifted };
    const restart = this.ticks.rows((line) => line.ticked && allowsRestart(line.row.start)).length > 0 || undefined;
    /** @type {{id: string, machines?: API.BatchItem[]}} */
    /** @type {API.Batch} */
    const batch = await (this.batch ? api.approveBatch(this.batch, approval) : api.createBatch({ ...this.request, ...approval, restart, roll: this.review?.roll }));
    this.dialog.close();
    this.app.clearSelection();
    // A rollout is watched and paused on its own page.
    this.app.go(this.review?.roll ? `#/b/${batch.id}` : `#/?q=${encodeURIComponent(`batch=${batch.id}`)}`);
    const sent = (batch.machines ?? []).filter((item) => this.ticks.lines.get(item.machine_id)?.ticked);
    showRefusals(sent.map(({ machine_id, name, state, reason }) => {
      const stuck = state === 'waiting' && !this.review?.roll && !waits && this.ticks.lines.get(machine_id)?.row.plan_hash;
      return { name, problem: stuck || state === 'left_out' ? reason : '' };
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

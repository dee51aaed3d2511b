// @ts-check
// The page of one batch: how far it is, and what became of each machine.

import { api, Refused } from '../client/api.js';
import { machines, run, someOf } from './actions.js';
import { signOf } from '../lib/condition.js';
import { ask, errorNote } from '../lib/dialogs.js';
import { follow } from '../client/follow.js';
import { h, keep, state, table } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { menu, rule } from '../lib/menu.js';
import { pageHead } from '../lib/page.js';
import { phaseBar, phaseHeads, phasesOf } from './phases.js';
import { isStoppedByUserData, rollAdvice, rollSteps } from './roll.js';
import { downloads } from '../install/sources.js';
import { styles } from '../lib/styles.js';
import { plural, stamp } from '../lib/text.js';
import { groupBy } from '../list/lines.js';
import { consoleLink } from '../machine/timeline.js';

/** @import { App } from '../main.js' */
/** @import { Row } from '../list/row.js' */
/** @import * as API from '../types.js' */

/** @typedef {import('../lib/menu.js').Item & {isAdvised?: boolean}} Step only an advised one can be the main button */

await styles('batch/page.css');

/** The sign and the word of each state. @type {Record<string, [string, string]>} */
const looks = {
  failed: ['failed', 'failed'], left_out: ['discovered', 'skipped'], waiting: ['waiting', 'waiting'], queued: ['queued', 'queued'],
  running: ['installing', 'running'], written: ['installing', 'written'], up: ['installed', 'up'], erased: ['erased', 'erased'],
  cancelled: ['idle', 'cancelled'],
};

/** The order of the summary bar, which fills from the left. */
const signOrder = ['erased', 'installed', 'erasing', 'installing', 'queued', 'idle', 'discovered', 'waiting', 'warning', 'failed'];

/** It has been silent since its fast boot, and somebody has to look at it. @param {API.BatchItem} item */
const isSilent = (item) => Boolean(item.reason) && item.reason === item.fast_boot_text;

/** Machines that need no attention keep their places. @param {{item: API.BatchItem, sign: string}} line */
function rank({ item, sign }) {
  return [sign === 'failed', item.state === 'left_out', sign === 'warning', sign === 'waiting', true].indexOf(true);
}

export class Page {
  title = 'Batch';
  /** @type {API.Batch|null} */ batch = null;
  /** @type {API.BatchItem[]} */ items = [];
  /** For each item, the cells that change. @type {HTMLElement[][]} */ cells = [];

  /** @param {HTMLElement} root @param {App} app @param {string} id */
  constructor(root, app, id) {
    this.app = app;
    this.id = id;
    this.heading = h('span', null, this.title);
    this.says = h('span');
    this.about = h('div');
    this.downloads = h('p.soft.downloads');
    this.main = h('span.main-action.actions');
    this.more = menu('More', () => this.menuItems(), { name: 'More actions' });
    this.wrong = h('div');
    this.approved = h('p.note.approved', { hidden: true });
    this.summary = h('div.card.batch-summary', { hidden: true }, this.about, this.downloads);
    this.list = h('div.card.batch-rows', { hidden: true });
    const crumb = h('a.crumb', { href: app.listHash }, '← Machines');
    root.replaceChildren(h('article.sheet.many', null,
      pageHead({ crumb, title: this.heading, says: [this.says, manual('installing#follow-stop-or-retry', 'About batches')], actions: [this.main, this.more] }), this.wrong, this.summary, this.approved, this.list));
    this.more.hidden = true;
    // What becomes of a fast boot changes only the machine.
    const fastBooted = (/** @type {API.Machine|undefined} */ machine) => machine && this.items.some((item) => item.fast_boot_text && item.machine_id === machine.id);
    this.leave = follow(app.store, (f) => (f.batch?.id ?? f.task?.batch_id ?? f.id) === id || Boolean(fastBooted(f.machine)), () => this.load()).stop;
  }

  async load() {
    try {
      /** @type {API.Batch} */
      const batch = await api.batch(this.id);
      this.batch = batch;
      this.items = [...batch.machines ?? []].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
      this.heading.textContent = this.title = batch.erase
        ? `Erase ${machines(batch.total)} (${batch.erase})` : `${batch.image} on ${machines(batch.total)}`;
      this.wrong.replaceChildren();
    } catch (e) {
      if (this.batch && e instanceof Refused && e.status === 404) this.batch.actions = [];
      this.wrong.replaceChildren(errorNote(e));
    }
    this.paint(true);
  }

  /** The list's row for an item, unless the machine has another task by now. @param {API.BatchItem} item */
  row(item) {
    const row = this.app.store.find(item.machine_id);
    return item.task_id && row?.task?.id === item.task_id ? row : null;
  }

  /** @param {boolean} tick once a second, which is often enough for a thousand rows */
  paint(tick) {
    const { batch: b, app: { store } } = this;
    if (!b || !tick) return;
    const lines = this.items.map((item) => ({ item, ...lookOf(item, this.row(item), store.find(item.machine_id)) })).sort((x, y) => rank(x) - rank(y));
    const items = lines.map(({ item }) => item);
    this.summary.hidden = this.list.hidden = this.more.hidden = false;
    keep(this.says, b.finished_at, () => [`Started by ${b.by} at ${stamp(b.created_at, store.now())}`, b.finished_at && `, finished at ${stamp(b.finished_at, store.now())}`, '. ']);
    const counts = [...groupBy(lines, ({ sign, word }) => `${sign} ${word}`).values()].map((same) => ({ sign: same[0].sign, word: same[0].word, count: same.length }))
      .sort((x, y) => signOrder.indexOf(x.sign) - signOrder.indexOf(y.sign));
    const why = this.app.why('holder'), stopActions = isStoppedByUserData(b.roll) ? ['cancel'] : ['skip'];
    const approved = items.filter((item) => item.state === 'failed' && this.row(item)?.task?.status === 'approved');
    keep(this.approved, [approved, why], () => approved.length > 0 && approvedNote(this.app, approved, why));
    this.approved.hidden = approved.length === 0;
    keep(this.about, [b.summary, b.roll, counts, why], () => [
      b.roll?.failure ? rollAdvice(b.roll, this.menuButtons(stopActions)) : h('h2', null, b.summary, b.roll?.paused && '; paused', b.roll?.cancelled && '; cancelled, and waiting for the machines that it has begun to install'), shares(counts),
      b.roll?.failure && h('p.batch-legend', null, counts.map(({ sign, word, count }) => state(sign, `${count} ${word}`)))]);
    this.paintMain();
    const line = downloads(items.map((item) => this.row(item)));
    keep(this.downloads, line, () => line);
    this.downloads.hidden = !line;
    const phases = phasesOf(b);
    keep(this.list, items.map((item) => [item.machine_id, item.name, item.hostname]), () => {
      this.cells = items.map(() => [h('span'), h('div.phases'), h('div.batch-doing')]);
      return table(['Machine', 'State', phaseHeads(phases), 'Details'], items.map((item, i) => [nameCell(item), ...this.cells[i]]));
    });
    lines.forEach(({ item, sign, word }, i) => {
      const row = this.row(item), [status, bar, doing] = this.cells[i];
      const percent = row?.working && row.bar !== null ? Math.round(row.percent) : null;
      const cause = item.cause || item.reason, isInNote = item.machine_id === b.roll?.machine_id && cause && b.roll.failure?.endsWith(cause);
      const outcome = isInNote ? 'stopped the rollout' : cause || (row?.problems.length && !row.working ? item.fast_boot_text : withFastBoot(row?.says, item));
      const says = store.find(item.machine_id)?.withWorstProblem(outcome ?? '', isInNote ? cause : '') ?? outcome;
      keep(status, [sign, word], () => state(sign, word));
      status.closest('tr')?.setAttribute('data-sign', sign);
      keep(bar, [item.state, item.phase, item.reason, item.cancelled, item.took_ms, percent], () => phaseBar(phases, item, percent));
      keep(doing, [says, word], () => [says !== word && says, ' ', row?.stall && consoleLink(this.app, row.machine)]);
    });
  }

  /** What moves the batch on, the most urgent first. @returns {Step[]} */
  nextSteps() {
    const { app, id } = this, b = /** @type {API.Batch} */ (this.batch), why = app.why('holder');
    const review = (/** @type {object} */ what) => () => app.dialog('batch/review', (/** @type {any} */ m) => m.open(app, what));
    const ids = (/** @type {API.BatchItem[]} */ items) => items.map((item) => item.machine_id);
    const failed = this.items.filter((item) => item.state === 'failed' && this.row(item)?.actions.includes('retry'));
    const retryable = failed.filter((item) => this.row(item)?.isRetryAdvised && (b.erase || !item.cancelled));
    const retried = retryable.length ? retryable : failed, again = this.toInstallAgain();
    const verb = again.every((item) => this.row(item)?.machine?.installed) ? 'Reinstall' : 'Install';
    /** @type {(Step|false)[]} */
    const steps = [
      Boolean(b.roll?.failure && b.failed_user_data) && { ...this.cancelItem(), label: 'Cancel rollout…', isAdvised: true },
      b.actions.includes('approve') && { label: 'Review…', act: 'approve', why, isAdvised: !b.failed_user_data, run: review({ batch: id }) },
      failed.length > 0 && {
        label: `Retry ${machines(retried.length)}…`, hint: 'Run the same tasks again, with their original settings', act: 'retry', why,
        isAdvised: retryable.length > 0, run: () => run(app, 'retry', ids(retried)),
      },
      again.length > 0 && {
        label: `${verb} ${machines(again.length)}…`, hint: 'Review a new install that starts from the settings of this batch', act: 'install', why,
        isAdvised: true, run: review({ machines: ids(again), after: id }),
      },
      ...rollSteps(b, why)];
    return steps.filter((step) => step !== false);
  }

  /** The machines that a finished batch has spared, or whose user data must be corrected. */
  toInstallAgain() {
    const b = /** @type {API.Batch} */ (this.batch);
    if (b.state !== 'done' || b.erase) return [];
    return this.items.filter((item) => {
      const row = this.row(item), isOpen = item.cancelled || (['failed', 'written'].includes(item.state) && b.failed_user_data);
      return row?.actions.includes('install') && (isOpen || row.hasFailedUserData);
    });
  }

  /** The main button is the first advised step. Review, Pause and Resume are never hidden in the menu. */
  buttonSteps() {
    const steps = this.nextSteps(), main = steps.find((step) => step.isAdvised);
    return steps.filter((step) => step === main || ['approve', 'pause', 'resume'].includes(step.act ?? ''));
  }

  paintMain() {
    const steps = this.buttonSteps();
    keep(this.main, steps, () => steps.map((step, i) => h(i === 0 && step.isAdvised ? 'button.primary' : 'button',
      { type: 'button', disabled: Boolean(step.why), title: step.why, data: { act: step.act }, onclick: () => this.nextSteps().find(({ act }) => act === step.act)?.run?.() }, step.label)));
  }

  /** @returns {import('../lib/menu.js').Item} */
  cancelItem() {
    const cancel = () => this.app.dialog('batch/cancel', (m) => m.cancelBatch(this.id, this.batch?.erase ? 'erases' : 'installs'));
    return { label: 'Cancel remaining tasks…', hint: 'Stop all unfinished tasks, even during a disk write', act: 'cancel', why: this.app.why('holder'), risky: true, run: cancel };
  }

  /** Buttons for those of the actions that are in the menu. @param {string[]} actions @returns {HTMLElement[]} */
  menuButtons(actions) {
    const find = (/** @type {string} */ act) => /** @type {import('../lib/menu.js').Item[]} */ (this.menuItems()).find((item) => item?.act === act);
    return actions.flatMap((act) => find(act) ?? []).map(({ act = '', label, why }) => h('button.small',
      { type: 'button', disabled: Boolean(why), title: why, onclick: () => find(act)?.run?.() }, label));
  }

  /** @returns {import('../lib/menu.js').Items} */
  menuItems() {
    const { actions, erase } = /** @type {API.Batch} */ (this.batch);
    const { id } = this, why = this.app.why('holder'), tasks = erase ? 'erases' : 'installs';
    const reject = () => ask('reject', {
      title: `Reject the ${tasks} awaiting approval?`, button: 'Reject', says: 'Nothing is written. You can retry the tasks later.', run: () => api.rejectBatch(id),
    });
    const buttons = this.buttonSteps().map((step) => step.act);
    return [
      ...this.nextSteps().filter((step) => !buttons.includes(step.act)), rule,
      { label: 'Show in machine list', hint: 'Filter and select the machines in this batch', href: `#/?q=${encodeURIComponent(`batch=${id}`)}` },
      { label: 'Audit log', hint: 'Who approved what, and when', href: `#/a?batch=${encodeURIComponent(id)}` },
      erase && { label: 'Certificates', hint: 'Erase certificates for this batch', href: `#/certificates/${encodeURIComponent(id)}` }, rule,
      actions.includes('reject') && { label: 'Reject…', hint: 'Reject pending plans. Approved tasks continue.', act: 'reject', why, run: reject },
      actions.includes('cancel') && !buttons.includes('cancel') && this.cancelItem(),
    ];
  }
}

/** The button cancels only these tasks, so running installs continue. @param {App} app @param {API.BatchItem[]} items @param {string} why */
function approvedNote(app, items, why) {
  const onclick = () => run(app, 'cancel', items.map((item) => item.machine_id));
  return [`${plural(items.length, 'failed task is', 'failed tasks are')} still approved. Booting ${someOf(items.map((item) => item.name))} will erase data. `,
    h('button.small', { type: 'button', disabled: Boolean(why), title: why, onclick }, `Cancel ${plural(items.length, 'task', 'tasks')}…`)];
}

/** The machines by sign, as one bar. The rows say the same in words. @param {{sign: string, word: string, count: number}[]} counts */
function shares(counts) {
  return h('div.batch-shares', { aria: { hidden: 'true' } }, counts.map(({ sign, word, count }) => {
    const share = h('i', { title: `${count} ${word}`, data: { phase: sign } });
    share.style.flexGrow = String(count);
    return share;
  }));
}

/** @param {string|undefined} says @param {API.BatchItem} item */
function withFastBoot(says, { fast_boot_text: text }) {
  return !text || says?.includes(text) ? says : [says, text].filter(Boolean).join('; ');
}

/** @param {API.BatchItem} item */
function nameCell({ machine_id, name, hostname }) {
  return [h('a', { href: `#/m/${machine_id}` }, name), hostname && hostname !== name && h('span.soft', null, ` → ${hostname}`)];
}

/**
 * The word is the item's state in the batch. The sign comes from the machine's worst problem, if it has one.
 * @param {API.BatchItem} item @param {Row|null} own the machine, while it has this task @param {Row|null} machine
 */
function lookOf(item, own, machine) {
  const name = isSilent(item) ? 'waiting' : item.display_state ?? item.state;
  const [sign, word] = item.state === 'running' && own ? [own.phase, own.phase] : looks[name] ?? [looks[item.state][0], name];
  const isRunning = own !== null && signOf(own) === 'installed';
  const isUpInDoubt = sign === 'installed' && !isRunning;
  const doubt = own?.state === 'not seen' ? 'not seen' : 'installed';
  const shownWord = isUpInDoubt ? doubt : word;
  if (machine?.problems.length) return { sign: signOf(machine), word: shownWord };
  return { sign: item.no_report || isUpInDoubt ? 'idle' : sign, word: shownWord };
}

// @ts-check
// One action for many machines: a question, then each refusal by name.

import { api, Refused } from '../client/api.js';
import { claimWarning } from '../bmc/bmc.js';
import { accountQuestion, createAccount } from '../bmc/account.js';
import { certificatesQuestion } from '../bmc/certificates.js';
import { ask, errorNote, open as askAboutTask, pendingErases, show } from '../lib/dialogs.js';
import { askWithEffects } from '../power/effects.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { powerQuestion, restartChoice } from '../power/questions.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';

/** @import { Row } from '../list/row.js' */
/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('batch/batch.css');

/** @typedef {Omit<import('../lib/dialogs.js').Question, 'run'> & {request?: () => object}} Question */

/** So many BMC addresses are shown, and confirmed, at a time. */
const mostClaims = 500;

/** Actions that may switch machines, and are therefore tried first. */
const switching = ['retry', 'scan', 'boot', 'power_on', 'power_off', 'power_cycle'];

/** @param {number} n */
export const machines = (n) => plural(n, 'machine', 'machines');

/** The first few of many names. @param {string[]} names */
export const someOf = (names) => (names.length > 8 ? `${names.slice(0, 6).join(', ')} and ${names.length - 6} more` : names.join(', '));

/** @type {Record<string, (which: string, rows: API.MachineRow[]) => Question|Promise<Question>>} */
const questions = {
  retry(which, rows) {
    // A failed start is repeated as it was approved, so there is nothing to choose.
    const onlyStarts = rows.every((r) => r.machine.approved_install), restart = restartChoice(rows, onlyStarts);
    return {
      title: `Retry ${which}?`, button: 'Retry', body: [!onlyStarts && restart.el], request: () => ({ restart: restart.chosen() }),
      says: [rows.length === 1 && rows[0].says && `Last attempt: ${rows[0].says}.`, !onlyStarts && 'If a task needs a new plan, nothing is erased until that plan is approved.'],
    };
  },
  scan(which, rows) {
    const restart = restartChoice(rows, true);
    return {
      title: `Rescan the disks on ${which}?`, button: 'Rescan', body: [restart.el], request: () => ({ restart: restart.chosen() }),
      says: 'The agent refreshes the disk inventory. Nothing is erased until the new plan is approved.',
    };
  },
  power_on: (which, rows) => powerQuestion('on', which, rows),
  power_off: (which, rows) => powerQuestion('off', which, rows),
  power_cycle: (which, rows) => powerQuestion('cycle', which, rows),
  async confirm_bmc(_, rows) {
    const open = rows.filter((r) => r.actions.includes('confirm_bmc')), shown = open.slice(0, mostClaims);
    /** @type {API.MachineBMC[]} */
    const bmcs = await Promise.all(shown.map((r) => api.bmc(r.machine.id)));
    return {
      title: `Confirm the BMCs of ${machines(shown.length)}?`, button: 'Confirm',
      request: () => ({ machines: shown.map((r) => r.machine.id), bmcs: Object.fromEntries(shown.map((r, i) => [r.machine.id, bmcs[i].claimed])) }),
      says: [claimWarning, open.length > shown.length && `Repeat this for the other ${machines(open.length - shown.length)}.`],
      body: [h('dl.facts', { tabIndex: 0 }, shown.map((r, i) => [h('dt', null, r.name), h('dd.mono', null, bmcs[i].claimed)]))],
    };
  },
  async [createAccount](_, rows) {
    const open = rows.filter((r) => r.actions.includes(createAccount)), shown = open.slice(0, mostClaims);
    /** @type {API.MachineBMC[]} */
    const bmcs = await Promise.all(shown.map((r) => api.bmc(r.machine.id)));
    const question = accountQuestion(shown.map((r, i) => ({ id: r.machine.id, name: r.name, address: bmcs[i].claimed ?? '' })));
    return { ...question, says: [...question.says, open.length > shown.length && `Repeat this for the other ${machines(open.length - shown.length)}.`] };
  },
  protect: (which) => ({ title: `Protect ${which}?`, button: 'Protect', says: 'A protected machine cannot be installed, erased or removed until an admin unprotects it. Pending approvals are canceled.' }),
  unprotect: (which, rows) => ({
    title: `Unprotect ${which}?`, button: 'Unprotect', danger: true, says: 'Approved installs will be able to erase disks on the selected machines again.',
    body: pendingErases(rows.map((r) => r.machine)),
  }),
  async boot(which, rows) {
    const restart = restartChoice(rows);
    /** @type {API.ProfileList} */
    const { profiles } = await api.profiles();
    const choice = h('select', null, options(profiles.filter((p) => !p.erases && p.kind !== 'loader').map((p) => [p.name, [p.name, p.text].filter(Boolean).join(': ')])));
    return {
      title: `Boot ${which} once into…`, button: 'Boot once', request: () => ({ profile: choice.value, restart: restart.chosen() }),
      says: 'Applies to each machine’s next network boot within one hour. Machines with a BMC are powered on if needed.',
      body: [field('profile', 'Boot profile', choice, 'To run a boot profile that erases disks, choose Install.'), restart.el],
    };
  },
};

/**
 * Names the machines that a request left out, if any.
 * @param {Pick<API.Outcome, 'name'|'problem'>[]} outcomes @param {() => void} [closed]
 */
export function showRefusals(outcomes, closed) {
  const refused = outcomes.filter((o) => o.problem);
  if (!refused.length) return;
  show({
    title: `Skipped ${refused.length} of ${machines(outcomes.length)}`, cancel: 'Close', closed,
    body: [refused.length < outcomes.length && h('p', null, 'The action was applied to the other machines.'),
      h('dl.facts.refusals', { tabIndex: 0 }, refused.map((o) => [h('dt', null, o.name), h('dd', null, o.problem)]))],
  }).querySelector('button')?.focus();
}

/** @param {string} action @param {string[]} ids @param {Question} question */
export function askAfterDryRun(action, ids, question) {
  const request = () => ({ action, machines: ids, ...question.request?.() });
  askWithEffects(action, {
    ...question,
    preview: () => api.actOnMachines({ ...request(), dry_run: true }),
    async run(consent) {
      const answer = await api.actOnMachines({ ...request(), ...consent, machines: Object.keys(consent.shown) });
      /** @type {API.Outcome[]} */
      const answered = answer.machines;
      const outcomes = answered.map((o) => ({ name: o.name, problem: o.problem || o.left_out || (o.effect ? '' : o.warnings?.[0]) }));
      if (ids.length === 1 && outcomes[0]?.problem) throw new Refused(0, { detail: outcomes[0].problem });
      return outcomes;
    },
    done: showRefusals,
  });
}

/** @param {string[]} ids */
async function askToTrust(ids) {
  const { count, request, ...question } = await certificatesQuestion(ids);
  if (!count) {
    show({ title: question.title, body: question.body, narrow: true, cancel: 'Close' });
    return;
  }
  ask('trust_certificates', {
    ...question, danger: true, wide: true,
    run: () => api.actOnMachines(request),
    done: (answer) => showRefusals(answer.machines.map((/** @type {API.Outcome} */ o) => ({ name: o.name, problem: o.problem || o.left_out }))),
  });
}

/**
 * A retry that only makes new plans needs no question, because their review follows. One that changes the power or
 * repeats an approved start does.
 * @param {App} app @param {API.MachineRow[]} rows @returns {Promise<boolean>} false if nothing was retried
 */
async function retryAndReview(app, rows) {
  const tasks = rows.flatMap((row) => (row.task && row.actions.includes('retry') ? row.task : []));
  const batch = tasks[0]?.batch_id;
  if (tasks.length !== 1 && !(batch && tasks.every((task) => task.batch_id === batch))) return false;
  const request = { action: 'retry', machines: tasks.map((task) => task.machine_id), restart: true };
  /** @type {API.Outcomes} */
  const preview = await api.actOnMachines({ ...request, dry_run: true });
  if (preview.machines.some((o) => o.problem || o.effect?.power !== 'none' || o.effect.install)) return false;
  const shown = Object.fromEntries(preview.machines.map((o) => [o.machine_id, o.effect]));
  /** @type {API.Outcomes} */
  const answer = await api.actOnMachines({ ...request, shown, shutdowns: 0 });
  showRefusals(answer.machines.map((o) => ({ name: o.name, problem: o.problem || o.left_out })));
  await app.dialog('batch/review', (m) => m.open(app, tasks.length > 1 ? { batch } : { task: tasks[0].id }));
  return true;
}

/** Retries or scans one row. @param {App} app @param {string} action @param {Row} row */
export function open(app, action, row) {
  if (row.machine) run(app, action, [row.machine.id]);
  else askAboutTask(app, action, row);
}

/** @param {App} app @param {string} action a key of questions @param {string[]} ids */
export async function run(app, action, ids) {
  const rows = /** @type {API.MachineRow[]} */ (ids.map((id) => app.store.find(id)).filter(Boolean));
  const named = switching.includes(action) && rows.length === 1;
  try {
    if (action === 'trust_certificates') {
      await askToTrust(ids);
      return;
    }
    if (action === 'cancel') {
      await app.dialog('batch/cancel', (m) => m.cancelSelected(rows, ids));
      return;
    }
    if (action === 'label') {
      await app.dialog('batch/edit', (m) => m.askToEdit(ids, rows.map((r) => r.name)));
      return;
    }
    if (action === 'retry' && await retryAndReview(app, rows)) return;
    const question = await questions[action](named ? rows[0].name : machines(ids.length), rows);
    const says = [!named && h('b', null, someOf(rows.map((r) => r.name))), question.says].flat();
    if (switching.includes(action)) {
      askAfterDryRun(action, ids, { ...question, says });
      return;
    }
    ask(action, {
      ...question, says,
      run: () => api.actOnMachines({ action, machines: ids, ...question.request?.() }),
      done: (answer) => showRefusals(answer.machines),
    });
  } catch (e) {
    show({ title: 'Action failed', narrow: true, cancel: 'Close', body: errorNote(e) });
  }
}

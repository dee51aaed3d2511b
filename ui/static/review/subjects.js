// @ts-check
// What a review can be about: selected machines, a waiting batch or task, or a pool. Each has its own API routes.

import { machines } from '../batch/actions.js';
import { rollFields } from '../batch/roll.js';
import { BatchSettings } from '../batch/settings.js';
import { api, call, Refused } from '../client/api.js';
import { EraseForm } from '../erase/form.js';
import { loadInstallers } from '../install/installers.js';
import { bytes } from '../lib/text.js';
import { inFormWords } from './form_words.js';
import { withFormFix } from './refused_settings.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {API.Review & {facts?: [string, unknown][], request?: object}} Review
 * @typedef {{place?: string, batch?: API.Batch, notice?: string}} Result place is the page that shows the progress, unless this one does
 * @typedef {{changed: () => void, failed: (error: unknown) => void}} Listeners
 * @typedef {object} Subject
 * @property {string} title
 * @property {'install'|'erase'|'pool'|'raid'} kind
 * @property {string} [button] its label, if the kind does not say it
 * @property {boolean} [isOneMachine]
 * @property {unknown[]} [form] the settings, if the review creates the tasks
 * @property {BatchSettings} [settings] the part of the form that an install has
 * @property {() => void} [opened] called once the form is on the screen
 * @property {() => string|false} [missing] what the form lacks
 * @property {() => import('./prepare.js').Install|undefined} [install] what the form asks for, if one command can do it
 * @property {() => Promise<Review>} load
 * @property {(approval: API.BatchApproval, review: Review, serials?: string) => Promise<Result>} approve
 * @property {() => Promise<unknown>} [reject]
 */

/** @param {API.Batch} batch @returns {Result} */
const batchResult = (batch) => ({ place: `#/b/${batch.id}`, batch });

/** @param {API.Task} task @returns {Result} */
const taskResult = (task) => ({ place: task.batch_id ? `#/b/${task.batch_id}` : `#/m/${task.machine_id}` });

/** @param {Review} review @param {string} text why it may be empty @returns {Review} */
const orElse = (review, text) => (review.machines.length ? review : { ...review, warnings: [text] });

/** An approval as the routes for one task take it. @param {API.BatchApproval} approval @param {string} [serials] */
const decisionOf = ({ plans, confirm, over_cap, allow_lockout }, serials) => ({
  plan_hash: plans[0].plan_hash, confirm_serial: serials, disks: confirm, over_cap, allow_lockout,
});

/**
 * @param {API.Store} store @param {string[]} ids @param {boolean} erases @param {Listeners} on
 * @param {{after?: string, updates?: boolean, from?: API.FormerSettings, profile?: string}} start as in the review's open
 * @returns {Promise<Subject>}
 */
export async function selection(store, ids, erases, on, { after, updates, from, profile }) {
  /** @type {API.Machine|undefined} */
  const machine = ids.length === 1 ? await api.machine(ids[0]) : undefined;
  const known = () => (machine ? ids : ids.filter((id) => store.machines.has(id)));
  const erase = erases ? new EraseForm(on.changed, machine) : undefined;
  const settings = erases ? undefined : await installSettings(store, known, machine, on, { after, updates, repair: from, profile });
  const corrected = settings?.known.corrects;
  /** @type {API.Review|undefined} */
  const earlier = corrected && (corrected.keeps_settings || !machine) ? await api.reviewBatch(corrected.id) : undefined;
  const roll = (machine && !earlier?.roll) || erases ? undefined : rollFields(on.changed, earlier?.roll);
  const verb = ids.every((id) => store.machines.get(id)?.installed) ? 'Reinstall' : 'Install';
  return {
    title: `${erases ? 'Erase' : verb} ${machine?.name ?? machines(ids.length)}`,
    kind: erases ? 'erase' : 'install', isOneMachine: Boolean(machine),
    form: [erase?.el, settings?.main, settings?.more, roll?.el], settings,
    opened: () => (store.batches.get(corrected?.id ?? '')?.failed_user_data || ids.some((id) => store.find(id)?.hasFailedUserData)) && settings?.showUserData(),
    missing: () => settings?.missing() || (erase?.complete === false && 'Select the disks to erase.'),
    install() {
      const all = known().flatMap((id) => machine ?? store.machines.get(id) ?? []);
      const request = settings?.request(), reinstall = Boolean(request?.own_settings);
      if (!request || roll?.read() || (reinstall && !all.every((m) => m.installed))) return undefined;
      return { ...request, reinstall, machines: all.map((m) => m.name) };
    },
    async load() {
      await settings?.refresh();
      await settings?.combineUserData();
      const request = settings?.request() ?? { settings: erase?.read() };
      /** @type {Review} */
      const review = await api.planBatch({ ...request, machines: known(), roll: roll?.read(), restart: true }).catch(throwInFormWords);
      settings?.form.network.preview(review.machines.find((row) => row.network_config)?.network_config);
      return { ...review, machines: review.machines.map(withFormFix), request };
    },
    approve: async (approval, { request, roll }) => batchResult(await api.createBatch({ ...request, ...approval, roll })),
  };
}

/**
 * @param {API.Store} store @param {() => string[]} ids @param {API.Machine|undefined} machine @param {Listeners} on
 * @param {API.FormStart} start
 */
async function installSettings(store, ids, machine, on, start) {
  const [known, { presets }, installers] = await Promise.all([api.installForm({ machines: ids(), start }), api.presets(), loadInstallers()]);
  return new BatchSettings(store, ids, { known, presets, installers, machine, isRepair: Boolean(start.repair) }, on);
}

/** A draft's hostnames depend on all of its machines, so it is planned again as a whole. @param {Review} review */
export function answersLoader({ request, machines: rows, roll }) {
  /** @type {API.Review|undefined} */
  let filledIn;
  /** @param {API.ReviewRow} row @returns {Promise<API.Answers>} */
  return async (row) => {
    if (!request) return call('GET', `/tasks/${encodeURIComponent(row.task_id ?? '')}/answers`);
    filledIn ??= await api.planBatch({ ...request, machines: rows.map((each) => each.machine_id), roll, restart: true, show_answers: true });
    return filledIn?.machines.find((each) => each.machine_id === row.machine_id)?.answers ?? { problem: 'the machine has changed' };
  };
}

/** @param {unknown} e @returns {never} */
function throwInFormWords(e) {
  if (e instanceof Refused) {
    e.message = inFormWords(e.message);
    e.fields = e.fields.map((fault) => ({ ...fault, message: inFormWords(fault.message) }));
  }
  throw e;
}

/** @param {API.Store} store @param {string} id @returns {Subject} */
export function waitingBatch(store, id) {
  const batch = store.batches.get(id);
  return {
    title: `Approve these ${batch?.erase ? 'erases' : 'installs'}?`,
    kind: batch?.erase ? 'erase' : 'install', isOneMachine: batch?.total === 1,
    load: async () => orElse(await api.reviewBatch(id), 'nothing in this batch is waiting for approval.'),
    approve: async (approval) => batchResult(await api.approveBatch(id, approval)),
    reject: () => api.rejectBatch(id),
  };
}

/** @param {API.Store} store @param {string} id @returns {Promise<Subject>} */
export async function waitingTask(store, id) {
  /** @type {API.Task} */
  let task = await api.task(id);
  if (task.batch_id && task.review_row?.any_contents?.required) return waitingBatch(store, task.batch_id); // only a batch has that option
  return {
    title: `Approve ${task.erase ? 'erasing' : 'the install of'} ${task.machine_name}?`,
    kind: task.erase ? 'erase' : 'install', isOneMachine: true,
    async load() {
      task = await api.task(id);
      if (task.review_row) return reviewOfTask(task, task.review_row, await api.machine(task.machine_id));
      const warnings = [`this task is not waiting for approval: ${task.phase_text}.`];
      return { image: task.image, machines: [], second: { after: -1, recent: 0 }, warnings };
    },
    async approve(approval, _, serials) {
      const { plans: [{ power }], shutdowns } = approval;
      return taskResult(await api.decide(id, { approved: true, ...decisionOf(approval, serials), power, shutdowns }));
    },
    reject: () => api.decide(id, { approved: false, plan_hash: task.plan_hash }),
  };
}

/** @param {API.Task} task @param {API.ReviewRow} row @param {API.Machine} machine @returns {Review} */
function reviewOfTask(task, row, machine) {
  const { settings, copies, storage_layout: layout } = task, image = task.plan?.image;
  const wait = copies?.wait || (copies?.problem && `The install will wait, because ${copies.problem}`);
  return {
    machines: [row], image: row.image ?? '', erase: task.erase, second: task.second ?? { after: -1, recent: 0 },
    settings: settings && [settings], repair_from: task.repair_from, image_waits: wait ? [wait] : [],
    storage_layouts: layout && [{ ...layout, machine_ids: [machine.id] }],
    facts: [
      ['Installer', task.profile],
      ['Image', !task.profile && image?.name && `${image.name}, ${bytes(image.size_bytes)}, ${image.digest.slice(0, 12)}`],
      ['Pairing code', machine.pairing_code && `${machine.pairing_code} (should match the machine’s console)`]],
  };
}

/** @param {string} name @returns {Subject} */
export function pool(name) {
  const path = `/pools/${encodeURIComponent(name)}`;
  return {
    title: `Approve the disks in pool ${name}?`, kind: 'pool',
    async load() {
      /** @type {API.Review} */
      const review = await call('GET', `${path}/review`);
      const rows = review.machines.map((row) => ({ ...row, inPool: true }));
      return orElse({ ...review, machines: rows }, 'all disks in this pool are approved.');
    },
    async approve({ plans, confirm, shutdowns, over_cap }) {
      /** @type {API.MachinePool} */
      const saved = await call('POST', `${path}/approve`, { plans, confirm, shutdowns, over_cap });
      const waits = saved.machines.some((m) => m.unapproved && plans.some((plan) => plan.machine_id === m.id));
      return { place: '#/pools', notice: waits ? 'A second admin must also approve the disks in this pool.' : '' };
    },
  };
}

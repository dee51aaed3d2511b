// The subject of a review that creates or deletes RAID volumes.

import { machines } from '../batch/actions.js';
import { call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { mayHaveRedfish } from '../list/row.js';

/** @import * as API from '../types.js' */
/** @import { Listeners, Subject } from './subjects.js' */
/** @typedef {Pick<API.RAIDRequest, 'action'|'level'|'drives'|'volume'>} Spec */

const levels = ['0', '1', '5', '6', '10', '50', '60'];

/** @param {() => void} oninput */
function volumeForm(oninput) {
  const level = h('select', { oninput }, options(levels.map((each) => [each, `RAID ${each}`])));
  level.value = '1';
  const drives = textInput({ oninput, value: 'count=2 smallest' });
  const hint = 'Serial numbers separated by commas, or a rule such as count=2 ssd, hdd >4TB or controller=ID nvme.';
  return {
    fields: [field('level', 'RAID level', level), field('drives', 'Drives', drives, hint)],
    read: () => ({ level: level.value, drives: drives.value.trim() }),
  };
}

/**
 * @param {API.Store} store @param {string[]} ids @param {Spec} spec a new volume without drives gets a form
 * @param {Listeners} on @returns {Subject}
 */
export function raidChange(store, ids, spec, on) {
  const isNew = spec.action === 'create', isOneMachine = ids.length === 1;
  const form = isNew && !spec.drives ? volumeForm(on.changed) : undefined;
  const which = (isOneMachine && store.machines.get(ids[0])?.name) || machines(ids.length);
  const button = `${isNew ? 'Create' : 'Delete'} ${isOneMachine ? 'volume' : 'volumes'}`;
  return {
    title: `${button} on ${which}`, kind: 'raid', button, isOneMachine, form: form?.fields,
    missing: () => form?.read().drives === '' && 'Enter the drives.',
    async load() {
      const request = { ...spec, ...form?.read() };
      /** @type {API.Review} */
      const review = await call('POST', '/raid-changes/plan', { ...request, machines: ids, restart: true });
      // Machines are grouped and titled by their image.
      const rows = review.machines.map((row) => ({ ...row, image: row.raid?.text }));
      return { ...review, machines: rows, request, facts: [['Change', isOneMachine && sentence(rows[0]?.image ?? '')]] };
    },
    async approve(approval, { request }) {
      /** @type {API.RAIDJobs} */
      const jobs = await call('POST', '/raid-changes', { ...request, ...approval });
      const waits = jobs.machines.some((m) => m.bmc_job?.stage === 'approving');
      const how = isOneMachine ? 'with Review… on this machine’s page' : 'by making the same change for the same machines';
      return { notice: waits ? `Nothing changes until a second admin approves it ${how}.` : '' };
    },
  };
}

/**
 * Leads from an install that has found no suitable disk to a new volume.
 * @param {import('../main.js').App} app @param {string[]} refused @param {(what: {machines: string[], raid: Spec}) => void} review
 */
export function volumeOffer(app, refused, review) {
  const ids = refused.filter((id) => {
    const machine = app.store.machines.get(id);
    return mayHaveRedfish(machine) && !machine?.summary.disk_count;
  });
  const onclick = () => review({ machines: ids, raid: { action: 'create' } });
  return ids.length > 0 && !app.why('admin') && h('p.review-repair', null,
    h('button.small', { type: 'button', data: { do: 'create-volume' }, onclick }, 'Create volume…'),
    h('span.soft', null, 'Drives behind a RAID controller need a volume first.'));
}

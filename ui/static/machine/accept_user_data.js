// @ts-check
// Accepts the failed user data of one machine or many.

import { machines, showRefusals, someOf } from '../batch/actions.js';
import { call, Refused } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { openWith } from '../lib/sheet.js';

/** @import * as API from '../types.js' */

/** The list does not say which install has failed, so the machines are loaded first. @param {string[]} ids */
export function acceptSelected(ids) {
  return openWith([loadFailed(new Set(ids))], ([failed]) => askToAccept(failed));
}

/** @param {Set<string>} ids */
async function loadFailed(ids) {
  /** @type {API.Machine[]} */
  const failed = [];
  let cursor = '';
  do {
    /** @type {API.MachineList} */
    const page = await call('GET', `/machines?${new URLSearchParams({ select: 'needs:attention', cursor })}`);
    failed.push(...page.machines.filter((m) => ids.has(m.id) && m.problems?.some(({ kind }) => kind === 'user_data')));
    cursor = page.next_cursor ?? '';
  } while (cursor);
  if (!failed.length) throw new Refused(0, { detail: 'None of the selected machines has failed user data.' });
  return failed.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

/** The node refuses a machine that was reinstalled after it was loaded. @param {API.Machine[]} failed */
export function askToAccept(failed) {
  const isOne = failed.length === 1;
  ask('accept-user-data', {
    title: `Accept the failed user data of ${isOne ? failed[0].name : machines(failed.length)}?`, button: 'Accept',
    says: [!isOne && h('b', null, someOf(failed.map((m) => m.name))),
      'The failure will no longer need attention. If it stopped a rollout, you can then resume the rollout.'],
    async run() {
      const outcomes = [];
      for (const { id, name, installed } of failed) {
        const request = call('POST', `/machines/${encodeURIComponent(id)}/accept-user-data`, { task_id: installed?.task_id });
        outcomes.push({ name, problem: await request.then(() => '', (/** @type {Error} */ e) => e.message) });
      }
      return outcomes;
    },
    done: showRefusals,
  });
}

// A few machines at a time: the fields of the review, and the actions of the batch.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { duration } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {() => void} changed @param {API.Roll} [former] the rollout to start from */
export function rollFields(changed, former) {
  const atATime = textInput({ inputMode: 'numeric', placeholder: 'all', value: former?.at_a_time ?? '' });
  const ready = textInput({ maxLength: 500, value: former?.ready ?? '' }), drain = textInput({ maxLength: 64, value: former?.drain ?? '' });
  const timeout = h('select', null, options([['0', '15 minutes'], ['1800', '30 minutes'], ['3600', '1 hour'], ['14400', '4 hours'], ['86400', '24 hours']]));
  const onError = h('select', null, options([['', 'Pause the rollout'], ['ignore', 'Continue']]));
  const seconds = former?.user_data_timeout_seconds ?? 0;
  if (![...timeout.options].some(({ value }) => value === String(seconds))) timeout.append(...options([[String(seconds), duration(seconds * 1000)]]));
  timeout.value = String(seconds);
  onError.value = former?.ignore_user_data_errors ? 'ignore' : '';
  const further = [field('roll.ready', 'Readiness check', ready, 'Wait for a port on each machine, or for a URL such as http://{address}:8080/healthz.'),
    field('roll.drain', 'Drain webhook', drain, 'Called before each machine is shut down.'),
    field('roll.user_data_timeout_seconds', 'User data timeout', timeout),
    field('roll.ignore_user_data_errors', 'If user data fails or times out', onError)];
  const fold = () => further.forEach((el) => { el.hidden = !atATime.value; });
  fold();
  return {
    el: h('div.review-settings', { oninput: () => { fold(); changed(); } }, field('roll.at_a_time', 'Machines at a time', atATime), further),
    // What is no number goes as 0, which the node refuses. It must never mean all at once.
    read: () => (atATime.value ? {
      at_a_time: Number(atATime.value) || 0, ready: ready.value.trim(), drain: drain.value.trim(), patience_seconds: former?.patience_seconds,
      user_data_timeout_seconds: Number(timeout.value) || undefined, ignore_user_data_errors: Boolean(onError.value) || undefined,
    } : undefined),
  };
}

const steps = [
  { act: 'pause', label: 'Pause', says: 'No more machines will be shut down. Installs in progress will complete.' },
  { act: 'resume', label: 'Resume', says: 'The remaining machines will be shut down and installed as approved.' },
  { act: 'skip', label: 'Skip and continue', says: 'Machines that block the rollout are skipped, even if they are down. The next machines will then be shut down.' },
];

const override = {
  act: 'skip', label: 'Continue with failed user data',
  says: 'The remaining machines will be erased and get the user data that has failed. Machines that block the rollout are skipped.',
};

/** @param {API.RollState} [roll] */
export const isStoppedByUserData = (roll) => ['user_data_failed', 'user_data_unaccepted'].includes(roll?.cause ?? '');

/** @param {API.Batch} batch @param {string} why @returns {import('./batch.js').Step[]} */
export function rollSteps({ id, actions, roll, failed_user_data: failedUserData }, why) {
  const offered = steps.filter(({ act }) => actions.includes(act) && (act !== 'resume' || roll?.resumable));
  return offered.map((step) => (step.act === 'skip' && isStoppedByUserData(roll) ? override : step)).map(({ act, label, says }) => ({
    isAdvised: act === 'pause' || (act === 'resume' && !(roll?.failure && failedUserData)),
    act, why, label: `${label}…`, hint: says, run: () => ask(act, { title: `${label}?`, button: label, says, run: () => call('POST', `/batches/${id}/${act}`) }),
  }));
}

const approveAgain = 'Review and approve the remaining machines.';

/** The next step for each cause of a stop. @type {Record<string, string>} */
const stopAdvice = {
  protected: 'Unprotect the machine and approve it again, or skip it.',
  out_of_service: 'Return the machine to service and approve it again, or skip it.',
  unapproved: approveAgain,
  image_replaced: approveAgain,
  needs_second: 'Another admin must review and approve the batch.',
  off: 'Power on the machine and resume the rollout, or skip it.',
  user_data_failed: 'If the user data is wrong, cancel the rollout, then reinstall with corrected user data. Otherwise, fix the machine and accept it on its page.',
  user_data_unaccepted: 'Cancel the rollout, then reinstall the remaining machines with corrected user data.',
  other_task: 'Wait until that task and its first boot have finished, then resume the rollout.',
  user_data_running: 'Wait for the user data to finish, then resume the rollout.',
};

/** Why a rollout has stopped, and how to continue it. @param {API.RollState} roll @param {HTMLElement[]} buttons */
export function rollAdvice({ failure, cause = '', machine_id: id }, buttons) {
  const retry = ['failed', 'not_started', 'not_shut_down'].includes(cause) ? ', retry the machine' : '';
  return h('div.note.bad.batch-stop', null, h('h2', null, 'Rollout stopped'), h('p', null, `${failure}.`),
    h('p', null, h('b', null, 'What to do: '), stopAdvice[cause] ?? `Fix the cause${retry} and resume the rollout, or skip the machine.`),
    h('div.actions', null, h('a.button.small', { href: `#/m/${id}` }, 'Open machine'), buttons));
}

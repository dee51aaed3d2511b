// A few machines at a time: the fields of the review, and the actions of the batch.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';

/** @param {() => void} changed */
export function rollFields(changed) {
  const atATime = textInput({ inputMode: 'numeric', placeholder: 'all' });
  const ready = textInput({ maxLength: 500 }), drain = textInput({ maxLength: 64 });
  const timeout = h('select', null, options([['0', '15 minutes'], ['1800', '30 minutes'], ['3600', '1 hour'], ['14400', '4 hours'], ['86400', '24 hours']]));
  const onError = h('select', null, options([['', 'Pause the rollout'], ['ignore', 'Continue']]));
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
      at_a_time: Number(atATime.value) || 0, ready: ready.value.trim(), drain: drain.value.trim(),
      user_data_timeout_seconds: Number(timeout.value) || undefined, ignore_user_data_errors: Boolean(onError.value) || undefined,
    } : undefined),
  };
}

const steps = [
  { act: 'pause', label: 'Pause', says: 'No more machines will be shut down. Installs in progress will complete.' },
  { act: 'resume', label: 'Resume', says: 'The remaining machines will be shut down and installed as approved.' },
  { act: 'skip', label: 'Skip and continue', says: 'Machines that block the rollout are skipped, even if they are down. The next machines will then be shut down.' },
];

/** @param {{id: string, actions: string[]}} batch @param {string} why @returns {import('../lib/menu.js').Item[]} */
export function rollSteps({ id, actions }, why) {
  return steps.filter(({ act }) => actions.includes(act)).map(({ act, label, says }) => ({
    act, why, label: `${label}…`, hint: says, run: () => ask(act, { title: `${label}?`, button: label, says, run: () => call('POST', `/batches/${id}/${act}`) }),
  }));
}

/**
 * Why a rollout has stopped, and how to continue it.
 * @param {{failure?: string, cause?: string, fix_command?: string, skip_command?: string}} [roll]
 */
export function rollAdvice(roll) {
  if (!roll?.failure) return null;
  return h('div.note.bad.batch-stop', null, h('h2', null, 'Rollout stopped'), h('p', null, roll.failure),
    roll.cause === 'user_data_failed' && h('p', null, 'If the user data is wrong, cancel the batch. Otherwise, fix the machine and accept it on its page.'),
    h('details', null, h('summary', null, 'How to continue'),
      h('p', null, 'Fix the cause and choose Resume, or choose More > Skip and continue. On the command line:'),
      roll.fix_command && h('p', null, 'To continue: ', h('code', null, roll.fix_command)),
      h('p', null, 'To skip: ', h('code', null, roll.skip_command))));
}

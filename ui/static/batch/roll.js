// A few machines at a time: the fields of the review, and the actions of the batch.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';

/** @param {() => void} changed */
export function rollFields(changed) {
  const atATime = textInput({ inputMode: 'numeric', placeholder: 'all' });
  const ready = textInput({ maxLength: 500 }), drain = textInput({ maxLength: 64 });
  const further = [field('roll.ready', 'Then wait for', ready, 'A port of each machine, or a URL such as http://{address}:8080/healthz.'),
    field('roll.drain', 'Drain with webhook', drain, 'It is asked before each shutdown.')];
  const fold = () => further.forEach((el) => { el.hidden = !atATime.value; });
  fold();
  return {
    el: h('div.review-settings', { oninput: () => { fold(); changed(); } }, field('roll.at_a_time', 'Machines at a time', atATime), further),
    // What is no number goes as 0, which the node refuses. It must never mean all at once.
    read: () => (atATime.value ? { at_a_time: Number(atATime.value) || 0, ready: ready.value.trim(), drain: drain.value.trim() } : undefined),
  };
}

const steps = [
  { act: 'pause', label: 'Pause', says: 'No further machine is shut down. Those that are down are finished.' },
  { act: 'resume', label: 'Resume', says: 'The next machines are shut down and installed, as approved.' },
  { act: 'skip', label: 'Skip and continue', says: 'The machines that block the rollout are left as they are, even if they are down. The next machines are shut down.' },
];

/** @param {{id: string, actions: string[]}} batch @param {string} why @returns {import('../lib/menu.js').Item[]} */
export function rollSteps({ id, actions }, why) {
  return steps.filter(({ act }) => actions.includes(act)).map(({ act, label, says }) => ({
    act, why, label: `${label}…`, hint: says, run: () => ask(act, { title: `${label}?`, button: label, says, run: () => call('POST', `/batches/${id}/${act}`) }),
  }));
}

/**
 * The commands that continue a stopped rollout.
 * @param {{failure?: string, fix_command?: string, skip_command?: string}} [roll]
 */
export function rollAdvice(roll) {
  if (!roll?.failure) return null;
  const fix = roll.fix_command ? ['To continue: ', h('code', null, roll.fix_command)] : 'Fix that machine, then resume.';
  return h('p.note', null, fix, h('br'), 'To continue without it: ', h('code', null, roll.skip_command));
}

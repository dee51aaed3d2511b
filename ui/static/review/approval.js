// What dialogs say about second approvers and other people's tasks.

import { dismiss } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** Tells in advance that it takes two people, and lets an admin lift the cap instead. */
export class SecondPerson {
  askedToLift = false;

  /** @param {() => number} now @param {() => void} onlift must move the focus, because the button disappears */
  constructor(now, onlift) {
    this.now = now;
    this.onlift = onlift;
  }

  /** @param {API.Second} [second] */
  isLifted(second) { return this.askedToLift && Boolean(second?.may_lift); }

  /** Why this user's approval would be refused, or "". @param {API.Second} [second] */
  refusal(second) { return this.isLifted(second) ? '' : second?.refusal ?? ''; }

  /** @param {API.Second} [second] */
  note(second) {
    if (second?.after !== 0) return null;
    const lift = () => {
      this.askedToLift = true;
      this.onlift();
    };
    const isSecond = second.first && !second.refusal;
    return h('div.note.second', null, h('p', null, this.#says(second)), second.may_lift && !isSecond && !this.askedToLift
      && h('button.small', { type: 'button', data: { do: 'over-cap' }, onclick: lift }, 'Override the cap for this approval only'));
  }

  /** The node's reason is not shown, because its number includes machines that are not selected. @param {API.Second} second */
  #says(second) {
    const { first, refusal, until } = second;
    if (this.isLifted(second)) return [h('b', null, 'The approval cap is overridden for this approval only.'), ' The policy is unchanged.'];
    if (first) return [h('b', null, `${first} approved this.`), ' ', refusal ? notYours(refusal) : 'Nothing is erased until you give the second approval.'];
    if (refusal) return [h('b', null, 'You cannot approve this:'), ` ${refusal}.`];
    const leave = (/** @type {any} */ e) => {
      const dialog = e.target.closest('dialog');
      dismiss(dialog);
      if (dialog.open) e.preventDefault();
    };
    return [h('b', null, 'Two approvals are required.'), (second.may_lift || until) && ' This approval exceeds the policy’s cap.',
      ' An admin can give the second approval or ', h('a', { href: '#/settings/policy', onclick: leave }, 'change the policy'), '.',
      until && ` After ${stamp(until, this.now())}, only one approval is required.`];
  }
}

/** @param {string} refusal the node's reason */
export const notYours = (refusal) => `You cannot give the second approval: ${refusal}.`;

/** Says that a machine has an open task, and whose it is, or returns "". @param {API.Store} store @param {string} [machineID] */
export function takenText(store, machineID) {
  const t = store.tasks.get(store.machines.get(machineID ?? '')?.task_id ?? '');
  if (!t?.actions?.includes('cancel')) return '';
  if (t.erase) return t.approval?.by ? `${t.approval.by} is already erasing this machine.` : 'This machine already has an erase task.';
  return t.approval?.by ? `${t.approval.by} is already installing ${t.image} on this machine.` : `This machine already has a task to install ${t.image}.`;
}

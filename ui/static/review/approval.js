// The parts that the install and boot dialogs share: what a person is told and asked before a disk is erased.

import { contentsOf } from './contents.js';
import { erasedDisks } from './disks.js';
import { sentence } from '../erase/words.js';
import { h, keep } from '../lib/html.js';
import { diskID, diskIDKind, stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** The field for the end of a disk's serial, which a disk with data on it asks for. */
export class Proof {
  /** @param {string} purpose begins the label @param {() => void} oninput @param {() => void} onenter */
  constructor(purpose, oninput, onenter) {
    this.purpose = purpose;
    /** @type {string[]} */ this.serials = [];
    this.kind = '';
    this.input = h('input', { type: 'text', autocomplete: 'off', spellcheck: false, id: 'proof', oninput, aria: { describedby: 'proof-hint' },
      onkeydown: (/** @type {KeyboardEvent} */ e) => { if (e.key === 'Enter' && !e.isComposing) onenter(); } });
    this.label = h('label', { htmlFor: 'proof' });
    this.hint = h('span.hint', { id: 'proof-hint' });
    this.element = h('div.field', { hidden: true }, this.label, this.input, this.hint);
  }

  /** Shows the field if the node wants it for this plan. @param {import('./contents.js').Described & {plan: API.Plan, confirm?: string}|null} offer */
  ask(offer) {
    this.serials = [];
    this.element.hidden = !offer?.confirm;
    if (!offer?.confirm) return;
    const erased = erasedDisks(offer.plan);
    this.serials = erased.length > 1 ? offer.confirm.split(',') : [offer.confirm];
    const disks = this.serials.map((serial) => erased.find((d) => diskID(d) === serial) ?? erased[0]);
    this.kind = diskIDKind(disks[0]);
    const which = disks.length > 1 ? `each ${this.kind}, separated by commas` : `its ${this.kind}`;
    // Of a plan that empties disks, one stands for all. In one with storage, the others may be blank.
    const label = (offer.plan.erasure || offer.plan.storage) && erased.length > 1 && disks.length === 1
      ? `To erase the ${erased.length} disks, type the last 4 characters of this disk’s ${this.kind}` : `${offer.plan.storage && erased.length > 1 ? `To erase the ${erased.length} disks` : this.purpose}, type the last 4 characters of ${which}`;
    keep(this.label, label, () => label);
    keep(this.hint, disks, () => disks.map((d, i) => h('div', null, `Disk contents: ${contentsOf(offer, d).text}. ${sentence(diskIDKind(d))}: ${this.serials[i]}`)));
  }

  /** @returns {string|undefined} */
  get typed() { return this.serials.length ? this.input.value.trim().replace(/\s*,\s*/g, ',') : undefined; }

  /** What is still to be typed, as a sentence, or "". */
  get missing() {
    const wanted = this.serials.map((serial) => serial.slice(-4)).join(',').toLowerCase();
    return !wanted || this.typed?.toLowerCase() === wanted ? '' : `Type the last 4 characters of the ${this.kind} first.`;
  }
}

/** @param {string[]} changed how the plan differs from the one that was read */
export function changedNote(changed) {
  return changed.length > 0 && h('div.note', { role: 'alert' },
    h('p', null, 'The plan changed, so nothing was started. Review the changes:'), h('ul', null, changed.map((c) => h('li', null, c))));
}

/** Tells in advance that it takes two people, and lets an admin lift the cap instead. */
export class SecondPerson {
  askedToLift = false;

  /** @param {() => number} now @param {() => void} onlift */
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
    if (this.isLifted(second)) {
      return h('div.note.second', { tabIndex: -1 }, h('p', null, h('b', null, 'The approval cap is overridden for this approval only.'), ' The policy is unchanged.'));
    }
    const lead = second.first ? `${second.first} approved this.` : 'Two approvals are required.';
    const isSecond = second.first && !second.refusal;
    return h('div.note.second', null, h('p', null, h('b', null, lead)),
      h('p', null, second.refusal ? notYours(second.refusal) : policyText(second.reason ?? ''), capEnds(second.until, this.now())),
      second.may_lift && !isSecond && h('p', null,
        h('button.small', { type: 'button', data: { do: 'over-cap' }, onclick: () => this.#lift() }, 'Override the cap for this approval only')));
  }

  /** The focus goes to the note and not to the main button, so that a second Enter erases nothing. */
  #lift() {
    this.askedToLift = true;
    this.onlift();
    /** @type {HTMLElement|null} */ (document.querySelector('dialog[open] .second'))?.focus();
  }
}

/** @param {string|undefined} until @param {number} now */
export const capEnds = (until, now) => until && ` After ${stamp(until, now)}, only one approval is required.`;

/** @param {string} refusal the node's reason */
export const notYours = (refusal) => `You cannot give the second approval: ${refusal}.`;

/** Why it takes two people, with a link in place of the command that changes the policy. @param {string} reason */
export function policyText(reason) {
  const leave = (/** @type {any} */ e) => e.target.closest('dialog')?.close();
  return [`${sentence(reason)}.`, ' An admin can ', h('a', { href: '#/settings/policy', onclick: leave }, 'change the policy'), '.'];
}

/** Says that a machine has an open task, and whose it is, or returns "". @param {API.Store} store @param {string} [machineID] */
export function takenText(store, machineID) {
  const t = store.tasks.get(store.machines.get(machineID ?? '')?.task_id ?? '');
  if (!t?.actions?.includes('cancel')) return '';
  if (t.erase) return t.approval?.by ? `${t.approval.by} is already erasing this machine.` : 'This machine already has an erase task.';
  return t.approval?.by ? `${t.approval.by} is already installing ${t.image} on this machine.` : `This machine already has a task to install ${t.image}.`;
}

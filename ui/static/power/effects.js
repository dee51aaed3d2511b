// @ts-check
// The dialog of an action that may switch machines. It names those that are shut down, erased or
// left out, and the request carries what it showed, so that the node refuses anything more.

import { errorNote, show } from '../lib/dialogs.js';
import { textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {{shown: Record<string, API.Effect>, shutdowns: number, cancel_install?: boolean}} Consent
 * @typedef {object} Question
 * @property {string} title
 * @property {string} button
 * @property {any} [says]
 * @property {any[]} [body] Choices; a change of one asks for a new preview.
 * @property {boolean} [danger]
 * @property {boolean} [mayCancelInstall]
 * @property {() => Promise<API.Outcomes>} preview
 * @property {(consent: Consent) => Promise<any>} run
 * @property {(answer: any) => void} [done]
 */

const powerWords = { restart: 'Will be rebooted', power_off: 'Will be shut down', power_on: 'Will be powered on' };

/** @param {string} action @param {Question} question */
export function askWithEffects(action, question) {
  if (!document.querySelector('dialog[open]')) new EffectsDialog(action, question);
}

class EffectsDialog {
  /** Absent while the node is asked. @type {API.Outcomes|undefined} */ preview;
  looks = 0;
  busy = false;

  /** @param {string} action @param {Question} question */
  constructor(action, question) {
    this.question = question;
    this.effects = h('div.effects', { aria: { live: 'polite' } });
    this.wrong = h('div');
    this.typed = textInput({ id: 'shutdowns', data: { transient: '' }, inputMode: 'numeric', oninput: () => this.paintButtons() });
    this.prompt = h('label', { htmlFor: 'shutdowns' });
    this.count = h('div.field', { hidden: true }, this.prompt, this.typed);
    this.instead = h('button', { type: 'button', hidden: true, data: { do: 'cancel-install' }, onclick: () => this.send(true) });
    this.go = h('button.primary', { type: 'submit', data: { confirm: action } }, question.button);
    const says = [question.says].flat().filter(Boolean).map((sentence) => h('p', null, sentence));
    this.dialog = show({ title: question.title, narrow: true, cancel: 'Go back', body: [says, question.body, this.effects, this.count, this.wrong], buttons: [this.instead, this.go] });
    this.dialog.addEventListener('submit', () => this.send(false));
    this.dialog.addEventListener('change', (e) => {
      if (e.target !== this.typed) this.look();
    });
    this.look().then(() => this.focus());
  }

  get shutdowns() { return this.preview?.shutdowns ?? 0; }

  /** The machines that the action applies to. */
  get included() { return this.preview?.machines.filter((o) => o.effect && !o.problem) ?? []; }

  get erases() { return this.included.some((o) => o.effect?.install); }

  /** A stray Enter must not erase a disk, so the focus then stays on the button that closes. */
  focus() {
    if (this.shutdowns > 1) this.typed.focus();
    else if (this.erases) this.dialog.querySelector('button')?.focus();
    else (this.dialog.querySelector('select') ?? this.go).focus();
  }

  async look() {
    const look = ++this.looks;
    this.preview = undefined;
    this.paintButtons();
    try {
      const preview = await this.question.preview();
      if (look !== this.looks) return;
      this.preview = preview;
    } catch (e) {
      if (look !== this.looks) return;
      this.wrong.replaceChildren(errorNote(e));
    }
    this.paint();
  }

  paint() {
    const { included, shutdowns, erases, question } = this;
    const leftOut = this.preview?.machines.filter((o) => !o.effect || o.problem) ?? [];
    this.effects.replaceChildren(...[installNote(included), ...warningNotes(included), ...powerLines(included), protectedNote(included), unverifiedNote(included), leftOutNote(leftOut)].filter(Boolean));
    this.count.hidden = shutdowns < 2;
    this.prompt.replaceChildren('Type ', h('b', null, shutdowns), ` to shut down ${plural(shutdowns, 'machine', 'machines')}`);
    this.instead.hidden = !erases || !question.mayCancelInstall;
    this.instead.textContent = `Cancel the ${approvedWork(included)} and ${question.button.toLowerCase()}`;
    this.go.textContent = erases ? `${question.button} and ${approvedWork(included)}` : question.button;
    this.go.className = question.danger || erases || shutdowns > 0 ? 'danger' : 'primary';
    this.paintButtons();
  }

  paintButtons() {
    const counted = this.shutdowns < 2 || this.typed.value.trim() === String(this.shutdowns);
    this.go.disabled = this.busy || !this.included.length || !counted;
    this.instead.disabled = this.go.disabled;
  }

  /** @param {boolean} cancelInstall */
  async send(cancelInstall) {
    if (this.go.disabled) return;
    const shown = Object.fromEntries(this.included.map((o) => [o.machine_id, o.effect ?? { power: 'none' }]));
    this.busy = true;
    this.paintButtons();
    try {
      const answer = await this.question.run({ shown, shutdowns: this.shutdowns, cancel_install: cancelInstall || undefined });
      this.dialog.close();
      this.question.done?.(answer);
    } catch (e) {
      this.busy = false;
      this.typed.value = '';
      this.wrong.replaceChildren(errorNote(e));
      await this.look();
    }
  }
}

/** What a start carries out: "install", "erase", or both. @param {API.Outcome[]} outcomes */
function approvedWork(outcomes) {
  const approved = outcomes.flatMap((o) => o.effect?.install ?? []);
  return [...new Set(approved.map((a) => (a.erase ? 'erase' : 'install')))].sort().join(' or ');
}

/** @param {API.Outcome[]} outcomes */
function installNote(outcomes) {
  const waiting = outcomes.filter((o) => o.effect?.install);
  if (!waiting.length) return null;
  const disks = (/** @type {API.Outcome} */ o) => o.effect?.install?.disks.join(', ');
  if (outcomes.length === 1) return h('p.note.bad', null, h('b', null, `An approved ${approvedWork(waiting)} is pending. This will erase ${disks(waiting[0])}.`));
  return h('div.note.bad', null, h('p', null, h('b', null, `An approved ${approvedWork(waiting)} is pending on ${plural(waiting.length, 'machine', 'machines')}:`)),
    h('ul', null, waiting.map((o) => h('li', null, `${o.name}: will erase ${disks(o)}`))));
}

/** Each warning once. @param {API.Outcome[]} outcomes */
function warningNotes(outcomes) {
  const warnings = new Set(outcomes.flatMap((o) => (o.effect && o.warnings) || []));
  return [...warnings].map((warning) => h('p.note.bad', null, `Warning: ${warning}.`));
}

/** @param {API.Outcome[]} outcomes */
function powerLines(outcomes) {
  return Object.entries(powerWords).map(([power, words]) => {
    const names = outcomes.filter((o) => o.effect?.power === power).map((o) => o.name);
    return names.length > 0 && h('p', { data: { power } }, h('b', null, `${words}: `), names.join(', '));
  });
}

/** @param {API.Outcome[]} outcomes */
function protectedNote(outcomes) {
  const names = outcomes.filter((o) => o.effect?.protected).map((o) => o.name);
  return names.length > 0 && h('p.note.protected', null, h('b', null, 'Protected: '), `${names.join(', ')}. Protection does not block this action.`);
}

/** @param {API.Outcome[]} outcomes */
function unverifiedNote(outcomes) {
  const doubtful = outcomes.filter((o) => o.effect?.unverified);
  return doubtful.length > 0 && h('div.note.bad.unverified', null, h('p', null, h('b', null, 'This could shut down the wrong machine:')),
    h('ul', null, doubtful.map((o) => h('li', null, `${o.name}: ${o.effect?.unverified}`))));
}

/** @param {API.Outcome[]} outcomes */
function leftOutNote(outcomes) {
  return outcomes.length > 0 && h('div.note.left-out', null, h('p', null, h('b', null, 'Skipped:')),
    h('ul', null, outcomes.map((o) => h('li', null, `${o.name}: ${o.left_out || o.problem || o.warnings?.[0] || 'no action needed'}`))));
}

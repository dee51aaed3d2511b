// @ts-check
// The one field that confirms a review. It is in the dialog's footer, so that it is always in view.

import { textInput } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { serialsToType } from './plans.js';

export class Confirmation {
  /** What must be typed, in lower case, or "". */
  #wanted = '';
  /** The serial numbers that it asks for, in lower case. Each may also be typed in full. @type {string[]} */
  #serials = [];
  label = h('label');
  #wrong = h('span.wrong', { id: 'w-confirmation', aria: { live: 'polite' } });

  /** @param {() => void} oninput @param {() => void} onenter */
  constructor(oninput, onenter) {
    // The dialog has no submit button, because Enter in a setting or on a checkbox must not erase anything.
    const onkeydown = (/** @type {KeyboardEvent} */ e) => {
      if (e.key !== 'Enter' || e.isComposing) return;
      e.preventDefault();
      this.#judge();
      onenter();
    };
    this.input = textInput({ oninput, onkeydown, hidden: true, aria: { describedby: 'w-confirmation' } });
    this.input.addEventListener('input', () => this.#judge(this.#mayBeUnfinished));
    this.el = h('div.review-count', { data: { transient: '' } }, h('div', null, this.label, this.#wrong), this.input);
  }

  /** Shows a sentence in place of the field. @param {string} text */
  say(text) { this.#ask('count', '', text, () => text); }

  /** @param {number} count @param {string} purpose such as "erase 3 disks" @param {string} [danger] follows it, in red */
  askForCount(count, purpose, danger) {
    this.#ask('count', String(count), [purpose, danger], () => ['Type ', h('b', null, count), ending(purpose, danger)]);
  }

  /**
   * @param {import('./plans.js').Row} row @param {string} purpose @param {string} [danger]
   * @returns {boolean} false if the machine loses nothing, so that there is no serial number to ask for
   */
  askForSerials(row, purpose, danger) {
    const { serials, kind } = serialsToType(row), several = serials.length > 1;
    if (!serials.length) return false;
    this.#ask('proof', serials.map((serial) => serial.slice(-4)).join(','), [serials, purpose, danger], () => [
      `Type the last 4 characters of ${several ? `each ${kind} (` : `${kind} `}`, h('b.mono', null, serials.join(', ')),
      several && '), separated by commas,', ending(purpose, danger)]);
    this.#serials = serials.map((serial) => serial.toLowerCase());
    return true;
  }

  /** @param {'count'|'proof'} id @param {string} wanted @param {unknown} shown @param {() => unknown} prompt */
  #ask(id, wanted, shown, prompt) {
    if (this.#wanted !== wanted.toLowerCase()) this.#judge(true);
    this.#wanted = wanted.toLowerCase();
    this.#serials = [];
    Object.assign(this.input, { id, hidden: !wanted, inputMode: id === 'count' ? 'numeric' : 'text' });
    this.input.style.setProperty('--length', `${wanted.length}ch`);
    this.label.htmlFor = id;
    keep(this.label, [wanted, shown], prompt);
  }

  get #typed() { return this.input.value.trim().replace(/\s*,\s*/g, ','); }

  get #answers() { return this.#serials.length ? [this.#wanted, this.#serials.join()] : [this.#wanted]; }

  get isGiven() { return !this.#wanted || this.#answers.includes(this.#typed.toLowerCase()); }

  get #mayBeUnfinished() { return this.#answers.some((answer) => answer.startsWith(this.#typed.toLowerCase())); }

  /** Says so if the typed text is wrong. */
  #judge(isTooEarly = false) {
    const isWrong = !isTooEarly && this.#typed !== '' && !this.isGiven;
    this.input.setAttribute('aria-invalid', String(isWrong));
    this.#wrong.textContent = isWrong ? `That does not match. Type ${this.#wanted.toUpperCase()}.` : '';
  }

  /** As the API's confirm_serial takes them. */
  get serials() { return this.input.id === 'proof' ? this.#typed : undefined; }

  clear() {
    this.input.value = '';
    this.#judge();
  }
}

/** @param {string} purpose @param {string} [danger] */
const ending = (purpose, danger) => [` to ${purpose}`, danger && h('b.data-loss', null, danger)];

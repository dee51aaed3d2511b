// The policy's form. What another admin saves meanwhile appears in it, and is replaced only after a question.

import { api, call, Refused } from '../client/api.js';
import { ask, errorNote } from '../lib/dialogs.js';
import { options } from '../lib/fields.js';
import { follow } from '../client/follow.js';
import { h, keep } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { stamp } from '../lib/text.js';
import { approvalFields, historyFields, inWords, powerFields, weakens } from './policy_fields.js';
import { isAbout } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export const open = (root, app) => new PolicyForm(root, app);

/** One field, with what is stored and what the user has made of it. */
class Setting {
  /** @type {string|number|undefined} */ stored;
  /** What was stored when the user began to change it. @type {string|number|undefined} */ base;
  /** Who has changed it since. */ rival = '';

  /** @param {import('./policy_fields.js').Field} field */
  constructor(field) {
    this.field = field;
    const id = `p-${field.name}`, aria = { describedby: `${id}-says` };
    this.input = field.choices ? h('select', { id, aria }, options(Object.entries(field.choices)))
      : h('input', { id, aria, type: 'number', required: true, min: field.range?.[0], max: field.range?.[1] });
    this.note = h('div', { aria: { live: 'polite' } });
    this.el = h('div.setting', null,
      h('div', null, h('label', { htmlFor: id }, field.label), h('p.soft', { id: `${id}-says` }, field.says)),
      h('div.value', null, this.input, field.unit && h('span.soft', null, field.unit)),
      this.note);
  }

  get value() { return this.field.choices ? this.input.value : this.input.valueAsNumber; }

  get edited() { return this.stored !== undefined && this.value !== this.stored; }

  /** What somebody else has done to it while the user was changing it, or "". */
  get clash() {
    return this.edited && this.base !== this.stored ? `${this.rival} changed this to ${inWords(this.field, this.stored)} while you were editing.` : '';
  }

  /** @param {API.ErasePolicy} policy */
  take(policy) {
    const wasEdited = this.edited, value = policy[this.field.name];
    if (value === this.stored) return;
    this.stored = value;
    this.rival = policy.by ?? '';
    if (!wasEdited || !this.edited) this.discard();
  }

  discard() { this.input.value = this.base = this.stored; }

  /** What the user has to be asked about before it is saved. @returns {string[]} */
  get doubts() {
    const risk = weakens(this.field, this.stored, this.value) ? this.field.risk : '';
    return [this.clash, risk].filter(Boolean);
  }
}

class PolicyForm {
  /** @type {API.ErasePolicy|undefined} */ policy;
  #saving = false;
  #savedAt = '';

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    this.app = app;
    const approvals = approvalFields.map((f) => new Setting(f)), power = powerFields.map((f) => new Setting(f));
    const retention = historyFields.map((f) => new Setting(f));
    this.settings = [...approvals, ...power, ...retention];
    this.unread = h('div');
    this.wrong = h('div');
    this.status = h('p.soft', { role: 'status' });
    this.discard = h('button', { type: 'button', onclick: () => this.#discard() }, 'Discard');
    this.save = h('button.primary', { type: 'submit' }, 'Save changes');
    this.bar = h('div.actions.save-bar', null, this.save, this.discard, this.status);
    this.form = h('form.settings-tab', { hidden: true, data: { transient: '' }, oninput: () => this.paint(), onsubmit: (/** @type {Event} */ e) => this.#submit(e) },
      h('div.two', null,
        card({ title: 'Approvals', says: ['No disk is erased without approval. ', manual('safeguards')] }, approvals.map((s) => s.el)),
        h('div.settings-tab', null,
          card({ title: 'Power', says: ['How LPMOS powers machines on and off through their BMCs. ', manual('power')] }, power.map((s) => s.el)),
          card({ title: 'History', says: ['Every node holds all tasks in memory. ', manual('monitoring#memory-and-task-retention')] }, retention.map((s) => s.el)))),
      this.wrong, this.bar);
    this.form.addEventListener('discard', () => this.#discard());
    root.append(this.unread, this.form);
    this.leave = follow(app.store, (frame) => isAbout(frame, ['policy']), () => this.#load()).stop;
  }

  async #load() {
    try {
      this.#take(await api.policy());
      this.unread.replaceChildren();
    } catch (e) {
      this.unread.replaceChildren(errorNote(e));
    }
  }

  /** @param {API.ErasePolicy} policy */
  #take(policy) {
    this.policy = policy;
    for (const setting of this.settings) setting.take(policy);
    this.form.hidden = false;
    this.paint();
  }

  paint() {
    if (!this.policy) return;
    const why = this.app.why('admin'), edited = this.settings.some((s) => s.edited);
    for (const setting of this.settings) {
      setting.input.disabled = Boolean(why);
      setting.el.classList.toggle('edited', setting.edited);
      keep(setting.note, setting.clash, () => setting.clash && h('p.note', null, setting.clash));
    }
    this.save.disabled = Boolean(why) || !edited || this.#saving;
    this.discard.hidden = !edited;
    this.form.toggleAttribute('data-unsaved', edited);
    this.bar.classList.toggle('pending', edited);
    const status = `${edited ? 'You have unsaved changes.' : this.#lastChange()} ${why}`;
    keep(this.status, status, () => status);
  }

  #lastChange() {
    const { by, changed_at: at } = this.policy ?? {};
    if (!at) return 'These are the defaults.';
    return at === this.#savedAt ? 'Saved.' : `Last changed by ${by} at ${stamp(at, this.app.store.now())}.`;
  }

  #discard() {
    for (const setting of this.settings) setting.discard();
    this.wrong.replaceChildren();
    this.paint();
    this.settings[0].input.focus();
  }

  /** @param {Event} e */
  #submit(e) {
    e.preventDefault();
    const values = Object.fromEntries(this.settings.map((s) => [s.field.name, s.value]));
    const seen = this.policy?.changed_at ?? 'never';
    const doubtful = this.settings.filter((s) => s.edited && s.doubts.length > 0);
    if (doubtful.length === 0) {
      this.#put(values, seen);
      return;
    }
    const weaker = doubtful.some((s) => weakens(s.field, s.stored, s.value));
    ask('policy', {
      title: weaker ? 'Weaken the policy?' : 'Overwrite another admin’s change?', button: weaker ? 'Weaken the policy' : 'Overwrite', danger: true,
      body: doubtful.map((s) => h('div.note', null,
        h('b', null, `${s.field.label}: from ${inWords(s.field, s.stored)} to ${inWords(s.field, s.value)}`), h('p', null, s.doubts.join(' ')))),
      says: 'This change applies to all users and is recorded in the audit log.',
      run: () => this.#put(values, seen),
    });
  }

  /** @param {Record<string, any>} values @param {string} seen when the policy that the user saw was changed */
  async #put(values, seen) {
    this.#saving = true;
    this.wrong.replaceChildren();
    this.paint();
    try {
      this.#take(await call('PUT', `/policy?if_changed_at=${encodeURIComponent(seen)}`, values));
      this.#savedAt = this.policy?.changed_at ?? '';
    } catch (e) {
      const overtaken = e instanceof Refused && e.status === 412;
      const again = 'Nothing was saved because another admin just changed the policy. The form now shows their changes and yours. Review them and save again.';
      if (overtaken) await this.#load();
      this.wrong.replaceChildren(overtaken ? h('p.note', { role: 'alert' }, again) : errorNote(e));
    }
    this.#saving = false;
    this.paint();
  }
}

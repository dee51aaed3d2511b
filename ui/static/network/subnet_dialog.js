// The steps of every change to a network: an optional form, the preview from a dry run, and the change itself.

import { Refused } from '../client/api.js';
import { show } from '../lib/dialogs.js';
import { showError } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { preview } from './subnet_preview.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {object} Change
 * @property {string} title
 * @property {string} button confirms the preview
 * @property {boolean} [danger]
 * @property {boolean} [adds] the network is new
 * @property {HTMLElement} [form]
 * @property {HTMLElement} [focus] the field to begin with
 * @property {() => object} [read] the form's values
 * @property {(values: object, revision?: number) => Promise<API.SubnetResult>} send
 *   a dry run, unless it is given the revision that was previewed
 * @property {() => void} done
 */

/** @param {Change} change */
export function changeDialog(change) {
  if (!document.querySelector('dialog[open]')) new ChangeDialog(change).start();
}

class ChangeDialog {
  /** What the preview shows, and so exactly what is saved. @type {{values: object, revision: number}|null} */
  #previewed = null;
  #busy = false;
  #problem = h('div');
  #result = h('div.subnet-preview', { tabIndex: -1, role: 'group', aria: { label: 'Preview' } });

  /** @param {Change} change */
  constructor(change) {
    this.change = change;
    this.back = h('button', { type: 'button', onclick: () => this.#showForm() }, 'Back');
    this.next = h('button.primary', { type: 'submit', data: { do: 'preview' } }, 'Preview');
    this.save = h(change.danger ? 'button.danger' : 'button.primary', { type: 'button', data: { confirm: 'network' } }, change.button);
    this.save.addEventListener('click', (/** @type {MouseEvent} */ click) => {
      // This button replaces Preview, so a double click on that must not save.
      if (click.detail < 2) this.#run(() => this.#save());
    });
    this.dialog = show({ title: change.title, body: [this.#problem, change.form, this.#result], buttons: [this.back, this.next, this.save] });
    this.dialog.classList.add('subnet-dialog');
    this.dialog.addEventListener('submit', () => this.#run(() => this.#preview()));
  }

  start() {
    this.#showForm();
    if (!this.change.form) this.#run(() => this.#preview());
  }

  #showForm() {
    this.#previewed = null;
    this.#showStep();
    this.change.focus?.focus();
  }

  #showStep() {
    const { form } = this.change;
    const previewing = this.#previewed !== null;
    if (form) form.hidden = previewing;
    this.next.hidden = previewing;
    this.back.hidden = !previewing || !form;
    this.save.hidden = !previewing;
    this.#result.hidden = !previewing;
  }

  async #preview() {
    const values = this.change.read?.() ?? {};
    const result = await this.change.send(values);
    this.#previewed = { values, revision: result.network.revision };
    this.#result.replaceChildren(...preview(result, Boolean(this.change.adds)));
    this.save.disabled = !result.changed;
    this.#showStep();
    this.#result.focus({ preventScroll: true });
    this.#result.parentElement.scrollTop = 0;
  }

  async #save() {
    if (!this.#previewed) return;
    try {
      await this.change.send(this.#previewed.values, this.#previewed.revision);
    } catch (e) {
      if (!(e instanceof Refused) || e.status !== 412) throw e;
      await this.#preview();
      this.#problem.replaceChildren(h('p.note', { role: 'alert' },
        'Nothing was saved because another user just changed this network. Check the new preview.'));
      return;
    }
    this.dialog.close();
    this.change.done();
  }

  /** Runs one request at a time, and shows an error at the field that it names. @param {() => Promise<void>} step */
  async #run(step) {
    if (this.#busy) return;
    this.#setBusy(true);
    showError(this.dialog, this.#problem);
    try {
      await step();
    } catch (e) {
      if (e instanceof Refused && e.fields.length > 0) this.#showForm();
      showError(this.dialog, this.#problem, e);
      /** @type {HTMLElement|null} */ (this.dialog.querySelector('[aria-invalid=true]'))?.focus();
    }
    this.#setBusy(false);
  }

  /** @param {boolean} busy */
  #setBusy(busy) {
    this.#busy = busy;
    this.back.disabled = busy;
    this.next.textContent = busy ? 'Checking…' : 'Preview';
  }
}

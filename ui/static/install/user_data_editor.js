// @ts-check
// Edits user data as a list of plain text parts. The node splits and combines them.

import { call, Refused } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { editor, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { knownParts, partsOf } from './user_data_parts.js';

/** @import * as API from '../types.js' */

/** @typedef {{stored: API.UserDataPart, name: HTMLInputElement, text: HTMLTextAreaElement, isChanged: () => boolean}} Row */

await styles('install/user_data.css');

const hint = 'For cloud-init, Ignition or Talos, depending on the image. Several cloud-configs and scripts can be combined.';
const readOnlyNote = 'Another tool combined these parts, so they cannot be edited here. Remove them to enter new user data.';

/** @param {API.UserDataPart} stored @param {boolean} [readOnly] @returns {Row} */
function newRow(stored, readOnly = false) {
  const name = textInput({ value: stored.name ?? '', maxLength: 60, placeholder: 'Name (optional)', readOnly });
  const text = Object.assign(editor(), { value: stored.text, readOnly });
  const shown = text.value; // a text area normalizes line endings
  return { stored, name, text, isChanged: () => text.value !== shown };
}

export class UserDataEditor {
  /** The user data as it is stored. It lags behind an edit of several parts until combine has finished. */
  value = '';
  /** The preset whose parts are marked as such. @type {API.Preset|undefined} */ preset;
  /** Empty until the node has split the value. @type {Row[]} */ #rows = [];
  /** The rows that came from a preset. @type {Row[]} */ #inherited = [];
  #isReadOnly = false;
  #isEdited = false;
  #isCombined = true;
  #keepsEdits = false;
  #wantsFocus = false;
  #placeholder = '';
  /** Counts edits and writes, so that a late answer is ignored. */
  #version = 0;
  #list = h('div.user-data-parts', { oninput: () => this.#edited() });

  constructor() {
    this.add = h('button.small', { type: 'button', data: { do: 'add-part' }, onclick: () => this.#addRow() }, 'Add part');
    this.el = h('div.field', { data: { field: 'user_data' } }, h('label', { htmlFor: 'f-user_data' }, 'User data'), this.#list,
      h('span.wrong', { id: 'w-user_data', aria: { live: 'polite' } }), h('div.actions', null, this.add), h('span.hint', { id: 'h-user_data' }, hint));
    this.#load();
  }

  /** What an empty editor shows. @param {string} text */
  set placeholder(text) {
    this.#placeholder = text;
    if (this.#rows.length) this.#rows[0].text.placeholder = text;
  }

  /** @param {string} userData */
  write(userData) {
    if (this.#isEdited && this.#keepsEdits) return;
    this.value = userData;
    this.#isEdited = false;
    this.#isCombined = true;
    this.#load();
  }

  /** Lets a form be filled again without losing the user's parts, which value may not have yet. @param {() => void} fill */
  keepEditsDuring(fill) {
    this.#keepsEdits = true;
    fill();
    this.#keepsEdits = false;
  }

  focus() {
    this.#wantsFocus = !this.#rows.length;
    this.#rows[0]?.text.focus();
  }

  /** Brings value up to date, or throws the node's reason why the parts cannot be combined. */
  async combine() {
    while (!this.#isCombined) {
      const version = this.#version, userData = await combined(this.#parts(this.#isPresetIntact));
      if (version !== this.#version) continue;
      this.value = userData;
      this.#isCombined = true;
    }
  }

  /** The parts as a preset stores them, in which none comes from a preset. @returns {Promise<string>} */
  async combineForPreset() {
    return this.#isReadOnly || !this.#rows.length ? this.value : combined(this.#parts(false));
  }

  /** Once one of a preset's parts is changed, all are the install's own, and no longer follow the preset. */
  get #isPresetIntact() { return this.#inherited.every((row) => this.#rows.includes(row) && !row.isChanged()); }

  /** @param {boolean} withPreset @returns {API.UserDataPart[]} */
  #parts(withPreset) {
    return this.#rows.map(({ stored, name, text, isChanged }) => ({
      name: name.value.trim(), text: isChanged() ? text.value : stored.text, preset: withPreset ? stored.preset : undefined,
    }));
  }

  async #load() {
    const version = ++this.#version;
    this.#wantsFocus ||= this.#list.contains(document.activeElement);
    this.#rows = [];
    this.add.hidden = true;
    this.#list.replaceChildren(h('p.soft', null, 'Loading…'));
    try {
      const split = knownParts.get(this.value) ?? await partsOf(this.value);
      if (version === this.#version) this.#take(split);
    } catch (e) {
      if (version !== this.#version) return;
      this.#list.replaceChildren(errorNote(e), h('button.small', { type: 'button', onclick: () => this.#load() }, 'Try again'));
    }
  }

  /** @param {API.UserDataParts} split */
  #take({ parts, read_only: isReadOnly = false }) {
    const preset = this.preset?.user_data === this.value ? this.preset.name : undefined;
    this.#isReadOnly = isReadOnly;
    this.#rows = parts.map((part) => newRow({ ...part, preset: preset ?? part.preset }, isReadOnly));
    this.#inherited = this.#rows.filter((row) => row.stored.preset);
    this.#draw();
    if (this.#wantsFocus) this.focus();
  }

  #edited() {
    this.#version++;
    this.#isEdited = true;
    const parts = this.#parts(false).filter(({ text }) => text.trim());
    this.#isCombined = parts.length <= 1 && !parts[0]?.name; // only the node can store a name
    if (this.#isCombined) this.value = parts[0]?.text ?? '';
    for (const origin of this.#list.querySelectorAll('.origin')) origin.hidden = !this.#isPresetIntact;
  }

  #addRow() {
    const row = newRow({ text: '' });
    this.#rows.push(row);
    this.#draw();
    row.text.focus();
  }

  /** @param {Row[]} rows */
  #remove(rows) {
    this.#rows = this.#rows.filter((row) => !rows.includes(row));
    this.#isReadOnly = false;
    this.#draw();
    this.focus();
    this.#list.dispatchEvent(new Event('input', { bubbles: true }));
  }

  #draw() {
    if (!this.#rows.length) this.#rows.push(newRow({ text: '' }));
    this.add.hidden = this.#isReadOnly;
    this.#list.replaceChildren(...this.#rows.map((row, i) => this.#drawRow(row, i)));
    if (!this.#isReadOnly) return;
    this.#list.append(h('p.soft', null, readOnlyNote),
      h('button.small', { type: 'button', onclick: () => this.#remove(this.#rows) }, 'Remove all parts'));
  }

  /** @param {Row} row @param {number} index */
  #drawRow(row, index) {
    const { stored, name, text } = row, isAlone = this.#rows.length === 1, title = `Part ${index + 1}`;
    text.id = index ? `f-user_data-${index + 1}` : 'f-user_data';
    text.rows = isAlone ? 10 : 6;
    text.placeholder = index ? '#cloud-config' : this.#placeholder;
    text.ariaLabel = isAlone ? null : `User data, part ${index + 1}`;
    text.setAttribute('aria-describedby', 'w-user_data h-user_data');
    name.ariaLabel = `Name of part ${index + 1}`;
    const remove = h('button.small', { type: 'button', aria: { label: `Remove part ${index + 1}` }, onclick: () => this.#remove([row]) }, 'Remove');
    return h('div.user-data-part', null, (!isAlone || name.value) && h('div.part-head', null, h('b', null, title), name, !this.#isReadOnly && remove), text,
      stored.preset && h('span.hint.origin', { hidden: !this.#isPresetIntact }, `From preset ${stored.preset}`));
  }
}

/** @param {API.UserDataPart[]} parts @returns {Promise<string>} */
async function combined(parts) {
  try {
    /** @type {API.UserData} */
    const answer = await call('POST', '/user-data/combine', { parts });
    return answer.user_data;
  } catch (e) {
    if (e instanceof Refused) e.fields = e.fields.map((fault) => ({ ...fault, location: 'body.user_data' }));
    throw e;
  }
}

// @ts-check
// Reads, edits and reviews a machine's BIOS settings. The module is loaded when an admin asks for them.

import { call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { ask, errorNote } from '../lib/dialogs.js';
import { options, textInput } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { jobText } from '../machine/bmc_job.js';

/** @import * as API from '../types.js' */

const searchLabel = 'Search BIOS settings';

/** @param {string|undefined} value */
const shown = (value) => (value === '' ? '(empty)' : value);

export class BIOSView {
  /** @type {API.BIOSSetting[]} */ #settings = [];
  /** New values by name. They survive a search and a reload. @type {Map<string, string>} */
  #edits = new Map();
  /** The last job that was open, or started here. */
  #followed = { id: '', open: false };
  #job = h('div', { role: 'status' });
  #refusal = h('div');
  #count = h('p.soft', { role: 'status' });
  #results = h('div');
  /** @type {HTMLInputElement} */
  #search = h('input', { type: 'search', placeholder: searchLabel, aria: { label: searchLabel }, oninput: () => this.#filter() });
  #review = h('button.small', { type: 'button', data: { do: 'review-bios' }, onclick: () => this.#dryRun() });
  #discard = h('button.small.quiet', { type: 'button', onclick: () => this.#discardEdits() }, 'Discard');

  /** @param {HTMLElement} el @param {string} machineID */
  constructor(el, machineID) {
    this.el = el;
    this.path = `/machines/${encodeURIComponent(machineID)}/bios`;
  }

  async load() {
    this.el.replaceChildren(this.#job, h('p.soft', { role: 'status' }, 'Reading the settings from the BMC…'));
    try {
      /** @type {API.BIOS} */
      const bios = await call('GET', this.path);
      this.#settings = bios.settings ?? [];
      this.#filter();
      this.el.replaceChildren(this.#job, h('div.actions', null, this.#search, this.#review, this.#discard), this.#refusal, this.#count, this.#results);
    } catch (e) {
      this.el.replaceChildren(this.#job, errorNote(e));
    }
  }

  /** Shows the machine's BIOS job, and reads the settings again when it ends. @param {API.BMCJob} [job] */
  paint(job) {
    const isFollowed = job?.kind === 'bios' && (job.open || job.id === this.#followed.id);
    keep(this.#job, isFollowed && job, () => isFollowed && h(job.stage === 'failed' ? 'p.note.bad' : 'p.note.info', null, jobText(job)));
    if (!isFollowed) return;
    if (this.#followed.open && !job.open) this.load();
    this.#followed = job;
  }

  #filter() {
    const words = this.#search.value.toLowerCase().split(/\s+/);
    const found = this.#settings.filter((s) => words.every((word) => searchText(s).includes(word)));
    this.#count.textContent = `${found.length} of ${plural(this.#settings.length, 'setting', 'settings')}`;
    const rows = found.map((s) => [[mono(s.name), s.description && h('div.soft', null, s.description)], s.value, shown(s.pending), this.#editor(s)]);
    this.#results.replaceChildren(found.length > 0 ? wideTable(['Setting', 'Value', 'Pending', 'New value'], rows) : '');
    this.#paintButtons();
  }

  /** @param {API.BIOSSetting} s */
  #editor(s) {
    if (s.read_only) return h('span.soft', null, 'read-only');
    const next = s.pending ?? s.value;
    const choices = s.allowed && [...new Set([...s.allowed, next])].map((value) => [value, value]);
    const input = choices ? h('select', null, options(choices)) : textInput();
    input.ariaLabel = `New value of ${s.name}`;
    input.value = this.#edits.get(s.name) ?? next;
    input.classList.toggle('edited', this.#edits.has(s.name));
    input.oninput = () => {
      if (input.value === next) this.#edits.delete(s.name);
      else this.#edits.set(s.name, input.value);
      input.classList.toggle('edited', this.#edits.has(s.name));
      this.#paintButtons();
    };
    return [input, s.range && h('div.soft', null, s.range)];
  }

  #paintButtons() {
    const { size } = this.#edits;
    this.#review.textContent = size ? `Review ${plural(size, 'change', 'changes')}…` : 'Review changes…';
    this.#review.disabled = !size;
    this.#discard.hidden = !size;
    this.#refusal.replaceChildren();
  }

  #discardEdits() {
    this.#edits.clear();
    this.#filter();
  }

  async #dryRun() {
    Object.assign(this.#review, { disabled: true, textContent: 'Checking…' });
    try {
      const review = await call('POST', this.path, { settings: Object.fromEntries(this.#edits), restart: true, dry_run: true });
      this.#paintButtons();
      if (this.el.isConnected) this.#confirm(review);
    } catch (e) {
      this.#paintButtons();
      this.#refusal.replaceChildren(errorNote(e));
    }
  }

  /** @param {API.BIOSResult} review */
  #confirm({ name, changes, warnings, power_action: action }) {
    const now = h('input', { type: 'checkbox', name: 'restart' });
    const isReboot = action === 'cycle';
    const label = isReboot ? 'Reboot now to apply the changes. All workloads on this machine will stop.' : 'Power on now to apply the changes.';
    const restart = { restart: true, power: isReboot ? 'restart' : 'power_on', shutdowns: Number(isReboot) };
    const values = (/** @type {'old'|'new'} */ which) => Object.fromEntries(changes.map((c) => [c.name, c[which]]));
    ask('bios', {
      title: `Change the BIOS settings of ${name}?`, button: 'Change settings', danger: true, wide: true,
      body: [wideTable(['Setting', 'Old value', 'New value'], changes.map((c) => [mono(c.name), shown(c.old), h('b', null, shown(c.new))])),
        warnings?.map((text) => h('p.note', null, sentence(text))), h('p', null, 'The changes take effect at the next boot.'),
        action && h('label.check', null, now, label)],
      run: () => call('POST', this.path, { settings: values('new'), old: values('old'), ...(now.checked && restart) }),
      done: (/** @type {API.BIOSResult} */ result) => {
        this.#followed = result.bmc_job ?? this.#followed;
        this.#edits.clear();
        this.load();
      },
    });
  }
}

/** @param {API.BIOSSetting} s */
function searchText(s) {
  return [s.name, s.description, s.value, s.pending === undefined ? '' : `pending ${s.pending}`].join(' ').toLowerCase();
}

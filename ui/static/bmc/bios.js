// @ts-check
// Reads and edits the BIOS settings of a machine or a selection. The module is loaded when an admin asks for them.

import { machines } from '../batch/actions.js';
import { call } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { options, textInput } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';
import { mayHaveRedfish } from '../list/row.js';
import { jobText } from '../machine/bmc_job.js';
import { confirmChanges, dryRun, shown } from './bios_review.js';

/** @import * as API from '../types.js' */
/** @import { Target } from './bios_review.js' */

await styles('bmc/bios.css');

const searchLabel = 'Search BIOS settings';

/** @param {import('../main.js').App} app @param {string[]} ids */
export function changeSelected(app, ids) {
  const targets = ids.flatMap((id) => app.store.machines.get(id) ?? []), example = targets.find(mayHaveRedfish) ?? targets[0];
  const body = h('div.stack');
  const dialog = show({
    title: `BIOS settings of ${machines(targets.length)}`, cancel: 'Close',
    body: [h('p', null, `These are the settings of ${example.name}. A new value applies to each selected machine that has the setting.`), body],
  });
  dialog.classList.add('many');
  return new BIOSView(body, example, { targets, done: () => dialog.close() }).load();
}

export class BIOSView {
  /** @type {API.BIOSSetting[]} */ #settings = [];
  /** New values by name. They survive a search and a reload. @type {Map<string, string>} */
  #edits = new Map();
  /** The last job that was open, or started here. */
  #followed = { id: '', open: false };
  #job = h('div', { role: 'status' });
  #refusal = h('div');
  #count = h('p.soft', { role: 'status' });
  #results = h('div', { data: { transient: '' } }); // the edits are marked as a whole
  /** @type {HTMLInputElement} */
  #eraseData = h('input', { type: 'checkbox', id: 'erase-data' });
  /** @type {HTMLInputElement} */
  #search = h('input', { type: 'search', placeholder: searchLabel, aria: { label: searchLabel }, oninput: () => this.#filter() });
  #review = h('button.small', { type: 'button', data: { do: 'review-bios' }, onclick: () => this.#dryRun() });
  #discard = h('button.small.quiet', { type: 'button', onclick: () => this.#discardEdits() }, 'Discard');

  /**
   * @param {HTMLElement} el @param {Target} machine whose settings are shown
   * @param {{targets: Target[], done: () => void}} [selection] the machines to change, if not just that one
   */
  constructor(el, machine, selection) {
    this.el = el;
    this.machine = machine;
    this.selection = selection;
    el.classList.add('bios');
    el.addEventListener('discard', () => this.#discardEdits());
  }

  async load() {
    this.el.replaceChildren(this.#job, h('p.soft', { role: 'status' }, 'Reading the settings from the BMC…'));
    try {
      /** @type {API.BIOS} */
      const bios = await call('GET', `/machines/${encodeURIComponent(this.machine.id)}/bios`);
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
    if (s.secret) return h('span.soft', null, 'only in the BIOS setup');
    // The other machines of a selection may lack the value that this one has, so it is an edit too.
    const next = this.selection ? '' : s.pending ?? s.value, unchanged = this.selection ? 'unchanged' : '';
    const choices = s.allowed && [...new Set([...s.allowed, next])].map((value) => [value, value || unchanged]);
    const input = choices ? h('select', null, options(choices)) : textInput({ placeholder: unchanged });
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
    this.el.toggleAttribute('data-unsaved', size > 0);
    this.#refusal.replaceChildren();
    this.#eraseData.checked = false;
  }

  #discardEdits() {
    this.#edits.clear();
    this.#filter();
  }

  /** The next boot also applies what others have left pending, so the review has to include it. */
  #wanted() {
    const pending = this.selection ? [] : this.#settings.filter((s) => s.pending !== undefined && !s.secret && !s.read_only);
    return Object.fromEntries([...pending.map((s) => [s.name, s.pending]), ...this.#edits]);
  }

  async #dryRun() {
    const eraseData = this.#eraseData.checked;
    Object.assign(this.#review, { disabled: true, textContent: 'Checking…' });
    const reviews = await dryRun(this.selection?.targets ?? [this.machine], this.#wanted(), eraseData);
    this.#paintButtons();
    if (!this.el.isConnected) return;
    const losing = reviews.filter((review) => review.losesData);
    if (losing.length) {
      this.#refusal.replaceChildren(...losing.map(({ problem }) => errorNote(problem)),
        h('label.check', null, this.#eraseData, h('b.data-loss', null, 'Change the settings anyway, although data may be lost')));
    } else if (reviews.every((review) => review.problem)) this.#refusal.replaceChildren(...reviews.map(({ problem }) => errorNote(problem)));
    else confirmChanges(reviews, eraseData, (results) => this.#changed(results[0].result?.bmc_job));
  }

  /** @param {API.BMCJob} [job] */
  #changed(job) {
    this.#discardEdits();
    this.#followed = job ?? this.#followed;
    if (this.selection) this.selection.done();
    else this.load();
  }
}

/** @param {API.BIOSSetting} s */
function searchText(s) {
  return [s.name, s.description, s.value, s.pending === undefined ? '' : `pending ${s.pending}`].join(' ').toLowerCase();
}

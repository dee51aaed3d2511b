// The dialog that adds an image: a file from this computer, or a URL that the node downloads.
// An import goes on when the dialog is closed, and the Images page then shows it.

import { api, Refused } from '../client/api.js';
import { show } from '../lib/dialogs.js';
import { field, showError, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { imageName } from './name.js';
import { manual } from '../lib/manual.js';
import { styles } from '../lib/styles.js';
import { bytes } from '../lib/text.js';
import { Progress } from './progress.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('images/images.css');

/** The largest file that can be an image, in bytes; the node refuses others, too. */
const largest = 64 * 2 ** 30;

/** The uploads and URL imports of this browser tab that are under way, by the name of the image. @type {Map<string, AbortController>} */
export const uploads = new Map();

/** Opens the import of a file that was dropped or chosen. @param {App} app @param {File} file */
export function importFile(app, file) {
  const why = app.why('admin');
  if (why) app.header.warn(`${file.name} was not imported as an image. ${why}`);
  else if (!document.querySelector('dialog[open]')) new ImportDialog(app, '').choose(file);
}

/** @param {App} app @param {string} [name] of the image, if it is known already */
export function open(app, name = '') {
  if (!document.querySelector('dialog[open]')) new ImportDialog(app, name);
}

/** @param {string} location @param {string} message */
const refusal = (location, message) => new Refused(400, { errors: [{ location, message }] });

class ImportDialog {
  /** @type {File|undefined} */ file;
  /** The name that was last derived from the file or URL. */
  guessed = '';
  progress = new Progress('Import');

  /** @param {App} app @param {string} name */
  constructor(app, name) {
    this.app = app;
    this.picker = h('input', { type: 'file', id: 'image-file', hidden: true, onchange: () => this.choose(this.picker.files[0]) });
    this.zone = h('div.image-zone');
    this.url = textInput({ type: 'url', placeholder: 'https://…', oninput: () => this.guess(this.url.value.trim()) });
    this.name = textInput({ value: name, placeholder: 'debian-13', oninput: () => this.sayReplaced() });
    this.digest = textInput({ className: 'mono' });
    this.sums = textInput({ placeholder: 'auto, or https://…' });
    this.urlField = field('url', 'Or import from a URL', this.url);
    this.sumsField = field('sums', 'Checksum file', this.sums, 'Enter auto to use the checksum file next to the image. This detects a corrupt download, but not a compromised server.');
    this.replaces = h('p.note', { role: 'status', hidden: true });
    this.form = h('fieldset.image-form', { aria: { label: 'Image' } },
      h('div.field', { data: { field: 'file' } }, this.zone, this.picker, h('span.wrong', { aria: { live: 'polite' } })), this.urlField,
      field('name', 'Name', this.name, 'Identifies the image in installs. Use a–z, digits and . - _ only.'), this.replaces,
      h('details', null, h('summary', null, 'Checksum verification'),
        h('div.inside-more', null, field('digest', 'SHA-256 or SHA-512', this.digest, 'Checksum of the file as published.'), this.sumsField)));
    this.outcome = h('div');
    this.stop = h('button', { type: 'button', hidden: true, onclick: () => uploads.get(this.name.value.trim())?.abort() }, 'Cancel import');
    this.go = h('button.primary', { type: 'submit', data: { confirm: 'image' } }, 'Import image');
    this.dialog = show({ title: 'Add your own image', body: [this.form, this.outcome], buttons: [this.stop, this.go] });
    this.dialog.classList.add('image-import');
    this.close = /** @type {HTMLElement} */ (this.dialog.querySelector('footer button'));
    this.dialog.addEventListener('submit', () => this.submit());
    this.dialog.addEventListener('dragover', (e) => e.preventDefault());
    this.dialog.addEventListener('drop', (e) => {
      e.preventDefault();
      e.stopPropagation();
      const file = e.dataTransfer?.files[0];
      if (file && !this.form.disabled) this.choose(file);
    });
    this.choose(undefined);
  }

  /** @param {File|undefined} file */
  choose(file) {
    this.file = file;
    this.picker.value = ''; // so that the same file can be chosen again
    this.urlField.hidden = this.sumsField.hidden = this.url.disabled = Boolean(file);
    this.zone.classList.toggle('chosen', Boolean(file));
    this.guess(file?.name ?? this.url.value.trim());
    if (file) {
      this.zone.replaceChildren(h('p', null, h('b', null, file.name), ' ', h('span.soft', null, bytes(file.size))),
        h('button.small', { type: 'button', onclick: () => this.choose(undefined) }, 'Change'));
      this.name.focus();
      return;
    }
    const pick = h('button', { type: 'button', onclick: () => this.picker.click() }, 'Choose a file…');
    this.zone.replaceChildren(h('b', null, 'Drop a disk image here'), pick,
      h('p.soft', null, 'Raw, qcow2, VMDK or VHD, compressed or uncompressed. No conversion is needed. ', manual('images', 'Supported formats')));
    pick.focus();
  }

  /** Derives the name from that of the file, unless one was typed. @param {string} from */
  guess(from) {
    if (this.name.value === this.guessed) this.name.value = this.guessed = imageName(from);
    this.sayReplaced();
  }

  sayReplaced() {
    const name = this.name.value.trim(), exists = this.app.store.images.has(name);
    this.replaces.hidden = !exists;
    this.replaces.textContent = exists ? `This replaces the existing image ${name}. Installs approved with the old image must be reviewed again.` : '';
    this.go.textContent = exists ? 'Replace image' : 'Import image';
  }

  /** What to ask the node for, apart from the source. Throws a refusal if the form is incomplete. @returns {API.ImageOrder} */
  order() {
    const { file } = this, name = this.name.value.trim(), checksum = this.digest.value.trim().toLowerCase();
    if (!file && !this.url.value.trim()) throw refusal('file', 'Choose a file or enter a URL.');
    if (file && file.size > largest) throw refusal('file', `This file is ${bytes(file.size)}. The limit is ${bytes(largest)}.`);
    if (!name) throw refusal('name', 'Enter a name for the image.');
    if (uploads.has(name)) throw refusal('name', `Image ${name} is already being imported. Wait for the import to finish, or choose another name.`);
    const replace = !this.replaces.hidden; // only if the button says so
    if (!checksum) return { name, replace };
    // A line of sha256sum has the file name too.
    const [digest, another] = checksum.match(/\b(?:[0-9a-f]{64}){1,2}\b/g) ?? [];
    if (!digest || another) throw refusal('digest', 'Enter one checksum: 64 hex digits for SHA-256, or 128 for SHA-512.');
    return digest.length > 64 ? { name, replace, sha512: digest } : { name, replace, sha256: digest };
  }

  async submit() {
    if (this.form.disabled) return;
    showError(this.form, this.outcome);
    try {
      const order = this.order();
      this.setBusy(true);
      this.finish(await this.run(order));
    } catch (e) {
      this.setBusy(false);
      this.sayReplaced(); // the name may have been taken meanwhile
      this.fail(e);
    }
  }

  /** @param {boolean} busy */
  setBusy(busy) {
    this.form.disabled = this.go.disabled = busy;
    this.dialog.toggleAttribute('data-transient', busy); // the import goes on without it
    this.stop.hidden = !busy;
    this.close.textContent = busy ? 'Continue in the background' : 'Cancel';
    this.outcome.replaceChildren(busy ? this.progress.el : '');
    (busy ? this.close : this.go).focus();
  }

  /** @param {API.ImageOrder} order */
  async run(order) {
    const sending = new AbortController();
    uploads.set(order.name, sending);
    addEventListener('beforeunload', askBeforeLeaving);
    try {
      return await (this.file ? this.upload(this.file, order, sending.signal) : this.download(order, sending.signal));
    } finally {
      uploads.delete(order.name);
      if (uploads.size === 0) removeEventListener('beforeunload', askBeforeLeaving);
    }
  }

  /** @param {File} file @param {API.ImageOrder} order @param {AbortSignal} signal */
  upload(file, order, signal) {
    /** @param {number} share */
    const onshare = (share) => this.progress.show(share * file.size, file.size);
    onshare(0);
    return api.upload(file, order, onshare, signal);
  }

  /** @param {API.ImageOrder} order @param {AbortSignal} signal */
  async download(order, signal) {
    const onframe = (/** @type {API.FrameEvent} */ { detail: frame }) => {
      if (frame.type === 'import' && frame.import?.name === order.name) this.progress.show(frame.import.bytes_read, frame.import.bytes_total, frame.import.notice);
    };
    this.progress.show(0, 0);
    this.app.store.addEventListener('frame', onframe);
    try {
      return await api.fetchImage({ ...order, url: this.url.value.trim(), sums: this.sums.value.trim() || undefined }, signal);
    } catch (e) {
      throw signal.aborted ? new Refused(0, { detail: 'The import was canceled.' }) : e;
    } finally {
      this.app.store.removeEventListener('frame', onframe);
    }
  }

  /** @param {API.Image} image */
  finish(image) {
    this.form.hidden = this.go.hidden = this.stop.hidden = true;
    this.close.textContent = 'Close';
    const details = h('a', { href: `#/images/${encodeURIComponent(image.name)}`, onclick: () => this.dialog.close() }, 'View details');
    this.outcome.replaceChildren(h('p.note.good', { role: 'status' }, h('b', null, `Imported ${image.name}.`), ' You can now choose it when you install a machine. ', details));
    this.close.focus();
  }

  /** @param {unknown} error */
  fail(error) {
    if (!this.dialog.open) {
      this.app.header.report(`Import of image ${this.name.value.trim()}: ${error instanceof Error ? error.message : error}`);
      return;
    }
    for (const fault of error instanceof Refused ? error.fields : []) {
      fault.location = fault.location.replace(/^(body|query)\.?/, '').replace(/^sha(256|512)$/, 'digest');
    }
    showError(this.form, this.outcome, error);
  }
}

/** Closing the tab would end an import. @param {Event} e */
function askBeforeLeaving(e) { e.preventDefault(); }

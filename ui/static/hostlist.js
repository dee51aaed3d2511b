// @ts-check
// Imports a list of hosts: a dry run as soon as there is a file, then one click.

import { api } from './api.js';
import { errorNote, show } from './dialogs.js';
import { Preview } from './hostlist/preview.js';
import { h } from './html.js';
import { linked, manual } from './lib/manual.js';
import { styles } from './styles.js';
import { plural } from './text.js';

await styles('hostlist/hostlist.css');

/**
 * @typedef {import('./hostlist/table.js').HostRow} HostRow
 * @typedef {{dry_run: boolean, added: number, changed: number, unchanged: number, refused: number,
 *   unknown_columns?: string[], warnings?: string[], rows: HostRow[]}} HostImport
 */

/** @param {any} _app @param {File} [file] */
export function open(_app, file) {
  if (!document.querySelector('dialog[open]')) new ImportDialog().choose(file);
}

class ImportDialog {
  /** @type {File|undefined} */ file;
  /** @type {HostImport|undefined} */ preview;
  requests = 0;

  constructor() {
    this.picker = h('input', { type: 'file', hidden: true, onchange: () => this.choose(this.picker.files[0]) });
    this.name = h('b', null, 'Drop a list of hosts here');
    this.help = h('p.soft', null, 'A spreadsheet or CSV with columns such as hostname, mac, ip and labels; YAML or JSON; or the hosts of dnsmasq, ISC dhcpd or Kea. You see what would change before anything does. ', manual('host-lists'));
    this.pick = h('button', { type: 'button', onclick: () => this.picker.click() }, 'Choose a file…');
    this.zone = h('div.file-zone', null, this.name, this.pick, this.help, this.picker);
    this.asLabels = h('input', { type: 'checkbox', onchange: () => this.send(true) });
    this.columns = h('span');
    this.offer = h('label.check', { hidden: true }, this.asLabels, this.columns);
    this.summary = h('div', { aria: { live: 'polite' } });
    this.rows = h('div.host-preview');
    this.go = h('button.primary', { type: 'submit', disabled: true, data: { confirm: 'import' } }, 'Import');
    this.dialog = show({ title: 'Import machines', cancel: 'Close', buttons: [this.go], body: [this.zone, this.summary, this.offer, this.rows] });
    this.dialog.classList.add('hostlist');
    this.dialog.addEventListener('submit', () => this.send(false));
    this.dialog.addEventListener('dragover', (e) => e.preventDefault());
    this.dialog.addEventListener('drop', (e) => {
      e.preventDefault();
      this.choose(e.dataTransfer?.files[0]);
    });
  }

  /** @param {File} [file] */
  choose(file) {
    if (!file) return;
    this.file = file;
    this.picker.value = ''; // so that the same file can be chosen again once it is corrected
    this.name.textContent = file.name;
    this.zone.classList.add('chosen');
    this.pick.classList.add('small');
    this.pick.textContent = 'Choose another…';
    this.help.hidden = this.offer.hidden = true;
    this.asLabels.checked = false;
    this.rows.replaceChildren();
    this.summary.replaceChildren(h('p.soft', null, 'Checking the list…'));
    this.send(true);
  }

  /** @param {boolean} dryRun */
  async send(dryRun) {
    const { file } = this, request = ++this.requests;
    if (!file) return;
    this.go.disabled = true;
    try {
      /** @type {HostImport} */
      const answer = await api.importHosts(file, { dry_run: dryRun, unknown_as_labels: this.asLabels.checked, cells: true });
      if (request !== this.requests) return;
      // The dialog stays open only to name refusals that the dry run did not show.
      if (!dryRun && refusedLines(answer) === refusedLines(this.preview)) this.dialog.close();
      else this.paint(answer);
    } catch (e) {
      // Browsers do not read a file that was saved again after it was chosen.
      const readable = await file.slice(0, 1).text().then(() => true, () => false);
      if (request !== this.requests) return;
      this.summary.replaceChildren(errorNote(readable ? e : `${file.name} has changed or cannot be read. Choose it again.`));
      this.go.disabled = dryRun || !readable;
    }
  }

  /** @param {HostImport} answer */
  paint(answer) {
    this.preview = answer;
    const { added, changed, refused, unknown_columns: unknown } = answer;
    const ready = answer.dry_run ? added + changed : 0;
    this.summary.replaceChildren(
      h('p', null, h('b', null, outcome(answer)), refused > 0 && ' Refused rows are skipped: correct them and import the file again.'),
      ...(answer.warnings ?? []).map((warning) => h('p.note', null, linked(warning))));
    if (unknown?.length) {
      this.columns.textContent = `Keep unknown columns as labels: ${unknown.join(', ')}`;
      this.offer.hidden = false;
    }
    this.rows.replaceChildren(...(answer.rows.length ? new Preview(answer.rows).parts : []));
    this.go.textContent = ready ? `Import ${plural(ready, 'machine', 'machines')}` : 'Nothing to import';
    this.go.disabled = !ready;
    if (document.activeElement !== this.asLabels) this.go.focus();
  }
}

/** @param {HostImport} [answer] */
const refusedLines = (answer) => answer?.rows.filter((r) => r.problem).map((r) => r.line).join();

/** @param {HostImport} answer */
function outcome({ dry_run: dryRun, added, changed, rows }) {
  if (rows.length === 0) return 'No hosts were found.';
  if (!dryRun) return 'The import is done.';
  return added + changed > 0 ? 'Nothing is imported yet.' : 'This list changes nothing.';
}

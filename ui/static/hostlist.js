// @ts-check
// Imports a list of hosts: a dry run as soon as there is a file, then one click.

import { api } from './api.js';
import { errorNote, show } from './dialogs.js';
import { h, table } from './html.js';
import { styles } from './styles.js';
import { plural } from './text.js';

await styles('batch.css');

/**
 * @typedef {{line: number, column?: string, name: string, result: string, changes?: string[], warnings?: string[], problem?: string}} HostRow
 * @typedef {{dry_run: boolean, added: number, changed: number, unchanged: number, refused: number,
 *   unknown_columns?: string[], warnings?: string[], rows: HostRow[]}} HostImport
 */

const rowsAtOnce = 200;
/** @type {Record<string, string>} in the order of the table */
const results = { refused: 'refused', changed: 'changed', added: 'new', unchanged: 'unchanged' };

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
    this.help = h('p.soft', null, 'A spreadsheet or CSV with columns such as hostname, mac, ip and labels; YAML or JSON; or the hosts of dnsmasq, ISC dhcpd or Kea. You see what would change before anything does.');
    this.zone = h('div.file-zone', null, this.name, h('button', { type: 'button', onclick: () => this.picker.click() }, 'Choose a file…'), this.help, this.picker);
    this.asLabels = h('input', { type: 'checkbox', onchange: () => this.send(true) });
    this.columns = h('span');
    this.offer = h('label.check', { hidden: true }, this.asLabels, this.columns);
    this.summary = h('div', { aria: { live: 'polite' } });
    this.rows = h('div.host-rows');
    this.go = h('button.primary', { type: 'submit', disabled: true, data: { confirm: 'import' } }, 'Import');
    this.dialog = show({ title: 'Import machines', cancel: 'Close', buttons: [this.go], body: [this.zone, this.summary, this.offer, this.rows] });
    this.dialog.classList.add('many');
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
      const answer = await api.importHosts(file, { dry_run: dryRun, unknown_as_labels: this.asLabels.checked });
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
    const { added, changed, unchanged, refused, unknown_columns: unknown } = answer;
    const counts = Object.entries({ added, changed, unchanged, refused }).filter(([, n]) => n).map(([result, n]) => `${n.toLocaleString('en')} ${results[result]}`);
    const ready = answer.dry_run ? added + changed : 0;
    this.summary.replaceChildren(
      h('p', null, h('b', null, counts.join(', ') || 'No hosts found', '. '), answer.dry_run ? ready > 0 && 'Nothing is imported yet.' : 'The import is done.',
        refused > 0 && ' Refused rows are skipped: correct them and import the file again.'),
      ...(answer.warnings ?? []).map((warning) => h('p.note', null, warning)));
    if (unknown?.length) {
      this.columns.textContent = `Keep unknown columns as labels: ${unknown.join(', ')}`;
      this.offer.hidden = false;
    }
    this.paintRows(answer.rows.toSorted((a, b) => rank(a) - rank(b) || a.line - b.line), rowsAtOnce);
    this.go.textContent = ready ? `Import ${plural(ready, 'machine', 'machines')}` : 'Nothing to import';
    this.go.disabled = !ready;
    if (document.activeElement !== this.asLabels) this.go.focus();
  }

  /** @param {HostRow[]} rows @param {number} count how many to show */
  paintRows(rows, count) {
    this.rows.replaceChildren(
      rows.length ? table(['Line', 'Machine', 'Result', 'Details'], rows.slice(0, count).map(cells)) : '',
      rows.length > count ? h('button', { type: 'button', onclick: () => this.paintRows(rows, 2 * count) }, `Show more of the ${plural(rows.length, 'row', 'rows')}`) : '');
  }
}

/** @param {HostImport} [answer] */
const refusedLines = (answer) => answer?.rows.filter((r) => r.problem).map((r) => r.line).join();

/** Refusals come first, then warnings. @param {HostRow} r */
const rank = (r) => (r.problem ? -1 : r.warnings?.length ? 0 : Object.keys(results).indexOf(r.result));

/** @param {HostRow} r */
function cells(r) {
  return [r.line, h('b', null, r.name), h(r.problem ? 'span.refused' : 'span', null, results[r.result]), [
    r.problem && h('p', null, r.column && h('b', null, `Column ${r.column}: `), r.problem),
    r.warnings?.map((warning) => h('p.warn', null, warning)),
    r.changes && h('p.soft', null, r.changes.join(' · '))]];
}

// @ts-check
// Imports a list of hosts: a dry run as soon as there is a file, then one click.

import { api, Refused } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { Columns } from './columns.js';
import { differenceTable } from './differences.js';
import { Preview } from './preview.js';
import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { linked, manual } from '../lib/manual.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('hostlist/hostlist.css');

/** @param {App} app @param {File} [file] */
export function open(app, file) {
  if (!document.querySelector('dialog[open]')) new ImportDialog(app).choose(file);
}

class ImportDialog {
  /** @type {File|undefined} */ file;
  /** @type {API.HostImport|undefined} */ preview;
  requests = 0;

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.picker = h('input', { type: 'file', hidden: true, onchange: () => this.choose(this.picker.files[0]) });
    this.name = h('b', null, 'Drop a host list here');
    this.help = h('p.soft', null, 'A spreadsheet or CSV with columns such as hostname, mac, ip and labels; YAML or JSON; or a dnsmasq, ISC dhcpd or Kea configuration. You can preview the changes before importing. ', manual('inventory#import-a-host-list'));
    this.pick = h('button', { type: 'button', onclick: () => this.picker.click() }, 'Choose a file…');
    this.zone = h('div.file-zone', null, this.name, this.pick, this.help, this.picker);
    this.asLabels = h('input', { type: 'checkbox', onchange: () => this.send(true) });
    this.unknown = h('span');
    this.offer = h('label.check', { hidden: true }, this.asLabels, this.unknown);
    this.adopt = h('input', { type: 'checkbox', onchange: () => this.send(true) });
    this.adoption = h('label.check', { hidden: true }, this.adopt,
      'Adopt running servers: protect them, boot from local disk and keep their DHCP settings');
    this.command = h('p.host-command', { hidden: true });
    this.columns = new Columns(() => this.send(true), this.offer, this.command);
    this.summary = h('div', { aria: { live: 'polite' } });
    this.rows = h('div.host-preview');
    this.go = h('button.primary', { type: 'submit', disabled: true, data: { confirm: 'import' } }, 'Import');
    this.install = h('button.primary', { type: 'button', hidden: true, data: { do: 'install' } });
    this.dialog = show({ title: 'Import machines', cancel: 'Close', buttons: [this.go, this.install], body: [this.zone, this.columns.element, this.adoption, this.summary, this.rows] });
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
    this.adoption.hidden = false;
    this.columns.clear();
    this.rows.replaceChildren();
    this.summary.replaceChildren(h('p.soft', null, 'Checking the list…'));
    this.send(true);
  }

  /** @param {boolean} dryRun */
  async send(dryRun) {
    const { file } = this, request = ++this.requests;
    if (!file) return;
    this.go.disabled = true;
    this.install.hidden = true;
    this.showCommand(file);
    const query = [['dry_run', dryRun], ['unknown_as_labels', this.asLabels.checked], ['cells', true], ...this.columns.pairs().map((pair) => ['column', pair])];
    if (this.adopt.checked) query.push(['adopt', true]);
    if (!dryRun && this.preview?.rows.some((row) => row.cautions)) query.push(['rename', true]); // as the button says
    try {
      /** @type {API.HostImport} */
      const answer = await api.importHosts(file, query);
      if (request !== this.requests) return;
      if (!dryRun) this.dialog.querySelector('footer')?.querySelector('button')?.focus(); // Import is about to go
      this.paint(answer);
    } catch (e) {
      // Browsers do not read a file that was saved again after it was chosen.
      const readable = await file.slice(0, 1).text().then(() => true, () => false);
      if (request !== this.requests) return;
      this.summary.replaceChildren(errorNote(readable ? inPageWords(e) : `${file.name} has changed or cannot be read. Choose it again.`));
      this.go.disabled = dryRun || !readable;
      if (dryRun) {
        this.rows.replaceChildren();
        this.go.textContent = 'Import';
      }
      if (e instanceof Refused && e.columns) this.columns.show(e.columns, true);
    }
  }

  /** The same import for a script, once there is more to it than the file. @param {File} file */
  showCommand(file) {
    const flags = this.columns.pairs().map((pair) => `--column ${quote(pair)}`);
    if (this.asLabels.checked) flags.push('--unknown-as-labels');
    if (this.adopt.checked) flags.push('--adopt');
    const path = file.name.startsWith('-') ? `./${file.name}` : file.name;
    this.command.hidden = flags.length === 0;
    this.command.replaceChildren(h('span.soft', null, 'CLI equivalent'), command(`lpmos machine import ${quote(path)} ${flags.join(' ')}`));
  }

  /** Offers the review for the imported machines that have no OS from LPMOS and no open task. @param {API.HostRow[]} rows */
  offerInstall(rows) {
    const { app } = this;
    const isNew = (/** @type {string} */ id) => {
      const row = app.store.find(id); // the feed may not have brought an added machine yet
      return !row || (row.actions.includes('install') && !row.machine?.installed);
    };
    const machines = [...new Set(rows.flatMap((row) => (row.machine_id && !row.problem ? [row.machine_id] : [])))].filter(isNew);
    this.install.hidden = !machines.length;
    this.install.textContent = `Install ${plural(machines.length, 'machine', 'machines')}…`;
    this.install.onclick = () => {
      this.dialog.close();
      app.dialog('batch/review', (m) => m.open(app, { machines }));
    };
  }

  /** @param {API.HostImport} answer */
  paint(answer) {
    this.preview = answer;
    const { added, changed, refused, unknown_columns: unknown } = answer;
    const ready = answer.dry_run ? added + changed : 0;
    const renames = answer.dry_run ? answer.rows.filter((row) => row.renames) : [];
    const renumbered = answer.dry_run ? answer.rows.filter((row) => row.replaces) : [];
    const risky = answer.dry_run ? answer.rows.filter((row) => row.cautions) : [];
    this.summary.replaceChildren(
      h('p', null, h('b', null, outcome(answer)), refused > 0 && adviceOn(answer)),
      ...(risky.length ? [riskNote(risky)] : []),
      ...(answer.warnings ?? []).map((warning) => h('p.note', null, linked(warning))));
    this.unknown.textContent = `Keep unknown columns as labels: ${unknown?.join(', ') ?? 'none'}`;
    this.offer.hidden = !unknown?.length && !this.asLabels.checked;
    this.columns.show(answer.columns ?? [], Boolean(unknown?.length));
    this.rows.replaceChildren(...(answer.rows.length ? new Preview(answer.rows).parts : []));
    if (answer.dhcp_differences?.length) this.rows.prepend(differenceTable(answer.dhcp_differences));
    this.go.textContent = ready ? `Import ${plural(ready, 'machine', 'machines')}` : 'Nothing to import';
    if (renames.length) this.go.append(`, renaming ${renames.length.toLocaleString('en')}`);
    if (renumbered.length) this.go.append(`, renumbering ${renumbered.length.toLocaleString('en')}`);
    if (risky.length && !renames.length && !renumbered.length) this.go.append(`, ${risky.length.toLocaleString('en')} with risks`);
    this.go.disabled = !ready;
    this.go.hidden = !answer.dry_run;
    if (!answer.dry_run && !this.adopt.checked) this.offerInstall(answer.rows);
    // A risky list is not imported by a stray Enter.
    const isChoosing = this.columns.element.contains(document.activeElement) || document.activeElement === this.adopt;
    if (!isChoosing && !risky.length) this.go.focus();
  }
}

/** The node's advice names a flag, for which the page has its choices. @param {unknown} e */
function inPageWords(e) {
  if (!(e instanceof Refused) || !e.reason) return e;
  return `${e.reason}; map the columns above`;
}

/** @param {API.HostImport} answer */
function adviceOn({ refused, rows, unknown_columns: unknown }) {
  if (refused === rows.length && unknown?.length) return ' Some columns were not recognized. Map them above.';
  return ' Rejected rows are skipped. Fix them and import the file again.';
}

const mostRisksShown = 5;

/** One mistyped MAC is enough for a risky change. @param {API.HostRow[]} rows */
function riskNote(rows) {
  const shown = rows.slice(0, mostRisksShown).map((row) => h('li', null, `${row.name}: ${row.cautions?.join('; ')}`));
  if (rows.length > mostRisksShown) shown.push(h('li', null, `and ${rows.length - mostRisksShown} more, marked as risky below`));
  return h('div.note', null, h('b', null, `This list has risky changes to ${plural(rows.length, 'machine', 'machines')}.`), h('ul', null, ...shown));
}

/** @param {API.HostImport} answer */
function outcome({ dry_run: dryRun, added, changed, refused, rows }) {
  if (rows.length === 0) return 'No hosts were found.';
  if (!dryRun) return `Import complete: ${added} added, ${changed} changed, ${refused} rejected.`;
  return added + changed > 0 ? 'Preview only. Nothing has been imported yet.' : 'No changes to import.';
}

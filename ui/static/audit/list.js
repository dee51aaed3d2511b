// A live table of audit records, newest first: on the audit page, on a machine's, and inside a folded batch.

import { call } from '../client/api.js';
import { cells, deed, foldPowerSteps, stepsSummary, subjectOf } from './rows.js';
import { errorNote } from '../lib/dialogs.js';
import { h, keep } from '../lib/html.js';
import { redraw } from '../lib/redraw.js';
import { reloadOn } from '../client/reload.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('audit/audit.css');

export class AuditList {
  /**
   * @param {App} app @param {Record<string, string>} query of GET /audit
   * @param {{pageSize?: number, named?: boolean, empty?: string}} [options] named: say which machine an entry is about
   */
  constructor(app, query, { pageSize = 100, named = true, empty = 'No entries yet.' } = {}) {
    this.app = app;
    this.query = query;
    this.pageSize = pageSize;
    this.named = named;
    /** How many entries are shown at most. */
    this.wanted = pageSize;
    /** @type {API.AuditRecord[]} */ this.entries = [];
    /** Whether the node has older ones. */
    this.more = false;
    /** @type {Map<string|number, Line>} */ this.lines = new Map();
    const heads = [['when', 'Time'], ['who', 'User'], ['what', 'Event'], ...(named ? [['subject', 'Machine']] : [])];
    this.head = h('thead', null, h('tr', null, heads.map(([name, title]) => h(`th.${name}`, { scope: 'col' }, title))));
    this.table = h('table.plain.deeds', { hidden: true }, this.head);
    this.none = h('p.soft', { hidden: true }, empty);
    this.problem = h('div');
    this.older = h('button.small', { type: 'button', hidden: true, onclick: () => { this.wanted += pageSize; this.loader.reload(); } }, 'Show older entries');
    this.element = h('div.audit-list', null, this.table, this.none, this.problem, this.older);
    this.loader = reloadOn(app.store, (f) => f.type === 'audit' && f.audit !== undefined && this.mayShow(f.audit), () => this.load());
  }

  stop() {
    this.loader.stop();
    for (const line of this.lines.values()) line.inner?.stop();
  }

  /** Saves a machine's page from asking again for every other machine. @param {API.AuditRecord} e */
  mayShow(e) { return !this.app.store.machines.has(this.query.machine) || e.machine === this.query.machine; }

  /** A folded batch has a row for each approval, or else one row that follows its newest entry. @param {API.AuditRecord} e */
  key(e) { return (this.query.fold && !['batch.approved', 'task.approved'].includes(e.kind ?? '') && e.batch) || (e.seq ?? 0); }

  /** @param {number} before @returns {Promise<{audit: API.AuditRecord[], next_before?: number}>} */
  page(before) { return call('GET', `/audit?${new URLSearchParams({ ...this.query, limit: String(this.pageSize), before: String(before) })}`); }

  async load() {
    try {
      const { audit, next_before: next = 0 } = await this.page(0);
      // Older entries do not change, so they are kept if the newest page reaches them.
      const fresh = new Set(audit.map((e) => this.key(e)));
      const kept = (this.entries[0]?.seq ?? -1) >= next ? this.entries.filter((e) => e.seq !== undefined && e.seq < next && !fresh.has(this.key(e))) : [];
      const entries = [...audit, ...kept];
      let more = kept.length ? this.more : next > 0;
      while (more && entries.length < this.wanted) {
        const older = await this.page(entries[entries.length - 1].seq ?? 0);
        entries.push(...older.audit);
        more = Boolean(older.next_before);
      }
      this.more = more || entries.length > this.wanted;
      this.entries = entries.slice(0, this.wanted);
      this.problem.replaceChildren();
      this.paint();
    } catch (e) {
      this.problem.replaceChildren(errorNote(e));
    }
  }

  /** Lines that stay are not touched, so that focus, selection and open batches stay too. */
  paint() {
    const gone = new Map(this.lines);
    // What was searched for is not hidden in a fold.
    const groups = this.query.kind || this.query.q ? this.entries.map((e) => [e]) : foldPowerSteps(this.entries);
    let next = this.head.nextSibling;
    for (const group of groups) {
      const oldest = group[group.length - 1], key = this.key(oldest); // new steps join a fold at its top
      const line = this.lines.get(key) ?? new Line(this.app, (this.query.fold && oldest.batch) || '', this.named);
      this.lines.set(key, line);
      gone.delete(key);
      line.show(group);
      if (line.element === next) next = next.nextSibling;
      else this.table.insertBefore(line.element, next);
    }
    for (const [key, line] of gone) {
      line.inner?.stop();
      line.element.remove();
      this.lines.delete(key);
    }
    this.table.hidden = this.entries.length === 0;
    this.none.hidden = this.entries.length > 0;
    this.older.hidden = !this.more;
  }
}

/** One row, and the rows that it unfolds to: the entries of a batch, or power steps. */
class Line {
  /** @type {AuditList|null} */ inner = null;
  /** Newest first. @type {API.AuditRecord[]} */ entries = [];
  /** @type {HTMLElement[]} */ unfolded = [];
  open = false;
  row = h('tr');
  element = h('tbody', null, this.row);
  toggle = h('button.quiet.unfold', { type: 'button', aria: { expanded: false }, onclick: () => this.setOpen(!this.open) });

  /** @param {App} app @param {string} batch the one that the line stands for, or "" @param {boolean} named */
  constructor(app, batch, named) {
    this.app = app;
    this.batch = batch;
    this.named = named;
  }

  /** @param {API.AuditRecord[]} entries one, or several power steps */
  show(entries) {
    const { store } = this.app, [newest] = entries, grown = entries.length !== this.entries.length;
    this.entries = entries;
    let subject = subjectOf(store, newest), label = this.batch && 'Show all entries for this batch';
    if (entries.length > 1) {
      const { words, machines } = stepsSummary(entries);
      label = words;
      if (machines > 1) subject = { name: plural(machines, 'machine', 'machines'), href: '' };
    }
    keep(this.toggle, label, () => label);
    const what = () => [entries.length === 1 && h('span', null, deed(newest)), label && this.toggle];
    const hadFocus = document.activeElement === this.toggle; // drawing moves it
    redraw(this.row, [newest.seq, label, subject], () => cells(newest, what(), this.named ? subject : null, store.now()));
    if (hadFocus) this.toggle.focus({ preventScroll: true });
    if (grown && this.open) this.setOpen(true);
  }

  /** @param {boolean} open */
  setOpen(open) {
    this.open = open;
    this.toggle.setAttribute('aria-expanded', String(open));
    this.inner?.stop();
    this.inner = null;
    for (const row of this.unfolded) row.remove();
    this.unfolded = open ? this.rowsBelow() : [];
    this.element.append(...this.unfolded);
  }

  rowsBelow() {
    const { store } = this.app;
    if (!this.batch) return this.entries.map((e) => h('tr.folded', null, cells(e, deed(e), this.named ? subjectOf(store, e) : null, store.now())));
    this.inner = new AuditList(this.app, { batch: this.batch }, { named: this.named });
    return [h('tr.folded', null, h('td', { colSpan: this.row.cells.length }, this.inner.element))];
  }
}

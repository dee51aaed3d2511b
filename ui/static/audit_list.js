// A live list of audit records, newest first: on the audit page, on a machine's, and inside a folded batch.

import { call } from './api.js';
import { errorNote } from './dialogs.js';
import { h, keep } from './html.js';
import { reloadOn } from './reload.js';
import { stamp } from './text.js';

/** @typedef {{seq: number, at: string, what: string, by?: string, machine?: string, task?: string, batch?: string}} Entry */

export class AuditList {
  /**
   * @param {any} app @param {Record<string, string>} query of GET /audit
   * @param {{pageSize?: number, named?: boolean, empty?: string}} [options] named: say which machine an entry is about
   */
  constructor(app, query, { pageSize = 100, named = true, empty = 'Nothing has been recorded yet.' } = {}) {
    this.app = app;
    this.query = query;
    this.pageSize = pageSize;
    this.named = named;
    /** How many entries are shown at most. */
    this.wanted = pageSize;
    /** @type {Entry[]} */ this.entries = [];
    /** Whether the node has older ones. */
    this.more = false;
    /** @type {Map<string|number, Line>} */ this.lines = new Map();
    this.list = h('ol.lines.deeds');
    this.none = h('p.soft', { hidden: true }, empty);
    this.problem = h('div');
    this.older = h('button.small', { type: 'button', hidden: true, onclick: () => { this.wanted += pageSize; this.loader.reload(); } }, 'Show older entries');
    this.element = h('div.audit-list', null, this.list, this.none, this.problem, this.older);
    this.loader = reloadOn(app.store, (f) => f.type === 'audit' && this.mayShow(f.audit), () => this.load());
  }

  stop() {
    this.loader.stop();
    for (const line of this.lines.values()) line.inner?.stop();
  }

  /** Saves a machine's page from asking again for every other machine. @param {Entry} e */
  mayShow(e) { return !this.app.store.machines.has(this.query.machine) || e.machine === this.query.machine; }

  /** @param {Entry} e */
  key(e) { return (this.query.fold && e.batch) || e.seq; }

  /** @param {number} before @returns {Promise<{audit: Entry[], next_before?: number}>} */
  page(before) { return call('GET', `/audit?${new URLSearchParams({ ...this.query, limit: String(this.pageSize), before: String(before) })}`); }

  async load() {
    try {
      const { audit, next_before: next = 0 } = await this.page(0);
      // Older entries do not change, so they are kept if the newest page reaches them.
      const fresh = new Set(audit.map((e) => this.key(e)));
      const kept = this.entries[0]?.seq >= next ? this.entries.filter((e) => e.seq < next && !fresh.has(this.key(e))) : [];
      const entries = [...audit, ...kept];
      let more = kept.length ? this.more : next > 0;
      while (more && entries.length < this.wanted) {
        const older = await this.page(entries[entries.length - 1].seq);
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
    let next = this.list.firstChild;
    for (const e of this.entries) {
      const key = this.key(e), line = this.lines.get(key) ?? new Line(this.app, key === e.batch ? e.batch : '');
      this.lines.set(key, line);
      gone.delete(key);
      line.show(e, this.named);
      if (line.element === next) next = next.nextSibling;
      else this.list.insertBefore(line.element, next);
    }
    for (const [key, line] of gone) {
      line.inner?.stop();
      line.element.remove();
      this.lines.delete(key);
    }
    this.none.hidden = this.entries.length > 0;
    this.older.hidden = !this.more;
  }
}

class Line {
  /** @param {any} app @param {string} batch the one that the line stands for, or "" */
  constructor(app, batch) {
    this.store = app.store;
    /** @type {AuditList|null} */ this.inner = null;
    this.time = h('time');
    this.sentence = h('span');
    const fold = batch && h('details', { ontoggle: () => {
      this.inner?.stop();
      this.inner?.element.remove();
      this.inner = fold.open ? new AuditList(app, { batch }) : null;
      if (this.inner) fold.append(this.inner.element);
    } }, h('summary', null, 'All entries of this batch'));
    this.element = h('li', null, this.time, h('div', null, this.sentence, fold));
  }

  /** The author is in bold, and a link takes the place of the IDs that end a sentence. @param {Entry} e @param {boolean} named */
  show(e, named) {
    const { machines, tasks, batches } = this.store;
    const [ids = '', then = ''] = / \((?:machine ([^\s,]+)(?:, task \S+)?|batch \S+)\)$/.exec(e.what) ?? [];
    const m = machines.get(e.machine), t = tasks.get(e.task);
    let name = then, href = '';
    if (m) [name, href] = [m.name, `#/m/${m.id}`];
    else if (t && !e.machine) [name, href] = [t.target_mac, `#/t/${t.id}`];
    else if (!e.machine && batches.has(e.batch)) [name, href] = ['open the batch', `#/b/${e.batch}`];
    keep(this.sentence, [e.seq, name, href], () => {
      Object.assign(this.time, { title: e.at, textContent: stamp(e.at, this.store.now()) });
      this.sentence.title = e.what;
      const by = e.by && e.what.startsWith(e.by) ? e.by : '';
      const rest = e.what.slice(by.length, e.what.length - ids.length);
      if (!named || !name) return [by && h('b', null, by), rest];
      const words = rest.split(/([ :,])/), at = words.indexOf(name), link = href ? h('a', { href }, name) : name;
      return [by && h('b', null, by), at < 0 ? [rest, ' · ', link] : [words.slice(0, at).join(''), link, words.slice(at + 1).join('')]];
    });
  }
}

// @ts-check
// The fleet: one table that draws only the rows on the screen. Rows are
// recycled, a text is touched only if it differs, bars move by a transform. A
// line belongs to its row by key, so focus travels with a machine when the order
// changes.

import { add, columns, setAttrs, setText } from './columns.js';
import { text } from './text.js';

const overscan = 4;
/** More lines than any screen shows; it bounds the page on a wall of monitors. */
const mostLines = 60;

/** @param {import('./columns.js').Column} c */
const classes = (c) => `c-${c.id} ${c.classes ?? ''}`;

/** A row on the screen: its cells and what they last showed. */
class Line {
  constructor() {
    this.tr = setAttrs(document.createElement('tr'), { role: 'row' });
    this.updates = columns.map((c) => {
      const td = add(this.tr, 'td', { role: 'cell', class: classes(c) });
      return c.cell?.(td) ?? ((row, context) => setText(td, c.text(row, context)));
    });
    this.link = /** @type {HTMLAnchorElement} */ (this.tr.querySelector('.c-name a'));
    this.top = this.version = -1;
  }

  /** @param {import('./feed.js').Row} row @param {import('./columns.js').Context} context @param {boolean} tick */
  patch(row, context, tick) {
    if (!tick && this.version === row.version && this.why === context.why) return;
    this.version = row.version;
    this.why = context.why;
    setAttrs(this.tr, { 'data-key': row.key, 'data-phase': row.phase });
    for (const update of this.updates) update(row, context);
  }
}

/** Builds the header, and a CSS rule for each window width at which columns are hidden. @param {HTMLTableElement} table */
function layOut(table) {
  for (const c of columns) {
    const th = add(table.rows[0], 'th', { role: 'columnheader', scope: 'col', class: classes(c) });
    if (c.order) th.dataset.sort = c.id;
    setText(c.order ? add(th, 'button', { type: 'button' }) : th, c.title);
  }
  const sheet = /** @type {any} */ (document.querySelector('link[href="style.css"]')).sheet;
  const rule = (css) => sheet.insertRule(css, sheet.cssRules.length);
  const tracks = (px) => `.grid { --cols: ${columns.filter((c) => (c.hideAt ?? 0) < px).map((c) => c.width).join(' ')}; }`;
  rule(tracks(Infinity));
  for (const c of columns.filter((c) => c.hideAt).sort((a, b) => b.hideAt - a.hideAt)) {
    rule(`@media (max-width: ${c.hideAt}px) { ${tracks(c.hideAt)} .grid tr .c-${c.id} { display: none; } }`);
  }
}

export class Fleet {
  /**
   * @param {HTMLElement} root the section
   * @param {import('./feed.js').Store} store
   * @param {{act: (action: string, row: any) => void, go: (hash: string) => void, show: (ids: string[]) => void, why: () => string, dirty: () => void}} env
   */
  constructor(root, store, env) {
    this.root = root;
    this.store = store;
    this.env = env;
    this.table = /** @type {HTMLTableElement} */ (root.querySelector('table'));
    this.body = this.table.tBodies[0];
    this.empty = /** @type {HTMLElement} */ (root.querySelector('#empty'));
    layOut(this.table);
    this.groupTemplate = /** @type {any} */ (document.getElementById('group'));
    this.query = '';
    this.sort = '';
    this.cursor = '';
    /** @type {ReturnType<import('./feed.js').Store['lines']>} */ this.lines = [];
    /** @type {Map<string, Line>} */ this.used = new Map();
    /** @type {Map<string, {tr: any, top: number}>} */ this.heads = new Map();
    /** @type {Line[]} */ this.free = [];
    /** @type {number[]} */ this.tops = [];
    this.shape = -1;
    this.told = 0;

    addEventListener('scroll', () => env.dirty(), { passive: true });
    addEventListener('resize', () => { this.measure(); env.dirty(); });
    this.body.addEventListener('click', (e) => this.#click(e));
    this.body.addEventListener('focusin', (e) => {
      const tr = /** @type {HTMLElement} */ (e.target).closest('tr');
      if (tr?.dataset.key) this.#point(tr.dataset.key);
    });
    this.table.tHead?.addEventListener('click', (e) => {
      const th = /** @type {HTMLElement} */ (e.target).closest('th');
      if (th?.dataset.sort) this.onsort?.(this.#nextSort(th.dataset.sort));
    });
    this.measure();
  }

  /** @type {((sort: string) => void)|undefined} */
  onsort;

  measure() {
    const style = getComputedStyle(this.table);
    const height = parseFloat(style.getPropertyValue('--row')) || 36;
    if (height === this.height) return;
    this.height = height;
    this.headHeight = parseFloat(style.getPropertyValue('--head')) || height;
    this.shape = -1;
  }

  /** @param {string} query @param {string} sort */
  look(query, sort) {
    if (query === this.query && sort === this.sort && this.shape >= 0) return;
    this.query = query;
    this.sort = sort;
    this.shape = -1;
    for (const th of this.table.tHead?.querySelectorAll('th') ?? []) {
      if (!th.dataset.sort) continue;
      const mine = sort.replace('-', '') === th.dataset.sort;
      if (mine) th.setAttribute('aria-sort', sort.startsWith('-') ? 'descending' : 'ascending');
      else th.removeAttribute('aria-sort');
    }
  }

  #nextSort(key) {
    if (this.sort === key) return `-${key}`;
    return this.sort === `-${key}` ? '' : key;
  }

  /** Draws what is on the screen. @param {boolean} tick a second has passed: ages too */
  paint(tick) {
    if (this.root.hidden) return;
    if (this.shape !== this.store.shape) this.#order();
    const top = this.body.getBoundingClientRect().top;
    const first = Math.max(0, this.#at(-top) - overscan);
    const last = Math.min(this.lines.length, this.#at(innerHeight - top) + 1 + overscan, first + mostLines);
    const keep = this.#visible(first, last);
    this.#recycle(keep);
    const context = { why: this.env.why(), now: this.store.now() };
    const ids = [];
    /** @type {Element|null} */ let before = null;
    for (const [key, i] of keep) {
      const item = this.lines[i];
      const line = 'key' in item ? this.#row(key) : this.#head(key, item);
      this.#put(line, i, before);
      before = line.tr;
      if (!('key' in item)) continue;
      line.patch(item, context, tick);
      const tab = key === this.cursor ? 0 : -1;
      if (line.link.tabIndex !== tab) line.link.tabIndex = tab;
      if (item.machine) ids.push(item.machine.id);
    }
    this.#tell(ids);
  }

  /** Puts a line where its index says, in the page's order too: that is how it is read aloud. */
  #put(line, i, before) {
    const tr = line.tr;
    if (line.top !== this.tops[i]) {
      line.top = this.tops[i];
      tr.style.transform = `translateY(${line.top}px)`;
    }
    setAttrs(tr, { 'aria-rowindex': String(i + 2) });
    if (tr.parentNode === this.body && tr.previousElementSibling === before) return;
    const next = before ? before.nextElementSibling : this.body.firstElementChild;
    const focus = tr.contains(document.activeElement) ? /** @type {HTMLElement} */ (document.activeElement) : null;
    this.body.insertBefore(tr, next);
    focus?.focus({ preventScroll: true });
  }

  /** Keys on the screen with their place, and the row that has the focus wherever it is. */
  #visible(first, last) {
    const keep = new Map();
    for (let i = first; i < last; i++) {
      const item = this.lines[i];
      keep.set('key' in item ? item.key : `g/${item.group}`, i);
    }
    if (!keep.has(this.cursor) && this.used.get(this.cursor)?.tr.contains(document.activeElement)) {
      const i = this.#place(this.cursor);
      if (i >= 0 && i < first) return new Map([[this.cursor, i], ...keep]);
      if (i >= 0) keep.set(this.cursor, i);
    }
    return keep;
  }

  #recycle(keep) {
    for (const [key, line] of this.used) {
      if (keep.has(key)) continue;
      this.used.delete(key);
      line.top = line.version = -1;
      line.tr.remove();
      this.free.push(line);
    }
    for (const [key, head] of this.heads) {
      if (keep.has(key)) continue;
      head.tr.remove();
      this.heads.delete(key);
    }
  }

  #row(key) {
    let line = this.used.get(key);
    if (!line) {
      line = this.free.pop() ?? new Line();
      this.used.set(key, line);
    }
    return line;
  }

  #head(key, item) {
    let head = this.heads.get(key);
    if (!head) {
      head = { tr: this.groupTemplate.content.firstElementChild.cloneNode(true), top: -1 };
      head.tr.dataset.group = item.group;
      setText(head.tr.querySelector('span'), text.group[item.group] ?? item.group);
      this.heads.set(key, head);
    }
    setText(head.tr.querySelector('b'), item.n.toLocaleString('en'));
    return head;
  }

  #order() {
    this.shape = this.store.shape;
    this.lines = this.store.lines(this.query, this.sort);
    let top = 0;
    this.tops = this.lines.map((l) => {
      const mine = top;
      top += ('key' in l ? this.height : this.headHeight) ?? 36;
      return mine;
    });
    this.body.style.height = `${top}px`;
    this.table.setAttribute('aria-rowcount', String(this.lines.length + 1));
    this.matched = this.lines.reduce((n, l) => n + ('key' in l ? 1 : 0), 0);
    this.table.hidden = this.lines.length === 0;
    this.empty.hidden = this.lines.length > 0;
    if (this.#place(this.cursor) < 0) {
      const first = this.lines.find((l) => 'key' in l);
      this.cursor = first && 'key' in first ? first.key : '';
    }
  }

  /** The node is told which machines are looked at, at most every 150 ms. */
  #tell(ids) {
    this.looking = ids;
    this.told ||= window.setTimeout(() => { this.told = 0; this.env.show(this.looking ?? []); }, 150);
  }

  /** The line that lies y pixels below the top of the table's body. @param {number} y */
  #at(y) {
    let low = 0, high = this.tops.length;
    while (low < high) {
      const mid = (low + high) >> 1;
      if (this.tops[mid] <= y) low = mid + 1; else high = mid;
    }
    return Math.max(0, low - 1);
  }

  #place(key) { return this.lines.findIndex((l) => 'key' in l && l.key === key); }

  #point(key) {
    if (this.cursor === key) return;
    this.cursor = key;
    this.env.dirty();
  }

  #click(e) {
    const target = /** @type {HTMLElement} */ (e.target);
    const tr = target.closest('tr');
    const row = tr?.dataset.key ? this.store.rows.get(tr.dataset.key) : null;
    if (!row) return;
    const button = target.closest('button');
    if (button) this.env.act(button.dataset.act ?? '', row);
    else if (!target.closest('a') && !String(getSelection())) this.env.go(`#/${row.key}`);
  }

  /** Moves the cursor by rows and puts the focus there. @param {number} by */
  move(by) {
    let i = this.#place(this.cursor);
    const focused = this.used.get(this.cursor)?.tr.contains(document.activeElement);
    if (focused) do i += by; while (this.lines[i] && !('key' in this.lines[i]));
    const line = this.lines[i];
    if (!line || !('key' in line)) return;
    this.cursor = line.key;
    this.reveal(i);
    this.paint(false);
    this.used.get(line.key)?.link.focus({ preventScroll: true });
  }

  /** Scrolls as little as needed for line i to be clear of the sticky head. @param {number} i */
  reveal(i) {
    const h = this.height ?? 36;
    if (this.shape !== this.store.shape) this.#order();
    const head = this.table.tHead?.getBoundingClientRect();
    const top = this.body.getBoundingClientRect().top + this.tops[i];
    const ceiling = Math.max(0, head?.bottom ?? 0) + h;
    if (top < ceiling) scrollBy(0, top - ceiling);
    else if (top + 2 * h > innerHeight) scrollBy(0, top + 2 * h - innerHeight);
  }

  /** The row the cursor is on. */
  get current() { return this.store.rows.get(this.cursor) ?? null; }

  /** Puts the focus back on the row people came from. */
  focusCursor() { this.used.get(this.cursor)?.link.focus({ preventScroll: true }); }
}

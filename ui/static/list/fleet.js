// The table of machines. It draws only the rows on the screen, and recycles them. A line belongs
// to its row by key, so the focus travels with a machine when the order changes.

import { $, add, setAttrs, setText } from './columns.js';
import { signOf } from '../lib/condition.js';
import { h } from '../lib/html.js';
import { layout } from './layout.js';
import { Row } from './row.js';
import { between } from './selection.js';

/** @typedef {import('./columns.js').Column} Column */
/** @typedef {import('./columns.js').Context} Context */
/** @typedef {import('./lines.js').Heading} Heading */

const overscan = 4;
/** More lines than any screen shows; it bounds the page on a wall of monitors. */
const mostLines = 120;
const headingHeight = 36;
/** Always left free, or the columns would change whenever the page gets a scroll bar. */
const scrollBar = 16;
/** How long a pointer that rests on no control keeps the rows in place, in ms. */
const holdFor = 5000;

/** @param {Column} c */
const classes = (c) => `c-${c.id.split(':')[0]} ${c.classes ?? ''} ${c.line ?? ''}`;

/** A row or a heading on the screen, and what it last showed. */
class Line {
  top = -1;
  version = -1;
  revision = -1;
  picked = -1;

  /** @param {Row|Heading} item @param {Column[]} columns */
  constructor(item, columns) {
    this.item = item;
    this.columns = columns;
    this.tr = h('tr', { role: 'row' });
    this.updates = (item instanceof Row ? columns : []).map((c) => {
      const td = add(this.tr, 'td', { role: 'cell', class: classes(c) });
      td.style.setProperty('--track', String(c.track));
      return c.cell?.(td) ?? ((/** @type {Row} */ row, /** @type {Context} */ context) => setText(td, c.text?.(row, context) ?? ''));
    });
    if (!(item instanceof Row)) {
      setAttrs(this.tr, { class: 'group', 'data-group': item.key }).append(
        h('td.c-pick', { role: 'cell' }, h('input', { type: 'checkbox' })), h('td', { role: 'cell' }, h('span'), ' ', h('b')));
    }
    this.link = this.tr.querySelector('.c-name a');
    this.box = this.tr.querySelector('input');
  }

  /** @param {Row} row @param {Context} context */
  patch(row, context) {
    this.version = row.version;
    setAttrs(this.tr, { 'data-key': row.key, 'data-phase': signOf(row), 'data-state': row.state });
    this.updates.forEach((update, i) => { if (this.columns[i].live || this.revision !== row.revision) update(row, context); });
    this.revision = row.revision;
  }

  /** Shows what changes only with the order or the selection. @param {import('./selection.js').Selection} selection */
  mark(selection) {
    const { item, tr, box } = this;
    this.picked = selection.version;
    if (item instanceof Row) {
      box.checked = tr.classList.toggle('picked', selection.has(item));
      const matters = item.group === 'needs' || Boolean(item.machine?.approved_install);
      tr.classList.toggle('in-full', matters && (!item.working || Boolean(item.stall)));
      return;
    }
    selection.reflect(box, item.rows);
    setAttrs(box, { 'aria-label': `Select all in: ${item.title}` });
    setText(tr.querySelector('span'), item.title);
    setText(tr.querySelector('b'), item.rows.length.toLocaleString('en'));
  }
}

/** @param {Column} c */
function header(c) {
  const th = h('th', { role: 'columnheader', scope: 'col', className: classes(c) });
  th.style.setProperty('--track', String(c.track));
  if (c.order) th.dataset.sort = c.id;
  if (c.id === 'pick') th.append(h('input', { type: 'checkbox', aria: { label: 'Select all matches' } }));
  const obvious = c.id === 'pick' || c.id === 'act';
  th.append(c.order ? h('button', { type: 'button' }, c.title) : h(obvious ? 'span.vh' : 'span', null, c.title));
  return th;
}

export class Fleet {
  /** The key of the row that keys act on. */
  cursor = '';
  /** The IDs of the columns that the user has chosen, if any. */
  chosen = localStorage.getItem('columns')?.split(' ');
  /** Those that are shown. @type {Column[]} */ columns = [];
  /** @type {Map<string, Line>} */ #used = new Map();
  /** @type {Line[]} */ #free = [];
  /** Where each item begins, and then where the last one ends. */
  #tops = new Uint32Array(1);
  #rowHeight = 0;
  /** The heights of rows that turned out taller than usual. @type {Map<Row|Heading, number>} */
  #heights = new Map();
  #sizes = new ResizeObserver(() => this.#resized());
  #restack = false;
  #refocus = false;
  #heldUntil = 0;
  #picked = -1;

  /** @param {import('../main.js').App} app @param {import('./list.js').List} list */
  constructor(app, list) {
    this.app = app;
    this.list = list;
    this.table = $('table');
    /** @type {HTMLElement} */ this.body = this.table.tBodies[0];
    addEventListener('scroll', app.dirty, { passive: true });
    addEventListener('resize', () => this.layOut());
    this.table.tHead.onclick = (/** @type {any} */ e) => this.#clickHeader(e.target.closest('th'));
    this.body.onclick = (e) => this.#click(e);
    this.body.addEventListener('focusin', (/** @type {any} */ e) => {
      this.cursor = e.target.closest('tr').dataset.key ?? this.cursor;
      app.dirty();
    });
    this.body.onpointermove = (/** @type {any} */ e) => {
      this.#heldUntil = e.target.closest('.c-name a, button, .c-pick') ? Infinity : performance.now() + holdFor;
    };
    this.body.onpointerleave = () => this.#release();
    addEventListener('keydown', (e) => { if (!['Shift', 'Control', 'Meta'].includes(e.key)) this.#release(); });
    for (const event of ['blur', 'hashchange']) addEventListener(event, () => this.#release());
  }

  /** Whether the user may be aiming at a row, which must then stay where it is. */
  get held() { return performance.now() < this.#heldUntil && !this.app.store.coming; }

  #release() {
    this.#heldUntil = 0;
    this.app.dirty();
  }

  /** Follows a change of the list's lines. */
  arrange() {
    const { lines } = this.list;
    this.layOut();
    setAttrs(this.table, { 'aria-rowcount': String(lines.items.length + 1) });
    if (!this.app.store.rows.get(this.cursor)?.matches) this.cursor = lines.rows[0]?.key ?? '';
    this.#rowHeight ||= this.#usualHeight();
    this.#stack();
  }

  /** Gives the table the columns that it has room for. */
  layOut() {
    if (!this.table.isConnected) return; // the sign-in page has replaced it
    const { sort } = this.list.look, sorted = sort.replace(/^-/, '');
    const page = $('fleet'), style = getComputedStyle(page);
    const margins = 2 * parseFloat(style.paddingLeft);
    const room = Math.min(innerWidth - scrollBar - $('main').offsetLeft, parseFloat(style.maxWidth)) - margins;
    // All machines count, so that a filter does not move the columns.
    const rows = [...this.app.store.rows.values()];
    const isEmpty = (/** @type {Column} */ c) => !rows.some((row) => c.text?.(row));
    const { columns, tracks, width } = layout(innerWidth > 720 ? room : 0, this.chosen, sorted, isEmpty);
    page.style.cssText = `--cols: ${tracks}; --room: ${room}px; --least: ${width + margins}px`;
    page.classList.toggle('broad', width > room);
    if (String(columns.map((c) => c.id)) !== String(this.columns.map((c) => c.id))) this.#rebuild(columns);
    for (const th of this.table.querySelectorAll('[data-sort]')) {
      if (sorted === th.dataset.sort) th.setAttribute('aria-sort', sorted === sort ? 'ascending' : 'descending');
      else th.removeAttribute('aria-sort');
    }
    this.app.dirty();
  }

  /** @param {Column[]} columns */
  #rebuild(columns) {
    this.#refocus ||= Boolean(this.#focused());
    this.columns = columns;
    this.table.rows[0].replaceChildren(...columns.map(header));
    this.#recycle(new Set());
    this.#free = [];
    this.#picked = -1;
  }

  /** Has every row drawn again. */
  invalidate() {
    for (const line of [...this.#used.values(), ...this.#free]) line.version = line.revision = -1;
    this.app.dirty();
  }

  #usualHeight() { return parseFloat(getComputedStyle(this.table).getPropertyValue('--row')); }

  #stack() {
    const { items } = this.list.lines, tops = this.#tops = new Uint32Array(items.length + 1);
    items.forEach((item, i) => { tops[i + 1] = tops[i] + (item instanceof Row ? this.#heights.get(item) ?? this.#rowHeight : headingHeight); });
    this.body.style.height = `${tops[items.length]}px`;
  }

  /** Makes room for sentences that wrap. */
  #resized() {
    if (!this.body.offsetWidth) return;
    const usual = this.#usualHeight();
    let changed = usual !== this.#rowHeight;
    if (changed) this.#heights.clear();
    this.#rowHeight = usual;
    for (const { item, tr } of this.#used.values()) {
      if (!(item instanceof Row) || tr.offsetHeight === (this.#heights.get(item) ?? usual)) continue;
      if (tr.offsetHeight === usual) this.#heights.delete(item); else this.#heights.set(item, tr.offsetHeight);
      changed = true;
    }
    if (!changed) return;
    this.#restack = true;
    this.app.dirty();
  }

  /** @param {Context} context @param {boolean} tick a second has passed: ages change too */
  paint(context, tick) {
    const { lines, selection } = this.list;
    if (this.#restack) this.#stack();
    this.#restack = false;
    const visible = this.#visible();
    this.#recycle(new Set(visible.map((i) => lines.items[i].key)));
    /** @type {Element|null} */ let before = null;
    for (const i of visible) {
      const item = lines.items[i], line = this.#line(item);
      if (line.picked !== selection.version) line.mark(selection);
      if (item instanceof Row) {
        if (line.version < 0 || (!this.app.paused && (tick || line.version !== item.version))) line.patch(item, context);
        const tabindex = item.key === this.cursor ? '0' : '-1';
        for (const el of [line.box, line.link]) setAttrs(el, { tabindex });
      }
      this.#put(line, i, before);
      before = line.tr;
    }
    if (this.#picked !== selection.version) selection.reflect(this.table.tHead.querySelector('input'), lines.rows);
    this.#picked = selection.version;
    if (this.#refocus) this.focusCursor();
    this.#refocus = false;
  }

  onScreen() { return [...this.#used.values()].map((l) => l.item).filter((item) => item instanceof Row); }

  /** The indexes of the items on the screen, and of the row with the focus wherever it is. */
  #visible() {
    const { items } = this.list.lines, top = this.body.getBoundingClientRect().top;
    const first = Math.max(0, this.#at(-top) - overscan);
    const last = Math.min(items.length, this.#at(innerHeight - top) + 1 + overscan, first + mostLines);
    const visible = Array.from({ length: last - first }, (_, i) => first + i);
    const focused = this.#focused(), at = focused ? items.indexOf(focused.item) : -1;
    if (at >= last) visible.push(at);
    if (at >= 0 && at < first) visible.unshift(at);
    return visible;
  }

  #focused() {
    const line = this.#used.get(this.cursor);
    return line?.tr.contains(document.activeElement) ? line : null;
  }

  /** The item that lies y pixels below the top of the table's body. @param {number} y */
  #at(y) {
    let low = 0, high = this.#tops.length;
    while (low < high) {
      const mid = (low + high) >> 1;
      if (this.#tops[mid] <= y) low = mid + 1; else high = mid;
    }
    return Math.max(0, low - 1);
  }

  /** @param {Set<string>} keep */
  #recycle(keep) {
    for (const [key, line] of this.#used) {
      if (keep.has(key)) continue;
      this.#used.delete(key);
      this.#sizes.unobserve(line.tr);
      line.top = line.version = line.picked = -1;
      line.tr.remove();
      if (line.item instanceof Row) this.#free.push(line);
    }
  }

  /** @param {Row|Heading} item */
  #line(item) {
    let line = this.#used.get(item.key);
    if (!line) {
      line = (item instanceof Row && this.#free.pop()) || new Line(item, this.columns);
      this.#used.set(item.key, line);
      this.#sizes.observe(line.tr);
    }
    line.item = item;
    return line;
  }

  /**
   * Puts a line where its index says, in the document's order too: that is how it is read aloud.
   * @param {Line} line @param {number} i @param {Element|null} before
   */
  #put(line, i, before) {
    const tr = line.tr;
    if (line.top !== this.#tops[i]) {
      line.top = this.#tops[i];
      tr.style.transform = `translateY(${line.top}px)`;
    }
    setAttrs(tr, { 'aria-rowindex': String(i + 2) });
    if (tr.parentNode === this.body && tr.previousElementSibling === before) return;
    const focus = tr.contains(document.activeElement) ? /** @type {HTMLElement} */ (document.activeElement) : null;
    this.body.insertBefore(tr, before ? before.nextElementSibling : this.body.firstElementChild);
    focus?.focus({ preventScroll: true });
  }

  /** @param {HTMLElement|null} th */
  #clickHeader(th) {
    const { list } = this, key = th?.dataset.sort, { sort } = list.look;
    if (th?.matches('.c-pick')) list.selection.toggleAll(list.lines.rows);
    if (key) list.change({ sort: sort === key ? `-${key}` : sort === `-${key}` ? '' : key });
  }

  /** @param {MouseEvent} e */
  #click(e) {
    const { app, list } = this, target = /** @type {HTMLElement} */ (e.target);
    const data = target.closest('tr')?.dataset, item = this.#used.get(data?.key ?? data?.group ?? '')?.item;
    if (!(item instanceof Row)) {
      if (item && target.closest('.c-pick')) list.selection.toggleAll(item.rows);
    } else if (target.closest('.c-pick')) {
      list.selection.toggle(item, e.shiftKey ? list.lines.rows : []);
    } else if (target.dataset.act) {
      this.#release();
      app.act(target.dataset.act, item);
    } else if (target.dataset.filter && !e.ctrlKey && !e.metaKey) {
      e.preventDefault();
      app.go(list.hash({ q: list.narrowed(target.dataset.filter) }));
    } else if (!target.closest('a') && !String(getSelection())) {
      app.go(item.href(list.foundDisks(item)));
    }
  }

  /** Ticks or unticks the row with the focus. @param {boolean} range */
  pick(range) {
    const row = this.#focused()?.item;
    if (row instanceof Row) this.list.selection.toggle(row, range ? this.list.lines.rows : []);
  }

  /** Moves the cursor by rows and puts the focus there. @param {number} by @param {boolean} select the rows on the way */
  move(by, select) {
    const { rows, items } = this.list.lines, from = rows.findIndex((r) => r.key === this.cursor);
    if (from < 0) return;
    const to = this.#focused() ? Math.max(0, Math.min(rows.length - 1, from + by)) : from;
    if (select) this.list.selection.set(between(rows, from, to), true);
    this.cursor = rows[to].key;
    this.#reveal(items.indexOf(rows[to]));
    this.list.paint(false);
    this.focusCursor();
  }

  /** Scrolls as little as needed for an item to be clear of the bars above and below. @param {number} i */
  #reveal(i) {
    const top = this.body.getBoundingClientRect().top;
    const above = top + this.#tops[i] - 4 * headingHeight;
    const below = top + this.#tops[i + 1] + Math.max($('selection').offsetHeight, headingHeight) + headingHeight - innerHeight;
    if (above < 0) scrollBy(0, above);
    else if (below > 0) scrollBy(0, below);
  }

  focusCursor() { this.#used.get(this.cursor)?.link.focus({ preventScroll: true }); }
}

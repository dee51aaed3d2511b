// The rack picture. Each rack is a listbox, and has its machines drawn only while it is near the screen.

import { $, labelFilter, natural, setAttrs, setText, showFlags } from '../list/columns.js';
import { signOf } from '../lib/condition.js';
import { h, keep } from '../lib/html.js';
import { groupBy } from '../list/lines.js';
import { RackPanel } from './panel.js';
import { layOutRack } from './layout.js';
import { between } from '../list/selection.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';

await styles('rack/rack.css');

/** @typedef {import('../list/row.js').Row} Row */
/** @typedef {import('../list/list.js').List} List */

/** Of the machines without a place, so many are drawn below their rack. */
const mostLoose = 60;
/** Hundreds of machines can be on the screen. So many are redrawn in one frame, and get frequent progress. */
const mostPerFrame = 20, mostWatched = 48;
/** About so many stand side by side. Units are drawn smaller as more rows of racks share the window. */
const racksInARow = 5;

/** The key of the machine under the pointer, or "". @param {MouseEvent} e */
const keyAt = (e) => /** @type {Element} */ (e.target).closest('[aria-disabled=false]')?.getAttribute('data-key') ?? '';

/** As in filters, a1 and A1 are the same rack. @param {import('../list/row.js').Row} [row] */
const rackKey = (row) => row?.label('rack').toLowerCase() ?? '';

/** One machine in a rack. */
class Unit {
  version = -1;

  /** @param {Row} row @param {string} where its place in words @param {string} area its place in the grid @param {string} kind */
  constructor(row, where, area, kind) {
    this.row = row;
    this.where = where;
    this.loose = kind === 'loose';
    this.el = h(`div.unit.${kind}`, { role: 'option', id: `unit-${row.key}`, data: { key: row.key } },
      h('i.sign'), this.name = h('b'), this.flags = h('span.flags'),
      this.image = h('span.image', { aria: { hidden: 'true' } }), this.address = h('span.address', { aria: { hidden: 'true' } }),
      this.spoken = h('span.vh'), this.word = h('small', { aria: { hidden: 'true' } }));
    this.el.style.gridArea = area;
  }

  patch() {
    const { row } = this, state = row.stall ? 'stalled' : row.state;
    this.version = row.version;
    this.el.style.backgroundSize = `${row.bar ?? 0}% 100%`;
    setText(this.name, row.name);
    setText(this.word, row.working && row.bar !== null && !row.stall ? `${Math.round(row.percent)} %` : this.loose ? this.where : state);
    setText(this.image, row.image);
    setText(this.address, row.ip);
    showFlags(this.flags, row);
    // A screen reader repeats a name that changes, so the progress is only in the panel.
    setText(this.spoken, `, ${this.where}, ${state}${row.problems.length ? ', needs attention' : ''}`);
    setAttrs(this.el, { 'data-phase': signOf(row) });
  }
}

class Rack {
  /** The machines that match the filter. @type {Row[]} */ matching = [];
  /** @type {Unit[]} */ units = [];
  layout = layOutRack([]);
  /** The machines that are drawn below the units. */
  loose = this.layout.loose;
  top = 0;
  height = 0;
  near = false;
  #revision = '';
  #places = '';
  #drawn = '';
  #marked = '';

  /** @param {string} name @param {List} list */
  constructor(name, list) {
    this.name = name;
    this.order = natural(name);
    this.list = list;
    this.box = h('input', { type: 'checkbox', aria: { label: `Select all in rack ${name}` }, onclick: () => list.selection.toggleAll(this.matching) });
    this.frame = h('div.frame', { role: 'listbox', tabIndex: 0, aria: { label: `Rack ${name}`, multiselectable: 'true', describedby: 'rack-keys' } });
    this.el = h('div.rack', { data: { rack: name } },
      h('div.nameplate', null, this.box, h('h2', { title: name }, name), this.count = h('span.soft')), this.frame, this.remarks = h('p.warn'));
  }

  /** @param {Row[]} rows all of its machines */
  take(rows) {
    this.matching = rows.filter((r) => r.matches);
    const revision = `${rows.length} ${rows.reduce((most, r) => Math.max(most, r.revision), 0)}`;
    if (revision === this.#revision) return;
    this.#revision = revision;
    this.layout = layOutRack(rows);
  }

  /** Reserves its room. All racks span the same units, so that they line up. @param {number} low @param {number} high */
  size(low, high) {
    const { slots, loose } = this.layout;
    this.top = high;
    this.height = slots.length ? high - low + 1 : 0;
    this.loose = loose.filter((l) => l.row.matches).slice(0, mostLoose);
    this.el.style.setProperty('--units', this.height + this.loose.length);
    this.#places = '';
  }

  /** The rows that can be selected, from the top down. */
  get rows() { return [...this.layout.slots, ...this.loose].map((s) => s.row).filter((r) => r.matches); }

  /** @param {string} cursor @param {Set<Unit>} stale gets what has changed */
  paint(cursor, stale) {
    const { selection } = this.list;
    if (!this.#places) this.#draw();
    for (const unit of this.units) {
      if (unit.version < 0) unit.patch();
      else if (unit.version !== unit.row.version) stale.add(unit);
    }
    if (this.#marked === selection.version + cursor) return;
    this.#marked = selection.version + cursor;
    selection.reflect(this.box, this.matching);
    for (const { el, row } of this.units) {
      setAttrs(el, { 'aria-selected': String(row.matches && selection.has(row)), 'aria-disabled': String(!row.matches) }).classList.toggle('cursor', row.key === cursor);
    }
    setAttrs(this.frame, { 'aria-activedescendant': this.frame.querySelector('.cursor')?.id ?? '' });
  }

  #draw() {
    const { top, height, loose, layout: { slots } } = this;
    this.#describe();
    this.#places = [top, height, slots.map((s) => [s.row.key, s.low, s.high]), loose.map((l) => [l.row.key, l.why])].join();
    if (this.#places === this.#drawn && this.units.every((u) => this.list.app.store.rows.get(u.row.key) === u.row)) return;
    this.#drawn = this.#places;
    this.#marked = '';
    this.units = [
      ...slots.map(({ row, low, high, lane, lanes }) => new Unit(row,
        (low === high ? `unit ${low}` : `units ${low} to ${high}`) + (lanes > 1 ? ' (shared)' : ''),
        `${top - high + 1} / ${2 + lane * 12 / lanes} / span ${high - low + 1} / span ${12 / lanes}`, lanes > 1 ? 'shared' : 'whole')),
      ...loose.map(({ row, why }, i) => new Unit(row, why, `${height + i + 1} / 1 / auto / -1`, 'loose')),
    ];
    const numbers = Array.from({ length: height }, (_, i) => top - i).join('\n');
    this.frame.replaceChildren(h('span.rail', { aria: { hidden: 'true' } }, numbers), ...this.units.map((u) => u.el));
  }

  #describe() {
    const { list, matching } = this, needy = matching.filter((r) => r.group === 'needs'), needs = needy.length;
    setText(this.count, needs ? `${needs} of ${matching.length} ${needs === 1 ? 'needs' : 'need'} attention` : plural(matching.length, 'machine', 'machines'));
    this.count.className = needs ? 'warn' : 'soft';
    const shared = [...new Set(this.layout.slots.filter((s) => s.lane > 0).map((s) => s.high))].reverse();
    const more = matching.length - this.rows.length, href = list.hash({ view: '', q: list.narrowed(labelFilter('rack', this.name)) });
    keep(this.remarks, [shared, more, href], () => [
      shared.length && `More than one machine in ${shared.length > 1 ? 'units' : 'unit'} ${shared.join(', ')}. `,
      more && h('a', { href }, `${more.toLocaleString('en')} more without a rack position`),
    ]);
  }

  erase() {
    if (!this.units.length) return;
    this.units = [];
    this.#places = this.#drawn = '';
    this.frame.replaceChildren();
    this.frame.removeAttribute('aria-activedescendant');
  }
}

export class Racks {
  /** The key of the row that keys act on. */
  cursor = '';
  /** The keys of the machine that the pointer is on, and of the most urgent one. */
  #pointed = '';
  #first = '';
  /** By name, in order. @type {Map<string, Rack>} */ #racks = new Map();
  /** What waits to be redrawn, oldest first. @type {Set<Unit>} */ #stale = new Set();

  /** @param {import('../main.js').App} app @param {List} list */
  constructor(app, list) {
    this.app = app;
    this.list = list;
    this.nearby = new IntersectionObserver((entries) => {
      for (const { target, isIntersecting } of entries) {
        const rack = this.#rackAt(target);
        if (rack?.el === target) rack.near = isIntersecting;
      }
      app.dirty();
    }, { rootMargin: '200px' });
    this.unracked = h('p');
    this.panel = new RackPanel(app, () => this.#close());
    this.side = h('div.rack-side', null, this.panel.el,
      h('p.soft', { id: 'rack-keys' }, 'Click a machine to pin its details. Ctrl-click or press Space to select, and hold Shift for a range. Use the arrow keys to move and Enter to open.'));
    this.floor = h('div.floor', {
      onclick: (/** @type {MouseEvent} */ e) => this.#click(e),
      ondblclick: (/** @type {MouseEvent} */ e) => { if (keyAt(e)) app.go(`#/${keyAt(e)}`); },
      onpointermove: (/** @type {PointerEvent} */ e) => this.#point(keyAt(e) || this.#pointed),
      onpointerleave: () => { if (this.cursor) this.#point(''); },
      onfocusin: (/** @type {FocusEvent} */ e) => this.#enter(e),
      onkeydown: (/** @type {KeyboardEvent} */ e) => this.#key(e),
    });
    $('racks').append(this.unracked, this.floor, this.side);
  }

  /** Follows a change of the list's lines. Machines that the filter hides keep their units, greyed out. */
  arrange() {
    const { list } = this, before = this.#racks;
    /** @type {Rack[]} */ const racks = [];
    const byRack = groupBy(this.app.store.rows.values(), rackKey);
    let low = Infinity, high = 0;
    for (const [key, rows] of byRack) {
      if (!key || !rows.some((r) => r.matches)) continue;
      const rack = before.get(key) ?? new Rack(rows[0].label('rack'), list);
      rack.take(rows);
      racks.push(rack);
      for (const slot of rack.layout.slots) {
        low = Math.min(low, slot.low);
        high = Math.max(high, slot.high);
      }
    }
    this.#racks = new Map(racks.sort((a, b) => a.order < b.order ? -1 : 1).map((r) => [r.name.toLowerCase(), r]));
    for (const rack of before.values()) {
      if (this.#racks.has(rack.name.toLowerCase())) continue;
      this.nearby.unobserve(rack.el);
      rack.el.remove();
    }
    racks.forEach((rack, i) => {
      rack.size(low, high);
      if (before.has(rack.name.toLowerCase())) return;
      if (i) racks[i - 1].el.after(rack.el); else this.floor.prepend(rack.el);
      this.nearby.observe(rack.el);
    });
    if (!this.#current()?.rows.some((r) => r.key === this.cursor)) this.cursor = '';
    this.floor.hidden = this.side.hidden = !racks.length;
    const tallest = racks.reduce((most, r) => Math.max(most, r.height + r.loose.length), 1);
    this.floor.style.setProperty('--stacked', tallest * Math.ceil(racks.length / racksInARow));
    this.#first = list.lines.rows.find((r) => r.label('rack'))?.key ?? '';
    this.#explain(byRack.get('')?.filter((r) => r.matches).length ?? 0);
  }

  /** @param {number} n machines that are in no rack */
  #explain(n) {
    const { list } = this, href = list.hash({ view: '', q: this.#racks.size ? list.narrowed('-rack=*') : list.look.q });
    this.unracked.hidden = !n;
    this.unracked.className = this.#racks.size ? 'soft' : 'note info';
    keep(this.unracked, [n, href], () => [h('a', { href }, plural(n, 'machine has no rack', 'machines have no rack')),
      '. Set the position with labels such as rack=r7 and unit=12. Add height=2 for a 2U machine.']);
  }

  /** @param {import('../list/columns.js').Context} context @param {boolean} tick */
  paint(context, tick) {
    const current = this.#current();
    const candidates = [this.#pointed, this.cursor, this.#first].map((key) => this.app.store.rows.get(key));
    this.panel.paint(candidates.find((row) => row?.matches && row.label('rack')), context, tick);
    this.side.classList.toggle('asked', Boolean(this.cursor));
    // Racks come into view a whole row at a time, but only one is drawn per frame.
    const next = [...this.#racks.values()].find((r) => r.near && !r.units.length);
    for (const rack of this.#racks.values()) {
      if (rack === current || rack === next || (rack.near && rack.units.length)) rack.paint(this.cursor, this.#stale);
      else rack.erase();
    }
    const due = this.app.paused ? [] : [...this.#stale].slice(0, mostPerFrame);
    for (const unit of due) {
      this.#stale.delete(unit);
      unit.patch();
    }
    if (next || due.length) this.app.dirty();
  }

  onScreen() { return [...this.#racks.values()].flatMap((r) => r.units).map((u) => u.row).filter((r) => r.working).slice(0, mostWatched); }

  #current() { return this.#racks.get(rackKey(this.app.store.rows.get(this.cursor))); }

  /** @param {any} el */
  #rackAt(el) { return this.#racks.get(el.closest('.rack')?.dataset.rack?.toLowerCase()); }

  /** @param {string} key */
  #point(key) {
    if (key !== this.#pointed) this.app.dirty();
    this.#pointed = key;
  }

  /** @param {MouseEvent} e */
  #click(e) {
    if (!keyAt(e)) return;
    const from = this.cursor || keyAt(e);
    this.cursor = keyAt(e);
    if (e.shiftKey) {
      const rows = this.#rows(), at = (/** @type {string} */ key) => rows.findIndex((r) => r.key === key);
      this.list.selection.set(between(rows, at(from), at(this.cursor)), true);
    } else if (e.ctrlKey || e.metaKey) {
      this.pick(false);
    }
    this.app.dirty();
  }

  #close() {
    this.focusCursor();
    this.cursor = '';
    this.app.dirty();
  }

  #rows() { return [...this.#racks.values()].flatMap((r) => r.rows); }

  /** @param {FocusEvent} e */
  #enter(e) {
    const rack = this.#rackAt(e.target);
    const byKeyboard = rack?.frame.matches(':focus-visible');
    if (rack && byKeyboard && rack !== this.#current()) this.cursor = rack.rows[0].key;
    this.app.dirty();
  }

  /** The keys that the table does not have. @param {KeyboardEvent} e */
  #key(e) {
    const rack = this.#current();
    if (!rack || e.target !== rack.frame || e.altKey || e.metaKey) return;
    if (e.key === 'Enter') this.app.go(`#/${this.cursor}`);
    if (e.key !== 'ArrowLeft' && e.key !== 'ArrowRight') return;
    e.preventDefault();
    const racks = [...this.#racks.values()], next = racks[racks.indexOf(rack) + (e.key === 'ArrowLeft' ? -1 : 1)];
    if (!next) return;
    const unit = rack.layout.slots.find((s) => s.row.key === this.cursor)?.high ?? -1;
    this.#goTo(next.layout.slots.find((s) => s.row.matches && s.low <= unit)?.row ?? next.rows[next.rows.length - 1]);
  }

  /** Ticks or unticks the machine at the cursor. @param {boolean} range */
  pick(range) {
    const row = this.app.store.rows.get(this.cursor);
    if (row) this.list.selection.toggle(row, range ? this.#rows() : []);
  }

  /** Moves the cursor within its rack. @param {number} by @param {boolean} select the machines on the way */
  move(by, select) {
    const rack = this.#current() ?? this.#rackAt(document.activeElement) ?? [...this.#racks.values()][0];
    if (!rack) return;
    const { rows } = rack, from = Math.max(0, rows.findIndex((r) => r.key === this.cursor));
    const to = document.activeElement === rack.frame ? Math.max(0, Math.min(rows.length - 1, from + by)) : from;
    if (select) this.list.selection.set(between(rows, from, to), true);
    this.#goTo(rows[to]);
  }

  /** @param {Row} row */
  #goTo(row) {
    this.cursor = row.key;
    this.#pointed = '';
    this.list.paint(false);
    this.focusCursor();
    $(`unit-${row.key}`)?.scrollIntoView({ block: 'nearest' });
  }

  focusCursor() { this.#current()?.frame.focus({ preventScroll: true }); }
}

// The page of machines: its filter and tools, and which rows the table or the rack picture shows.

import { $, setAttrs, setText } from './columns.js';
import { Fleet } from './fleet.js';
import { h, keep } from '../lib/html.js';
import { Lines, tally } from './lines.js';
import { acceptFiles } from './drop.js';
import { phases } from './row.js';
import { Selection } from './selection.js';
import { plural, text, phaseWord } from '../lib/text.js';

/** @typedef {{q: string, sort: string, group: string, view: string}} Look What the address says. */

/** For each chip: its count in the tally, its filter and its word. */
const chips = [
  ['all', '', 'all'], ['needs', 'needs:attention', ''], ['stalled', 'is:stalled', 'stalled'], ['degraded', 'is:degraded', 'degraded'],
  ...phases.map((p) => [p, `state:${phaseWord(p)}`, phaseWord(p)]), ['unseen', 'is:unseen', 'not seen'],
];

/** Ordering and counting visit every row, so they rest for this many ms per row: a second at 10,000. */
const restPerRow = 0.1;

export class List {
  /** @type {Look} */ look = { q: '', sort: '', group: '', view: '' };
  lines = new Lines(this.look);
  /** @type {import('./columns.js').Context['foundDisks']} */ foundDisks = () => [];
  tally = tally(new Map());
  /** What is loaded when it is first needed, by module. @type {Map<string, any>} */ #parts = new Map();
  // The store's shape when it was last counted and ordered.
  #counted = -1;
  #ordered = -1;
  #resting = false;
  #loading = false;
  #telling = 0;

  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    /** @type {Selection} */ this.selection = new Selection(app);
    /** @type {Fleet} */ this.table = new Fleet(app, this);
    $('chips').append(...chips.map(([phase, filter, word]) =>
      h('a', { data: { filter, phase } }, phases.includes(phase) && h('i.sign', { aria: { hidden: 'true' } }), h('b'), ' ', h('span', null, word))));
    $('q').oninput = () => this.change({ q: $('q').value.trim() });
    $('search').onsubmit = (/** @type {Event} */ e) => { e.preventDefault(); this.view?.move(1, false); };
    $('add').onclick = () => app.dialog('machine/record', (m) => m.open(app));
    for (const button of $('fleet').querySelectorAll('.opens-menu')) button.onclick = () => app.dialog('list/menus', (m) => m.start(app, button));
    acceptFiles(app);
  }

  /** Returns a part of the page, or nothing until its module has come. @param {string} name @param {(module: any) => any} make */
  #part(name, make) {
    if (!this.#parts.has(name)) {
      this.#parts.set(name, null);
      this.app.load(name).then((module) => {
        this.#parts.set(name, module && make(module));
        if (name === 'rack/rack') this.#order();
        this.app.dirty();
      });
    }
    return this.#parts.get(name);
  }

  /** @returns {Fleet|import('../rack/rack.js').Racks|null} */
  get view() { return this.look.view ? this.#part('rack/rack', (m) => new m.Racks(this.app, this)) : this.table; }
  get title() { return (this.look.view ? 'Racks' : 'Machines') + (this.look.q && `: ${this.look.q}`); }

  /** The list's address after a change. @param {Partial<Look>} change */
  hash(change) {
    const params = new URLSearchParams(Object.entries({ ...this.look, ...change }).filter(([, v]) => v));
    return `#/?${params}`.replaceAll('%3A', ':').replaceAll('%3D', '=').replace(/\?$/, '');
  }

  /** The filter with one more word. @param {string} word */
  narrowed(word) { return ` ${this.look.q} `.includes(` ${word} `) ? this.look.q : `${this.look.q} ${word}`.trim(); }

  /** Changes the address without a new entry in the history. @param {Partial<Look>} change */
  change(change) {
    history.replaceState(null, '', this.hash(change));
    this.app.router.route();
  }

  /** Follows the address. @param {URLSearchParams} params */
  show(params) {
    const [q, sort, group, view] = ['q', 'sort', 'group', 'view'].map((name) => params.get(name) ?? '');
    this.look = { q, sort, group, view: view === 'racks' ? view : '' };
    this.app.listHash = this.hash({});
    this.lines = new Lines(this.look);
    this.#searchDisks(q);
    if ($('q').value.trim() !== q) $('q').value = q;
    setAttrs($('as-list'), { href: this.hash({ view: '' }), 'aria-current': String(!this.look.view) });
    setAttrs($('as-racks'), { href: this.hash({ view: 'racks' }), 'aria-current': String(Boolean(this.look.view)) });
    setText($('group'), `Group by ${group || 'state'}`);
    $('group').hidden = $('columns').hidden = Boolean(this.look.view);
    this.#count();
    this.#order();
    this.paint(true);
  }

  /** @param {string} query */
  async #searchDisks(query) {
    const module = query && await import('./disk_search.js').catch(() => null);
    if (query !== this.look.q) return;
    this.foundDisks = module ? module.diskSearch(query) : () => [];
    this.table.invalidate();
  }

  /** Restores the place that the user left for another page. @param {number} y */
  comeBack(y) {
    scrollTo(0, y);
    this.paint(true);
    this.view?.focusCursor();
  }

  /** @param {boolean} tick a second has passed */
  paint(tick) {
    const { store, paused, why, socket } = this.app, shown = !$('fleet').hidden;
    const held = this.view === this.table && this.table.held;
    // Another line would push the rows down.
    const { style } = $('chips');
    style.height = held ? style.height || `${$('chips').getBoundingClientRect().height}px` : '';
    const counted = this.tally;
    if (!paused) this.#catchUp(shown && !held);
    if (!shown) return;
    this.view?.paint({ why: why(), now: store.now(), who: socket.who, foundDisks: this.foundDisks }, tick);
    if (this.selection.size || !$('selection').hidden) this.#part('list/selection_bar', (m) => new m.SelectionBar(this.app))?.paint();
    this.#summary(held && this.#ordered !== store.shape, tick);
    if (!paused && (store.batches.size || !$('batches').hidden)) this.#part('list/batches', (m) => new m.BatchLines(this.app))?.paint(tick, held);
    if (!paused && (tick || counted !== this.tally)) this.#downloads();
    this.#empty();
    // The node sends progress more often for the machines on the screen.
    if (this.#telling) return;
    this.#telling = setTimeout(() => {
      this.#telling = 0;
      socket.show(this.view?.onScreen().flatMap((r) => r.machine?.id ?? []) ?? []);
    }, 150);
  }

  #downloads() {
    const { working } = this.tally;
    const describe = working.length > 0 && this.#part('install/sources', (m) => m.downloads);
    setText($('downloads'), describe ? describe(working) : '');
  }

  /** @param {boolean} mayOrder */
  #catchUp(mayOrder) {
    const { store } = this.app, order = mayOrder && this.#ordered !== store.shape;
    if (!order && this.#counted === store.shape) return;
    const justLoaded = this.#loading && !store.coming;
    if (this.#resting && !justLoaded) return;
    this.#count();
    if (order) this.#order();
    this.#resting = true;
    setTimeout(() => {
      this.#resting = false;
      this.app.dirty();
    }, store.rows.size * restPerRow);
  }

  #count() {
    const { store } = this.app, { q } = this.look;
    if (this.#counted !== store.shape) this.tally = tally(store.rows);
    this.#counted = store.shape;
    this.#loading = store.coming > 0;
    chips.forEach(([key, filter], i) => {
      const n = this.tally.counts[key], on = filter === q, chip = $('chips').children[i];
      setAttrs(chip, { href: this.hash({ q: on ? '' : filter }), 'aria-current': String(on) }).hidden = !n && !on && key !== 'all';
      setText(chip.querySelector('b'), n.toLocaleString('en'));
    });
    const { needs } = this.tally.counts;
    setText($('chips').querySelector('[data-phase=needs] span'), `${needs === 1 ? 'needs' : 'need'} attention`);
  }

  #order() {
    const { store, socket } = this.app;
    this.#ordered = store.shape;
    const none = !this.lines.update(store.rows, store.known, socket.who).rows.length;
    setText($('q-problem'), this.lines.filter.problem);
    $('table').hidden = none || Boolean(this.look.view);
    $('racks').hidden = none || !this.look.view;
    $('empty').hidden = !none;
    $('fleet').classList.toggle('listed', !$('table').hidden);
    $('fleet').classList.toggle('bare', store.known && !store.rows.size && !this.look.q);
    this.selection.prune();
    this.view?.arrange();
  }

  /** @param {boolean} held rows would have moved but for the pointer @param {boolean} tick */
  #summary(held, tick) {
    const { store, paused } = this.app, { working } = this.tally;
    const matches = this.look.q && store.known ? `${this.lines.rows.length.toLocaleString('en')} of ${plural(store.rows.size, 'machine', 'machines')}` : '';
    setText($('shown'), store.coming ? `Loading ${store.coming.toLocaleString('en')} more…` : held ? 'Row order is frozen while you hover' : matches);
    if (tick || paused) setText($('load'), paused ? text.paused : text.working(working.length, working.reduce((sum, r) => sum + r.speed, 0) * 125000, working.filter((r) => r.task?.erase).length));
  }

  #empty() {
    if ($('empty').hidden) return;
    const { store, why, listHash } = this.app, loading = !store.known;
    keep($('empty'), [loading, listHash, why(), store.coming, store.rows.size], () => {
      if (loading) return h('p', null, text.empty.loading);
      if (this.look.q) return [h('p', null, 'No machines match this filter.'), this.#whyEmpty(), h('a', { href: this.hash({ q: '' }) }, 'Clear filter')];
      return welcome(why());
    });
  }

  /** The paragraph is filled in once the module that explains filters has arrived. */
  #whyEmpty() {
    const { store } = this.app, query = this.look.q, reason = h('p', { id: 'why-empty' });
    if (!store.coming) import('../filter/explain.js').then(({ explain }) => setText(reason, explain(query, store.rows.values())), () => {});
    const disk = h('p');
    import('./lost_disk.js').then(({ showWhereDiskWas }) => showWhereDiskWas(disk, query, store.now())).catch(() => {});
    return [reason, disk];
  }
}

/** The page without any machine. @param {string} why the user cannot add one, or "" */
function welcome(why) {
  /** @param {string} id the tool that it stands for @param {string} label */
  const button = (id, label) => h('button', { type: 'button', disabled: Boolean(why), data: { do: id }, onclick: () => $(id).click() }, label);
  return [
    h('h2', null, 'No machines yet'),
    h('p', null, 'Machines appear here when they boot from the network. Nothing is erased without approval. ', h('a', { href: '#/overview' }, 'Get started'), '.'),
    h('div.actions', null, button('import', 'Import a host list…'), button('add', 'Add machine…')),
    h('p', null, why || 'You can also drop a spreadsheet, CSV or YAML file here.'),
  ];
}

// The open batches, one line each above the list. The Overview has the finished ones.

import { $, setAttrs, setText } from './columns.js';
import { batchSign, signsByBatch } from '../lib/condition.js';
import { h } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { batchText, plural, secondBar, stamp, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

await styles('list/parts.css');

const states = ['waiting', 'running'];
/** Further lines are shown on request. */
const mostLines = 4;

export class BatchLines {
  /** @type {Map<string, ReturnType<typeof line>>} */ #lines = new Map();
  #all = false;
  #stale = true;

  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    this.list = h('ul');
    this.more = h('button.small.quiet', { type: 'button', onclick: () => { this.#all = !this.#all; this.paint(true, false); } });
    $('batches').append(this.list, this.more);
    app.store.addEventListener('frame', (e) => { this.#stale ||= e.detail.type.startsWith('batch'); });
  }

  /** @param {boolean} tick a second has passed @param {boolean} held the rows below must not move */
  paint(tick, held) {
    if (!tick && !this.#stale) return;
    this.#stale = false;
    const { batches } = this.app.store;
    if (!held) this.#arrange([...batches.values()].filter((b) => b.state !== 'done'));
    if (tick && this.#lines.size) {
      this.written = disksWritten(this.app.store.rows);
      this.signs = signsByBatch(this.app.store.rows.values());
    }
    for (const [id, { update }] of this.#lines) {
      const batch = batches.get(id);
      if (batch) update(batch, this.written?.get(id) ?? 0, this.signs?.get(id) ?? []);
    }
  }

  /** @param {API.Batch[]} all */
  #arrange(all) {
    all.sort((a, b) => states.indexOf(a.state) - states.indexOf(b.state) || when(b.created_at) - when(a.created_at));
    const few = innerWidth > 720 ? mostLines : 1; // a phone needs its screen for the machines
    const ids = (this.#all ? all : all.slice(0, few)).map((b) => b.id);
    $('batches').hidden = !all.length;
    this.more.hidden = all.length <= few;
    setText(this.more, this.#all ? 'Show fewer' : `Show ${plural(all.length - few, 'more batch', 'more batches')}`);
    if (ids.join() === [...this.#lines.keys()].join()) return;
    this.#lines = new Map(ids.map((id) => [id, this.#lines.get(id) ?? line(this.app, id)]));
    const focused = this.list.querySelector(':focus');
    this.list.replaceChildren(...[...this.#lines.values()].map((l) => l.li));
    focused?.focus({ preventScroll: true });
  }
}

/** How many disks each batch has written, counting parts. @param {Map<string, import('./row.js').Row>} rows */
function disksWritten(rows) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const row of rows.values()) {
    const id = row.task?.batch_id;
    if (id) sums.set(id, (sums.get(id) ?? 0) + (row.task?.status === 'completed' ? 1 : (row.bar ?? 0) / 100));
  }
  return sums;
}

/** @param {import('../main.js').App} app @param {string} id */
function line(app, id) {
  const link = h('a', { href: `#/b/${encodeURIComponent(id)}` }), about = h('span.soft'), fill = h('i');
  const track = h('div.track', { role: 'progressbar', aria: { label: 'Batch progress' } }, fill);
  const review = h('button.small', { type: 'button', onclick: () => app.dialog('batch/review', (m) => m.open(app, { batch: id })) }, 'Review…');
  const li = h('li', { data: { batch: id } }, h('i.sign', { aria: { hidden: 'true' } }), link, track, about, review);
  /** @param {API.Batch} b @param {number} written @param {string[]} signs */
  const update = (b, written, signs) => {
    setAttrs(li, { 'data-state': b.state, 'data-phase': batchSign(b, signs) });
    setText(link, `${b.title} · ${batchText(b)}`);
    setText(about, `${b.erase ? `erase, ${b.erase}` : b.image} · ${b.by} · ${stamp(b.created_at, app.store.now())}`);
    const share = Math.min(1, Math.max(written, b.up, b.erased ?? 0) / Math.max(1, b.total - b.failed));
    setAttrs(track, { 'aria-valuenow': String(Math.round(share * 100)) }).hidden = b.state === 'done' || b.waiting === b.total;
    fill.style.transform = `scaleX(${share})`;
    review.hidden = !b.actions?.includes('approve') || Boolean(app.why('holder') || secondBar(b.first_by, app.socket.who));
  };
  return { li, update };
}

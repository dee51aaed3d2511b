// @ts-check
// The table of a review: each machine's disk, what is on it and what stays.

import { atRisk, canTick } from './batch_ticks.js';
import { commandText } from './erase_words.js';
import { h, keep } from './html.js';
import { lastSeen } from './install_start.js';
import { withCommand } from './prepare_command.js';
import { blank, bytes, diskID, plural } from './text.js';

/** @typedef {import('./batch_ticks.js').ReviewRow} ReviewRow */

export class ReviewTable {
  /** @type {Map<string, {tr: HTMLElement, box: HTMLInputElement}>} */ drawn = new Map();

  /** @param {import('./batch_ticks.js').Ticks} ticks @param {() => void} onchange @param {() => number} now */
  constructor(ticks, onchange, now) {
    this.now = now;
    this.ticks = ticks;
    this.tick = (/** @type {(row: ReviewRow) => boolean} */ which, /** @type {boolean} */ on) => {
      ticks.set(which, on);
      onchange();
    };
    // Disks with data have a button of their own, so that "all" never includes them by accident.
    this.all = h('input', { type: 'checkbox', aria: { label: 'Every machine without data to lose' }, onchange: () => this.tick((row) => !this.all.checked || !atRisk(row), this.all.checked) });
    this.withData = h('button.small', { type: 'button', onclick: () => this.tick((row) => row.has_data, true) });
    this.counts = h('p.soft');
    /** The drawings follow the counts, which they would otherwise push out of view. */
    this.layouts = h('div');
    this.body = h('tbody');
    const heads = [h('label.check', null, this.all, 'Machine'), 'Disk to erase', 'On it now', 'Not touched'];
    this.el = h('div.review-rows', { hidden: true }, h('div.actions', null, this.counts, this.withData), this.layouts,
      h('table.plain', { aria: { label: 'Disks to erase' } }, h('thead', null, h('tr', null, heads.map((head) => h('th', { scope: 'col' }, head)))), this.body));
  }

  /** @param {boolean} onlyErases */
  paint(onlyErases) {
    for (const [id, { row, ticked, changed }] of this.ticks.lines) {
      const { tr, box } = this.drawn.get(id) ?? this.#add(id);
      box.checked = ticked;
      box.disabled = !canTick(row);
      tr.className = row.problem ? 'has-problem' : row.has_data ? 'has-data' : '';
      const focused = document.activeElement === box;
      keep(tr, [{ ...row, plan_hash: Boolean(row.plan_hash), network_config: '' }, Boolean(changed)], () => cells(row, box, this.now(), changed));
      if (focused) box.focus({ preventScroll: true });
    }
    const count = (/** @type {(line: import('./batch_ticks.js').Line) => unknown} */ which) => this.ticks.rows(which).length;
    const total = this.ticks.lines.size, ticked = count((l) => l.ticked), blocked = count((l) => !canTick(l.row)), later = count((l) => l.row.restart);
    const data = count((l) => l.row.has_data), spared = count((l) => l.row.has_data && !l.ticked);
    const unit = count((l) => l.row.emptied ?? l.row.used) ? 'machine' : 'disk';
    this.el.hidden = !total;
    this.all.checked = ticked > 0 && ticked + blocked + count((l) => atRisk(l.row) && !l.ticked) === total;
    this.all.indeterminate = ticked > 0 && ticked + blocked < total;
    this.counts.textContent = [`${ticked} of ${total} ticked`, data && plural(data, `${unit} holds data`, `${unit}s hold data`),
      blocked && `${blocked} cannot be ${onlyErases ? 'erased' : 'installed'}`,
      later && `${later} yet to netboot`].filter(Boolean).join(' · ');
    this.withData.hidden = spared < 2;
    this.withData.textContent = `Tick the ${spared} ${unit}s with data`;
  }

  /** @param {string} id */
  #add(id) {
    /** @type {HTMLInputElement} */
    const box = h('input', { type: 'checkbox', onchange: () => this.tick((row) => row.machine_id === id, box.checked) });
    const drawn = { tr: h('tr', { data: { machine: id } }), box };
    this.body.append(drawn.tr);
    this.drawn.set(id, drawn);
    return drawn;
  }
}

/** @param {ReviewRow} row @param {HTMLElement} box @param {number} now @param {boolean} [changed] */
function cells(row, box, now, changed) {
  const name = h('td', null, h('label.check', null, box, h('span', null, h('b', null, row.name),
    row.hostname && row.hostname !== row.name && h('span.soft', null, ` → ${row.hostname}`), changed && h('b.warn', null, ' changed'))));
  const { start } = row;
  const notes = [start && h(start.how === 'restart' ? 'p.warn' : 'p.soft', null, `It ${start.text}. `, start.in_advance && lastSeen(start, now)),
    row.restart && h('p.soft', null, 'Approve its disk once it has netbooted. Until then it only gets a task.'), row.warnings?.map((warning) => h('p.warn', null, warning))];
  if (!row.erase) return [name, h('td', { colSpan: 3 }, withCommand(row.problem), notes)];
  if (row.emptied || row.used) return [name, disksCell(row, notes), h('td.soft', { data: { head: 'Stays' } }, kept(row), relabelled(row), untouched(row))];
  return [name,
    h('td', { data: { head: 'Erase' } }, h('p', null, `${bytes(row.erase.size_bytes)} ${row.erase.model ?? ''}`), h('p.mono.soft', null, diskID(row.erase))),
    h('td', { data: { head: 'On it' } }, h('p', null, row.has_data && h('strong', null, 'Holds data: '), row.contents), notes),
    h('td.soft', { data: { head: 'Stays' } }, relabelled(row), untouched(row))];
}

/** Each disk that is erased, beside what is on it. @param {ReviewRow} row @param {unknown} notes */
function disksCell({ erase, used, emptied = [], disks, contents, erasure }, notes) {
  const line = (/** @type {import('./text.js').Disk} */ d, /** @type {string} */ fate, /** @type {string|undefined} */ holds) => h('div.review-disk', null,
    h('div', null, h('p', null, `${bytes(d.size_bytes)} ${d.model ?? ''}`), h('p.soft', null, h('span.mono', null, diskID(d)), ` ${fate}`)),
    h('p', null, !blank(d.contents) && h('strong', null, 'Holds data: '), holds));
  return h('td.review-disks', null, used ? usedLines(used) : erase && disks !== emptied.length && line(erase, 'gets the image', contents),
    emptied.map((d) => line(d, `by ${commandText(d.command)}`, d.contents_text)),
    erasure?.not_reached?.map((place) => h('p.refused', null, `Not reached: ${place}`)), notes);
}

/** Disks that differ only in their serials share a line. @param {import('./batch_ticks.js').Used[]} used */
function usedLines(used) {
  return alike(used, (d) => [d.size_bytes, d.model, d.becomes, d.contents_text]).map((disks) => {
    const [d] = disks;
    return h('div.review-disk', null,
      h('div', null, h('p', null, `${disks.length > 1 ? `${disks.length} × ` : ''}${bytes(d.size_bytes)} ${d.model ?? ''}`), serials(disks.map(diskID))),
      h('div', null, h('p', null, !blank(d.contents) && h('strong', null, 'Holds data: '), d.contents_text),
        h('p.soft', null, `${disks.length > 1 ? 'Each becomes' : 'Becomes'} ${d.becomes}`)));
  });
}

/** @param {ReviewRow} row */
function kept({ untouched: disks = [] }) {
  return alike(disks.filter((d) => d.kept_as), (d) => d.kept_as)
    .map((same) => [h('p.stays', null, h('span.verdict', null, 'Kept'), ` as ${same[0].kept_as}`), serials(same.map((d) => d.id))]);
}

/** @param {string[]} ids */
const serials = (ids) => h('p.review-serials.mono.soft', null, ids.map((id) => [h('span', null, id), ' ']));

/** @template T @param {T[]} items @param {(item: T) => unknown} traits @returns {T[][]} */
function alike(items, traits) {
  const keys = items.map((item) => JSON.stringify(traits(item)));
  return [...new Set(keys)].map((key) => items.filter((_, i) => keys[i] === key));
}

/** @param {ReviewRow} row */
function relabelled({ relabel: disks = [] }) {
  return disks.map((d) => h('p', null, `${bytes(d.size_bytes)} `, h('span.mono', null, d.id), h('br'), h('span.warn', null, 'Its label cidata is changed')));
}

/** @param {ReviewRow} row */
function untouched({ untouched: all = [], relabel }) {
  const disks = all.filter((d) => !d.kept_as);
  if ((relabel || all.length) && !disks.length) return null;
  const lines = () => disks.map((d) => h('p', null, `${bytes(d.size_bytes)} `, h('span.mono', null, d.id), h('br'), d.contents_text));
  if (disks.length <= 2) return disks.length ? lines() : 'no other disk';
  const list = h('div');
  return h('details', { ontoggle: () => keep(list, disks, lines) }, h('summary', null, `${disks.length} other disks`), list);
}

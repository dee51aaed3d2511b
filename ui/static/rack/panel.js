// The panel beside the racks: the machine that is pointed at, or else the one that was clicked.

import { hardware, labelFilter, setAttrs, setText, showFlags } from '../list/columns.js';
import { signOf } from '../lib/condition.js';
import { h, keep } from '../lib/html.js';
import { secondBar, text } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../list/row.js').Row} Row */

/** @type {Record<string, string>} */
const actionLabels = text.action;

export class RackPanel {
  /** @type {Row|undefined} */ #row;
  #painted = '';

  /** @param {import('../main.js').App} app @param {() => void} close where the panel covers the racks */
  constructor(app, close) {
    this.app = app;
    this.name = h('h2');
    this.flags = h('span.flags');
    this.word = h('span');
    this.place = h('span.soft');
    this.status = h('p');
    this.fill = h('i');
    this.track = h('div.track', { role: 'progressbar', aria: { label: 'Progress' } }, this.fill);
    this.facts = h('dl.facts');
    this.labels = h('p.labels');
    this.action = h('button', { type: 'button', onclick: () => app.act(this.action.dataset.act, this.#row ?? null) });
    this.link = h('a.button', null, 'Open');
    this.box = h('input', { type: 'checkbox', onchange: () => this.#row && app.list.selection.toggle(this.#row, []) });
    this.el = h('section.card.rack-panel', { aria: { label: 'Machine' } },
      h('header', null, this.name, this.flags, h('button.small.quiet', { type: 'button', onclick: close }, 'Close')),
      h('p.headline', null, h('span.state', null, h('i.sign', { aria: { hidden: 'true' } }), this.word), this.place),
      this.track, this.status,
      h('div.actions', null, this.action, this.link, h('label.check', null, this.box, 'Select')),
      this.facts, this.labels);
  }

  /** @param {Row|undefined} row @param {import('../list/columns.js').Context} context @param {boolean} tick */
  paint(row, { now, why, who }, tick) {
    const { list, paused } = this.app;
    const state = [row?.key, paused || row?.version, list.selection.version, why].join();
    if (state === this.#painted && (!tick || paused)) return;
    this.#painted = state;
    this.#row = row;
    this.el.hidden = !row;
    if (!row) return;
    const word = row.stall ? 'stalled' : row.state;
    setAttrs(this.el, { 'data-key': row.key, 'data-phase': signOf(row) });
    setText(this.name, row.name);
    showFlags(this.flags, row);
    setText(this.word, word);
    setText(this.place, [`rack ${row.label('rack')}`, row.label('unit') && `unit ${row.label('unit')}`].filter(Boolean).join(', '));
    setText(this.status, row.status(now));
    setAttrs(this.track, { 'aria-valuenow': String(Math.round(row.bar ?? 0)) }).hidden = !row.working || row.bar === null;
    this.fill.style.transform = `scaleX(${row.percent / 100})`;
    this.#actions(row, why, who);
    this.#details(row);
  }

  /** @param {Row} row @param {string} why @param {API.Who|null} who */
  #actions(row, why, who) {
    const action = row.button || (row.actions.includes('install') ? 'install' : '');
    const refusal = why || (action === 'approve' ? secondBar(row.task?.first_word?.by, who) : '');
    const label = action === 'install' && row.machine?.installed ? 'Reinstall…' : actionLabels[action] ?? action;
    setText(setAttrs(this.action, { 'data-act': action, title: refusal }), label);
    this.action.hidden = !action;
    this.action.disabled = Boolean(refusal);
    setAttrs(this.link, { href: row.href(this.app.list.foundDisks(row)), 'aria-label': `Open ${row.name}` });
    this.box.checked = this.app.list.selection.has(row);
  }

  /** @param {Row} row */
  #details(row) {
    const { list } = this.app, m = row.machine;
    const facts = [
      ['Matching disk', list.foundDisks(row).join(', '), 'mono'],
      ['Next step', row.stall?.hint], ['Address', row.ip, 'mono'], row.working ? ['Image', row.image] : ['OS', row.system], ['Power', m?.power?.state], ['Health', m?.health],
      ['Hardware', hardware(row)], ['Model', m?.summary?.product], ['Serial', m?.ids?.serial, 'mono'], ['MAC', row.mac, 'mono'], ['Note', m?.note],
    ].filter(([, value]) => value);
    keep(this.facts, facts, () => facts.map(([name, value, className]) => [h('dt', null, name), h('dd', { className }, value)]));
    const labels = Object.entries(m?.labels ?? {}).filter(([key]) => !['rack', 'unit', 'height'].includes(key));
    keep(this.labels, [labels, list.look], () => labels.map(([key, value]) =>
      h('a.tag', { href: list.hash({ q: list.narrowed(labelFilter(key, value)) }) }, `${key}=${value}`)));
  }
}

// Who did what. The filter is part of the address, so that it can be passed on.

import { call } from '../client/api.js';
import { auditHead } from './head.js';
import { AuditList } from './list.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { showHowTo } from '../lib/howto.js';
import { manual } from '../lib/manual.js';
import { stamp, text } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @import { App } from '../main.js' */

const filters = [['by', 'User', 'username'], ['machine', 'Machine', 'name, MAC or serial'], ['q', 'Search', 'e.g. a serial number']];

/** When a day begins in the viewer's time zone, or '' for no date. @param {string} date as 2026-03-01 @param {number} daysLater */
function startOfDay(date, daysLater) {
  const day = new Date(`${date}T00:00`);
  day.setDate(day.getDate() + daysLater);
  return day.getFullYear() <= 9999 ? day.toISOString() : '';
}

/** One group for each subject, which can also be chosen as a whole. @param {string[]} kinds such as user.created */
function kindOptions(kinds) {
  const words = (/** @type {string} */ name) => name.replace(/[._]/g, ' ');
  const subjects = new Set(kinds.map((kind) => kind.split('.')[0]));
  return [...subjects].map((subject) => h('optgroup', { label: words(subject) }, options([
    [subject, `${words(subject)}: all`],
    ...kinds.filter((kind) => kind.startsWith(`${subject}.`)).map((kind) => [kind, words(kind.replace('.', ': '))]),
  ])));
}

function showVerify() {
  showHowTo('Verify the audit log', [
    ['Save the audit log with Export all, or with this command.', 'lpmos audit export audit.ndjson'],
    [['Then verify that nothing in the file was changed, removed or reordered. ', manual('access#verify-an-export')], 'lpmos audit verify audit.ndjson']]);
}

export class Page {
  title = 'Audit log';

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    this.app = app;
    this.timer = 0;
    /** @type {AuditList|null} */ this.list = null;
    /** @type {string[]} */ this.kinds = [];
    this.kind = h('select', { name: 'kind' });
    /** @type {[string, HTMLInputElement|HTMLSelectElement][]} */
    const labelled = filters.map(([name, label, placeholder]) => [label, textInput({ type: 'search', name, placeholder, maxLength: 256 })]);
    labelled.push(['Event type', this.kind], ['Start date', textInput({ type: 'date', name: 'since' })], ['End date', textInput({ type: 'date', name: 'until' })]);
    this.inputs = labelled.map(([, input]) => input);
    this.dropped = h('p.soft', { hidden: true });
    this.entries = h('div');
    const oninput = () => {
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.search(), 250);
    };
    root.replaceChildren(h('article.sheet', null,
      auditHead('entries', ['A tamper-evident record of who did what. ', manual('access#the-audit-log')], [
        h('button', { type: 'button', onclick: showVerify }, 'Verify…'), h('a.button', { href: '/api/v1/audit/export', download: '' }, 'Export all')]),
      h('section.card', null,
        h('div.audit-filters', { role: 'search', aria: { label: 'Audit log' }, oninput }, labelled.map(([label, input]) => field(input.name, label, input))),
        this.entries),
      this.dropped));
    addEventListener('hashchange', this.readAddress);
    this.readAddress();
    this.loadSummary().catch(() => {}); // the list says when the node does not answer
  }

  async loadSummary() {
    /** @type {API.AuditSummary} */
    const summary = await call('GET', '/audit/summary');
    this.kinds = summary.kinds;
    this.offerKinds(this.kind.value);
    if (!summary.dropped) return;
    this.dropped.hidden = false;
    this.dropped.textContent = `Old entries were pruned (${summary.dropped.toLocaleString('en')}). The audit log is complete since ${stamp(summary.complete_since, this.app.store.now())}; ` +
      'entries about users, tokens, policy and protection are kept longer.';
  }

  /** @param {string} chosen is offered even if it is not in the list: an address may name several kinds */
  offerKinds(chosen) {
    this.kind.replaceChildren(...options([['', 'any']]), ...kindOptions(this.kinds));
    if (![...this.kind.options].some((option) => option.value === chosen)) this.kind.append(...options([[chosen, chosen]]));
    this.kind.value = chosen;
  }

  readAddress = () => {
    const params = new URLSearchParams(location.hash.split('?')[1]);
    this.offerKinds(params.get('kind') ?? '');
    for (const input of this.inputs) input.value = params.get(input.name) ?? '';
    this.search();
  };

  search() {
    if (location.hash.split('?')[0] !== '#/a') return; // the page is being left
    const query = Object.fromEntries(this.inputs.map((input) => [input.name, input.value.trim()]).filter(([, value]) => value));
    const params = String(new URLSearchParams(query));
    history.replaceState(null, '', params ? `#/a?${params}` : '#/a');
    // What was searched for is not hidden inside a batch.
    if (!query.machine && !query.q && !query.kind) query.fold = 'true';
    if (query.since) query.since = startOfDay(query.since, 0);
    if (query.until) query.until = startOfDay(query.until, 1);
    this.list?.stop();
    this.list = new AuditList(this.app, query, { empty: params ? 'No matching entries.' : text.empty.audit });
    this.entries.replaceChildren(this.list.element);
  }

  leave() {
    removeEventListener('hashchange', this.readAddress);
    clearTimeout(this.timer);
    this.list?.stop();
  }

  /** The list paints itself when it has loaded. */
  paint() {}
}

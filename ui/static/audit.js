// Who did what. The filter is part of the address, so that it can be passed on.

import { AuditList } from './audit_list.js';
import { field, textInput } from './fields.js';
import { h } from './html.js';
import './sheet.js';
import { text } from './text.js';

const filters = [['by', 'Person', 'user name'], ['machine', 'Machine', 'name, MAC or serial'], ['q', 'Words', 'such as a disk’s serial']];

export class Page {
  title = 'Audit';

  /** @param {HTMLElement} root @param {any} app */
  constructor(root, app) {
    this.app = app;
    this.timer = 0;
    /** @type {AuditList|null} */ this.list = null;
    this.inputs = filters.map(([name, , placeholder]) => textInput({ type: 'search', name, placeholder, maxLength: 256 }));
    this.card = h('section.card');
    const oninput = () => {
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.search(), 250);
    };
    root.replaceChildren(h('article.sheet', null,
      h('header.with-button', null, h('h1', null, this.title), h('a.button', { href: '/api/v1/audit/export', download: '' }, 'Export all')),
      h('div.pair', { role: 'search', aria: { label: 'Audit' }, oninput },
        filters.map(([name, label], i) => field(name, label, this.inputs[i]))),
      this.card));
    addEventListener('hashchange', this.readAddress);
    this.readAddress();
  }

  readAddress = () => {
    const params = new URLSearchParams(location.hash.split('?')[1]);
    for (const input of this.inputs) input.value = params.get(input.name) ?? '';
    this.search();
  };

  search() {
    if (location.hash.split('?')[0] !== '#/a') return; // the page is being left
    const query = Object.fromEntries(this.inputs.map((input) => [input.name, input.value.trim()]).filter(([, value]) => value));
    const params = String(new URLSearchParams(query));
    history.replaceState(null, '', params ? `#/a?${params}` : '#/a');
    // What was searched for is not hidden inside a batch.
    if (!query.machine && !query.q) query.fold = 'true';
    this.list?.stop();
    this.list = new AuditList(this.app, query, { empty: params ? 'No entry matches.' : text.empty.audit });
    this.card.replaceChildren(this.list.element);
  }

  leave() {
    removeEventListener('hashchange', this.readAddress);
    clearTimeout(this.timer);
    this.list?.stop();
  }

  /** The list paints itself when it has loaded. */
  paint() {}
}

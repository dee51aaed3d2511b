// @ts-check
// Whether this node's host can boot machines: the checks of lpmos doctor,
// as far as a node can see from inside. The first that failed is the cause.

import { api } from './api.js';
import { h, keep } from './html.js';
import { manual } from './lib/manual.js';

/** @type {Record<string, [string, string]>} sign and word, never just colour */
const signs = { ok: ['✔', 'ok'], warn: ['!', 'warning'], fail: ['✘', 'failed'], skip: ['-', 'skipped'] };

export class Page {
  title = 'Doctor';

  constructor(root, app) {
    this.app = app;
    /** @type {any} */ this.found = null;
    this.problem = '';
    this.busy = false;
    this.again = h('button', { type: 'button', onclick: () => this.load() }, 'Check again');
    this.body = h('section.card');
    root.replaceChildren(h('article.sheet', null, h('header', null, h('h1', null, 'Doctor'), h('div.actions', null, this.again)), this.body));
    this.load();
  }

  async load() {
    if (this.busy) return;
    this.busy = true;
    this.app.dirty();
    try {
      this.found = await api.doctor();
      this.problem = '';
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    this.busy = false;
    this.app.dirty();
  }

  paint() {
    this.again.disabled = this.busy;
    keep(this.body, [this.found, this.problem, this.busy && !this.found], () => {
      const checks = this.found?.checks ?? [];
      const cause = checks.find((/** @type {any} */ c) => c.verdict === 'fail');
      return [
        this.problem && h('p.note.bad', null, this.problem),
        !this.found && this.busy && h('p.soft', null, 'Checking…'),
        cause && h('p.note.bad', null, `The cause: ${title(cause)}: ${cause.reason}`),
        cause?.fix && h('p', null, 'Fix: ', h('code', null, cause.fix)),
        this.found && h('ol.lines.checks', { tabIndex: 0, aria: { label: 'Checks, indented under those they depend on' } }, checks.map(line)),
        this.found && h('p.soft', null, 'Run sudo lpmos doctor on the host for more checks: which program holds a port, the firewall, and a test boot.'),
      ];
    });
  }
}

/** @param {any} c */
function title(c) { return c.of ? `${c.of} ${c.id}` : c.id; }

/** @param {any} c */
function line(c) {
  const [sign, word] = signs[c.verdict] ?? ['?', c.verdict];
  return h('li', { data: { verdict: c.verdict, depth: Math.min(c.depth, 4) } }, h('span.kind', null, `${sign} ${word}`), h('span', null, h('b', null, title(c)), `: ${c.reason}`,
    c.fix && c.verdict !== 'ok' && [h('br'), 'Fix: ', h('code', null, c.fix)],
    ['warn', 'fail'].includes(c.verdict) && [' ', manual(`doctor#${c.id}`)]));
}

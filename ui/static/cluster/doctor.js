// @ts-check
// Whether this node's host can boot machines: the checks of lpmos doctor,
// as far as a node can see from inside. The first that failed is the cause.

import { api } from '../client/api.js';
import { clusterHead } from './head.js';
import { h, keep } from '../lib/html.js';
import { command } from '../lib/command.js';
import { linked, manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { plural } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** A sign and a word, never just a colour. @type {Record<string, [string, string]>} */
const looks = { ok: ['.good', '✔ ok'], warn: ['.warn', '! warning'], fail: ['.bad', '✘ failed'], skip: ['', '- skipped'] };

export class Page {
  title = 'Diagnostics';
  /** @type {API.Check[]|null} */ checks = null;
  problem = '';
  busy = false;

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    this.app = app;
    this.again = h('button.primary', { type: 'button', onclick: () => this.load() }, 'Check again');
    this.verdict = h('div', { role: 'status' });
    this.list = h('ol.checks', { aria: { label: 'Checks, nested by dependency' } });
    this.card = card({ title: 'Can this node boot machines?', says: 'Checks that depend on a failed check are skipped.' }, this.list);
    root.replaceChildren(h('article.sheet', null, clusterHead('checks', this.again), h('div.host-checks', null, this.verdict, this.card,
      h('div.two', null,
        card({ title: 'More checks', says: 'Run this on the node to also identify port conflicts, inspect the firewall and test a network boot.' }, command('sudo lpmos doctor')),
        card({ title: 'Report a bug', says: 'Attach this node’s support bundle, which contains no secrets.' },
          h('a', { href: '#/settings/support' }, 'Get the support bundle'))))));
    this.load();
  }

  async load() {
    if (this.busy) return;
    this.busy = true;
    this.app.dirty();
    try {
      this.checks = (await api.doctor()).checks ?? [];
      this.problem = '';
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    this.busy = false;
    this.app.dirty();
  }

  paint() {
    const { checks, problem, busy } = this;
    this.card.hidden = !checks;
    keep(this.verdict, [checks, problem, busy], () => {
      if (problem) return h('p.note.bad', null, problem);
      return checks && !busy ? verdict(checks) : h('p.note.info', null, 'Checking…');
    });
    keep(this.list, checks, () => checks?.map(line));
  }
}

/** @param {API.Check[]} checks */
function verdict(checks) {
  const cause = checks.find((c) => c.verdict === 'fail');
  if (cause) return h('div.note.bad', null, h('p', null, h('b', null, `Root cause: ${title(cause)}: `), linked(cause.reason)), fix(cause));
  const warnings = checks.filter((c) => c.verdict === 'warn').length;
  if (warnings > 0) return h('p.note', null, `No checks failed. Review the ${plural(warnings, 'warning', 'warnings')} below.`);
  return h('p.note.good', null, 'All checks passed.');
}

/** @param {API.Check} c */
const title = (c) => (c.of ? `${c.of} ${c.id}` : c.id);

/** A fix is one command, or else advice in words. @param {API.Check} c */
function fix(c) {
  if (!c.fix || c.verdict === 'ok') return null;
  const isCommand = /^(sudo|lpmos|ip|ls|df|diff|openssl|journalctl) /.test(c.fix) && !/[,;] | \(| (or|to|asks|prints|shows|says|lists|reports|prompts) /.test(c.fix);
  return h('div.fix', null, h('span.soft', null, 'Fix: '), isCommand ? command(c.fix) : h('span', null, linked(c.fix)));
}

/** @param {API.Check} c @param {number} _index @param {API.Check[]} all */
function line(c, _index, all) {
  const [tone, word] = looks[c.verdict] ?? ['', c.verdict];
  const name = h('b', null, title(c));
  name.style.setProperty('--depth', Math.min(c.depth, 4));
  const isFault = c.verdict === 'warn' || c.verdict === 'fail';
  const isCause = c === all.find((other) => other.verdict === 'fail'); // its fix is at the top
  return h('li', { data: { verdict: c.verdict } }, h(`span.badge${tone}`, null, word), name, h('div', null, linked(c.reason), ' ', isFault && manual(`reference/doctor#${c.id}`), !isCause && fix(c)));
}

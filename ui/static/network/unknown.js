// @ts-check
// An unknown client: the boot events of one MAC address.

import { api } from '../client/api.js';
import { h, keep } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, pageHead } from '../lib/page.js';
import { reloadOn } from '../client/reload.js';
import { text } from '../lib/text.js';
import { stallNote, timeline } from '../machine/timeline.js';

export class Page {
  constructor(root, app, mac) {
    this.app = app;
    this.title = this.mac = mac;
    /** @type {any} */ this.activity = null;
    this.problem = '';
    this.notes = h('div.notes');
    this.card = h('div');
    const head = pageHead({
      crumb: h('a.crumb', { href: '#/network' }, '← Network'), title: h('span.headline', null, h('span.mono', null, mac), h('span.badge', null, 'unknown machine')),
      says: [`${text.activity.unknown} `, manual('troubleshooting#why-a-machine-does-not-boot', 'Troubleshoot boot problems')],
    });
    root.replaceChildren(h('article.sheet.machine', null, head, this.notes, this.card));
    this.leave = reloadOn(app.store, (f) => f.type === 'sighting' && f.mac === mac || f.machine?.ids?.macs?.includes(mac), () => this.load()).stop;
  }

  async load() {
    try {
      this.activity = await api.bootEvents(this.mac);
      this.problem = '';
      if (this.activity.machine_id) return this.app.go(`#/m/${this.activity.machine_id}`); // its agent has reported
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    this.app.dirty();
  }

  paint() {
    const w = this.activity;
    keep(this.notes, [w?.stall, this.problem], () => [w?.stall && stallNote(w.stall, this.app.store.now()), this.problem && h('p.note.bad', null, this.problem)]);
    this.notes.hidden = !w?.stall && !this.problem;
    keep(this.card, w?.timeline, () => w && card({ title: 'Latest boot' }, timeline(w.timeline ?? [])));
  }
}

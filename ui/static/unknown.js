// @ts-check
// An unknown client: the boot events of one MAC address.

import { api } from './api.js';
import { h, keep } from './html.js';
import { reloadOn } from './reload.js';
import { text } from './text.js';
import { stallNote, timeline } from './timeline.js';

export class Page {
  constructor(root, app, mac) {
    this.app = app;
    this.title = this.mac = mac;
    /** @type {any} */ this.activity = null;
    this.problem = '';
    this.notes = h('div');
    this.card = h('section.card');
    root.replaceChildren(h('article.sheet', null, h('header', null, h('a.crumb', { href: '#/network' }, '← Network'), h('h1', null, h('span.mono', null, mac)), this.notes), this.card));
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
    keep(this.notes, [w?.stall, this.problem], () => [w?.stall && stallNote(w.stall, this.app.store.now()), this.problem && h('p.note.bad', null, this.problem), w && !w.machine_id && h('p.soft', null, text.activity.unknown)]);
    this.card.hidden = !w;
    keep(this.card, w?.timeline, () => w && timeline(w.timeline ?? []));
  }
}

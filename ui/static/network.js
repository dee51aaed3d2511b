// @ts-check
// This node's network activity: interfaces, clients, boot events and leases.

import { api } from './api.js';
import { BMCNetworks } from './bmc_networks.js';
import { h, keep } from './html.js';
import { stacking } from './sheet.js';
import { consoleLink, stalledSign } from './timeline.js';
import { clock, span, text, when } from './text.js';

const most = 200;
const modes = { dhcp: 'assigns addresses and boots machines', proxy: 'boots machines alongside another DHCP server', observe: 'only listens', off: 'not in use' };
const leaseStates = { kept: 'assigned', lent: 'leased', ended: 'expired', resting: 'on hold' };

export class Page {
  title = 'Network';

  constructor(root, app) {
    this.app = app;
    /** @type {any} */ this.network = null;
    /** @type {any[]} */ this.lines = [];
    /** @type {Map<string, any>} */ this.byMAC = new Map();
    this.problem = '';
    this.top = h('section.card');
    this.activity = h('section.card');
    this.list = h('section.card');
    this.bmcs = new BMCNetworks(app);
    this.used = h('section.card');
    /** @type {any[]} */ this.leases = [];
    root.replaceChildren(h('article.sheet', null, h('header', null, h('h1', null, 'Network')), this.top, this.bmcs.el, this.activity, this.list, this.used));
    this.onframe = (/** @type {any} */ e) => {
      const f = e.detail;
      if (f.type === 'sighting') {
        this.lines = [f, ...this.lines].slice(0, most);
        this.later();
      }
      if (f.type === 'snapshot' || f.type === 'resumed') this.load();
    };
    app.store.addEventListener('frame', this.onframe);
    this.load();
  }

  leave() {
    this.bmcs.stop();
    this.app.store.removeEventListener('frame', this.onframe);
    clearTimeout(this.timer);
  }

  /** Reloads once for a burst of boot events. */
  later() {
    this.timer ??= setTimeout(() => { this.timer = undefined; this.load(); }, 1000);
  }

  async load() {
    try {
      this.network = await api.network();
      this.byMAC = new Map([...this.app.store.machines.values()].flatMap((m) => (m.ids?.macs ?? []).map((mac) => [mac, m])));
      this.lines = [...(this.network.sightings ?? [])].sort((a, b) => when(b.at) - when(a.at)).slice(0, most);
      this.problem = '';
      this.leases = (await api.leases()).leases ?? [];
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    this.app.dirty();
  }

  /** @param {boolean} tick */
  paint(tick) {
    this.bmcs.paint();
    const n = this.network;
    const now = this.app.store.now();
    /** Stalled machines come first. @type {any[]} */ const machines = [...(n?.machines ?? [])].sort((a, b) => Number(Boolean(b.stall)) - Number(Boolean(a.stall)));
    if (tick || this.painted !== n) {
      this.painted = n;
      keep(this.activity, n && machines.map((m) => [m, span(now - when(m.at))]), () => n && [h('h2', null, text.activity.title), machines.length ? this.clients(machines, now) : h('p.soft', null, text.activity.none)]);
    }
    keep(this.top, [n?.interfaces, n?.counters, this.problem], () => [
      this.problem && h('p.note.bad', null, this.problem),
      n && h('h2', null, 'Listening'),
      n && h('dl.facts', null, (n.interfaces ?? []).map((/** @type {any} */ i) => [h('dt.mono', null, i.name), h('dd', null, [i.mode && `${i.mode}: ${modes[i.mode] ?? ''}`, i.address, i.behind_relays && `${i.behind_relays} behind relays`, i.range && `range ${i.range}`].filter(Boolean).join(' · '))])),
      n?.counters && h('details', null, h('summary', null, 'Counters'), h('dl.facts', null, Object.entries(n.counters).sort().map(([k, v]) => [h('dt.mono', null, k), h('dd', null, Number(v).toLocaleString('en'))]))),
    ]);
    keep(this.list, [this.lines, Boolean(n), this.byMAC.size], () => [h('h2', null, 'Boot events'), this.lines.length
      ? h('ol.lines.macs', { tabIndex: 0, aria: { label: 'Boot events, newest first' } }, this.lines.map((s) => h('li', null, h('time', { title: s.at }, clock(s.at)), this.who(s.mac), h('span.kind', null, s.kind), h('span', null, s.text))))
      : n && h('p.soft', null, text.empty.network)]);
    keep(this.used, [this.leases, this.byMAC.size], () => [h('h2', null, 'Addresses in use'), this.leases.length ? this.addresses() : h('p.soft', null, text.empty.leases)]);
  }

  /** Who has which address: what all nodes know, and what this one has leased. */
  addresses() {
    const head = ['Address', 'State', 'Machine', 'Until', ''];
    return h('div.wide', { tabIndex: 0, role: 'region', aria: { label: 'Addresses in use' } }, stacking(h('table.plain', null, h('thead', null, h('tr', null, head.map((x) => h(x ? 'th' : 'td', x ? { scope: 'col' } : null, x)))),
      h('tbody', null, this.leases.map((l) => h('tr', null, h('td.mono', null, l.address), h('td', null, leaseStates[l.state] ?? l.state), h('td', null, l.mac ? this.who(l.mac) : null),
        h('td', null, l.until ? h('time', { title: l.until }, clock(l.until)) : null), h('td', null, l.why ?? '')))))));
  }

  /** Recently seen and stalled clients, known or not. @param {any[]} machines @param {number} now */
  clients(machines, now) {
    const w = text.activity;
    return h('div.wide.tall', { tabIndex: 0, role: 'region', aria: { label: w.title } }, stacking(h('table.plain', null,
      h('thead', null, h('tr', null, [w.machine, w.address, w.last, w.ago].map((x) => h('th', { scope: 'col' }, x)))),
      h('tbody', null, machines.map((m) => h('tr', { data: { mac: m.mac } },
        h('td', null, m.machine_id ? h('a', { href: `#/m/${m.machine_id}`, title: m.mac }, m.name) : h('a.mono', { href: `#/w/${m.mac}` }, m.mac)),
        h('td.mono', null, m.address ?? ''),
        h('td', null, m.stall ? [h('p', null, stalledSign(), ' ', m.stall.text), h('p.soft', null, `${text.whatToDo}: ${m.stall.hint} `, consoleLink(this.app, this.app.store.machines.get(m.machine_id)))] : m.text, m.node && h('span.soft', null, ` (${m.node})`)),
        h('td.age', null, span(now - when(m.at)))))))));
  }

  /** The machine's name where it is known, else its MAC. @param {string} mac */
  who(mac) {
    const m = this.byMAC.get(mac);
    return m ? h('a', { href: `#/m/${m.id}`, title: mac }, m.name) : h('span.mono', null, mac);
  }
}

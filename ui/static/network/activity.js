// The first tab of the Network page: dropped requests, the networks, their clients, and each step of their boots.

import { api } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { h, keep } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { mono, stackingTable } from '../lib/sheet.js';
import { clock, span, text, when } from '../lib/text.js';
import { consoleLink, stalledSign } from '../machine/timeline.js';
import { Dropped } from './dropped.js';
import { changesNetworks, poll } from './poll.js';
import { served } from './served.js';
import { Subnets } from './subnets.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

export class Activity {
  /** The answer to GET /network. @type {API.Network|null} */ network = null;
  /** @type {API.Network|null} */ painted = null;
  /** @type {Map<string, API.Machine>} */ byMAC = new Map();
  problem = h('div');
  interfaces = h('div.network-cards');
  clients = h('div.wide.tall', { tabIndex: 0, role: 'region', aria: { label: 'DHCP and PXE clients' } });
  events = h('ol.lines.macs', { tabIndex: 0, aria: { label: 'Boot events, newest first' } });
  counters = h('dl.counters');

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.clientsCard = card({ title: 'DHCP and PXE clients', says: 'Stalled clients are listed first.' }, this.clients);
    this.eventsCard = card({ title: 'Boot events' }, this.events);
    this.countersCard = h('details.card', null, h('summary', null, 'Packets since the node started'), this.counters);
    this.clientsCard.hidden = this.eventsCard.hidden = this.countersCard.hidden = true;
    this.subnets = new Subnets(app, () => this.reload());
    this.dropped = new Dropped(app, this.subnets);
    this.el = h('div.network-cards', null, this.problem, this.dropped.problemsCard, this.subnets.el, this.interfaces,
      this.clientsCard, this.eventsCard, this.dropped.routineCard, this.countersCard);
    this.poller = poll(app.store, (frame) => frame.type === 'sighting' || changesNetworks(frame), () => this.load());
  }

  reload() {
    this.poller.again();
    this.subnets.poller.again();
  }

  stop() {
    this.poller.stop();
    this.subnets.poller.stop();
  }

  async load() {
    try {
      this.network = await api.network();
      this.byMAC = new Map([...this.app.store.machines.values()].flatMap((m) => (m.ids?.macs ?? []).map((/** @type {string} */ mac) => [mac, m])));
      this.problem.replaceChildren();
    } catch (e) {
      this.problem.replaceChildren(errorNote(e));
    }
    this.app.dirty();
  }

  /** @param {boolean} tick a second has passed */
  paint(tick) {
    const { network, app } = this;
    this.subnets.paint();
    if (!network || (!tick && this.painted === network)) return;
    this.painted = network;
    this.dropped.paint(network.dropped ?? []);
    const interfaces = network.interfaces ?? [], machines = network.machines ?? [], events = network.sightings ?? [];
    const others = app.store.nodes.filter((node) => node.id !== app.store.cluster?.node);
    redraw(this.interfaces, [interfaces, others.map((node) => [node.name, node.networks])], () => served(interfaces, others));

    this.clientsCard.hidden = interfaces.length + machines.length === 0;
    redraw(this.clients, machines, () => (machines.length ? this.clientTable(machines) : h('p.soft', null, text.activity.none)));
    for (const age of this.clients.querySelectorAll('time')) age.textContent = span(app.store.now() - when(age.dateTime));

    this.eventsCard.hidden = events.length === 0;
    redraw(this.events, [events, this.byMAC.size], () => events.toSorted((a, b) => when(b.at) - when(a.at)).map((e) =>
      h('li', null, h('time', { title: e.at }, clock(e.at)), this.who(e.mac), h('span.kind', null, e.kind),
        h('span', null, e.text, e.node && h('span.soft', null, ` (${e.node})`)))));

    const counters = Object.entries(network.counters ?? {}).sort();
    this.countersCard.hidden = interfaces.length === 0 || counters.length === 0;
    keep(this.counters, counters, () => counters.map(([name, n]) => h('div', null, h('dt.mono.soft', null, name), h('dd', null, Number(n).toLocaleString('en')))));
  }

  /** Recently seen and stalled clients, known or not. @param {API.SeenClient[]} all */
  clientTable(all) {
    const machines = all.toSorted((a, b) => Number(Boolean(b.stall)) - Number(Boolean(a.stall)));
    const table = stackingTable(['Machine', 'IP address', 'Last event', 'Age'], machines.map((m) => [
      m.machine_id ? h('a', { href: `#/m/${m.machine_id}`, title: m.mac }, m.name) : h('a.mono', { href: `#/w/${m.mac}` }, m.mac),
      mono(m.address), this.lastEvent(m), h('time.age', { dateTime: m.at })]));
    machines.forEach((m, i) => { table.tBodies[0].rows[i].dataset.mac = m.mac; });
    return table;
  }

  /** @param {API.SeenClient} client */
  lastEvent({ stall, text: said, node, machine_id: id }) {
    const seenBy = node && h('span.soft', null, ` (${node})`);
    if (!stall) return [said, seenBy];
    return [h('p', null, stalledSign(), ' ', stall.text, seenBy),
      h('p.soft', null, `${text.whatToDo}: `, stall.hint, ' ', manual(`reference/stalls#${stall.id}`), ' ', consoleLink(this.app, this.app.store.machines.get(id ?? '')))];
  }

  /** The machine's name where it is known, else its MAC. @param {string} mac */
  who(mac) {
    const m = this.byMAC.get(mac);
    return m ? h('a', { href: `#/m/${m.id}`, title: mac }, m.name) : h('span.mono', null, mac);
  }
}

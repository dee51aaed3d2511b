// The page of one network: every setting with its source, the usage of its range, and the nodes that serve it.

import { call, Refused } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, pageHead } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { wideTable } from '../lib/sheet.js';
import { plural, stamp } from '../lib/text.js';
import { changesNetworks, poll } from './poll.js';
import { editSubnet, removeSubnet, resetSettings } from './subnet_form.js';
import { actionButton, labelOf, nodeTable, pathOf, shownValue, sourceBadge, usageBar, warningNotes } from './subnet_parts.js';

/** @import * as API from '../types.js' */

export class SubnetView {
  /** @type {API.Subnet|null} */ #subnet = null;
  /** @type {unknown} */ #error = null;
  el = h('div.network-cards.subnet');

  /** @param {import('./subnet_parts.js').App} app @param {string} network */
  constructor(app, network) {
    this.app = app;
    this.network = network;
    this.poller = poll(app.store, changesNetworks, () => this.#load());
    this.stop = this.poller.stop;
  }

  async #load() {
    try {
      this.#subnet = await call('GET', pathOf(this.network));
      this.#error = null;
    } catch (e) {
      this.#error = e;
      if (e instanceof Refused && e.status === 404) this.#subnet = null;
    }
    this.app.dirty();
  }

  paint() {
    const subnet = this.#subnet;
    const why = this.app.why('admin');
    redraw(this.el, [subnet, String(this.#error), why], () => [
      pageHead({
        crumb: h('a.crumb', { href: '#/network' }, '← Network'), title: this.network,
        says: subnet && summary(subnet), actions: subnet && this.#actions(subnet, why),
      }),
      this.#error && errorNote(this.#error),
      subnet && [warningNotes(subnet.warnings), usageCard(subnet), this.#settingsCard(subnet, why), nodesCard(subnet)]]);
  }

  /** @param {API.Subnet} subnet @param {string} why it cannot be changed */
  #actions({ network, via, nodes, settings }, why) {
    const inNoFile = Boolean(via) || nodes.length === 0;
    return [
      inNoFile && actionButton('button', 'Remove…', why, () => removeSubnet(network, () => this.app.go('#/network'))),
      settings.length > 0 && actionButton('button.primary', 'Edit…', why, () => editSubnet(network, {}, this.poller.again))];
  }

  /** @param {API.Subnet} subnet @param {string} why it cannot be changed */
  #settingsCard(subnet, why) {
    if (subnet.settings.length === 0) return null;
    const stored = subnet.settings.filter((s) => s.source === 'cluster').map((s) => s.key);
    const reset = (/** @type {string[]} */ keys) => () => resetSettings(subnet.network, keys, this.poller.again);
    const rows = subnet.settings.map(({ key, value, source, file_value: fileValue }) => [
      h('b', { title: key }, labelOf(key)), shownValue(key, value), sourceBadge(source),
      source === 'cluster' && shownValue(key, fileValue),
      source === 'cluster' && h('div.actions', null, actionButton('button.small', 'Reset…', why, reset([key]), `Reset ${labelOf(key)}`))]);
    return card({
      title: 'Settings',
      says: ['A value stored in the cluster overrides the configuration file until you reset it. ', manual('network#change-network-settings')],
      actions: stored.length > 1 && !subnet.via && actionButton('button.small', 'Reset all…', why, reset(stored)),
    }, wideTable(['Setting', 'Value', 'Source', 'Value after reset', ''], rows),
    subnet.changed_by && h('p.soft', null, `Last changed by ${subnet.changed_by} at ${stamp(subnet.changed_at, this.app.store.now())}.`));
  }
}

/** @param {API.Subnet} subnet */
function summary({ mode, relayed, via }) {
  if (!mode) return 'No reachable node serves this network.';
  const origin = via ? `It is stored in the cluster, and served through ${via.join(', ')}.` : 'It is defined in the configuration file.';
  return `${relayed ? 'A relayed' : 'A directly connected'} network in ${mode} mode. ${origin}`;
}

/** @param {API.Subnet} subnet */
function usageCard({ usage }) {
  if (!usage) return null;
  return card({ title: 'DHCP range usage', says: `${plural(usage.free, 'address is', 'addresses are')} free.` }, usageBar(usage));
}

/** @param {API.Subnet} subnet */
function nodesCard({ nodes }) {
  if (nodes.length === 0) return null;
  return card({ title: 'Nodes' },
    nodeTable(nodes, (node) => (node.pending ? h('span.badge.warn', null, 'applying') : h('span.badge.good', null, 'up to date'))));
}

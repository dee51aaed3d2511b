// The networks of all nodes, with their main settings and the usage of their ranges.

import { call } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { card } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { wideTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { changesNetworks, poll } from './poll.js';
import { addSubnet, editSubnet } from './subnet_form.js';
import { actionButton, almostFull, pageOf, shownValue, sourceBadge, usageBar } from './subnet_parts.js';

/** @import * as API from '../types.js' */

const pageSize = 10;

export class Subnets {
  /** Those that need attention come first. @type {API.Subnet[]} */ all = [];
  /** @type {API.Subnet[]} */ #found = [];
  /** @type {string[]} */ #unreachable = [];
  #first = 0;
  #problem = h('div');
  #actions = h('div');
  #rows = h('div.subnet-rows');

  /** @param {import('./subnet_parts.js').App} app @param {() => void} changed is called after a change was saved */
  constructor(app, changed) {
    this.app = app;
    this.changed = changed;
    this.search = textInput({
      type: 'search', placeholder: 'Network, IP address, node or value', aria: { label: 'Search networks' },
      oninput: () => this.#showFrom(0),
    });
    const says = 'Values come from the configuration file or the cluster. Open a network to see or reset them.';
    this.el = card({ title: 'Networks', says, actions: this.#actions }, this.#problem, this.search, this.#rows);
    this.el.classList.add('subnets');
    this.el.hidden = true;
    this.poller = poll(app.store, changesNetworks, () => this.#load());
  }

  async #load() {
    try {
      /** @type {{networks: API.Subnet[], unreachable?: string[]}} */
      /** @type {API.SubnetList} */
      const list = await call('GET', '/networks');
      this.all = list.networks.toSorted((a, b) => rank(a) - rank(b));
      this.#unreachable = list.unreachable ?? [];
      this.#problem.replaceChildren();
      this.el.hidden = this.all.length === 0 && this.app.servesNothing;
    } catch (e) {
      this.#problem.replaceChildren(errorNote(e));
      this.el.hidden = false;
    }
    this.#showFrom(this.#first);
  }

  /** @param {number} first the index among the networks that match the search */
  #showFrom(first) {
    const word = this.search.value.trim().toLowerCase();
    this.#found = word ? this.all.filter((subnet) => matches(subnet, word)) : this.all;
    this.#first = first < this.#found.length ? first : 0;
    this.search.hidden = this.all.length <= pageSize && !word;
    this.app.dirty();
  }

  paint() {
    const why = this.app.why('admin');
    const shown = this.#found.slice(this.#first, this.#first + pageSize);
    redraw(this.#actions, why, () => actionButton('button', 'Add a relayed network…', why, () => addSubnet(this.all, {}, this.changed)));
    redraw(this.#rows, [shown, this.#first, this.#found.length, this.#unreachable, why], () => [
      this.#unreachable.length > 0 && h('p.note', null,
        `No response from ${this.#unreachable.join(', ')}. Networks and leases may be missing from this list.`),
      shown.length === 0 ? h('p.soft', null, 'No networks found.')
        : wideTable(['Network', 'DHCP range', 'In use', 'Gateway', 'DNS servers', ''], shown.map((subnet) => this.#cells(subnet, why))),
      this.#found.length > pageSize && this.#pager()]);
  }

  /** @param {API.Subnet} subnet @param {string} why it cannot be edited */
  #cells(subnet, why) {
    const { network, usage } = subnet;
    const warnings = warningCount(subnet);
    const kind = [subnet.mode || 'not served', subnet.relayed && 'relayed'].filter(Boolean).join(', ');
    const edit = () => editSubnet(network, {}, this.changed);
    return [
      [h('a.mono', { href: pageOf(network) }, network),
        h('p.soft', null, kind, ' ', warnings > 0 && h('span.badge.warn', null, plural(warnings, 'warning', 'warnings')))],
      settingCell(subnet, 'range'), usage && usageBar(usage), settingCell(subnet, 'router'), settingCell(subnet, 'dns'),
      subnet.settings.length > 0 && h('div.actions', null, actionButton('button.small', 'Edit…', why, edit, `Edit ${network}`))];
  }

  #pager() {
    const total = this.#found.length;
    const end = Math.min(total, this.#first + pageSize);
    /** @param {string} label @param {number} first */
    const turn = (label, first) => h('button.small',
      { type: 'button', disabled: first < 0 || first >= total, onclick: () => this.#showFrom(first) }, label);
    return h('div.actions', null, turn('Previous', this.#first - pageSize), turn('Next', end),
      h('span.soft', null, `${this.#first + 1} to ${end} of ${plural(total, 'network', 'networks')}, problems first`));
  }
}

/** @param {API.Subnet} subnet @param {string} key */
function settingCell(subnet, key) {
  const setting = subnet.settings.find((s) => s.key === key);
  if (!setting) return '';
  return [shownValue(key, setting.value), setting.source !== 'default' && [' ', sourceBadge(setting.source)]];
}

/** @param {API.Subnet} subnet */
const warningCount = (subnet) => (subnet.warnings?.length ?? 0) + subnet.nodes.filter((node) => node.problem).length;

/** @param {API.Subnet} subnet */
function rank(subnet) {
  if (almostFull(subnet.usage)) return 0;
  if (warningCount(subnet) > 0) return 1;
  return subnet.relayed ? 3 : 2;
}

/** @param {API.Subnet} subnet @param {string} word in lower case */
function matches(subnet, word) {
  const texts = [subnet.network, ...subnet.settings.map((s) => s.value), ...subnet.nodes.flatMap((n) => [n.name, n.region])];
  return contains(subnet.network, word) || texts.some((text) => text.toLowerCase().includes(word));
}

/** @param {string} network @param {string} address any text */
function contains(network, address) {
  if (!/^\d+(\.\d+){3}$/.test(address)) return false;
  const number = (/** @type {string} */ ip) => ip.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  const [base, bits] = network.split('/');
  const offset = number(address) - number(base);
  return offset >= 0 && offset < 2 ** (32 - Number(bits));
}

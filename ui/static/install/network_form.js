// @ts-check
// The network of an installed system as a form, with cloud-init's YAML folded below it for what the form
// cannot say. The node checks either against each machine's cards.

import { editor, field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { bondModes, FurtherFields, number, OptionFields, routeText, value, words } from './network_fields.js';
import { styles } from '../lib/styles.js';

await styles('batch/batch.css');

/**
 * @typedef {import('./network_fields.js').Further} Further
 * @typedef {import('./network_fields.js').Options & {cards?: string[], bond?: string, vlan?: number|string, static?: boolean,
 *   prefix?: number|string, gateway?: string, dns?: string[], search?: string[], more?: Further[],
 *   no_mtu?: boolean, no_routes?: boolean}} Network
 */
/** @typedef {{network?: Network, network_config?: string}} NetworkSettings */

/** A network in a few words. @param {NetworkSettings} settings */
export function describeNetwork({ network: n = {}, network_config }) {
  if (network_config) return 'custom YAML';
  const first = describeOne(n, n.static ? 'static IP' : 'DHCP', n.dns, n.search);
  return [first, ...(n.more ?? []).map((further) => describeOne(further, addressOf(further)))].join('; ');
}

/** @param {Further} n */
function addressOf(n) {
  if (n.label) return `IP address from label ${n.label}`;
  return n.dhcp ? 'DHCP' : `no ${n.ipv6 ? 'IPv4' : 'IP address'}`;
}

/** @param {Further} n @param {string} address @param {string[]} [dns] @param {string[]} [search] */
function describeOne(n, address, dns, search) {
  const cards = n.cards?.join(', ');
  const ipv6 = n.ipv6 && `IPv6 address from ${n.ipv6.label ? `label ${n.ipv6.label}` : 'the machine record'}`;
  return [n.ipv6?.only ? 'no IPv4' : address, ipv6, n.ipv6?.gateway && `gateway ${n.ipv6.gateway}`,
    cards && (n.bond ? `${n.bond} bond of NICs ${cards}` : `NIC ${cards}`), n.lacp_rate && `LACP ${n.lacp_rate}`,
    n.hash && `hash ${n.hash}`, n.link_mtu && `link MTU ${n.link_mtu}`, n.vlan && `VLAN ${n.vlan}`, n.mtu && `MTU ${n.mtu}`,
    n.gateway && `gateway ${n.gateway}`, n.on_link && 'on-link', n.metric && `metric ${n.metric}`,
    ...(n.routes ?? []).map((r) => `route ${routeText(r)}`), dns && `DNS ${dns.join(', ')}`,
    search && `search ${search.join(', ')}`].filter(Boolean).join(' · ');
}

export class NetworkForm {
  /** @type {FurtherFields[]} */ further = [];
  /** Whether the settings had a bond of one card, which the fields cannot tell from none. */
  bondOfOne = false;

  constructor() {
    this.cards = textInput({ placeholder: 'boot' });
    this.bond = h('select', null, options(bondModes.map((mode) => [mode, mode])));
    this.bondField = field('network.bond', 'Bond mode', this.bond);
    this.vlan = textInput({ inputMode: 'numeric', placeholder: 'none' });
    this.address = h('select', null, options([['', 'DHCP'], ['static', 'Static IP']]));
    this.prefix = textInput({ inputMode: 'numeric', placeholder: 'per machine' });
    this.gateway = textInput({ placeholder: 'automatic' });
    this.dns = textInput();
    this.dnsField = field('network.dns', 'DNS servers', this.dns,
      'The machine record takes precedence. Empty gateway, DNS, search, MTU and route fields use the served network’s values. Enter “none” to turn one off.');
    this.search = textInput();
    this.yaml = editor();
    this.form = h('fieldset.first', { aria: { label: 'Network' } },
      field('network.cards', 'NICs', this.cards, '“boot”, a MAC address, or positions (1, 2) from the machine’s Network tab. Several make a bond.'),
      this.bondField,
      field('network.vlan', 'VLAN', this.vlan), field('network.static', 'IP address', this.address),
      field('network.prefix', 'Prefix length', this.prefix), field('network.gateway', 'Gateway', this.gateway),
      this.dnsField, field('network.search', 'Search domains', this.search));
    this.options = new OptionFields('network');
    this.furtherList = h('div.further');
    this.add = h('button.small', { type: 'button', onclick: () => this.#addNetwork() }, 'Add a network');
    this.rest = h('fieldset.rest', { aria: { label: 'Advanced network settings' } },
      h('div.network-fields', null, this.options.fields), this.furtherList, h('div', null, this.add));
    this.more = h('details', null, h('summary', null, 'IPv6, MTU, routes and additional networks'), this.rest);
    this.custom = h('details', null, h('summary', null, 'Network YAML'),
      field('network_config', 'Custom YAML', this.yaml, 'cloud-init network config version 2. Supports variables such as {{address}}. Overrides the network settings above.'));
    /** @type {HTMLElement} */
    this.el = h('div.network-form', { oninput: () => this.#enable() }, this.form, this.more, this.custom);
    this.write({});
    this.preview();
  }

  /** @param {NetworkSettings} settings */
  write({ network: n = {}, network_config = '' }) {
    this.cards.value = n.cards?.join(', ') ?? '';
    this.bond.value = n.bond ?? bondModes[0];
    this.bondOfOne = Boolean(n.bond) && n.cards?.length === 1;
    this.vlan.value = String(n.vlan ?? '');
    this.address.value = n.static ? 'static' : '';
    this.prefix.value = String(n.prefix ?? '');
    this.gateway.value = n.gateway ?? '';
    this.dns.value = n.dns?.join(', ') ?? '';
    this.search.value = n.search?.join(', ') ?? '';
    this.yaml.value = network_config;
    this.custom.open ||= Boolean(network_config);
    this.options.write(n);
    if (n.no_mtu && !n.mtu) this.options.mtu.value = 'none';
    if (n.no_routes) this.options.routes.value = `none\n${this.options.routes.value}`.trim();
    this.#showFurther(n.more ?? []);
    this.more.open = this.further.length > 0 || Object.values(this.options.read()).some(Boolean);
  }

  /** @returns {NetworkSettings} empty for plain DHCP */
  read() {
    if (this.form.disabled) return { network_config: this.yaml.value };
    const advanced = this.options.read();
    const givenRoutes = advanced.routes ?? [];
    const routes = givenRoutes.filter((route) => route.to !== 'none');
    const noRoutes = routes.length < givenRoutes.length;
    const noMTU = advanced.mtu === 'none';
    const network = {
      cards: words(this.cards), bond: value(this.bond), vlan: number(value(this.vlan)), static: this.address.value ? true : undefined,
      prefix: number(value(this.prefix)?.replace('/', '')), gateway: value(this.gateway), dns: words(this.dns), search: words(this.search),
      ...advanced, mtu: noMTU ? undefined : advanced.mtu, routes: routes.length ? routes : undefined,
      more: this.further.length ? this.#readFurther() : undefined, no_mtu: noMTU || undefined, no_routes: noRoutes || undefined,
    };
    return Object.values(network).some(Boolean) ? { network } : {};
  }

  /** Shows what the node makes of the form, while no YAML is typed. */
  preview(yaml = 'version: 2\nethernets: …') { this.yaml.placeholder = yaml; }

  #readFurther() { return this.further.map((fields) => fields.read()); }

  /** Makes the fields anew, since their names count the networks. @param {Further[]} networks */
  #showFurther(networks) {
    this.further = networks.map((n, index) => new FurtherFields(index, n, () => this.#removeNetwork(index)));
    this.furtherList.replaceChildren(...this.further.map((fields) => fields.el));
    this.#enable();
  }

  #addNetwork() {
    this.#showFurther([...this.#readFurther(), { label: '' }]);
    this.further.at(-1)?.cards.focus();
  }

  /** @param {number} index */
  #removeNetwork(index) {
    const networks = this.#readFurther();
    const [removed] = networks.splice(index, 1);
    const next = networks[index];
    if (removed.cards && next && !next.cards) { // it stays on its cards
      const { cards, bond, lacp_rate, hash } = removed;
      networks[index] = { ...next, cards, bond, lacp_rate, hash, link_mtu: removed.link_mtu ?? removed.mtu };
    }
    this.#showFurther(networks);
    this.add.focus();
    this.el.dispatchEvent(new Event('input', { bubbles: true }));
  }

  #enable() {
    const fewestCards = this.bondOfOne ? 1 : 2;
    this.form.disabled = this.rest.disabled = Boolean(this.yaml.value.trim());
    this.bond.disabled = (words(this.cards)?.length ?? 0) < fewestCards;
    this.bondField.hidden = this.bond.disabled;
    this.prefix.disabled = this.gateway.disabled = !this.address.value;
    this.dns.placeholder = this.address.value ? 'automatic' : 'from DHCP';
    this.search.placeholder = this.dns.placeholder;
    this.dnsField.querySelector('.hint')?.toggleAttribute('hidden', !this.address.value);
    this.options.enable(value(this.bond), Boolean(this.address.value));
    for (const fields of this.further) fields.enable();
  }
}

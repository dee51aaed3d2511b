// @ts-check
// The fields of the network form that most people do not need: MTU, options of a bond, IPv6, routes and further networks.

import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';

/** @typedef {{to: string, via: string, metric?: number|string, on_link?: boolean}} Route */
/** @typedef {{label?: string, prefix?: number|string, gateway?: string, only?: boolean}} IPv6 */
/**
 * @typedef {{mtu?: number|string, link_mtu?: number|string, lacp_rate?: string, hash?: string, on_link?: boolean,
 *   metric?: number|string, routes?: Route[], ipv6?: IPv6}} Options
 * @typedef {Options & {cards?: string[], bond?: string, vlan?: number|string, dhcp?: boolean, label?: string,
 *   prefix?: number|string, gateway?: string}} Further
 */

export const bondModes = ['active-backup', '802.3ad', 'balance-rr', 'balance-xor', 'balance-tlb', 'balance-alb', 'broadcast'];
const hashingModes = ['802.3ad', 'balance-xor', 'balance-tlb', 'balance-alb'];

/** @param {HTMLInputElement} input */
export const words = (input) => input.value.match(/[^\s,;]+/g) ?? undefined;

/** @param {HTMLInputElement|HTMLSelectElement} input */
export const value = (input) => (!input.disabled && input.value.trim()) || undefined;

/** A typing error must not mean "none": it is sent as text, which the node refuses. @param {string} [text] */
export function number(text) {
  if (!text) return undefined;
  return /^\d{1,10}$/.test(text) ? Number(text) : text;
}

/** @param {string} placeholder */
const numberInput = (placeholder) => textInput({ inputMode: 'numeric', placeholder });

/** @param {string} unset the text for no choice @param {string[]} values @returns {HTMLSelectElement} */
const choice = (unset, values) => h('select', null, options([['', unset], ...values.map((v) => [v, v])]));

/** @param {Route} r */
export const routeText = (r) => [r.to, 'via', r.via, r.metric && `metric ${r.metric}`, r.on_link && 'on-link'].filter(Boolean).join(' ');

/** What cannot be read stays in the router's address, which the node refuses. @param {string} line @returns {Route} */
function readRoute(line) {
  const [to, ...others] = line.trim().split(/\s+/);
  const rest = others.filter((word) => !/^on-?link$/.test(word));
  const onLink = rest.length < others.length;
  const at = rest.indexOf('metric');
  const metric = at >= 0 && /^\d{1,10}$/.test(rest[at + 1] ?? '') ? Number(rest.splice(at, 2)[1]) : 0;
  return { to, via: rest.join(' ').replace(/^via /, ''), metric: metric || undefined, on_link: onLink || undefined };
}

/** A network's static IPv6 address. */
class IPv6Fields {
  /** @param {string} name as the API calls it */
  constructor(name) {
    this.use = h('select', null, options([['', 'None'], ['beside', 'Dual stack'], ['only', 'IPv6 only']]));
    this.label = textInput({ placeholder: 'per machine' });
    this.prefix = numberInput('64');
    this.gateway = textInput({ placeholder: 'per machine' });
    this.details = [field(`${name}.label`, 'IPv6 address label', this.label), field(`${name}.prefix`, 'IPv6 prefix', this.prefix),
      field(`${name}.gateway`, 'IPv6 gateway', this.gateway)];
    this.fields = [field(`${name}.only`, 'Static IPv6', this.use), ...this.details];
  }

  /** @param {IPv6} [ipv6] */
  write(ipv6) {
    const use = ipv6?.only ? 'only' : 'beside';
    this.use.value = ipv6 ? use : '';
    this.label.value = ipv6?.label ?? '';
    this.prefix.value = String(ipv6?.prefix ?? '');
    this.gateway.value = ipv6?.gateway ?? '';
  }

  /** @returns {IPv6|undefined} */
  read() {
    if (!this.use.value) return undefined;
    return { label: value(this.label), prefix: number(value(this.prefix)?.replace('/', '')), gateway: value(this.gateway), only: this.use.value === 'only' || undefined };
  }

  enable() {
    for (const detail of this.details) detail.hidden = !this.use.value;
  }
}

/** What the first network and the further ones have in common. */
export class OptionFields {
  /** @param {string} name of the network, as the API calls it */
  constructor(name) {
    this.mtu = numberInput('automatic');
    this.linkMTU = numberInput('same as MTU');
    this.lacpRate = choice('default', ['slow', 'fast']);
    this.hash = choice('default', ['layer2', 'layer2+3', 'layer3+4', 'encap2+3', 'encap3+4']);
    this.onLink = h('select', null, options([['', 'In the subnet'], ['yes', 'On-link']]));
    this.metric = numberInput('automatic');
    this.ipv6 = new IPv6Fields(`${name}.ipv6`);
    this.routes = textArea(1);
    this.routes.placeholder = '10.2.0.0/16 via 10.0.0.254 metric 50';
    const routes = field(`${name}.routes`, 'Routes, one per line', this.routes);
    routes.classList.add('wide');
    this.fields = [field(`${name}.mtu`, 'MTU', this.mtu), field(`${name}.link_mtu`, 'VLAN parent MTU', this.linkMTU),
      field(`${name}.lacp_rate`, 'LACP rate', this.lacpRate), field(`${name}.hash`, 'Transmit hash', this.hash),
      field(`${name}.on_link`, 'Gateway location', this.onLink), field(`${name}.metric`, 'Default route metric', this.metric), ...this.ipv6.fields, routes];
  }

  /** @param {Options} n */
  write(n) {
    this.mtu.value = String(n.mtu ?? '');
    this.linkMTU.value = String(n.link_mtu ?? '');
    this.lacpRate.value = n.lacp_rate ?? '';
    this.hash.value = n.hash ?? '';
    this.onLink.value = n.on_link ? 'yes' : '';
    this.metric.value = String(n.metric ?? '');
    this.ipv6.write(n.ipv6);
    this.routes.value = n.routes?.map(routeText).join('\n') ?? '';
  }

  /** The keys are in the node's order, so that unchanged settings compare as equal. @returns {Options} */
  read() {
    const routes = this.routes.value.split('\n').filter((line) => line.trim()).map(readRoute);
    return {
      mtu: number(value(this.mtu)), link_mtu: number(value(this.linkMTU)), lacp_rate: value(this.lacpRate), hash: value(this.hash),
      on_link: value(this.onLink) ? true : undefined, metric: number(value(this.metric)), routes: routes.length ? routes : undefined,
      ipv6: this.ipv6.read(),
    };
  }

  /** @param {string|undefined} bond its mode @param {boolean} isStatic */
  enable(bond, isStatic) {
    this.lacpRate.disabled = bond !== '802.3ad';
    this.hash.disabled = !hashingModes.includes(bond ?? '');
    this.onLink.disabled = !isStatic && !this.ipv6.read();
    this.ipv6.enable();
    this.routes.rows = this.routes.value.split('\n').length;
  }
}

/** A network after the first. */
export class FurtherFields {
  /** @param {number} index among the further networks @param {Further} n @param {() => void} remove */
  constructor(index, n, remove) {
    const name = `network.more[${index}]`, title = `Network ${index + 2}`;
    const source = n.dhcp ? 'dhcp' : 'none';
    this.cards = textInput({ placeholder: `same as network ${index + 1}`, value: n.cards?.join(', ') ?? '' });
    this.bond = choice('none', bondModes);
    this.bond.value = n.bond ?? '';
    this.vlan = numberInput('none');
    this.vlan.value = String(n.vlan ?? '');
    this.address = h('select', null, options([['label', 'From a label'], ['dhcp', 'DHCP'], ['none', 'None']]));
    this.address.value = n.label === undefined ? source : 'label';
    this.label = textInput({ placeholder: 'storage-ip', required: true, value: n.label ?? '' });
    this.prefix = numberInput('from the label');
    this.prefix.value = String(n.prefix ?? '');
    this.gateway = textInput({ placeholder: 'none', value: n.gateway ?? '' });
    this.options = new OptionFields(name);
    this.options.write(n);
    /** @type {HTMLElement} */
    this.el = h('fieldset.network-fields', null,
      h('legend', null, title, ' ', h('button.small', { type: 'button', onclick: remove, aria: { label: `Remove ${title.toLowerCase()}` } }, 'Remove')),
      field(`${name}.cards`, 'NICs', this.cards), field(`${name}.bond`, 'Bond mode', this.bond), field(`${name}.vlan`, 'VLAN', this.vlan),
      field(`${name}.dhcp`, 'IP address', this.address), field(`${name}.label`, 'IP address label', this.label),
      field(`${name}.prefix`, 'Prefix length', this.prefix), field(`${name}.gateway`, 'Gateway', this.gateway), this.options.fields);
  }

  /** @returns {Further} */
  read() {
    return {
      cards: words(this.cards), bond: value(this.bond), vlan: number(value(this.vlan)), dhcp: this.address.value === 'dhcp' || undefined,
      label: this.label.disabled ? undefined : this.label.value.trim(), prefix: number(value(this.prefix)?.replace('/', '')),
      gateway: value(this.gateway), ...this.options.read(),
    };
  }

  enable() {
    const isStatic = this.address.value === 'label';
    this.bond.disabled = !words(this.cards);
    this.label.disabled = this.prefix.disabled = this.gateway.disabled = !isStatic;
    this.options.enable(value(this.bond), isStatic);
  }
}

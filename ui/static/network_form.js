// @ts-check
// The network of an installed system as a form, with cloud-init's YAML beside it for what the form
// cannot say. The node checks either against each machine's cards.

import { field, options, textArea, textInput } from './fields.js';
import { h } from './html.js';
import { styles } from './styles.js';

await styles('batch.css');

/** @typedef {{cards?: string[], bond?: string, vlan?: number|string, static?: boolean, prefix?: number|string, gateway?: string, dns?: string[]}} Network */
/** @typedef {{network?: Network, network_config?: string}} NetworkSettings */

const bondModes = ['active-backup', '802.3ad', 'balance-rr', 'balance-xor', 'balance-tlb', 'balance-alb', 'broadcast'];

/** @param {HTMLInputElement} input */
const words = (input) => input.value.match(/[^\s,;]+/g) ?? undefined;

/** A typing error must not mean "none": it is sent as text, which the node refuses. @param {string} [text] */
function number(text) {
  if (!text) return undefined;
  return /^\d{1,9}$/.test(text) ? Number(text) : text;
}

/** A network in a few words. @param {NetworkSettings} settings */
export function describeNetwork({ network: n = {}, network_config }) {
  if (network_config) return 'custom YAML';
  const cards = n.cards?.join(', ');
  return [n.static ? 'address from the machine’s record' : 'DHCP', cards && (n.bond ? `${n.bond} bond of cards ${cards}` : `card ${cards}`),
    n.vlan && `VLAN ${n.vlan}`, n.gateway && `gateway ${n.gateway}`, n.dns && `DNS ${n.dns.join(', ')}`].filter(Boolean).join(' · ');
}

export class NetworkForm {
  constructor() {
    this.cards = textInput({ placeholder: 'boot' });
    this.bond = h('select', null, options(bondModes.map((mode) => [mode, mode])));
    this.vlan = textInput({ inputMode: 'numeric', placeholder: 'none' });
    this.address = h('select', null, options([['', 'DHCP'], ['static', 'From its record']]));
    this.prefix = textInput({ inputMode: 'numeric', placeholder: 'from its record' });
    this.gateway = textInput({ placeholder: 'from its record' });
    this.dns = textInput({ placeholder: 'automatic' });
    this.yaml = textArea(9);
    this.form = h('fieldset', { aria: { label: 'Network' } },
      field('network.cards', 'Network cards', this.cards, 'boot, a place (1, 2) or a MAC'),
      field('network.bond', 'Bond mode', this.bond, 'For two or more cards'),
      field('network.vlan', 'VLAN', this.vlan), field('network.static', 'Address', this.address),
      field('network.prefix', 'Prefix length', this.prefix), field('network.gateway', 'Gateway', this.gateway),
      field('network.dns', 'DNS servers', this.dns));
    /** @type {HTMLElement} */
    this.el = h('div.network-form', { oninput: () => this.#enable() }, this.form,
      field('network_config', 'Or as YAML', this.yaml, 'cloud-init, version 2. Anything typed here replaces the form.'));
    this.write({});
    this.preview();
  }

  /** @param {NetworkSettings} settings */
  write({ network: n = {}, network_config = '' }) {
    this.cards.value = n.cards?.join(', ') ?? '';
    this.bond.value = n.bond ?? bondModes[0];
    this.vlan.value = String(n.vlan ?? '');
    this.address.value = n.static ? 'static' : '';
    this.prefix.value = String(n.prefix ?? '');
    this.gateway.value = n.gateway ?? '';
    this.dns.value = n.dns?.join(', ') ?? '';
    this.yaml.value = network_config;
    this.#enable();
  }

  /** @returns {NetworkSettings} empty for plain DHCP */
  read() {
    if (this.form.disabled) return { network_config: this.yaml.value };
    const value = (/** @type {HTMLInputElement} */ input) => (!input.disabled && input.value.trim()) || undefined;
    const network = {
      cards: words(this.cards), bond: value(this.bond), vlan: number(value(this.vlan)), static: this.address.value ? true : undefined,
      prefix: number(value(this.prefix)?.replace('/', '')), gateway: value(this.gateway), dns: words(this.dns),
    };
    return Object.values(network).some(Boolean) ? { network } : {};
  }

  /** Shows what the node makes of the form, while no YAML is typed. */
  preview(yaml = 'version: 2\nethernets: …') { this.yaml.placeholder = yaml; }

  #enable() {
    this.form.disabled = Boolean(this.yaml.value.trim());
    this.bond.disabled = (words(this.cards)?.length ?? 0) < 2;
    this.prefix.disabled = this.gateway.disabled = !this.address.value;
  }
}

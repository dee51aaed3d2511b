// The columns of a host list, each with one of its values and a choice of what it holds.

import { furtherFields } from '../client/record_fields.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

const nothing = '-';
/** What a column can be read as, by the word that --column takes. */
const fields = new Map([[nothing, 'Skip'], ['name', 'Name'], ['mac', 'MAC'], ['serial', 'Serial'], ['address', 'IP address'], ['netmask', 'Netmask'],
  ['gateway', 'Gateway'], ['dns', 'DNS'], ['disk', 'Disk'], ['preset', 'Preset'], ['label', 'Label'], ['labels', 'Multiple labels'], ['note', 'Note'],
  ['out_of_service', 'Out of service'], ['bmc', 'BMC'], ['bmc_user', 'BMC user'], ['bmc_password', 'BMC password']]);
for (const { key, title } of furtherFields) fields.set(key, title);
fields.set('dhcp_options', 'DHCP options').set('other_addresses', 'Additional IP addresses');

export class Columns {
  /** What the person has chosen, by column. @type {Map<string, string>} */ #chosen = new Map();
  /** @type {Map<string, {box: HTMLElement, select: HTMLSelectElement, example: HTMLElement}>} */ #shown = new Map();
  #grid = h('div.host-fields');
  #count = h('span.soft');
  #reset = h('button.small.quiet', { type: 'button', hidden: true, onclick: () => this.#undo() }, 'Reset mapping');

  /** @param {() => void} changed @param {HTMLElement} offer to keep the others as labels @param {HTMLElement} command */
  constructor(changed, offer, command) {
    this.changed = changed;
    this.summary = h('summary', null, 'Columns', this.#count);
    this.element = h('details.host-columns', { hidden: true }, this.summary, h('div', null, this.#grid, h('div.host-choices', null, offer, this.#reset), command));
  }

  /** The choices as THEIRS=ours. @returns {string[]} */
  pairs() {
    return [...this.#chosen].map(([name, field]) => `${name}=${field}`);
  }

  /** Forgets the last file. */
  clear() {
    this.#chosen.clear();
    this.show([], false);
    this.element.open = false;
  }

  /** @param {API.HostColumn[]} columns @param {boolean} needed whether they want a look */
  show(columns, needed) {
    if (needed && this.#shown.size === 0) this.element.open = true;
    // The boxes stay while the columns do, and with them the focus.
    if (columns.length !== this.#shown.size || columns.some(({ name }) => !this.#shown.has(name))) {
      this.#shown = new Map(columns.map((column, index) => [column.name, this.#box(column.name, `host-column-${index}`)]));
      this.#grid.replaceChildren(...[...this.#shown.values()].map(({ box }) => box));
    }
    for (const column of columns) this.#fill(column);
    this.#count.textContent = `${columns.filter((column) => column.field).length} of ${columns.length} mapped`;
    this.#reset.hidden = this.#chosen.size === 0;
    this.element.hidden = columns.length === 0 && this.#chosen.size === 0;
  }

  /** @param {string} name @param {string} id */
  #box(name, id) {
    const onchange = () => {
      this.#chosen.set(name, select.value);
      this.#reset.hidden = false;
      this.changed();
    };
    const example = h('span.soft.mono', { id: `${id}-example` });
    const select = h('select', { id, onchange, aria: { describedby: example.id } });
    return { select, example, box: h('div', null, h('label', { htmlFor: id }, name), example, select) };
  }

  /** @param {API.HostColumn} column */
  #fill({ name, field = nothing, example, secret }) {
    const shown = this.#shown.get(name);
    if (!shown) return;
    const [kind, key] = field.split(':');
    const choices = [...fields].filter(([word]) => !secret || word === nothing || word === 'bmc_password');
    if (shown.select.length !== choices.length) shown.select.replaceChildren(...choices.map(([value, title]) => h('option', { value }, title)));
    const label = shown.select.querySelector('[value=label]');
    if (label) label.textContent = key ? `Label ${key}` : 'Label';
    shown.select.value = this.#chosen.get(name) ?? kind;
    shown.select.classList.toggle('unread', shown.select.value === nothing);
    shown.example.textContent = shown.example.title = example ?? (shown.example.title || (secret || kind.startsWith('bmc') ? 'hidden' : 'no example'));
  }

  #undo() {
    this.#chosen.clear();
    this.summary.focus();
    this.changed();
  }
}

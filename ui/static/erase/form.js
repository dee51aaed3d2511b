// @ts-check
// The settings of an erase: how thoroughly, and which disks.

import { choosable, methods, sentence } from './words.js';
import { field, options, textArea } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { reportedContents } from '../review/contents.js';
import { diskName } from '../lib/text.js';

/** @import * as API from '../types.js' */

await styles('erase/erase.css');

/** @typedef {import('../lib/text.js').Disk} Disk */

/** The namespaces of an NVMe device share a serial, so the WWN comes first. @param {Disk} d */
const nameOf = (d) => d.wwn || d.serial || d.path || '';

/** @param {string} name @param {string} value @param {boolean} checked @returns {HTMLInputElement} */
const radio = (name, value, checked) => h('input', { type: 'radio', name, value, checked });

export class EraseForm {
  /**
   * @param {() => void} changed
   * @param {API.Machine} [machine] the one whose disks can be ticked; without it, rules are typed
   */
  constructor(changed, machine) {
    const disks = machine?.inventory?.disks?.filter((_, i) => machine.summary?.disks?.[i]?.external !== 'virtual_media');
    this.methods = methods.map(([value]) => radio('erase', value, value === 'clear'));
    this.some = radio('which', 'some', false);
    // A disk with several paths is listed once.
    const distinct = [...new Map(disks?.filter(nameOf).map((d) => [nameOf(d), d])).values()];
    /** @type {HTMLInputElement[]} */
    this.boxes = distinct.map((d) => h('input', { type: 'checkbox', value: nameOf(d) }));
    this.rules = textArea(2);
    const choice = h('div.erase-disks', { hidden: true }, distinct.length
      ? distinct.map((d, i) => h('label.check', null, this.boxes[i], h('span', null, `${diskName(d)} `, h('span.soft', null, `(${reportedContents(/** @type {API.Machine} */ (machine), d).text})`))))
      : field('erase_disks', 'Disks', this.rules, 'One serial, WWN or rule per line: nvme, hdd, ssd <1TB, not model=BOSS'));
    /** @type {HTMLSelectElement} */
    this.command = h('select');
    this.commandField = field('erase_command', 'Command', this.command);
    this.#offerCommands();
    const oninput = (/** @type {Event} */ event) => {
      if (event.target !== this.command) this.#offerCommands();
      choice.hidden = !this.some.checked;
      changed();
    };
    this.el = h('div.erase-form', { oninput },
      h('fieldset', null, h('legend', null, 'Method'),
        methods.map(([, name, means], i) => h('label.check', null, this.methods[i], h('span', null, h('b', null, name), ' ', h('span.soft', null, means))))),
      h('fieldset', null, h('legend', null, 'Disks to erase'),
        h('div.erase-which', null, h('label.check', null, radio('which', 'all', true), 'All'), h('label.check', null, this.some, 'Specific disks')), choice),
      this.commandField);
  }

  get #method() { return this.methods.find((input) => input.checked)?.value; }

  /** Lists the commands that achieve the method, and keeps the chosen one if it is among them. */
  #offerCommands() {
    const chosen = this.command.value, commands = choosable(this.#method);
    this.command.replaceChildren(...options([['', 'Best available for each disk'], ...commands.map(([value, text]) => [value, sentence(text)])]));
    this.command.value = commands.some(([value]) => value === chosen) ? chosen : '';
    this.commandField.hidden = !commands.length;
  }

  /** @returns {string[]} */
  #named() {
    if (this.boxes.length) return this.boxes.filter((box) => box.checked).map((box) => box.value);
    return this.rules.value.split('\n').map((line) => line.trim()).filter(Boolean);
  }

  /** False while only some disks are wanted and none is named, which the node would take for all. */
  get complete() { return !this.some.checked || this.#named().length > 0; }

  /** The settings as the API takes them. */
  read() {
    return { erase: this.#method, erase_disks: this.some.checked ? this.#named() : undefined, erase_command: this.command.value || undefined };
  }
}

// @ts-check
// The data disks of install settings as a form: a row for each set of disks.

import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { number, value } from './network_fields.js';

/**
 * @typedef {{mount: string, size?: string, filesystem?: string}} Volume
 * @typedef {{disks?: string, count?: number|string, raid?: string, filesystem?: string, mount?: string, volumes?: Volume[]}} DataDisks
 * @typedef {{data?: DataDisks[], old_data?: string}} DataSettings
 */

const levels = [['', 'None'], ['raid0', 'RAID 0'], ['raid1', 'RAID 1'], ['raid5', 'RAID 5'], ['raid6', 'RAID 6'], ['raid10', 'RAID 10']];

/** A set of data disks in a few words. @param {DataDisks} d */
export function describeData(d) {
  const volumes = d.volumes?.map((v) => [v.mount, v.size, v.filesystem].filter(Boolean).join(' '));
  const disks = d.count ? [d.count, d.disks ?? 'of the remaining disks'].join(d.disks ? ' × ' : ' ') : d.disks ?? 'all remaining disks';
  return [disks, d.raid?.replace('raid', 'RAID '), d.filesystem, volumes ? `LVM for ${volumes.join(', ')}` : `at ${d.mount ?? '?'}`].filter(Boolean).join(' · ');
}

/** @param {string[][]} pairs @param {string} [chosen] @returns {HTMLSelectElement} */
function choice(pairs, chosen = '') {
  const select = h('select', null, options(pairs));
  select.value = chosen;
  return select;
}

/** @param {string} label @param {() => void} onclick @returns {HTMLButtonElement} */
const removeButton = (label, onclick) => h('button.small', { type: 'button', onclick, aria: { label } }, 'Remove');

export class DataForm {
  /** @type {SetFields[]} */ sets = [];

  constructor() {
    this.list = h('div.data-sets');
    this.add = h('button.small', { type: 'button', onclick: () => this.#addSet() }, 'Add data disks');
    this.old = choice([['', 'Default (keep)'], ['keep', 'Keep and remount'], ['erase', 'Erase disks used by the new layout']]);
    this.oldField = field('old_data', 'Existing data disks', this.old);
    /** @type {HTMLElement} */
    this.el = h('div.data-form', null, this.list, h('div', { data: { field: 'data' } }, this.add, h('p.wrong', { aria: { live: 'polite' } })), this.oldField);
  }

  /** @param {DataSettings} s */
  write(s) {
    this.#show(s.data ?? []);
    this.old.value = s.old_data ?? '';
  }

  /** @returns {DataSettings} */
  read() { return { data: this.sets.length ? this.#readSets() : undefined, old_data: this.old.value || undefined }; }

  #readSets() { return this.sets.map((set) => set.read()); }

  /** Makes the fields anew, since their names count the sets. @param {DataDisks[]} data */
  #show(data) {
    this.sets = data.map((d, index) => new SetFields(index, d, () => this.#removeSet(index)));
    this.list.replaceChildren(...this.sets.map((set) => set.el));
  }

  #addSet() {
    this.#show([...this.#readSets(), this.sets.length ? {} : { raid: 'raid1', mount: '/srv' }]);
    this.sets.at(-1)?.disks.focus();
    announce(this.el);
  }

  /** @param {number} index */
  #removeSet(index) {
    this.#show(this.#readSets().filter((_, i) => i !== index));
    this.add.focus();
    announce(this.el);
  }
}

/** Tells the dialog of a change that no input has made. @param {HTMLElement} el */
const announce = (el) => el.dispatchEvent(new Event('input', { bubbles: true }));

class SetFields {
  /** @type {VolumeFields[]} */ volumes = [];

  /** @param {number} index @param {DataDisks} d @param {() => void} remove */
  constructor(index, d, remove) {
    const name = this.name = `data[${index}]`, title = `Data disks ${index + 1}`;
    this.disks = textInput({ placeholder: 'all remaining', value: d.disks ?? '' });
    this.count = textInput({ inputMode: 'numeric', placeholder: 'all matching', value: String(d.count ?? '') });
    this.raid = choice(levels, d.raid);
    // Settings may name the default or leave it out, and have to read back as they were.
    this.filesystem = choice([[d.filesystem === 'ext4' ? 'ext4' : '', 'ext4'], ['xfs', 'xfs']], d.filesystem);
    this.mount = textInput({ placeholder: '/srv or /data/{n}', value: d.mount ?? '' });
    this.mountField = field(`${name}.mount`, 'Mount point', this.mount);
    this.volumeList = h('div.data-volumes');
    this.add = h('button.small', { type: 'button', onclick: () => this.#addVolume() });
    this.remove = removeButton(`Remove ${title.toLowerCase()}`, remove);
    /** @type {HTMLElement} */
    this.el = h('fieldset.network-fields.data-set', null, h('legend', null, title, ' ', this.remove),
      field(`${name}.disks`, 'Rule or serials', this.disks), field(`${name}.count`, 'Disk count', this.count), field(`${name}.raid`, 'RAID level', this.raid),
      field(`${name}.filesystem`, 'Filesystem', this.filesystem), this.mountField, this.volumeList,
      h('div.wide', { data: { field: `${name}.volumes` } }, this.add, h('p.wrong', { aria: { live: 'polite' } })));
    this.#show(d.volumes ?? []);
  }

  /** The keys are in the node's order, so that unchanged settings compare as equal. @returns {DataDisks} */
  read() {
    const volumes = this.volumes.length ? this.#readVolumes() : undefined;
    return { disks: value(this.disks), count: number(value(this.count)), raid: value(this.raid), filesystem: value(this.filesystem), mount: volumes ? undefined : value(this.mount), volumes };
  }

  #readVolumes() { return this.volumes.map((volume) => volume.read()); }

  /** @param {Volume[]} volumes */
  #show(volumes) {
    this.volumes = volumes.map((v, index) => new VolumeFields(`${this.name}.volumes[${index}]`, `Volume ${index + 1}`, v, () => this.#removeVolume(index)));
    this.volumeList.replaceChildren(...this.volumes.map((volume) => volume.el));
    this.mountField.hidden = volumes.length > 0;
    this.add.textContent = volumes.length ? 'Add a volume' : 'Split into LVM volumes';
  }

  #addVolume() {
    this.#show([...this.#readVolumes(), { mount: this.volumes.length ? '' : this.mount.value }]);
    this.volumes.at(-1)?.mount.focus();
    announce(this.el);
  }

  /** @param {number} index */
  #removeVolume(index) {
    const volumes = this.#readVolumes();
    const [removed] = volumes.splice(index, 1);
    if (!volumes.length) this.mount.value = removed.mount;
    this.#show(volumes);
    this.add.focus();
    announce(this.el);
  }
}

class VolumeFields {
  /** @param {string} name as the API calls it @param {string} title @param {Volume} v @param {() => void} remove */
  constructor(name, title, v, remove) {
    this.mount = textInput({ placeholder: '/var/lib/docker', value: v.mount });
    this.size = textInput({ placeholder: 'remaining space', value: v.size ?? '' });
    this.filesystem = choice([['', 'Same as above'], ['ext4', 'ext4'], ['xfs', 'xfs']], v.filesystem);
    /** @type {HTMLElement} */
    this.el = h('div.data-volume', { role: 'group', aria: { label: title } }, field(`${name}.mount`, `${title} mount point`, this.mount), field(`${name}.size`, 'Size (e.g. 200GB, 30%)', this.size),
      field(`${name}.filesystem`, 'Filesystem', this.filesystem), removeButton(`Remove ${title.toLowerCase()}`, remove));
  }

  /** @returns {Volume} */
  read() { return { mount: this.mount.value.trim(), size: value(this.size), filesystem: value(this.filesystem) }; }
}

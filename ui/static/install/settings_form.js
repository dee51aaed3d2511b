// @ts-check
// The fields of install settings, shared by the preset editor and the review.

import { isSame } from '../client/versions.js';
import { methods } from '../erase/words.js';
import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { keyField } from '../lib/key_field.js';
import { bytes } from '../lib/text.js';
import { choiceOf, firstOS, osOf } from './installers.js';
import { words } from './network_fields.js';
import { NetworkForm } from './network_form.js';
import { DataForm } from './storage_form.js';
import { UserDataEditor } from './user_data_editor.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {import('./network_form.js').NetworkSettings & import('./storage_form.js').DataSettings & {image?: string, disk?: string, mirror?: boolean,
 *   profile?: string, also_disks?: string[], fast_boot?: boolean, keep_root_size?: boolean, erase_others?: string, ssh_keys?: string[], user_data?: string, names?: string}} Settings
 */

/** @param {string} name @param {HTMLElement} box @param {string} label @param {string} hint */
function switchField(name, box, label, hint) {
  return h('div.field', { data: { field: name } }, h('label.check', null, box, h('span', null, label, h('span.hint', null, ` ${hint}`))),
    h('span.wrong', { id: `w-${name}`, aria: { live: 'polite' } }));
}

/** An OS can only be replaced by another one. */
const clearable = ['ssh_keys', 'names', 'disk', 'also_disks', 'mirror', 'data', 'erase_others', 'user_data', 'keep_root_size', 'fast_boot'];

const eachOwn = 'Keep each machine’s current value';

/** Settings that empty these fields when they are spread over others. @param {string[]} names @returns {Settings} */
export const blanks = (names) => Object.fromEntries(names.map((name) => [name, undefined]));

export class SettingsForm {
  /** Some of the machines are installed, so by default they keep their OS disk and their data disks. */
  reinstalls = false;
  /** A disk that the user picks is named by the request, which permits more than a preset that has the same one. */
  diskIsChosen = false;
  /** The settings in which the machines differ. @type {string[]} */
  #differing = [];

  /**
   * @param {string[][]} images the images and installers to choose from: value and text
   * @param {API.Machine} [machine] the only one to install, whose disks can be chosen; otherwise a rule is typed
   */
  constructor(images, machine) {
    const disks = machine?.inventory && machine.summary?.disks?.filter((d) => d.external !== 'virtual_media')
      .map((d) => [d.id, [bytes(d.size_bytes), d.model, d.id, d.contents_text && `(${d.contents_text})`].filter(Boolean).join(' ')]);
    this.machine = machine;
    this.images = images;
    this.image = h('select');
    this.keys = textArea(2);
    this.names = textInput();
    this.disk = disks ? h('select', null, options([['', ''], ...disks])) : textInput();
    this.alsoDisks = textInput();
    this.diskIDs = disks?.map(([id]) => id) ?? [];
    this.second = h('select', null, options([['', 'closest match'], ...disks ?? []]));
    this.mirror = h('input', { type: 'checkbox', id: 'f-mirror', aria: { describedby: 'w-mirror' } });
    this.data = new DataForm();
    this.others = h('select', null, options([['', 'Leave unchanged'], ...methods.map(([value, name]) => [value, `Erase: ${name.toLowerCase()}`])]));
    this.userData = new UserDataEditor();
    this.keepRoot = h('input', { type: 'checkbox' });
    this.fastBoot = h('input', { type: 'checkbox', id: 'f-fast_boot', aria: { describedby: 'w-fast_boot' } });
    this.network = new NetworkForm();
    this.imageField = field('image', images.some(([choice]) => osOf(choice).profile) ? 'Image or installer' : 'Image', this.image);
    this.keysField = keyField('ssh_keys', 'SSH keys', this.keys);
    this.namesField = machine ? field('names', 'Hostname', this.names)
      : field('names', 'Hostnames', this.names, 'web-{01..40}, from labels: {role}-{rack}-{unit}, or from LLDP: {switch}-{port}');
    this.diskField = field('disk', 'Disk', this.disk, disks ? '' : 'A serial, a WWN or a rule: largest, nvme, ssd <1TB, model=BOSS, not usb');
    this.secondField = field('second_disk', 'Second disk', this.second);
    this.alsoDisksField = field('also_disks', 'Additional installer disks', this.alsoDisks, 'Serials or WWNs, for an installer that writes to several disks');
    this.image.addEventListener('input', () => this.#offerAlsoDisks());
    this.switchFields = [switchField('fast_boot', this.fastBoot, 'Fast boot', 'with kexec (skips POST)'),
      switchField('mirror', this.mirror, 'Mirror', 'the OS on two bootable disks (RAID 1)')];
    for (const input of [this.disk, this.mirror]) input.addEventListener('input', () => this.#offerSecond());
    if (disks) this.disk.addEventListener('input', () => { this.diskIsChosen = true; });
    this.othersField = field('erase_others', 'Other disks', this.others, 'Quick removes only signatures. Clear and purge remove the data.');
    this.userDataField = this.userData.el;
    this.firstBootFields = [this.network.el, h('label.check', null, this.keepRoot, 'Do not grow the root partition')];
    this.#showPlaceholders();
  }

  /** All fields but those of the image, the keys, the user data and the switches, and the hostname and disk of one machine. */
  otherFields() {
    const first = this.machine ? this.secondField : h('div.pair', null, this.namesField, this.diskField);
    return [first, this.alsoDisksField, this.data.el, this.othersField, this.firstBootFields];
  }

  /** Shows in each empty field what applies then. */
  #showPlaceholders() {
    const orEachOwn = (/** @type {string} */ name, /** @type {string} */ text) => (this.#differing.includes(name) ? eachOwn : text);
    this.keys.placeholder = orEachOwn('ssh_keys', 'ssh-ed25519 AAAA… one per line');
    this.userData.placeholder = orEachOwn('user_data', '#cloud-config');
    this.others.options[0].text = orEachOwn('erase_others', 'Leave unchanged');
    this.names.placeholder = this.machine?.name ?? 'each machine’s name';
    const rule = orEachOwn('disk', this.reinstalls ? 'the current OS disk' : 'chosen automatically');
    if (this.disk.options) this.disk.options[0].text = rule;
    else this.disk.placeholder = rule;
  }

  /** The second disk of a mirror can be chosen once the first is. */
  #offerSecond() {
    this.secondField.hidden = !this.mirror.checked || !this.diskIDs.includes(this.disk.value);
    for (const option of this.second.options) option.disabled = option.value !== '' && option.value === this.disk.value;
    if (this.secondField.hidden || this.second.value === this.disk.value) this.second.value = '';
  }

  /** A value stays visible with an image too, so that it can be removed. */
  #offerAlsoDisks() { this.alsoDisksField.hidden = !osOf(this.image.value).profile && !this.alsoDisks.value; }

  /** @param {Settings} s */
  write(s) {
    for (const box of Object.values(this.#boxes)) box.indeterminate = false;
    const choice = choiceOf(s);
    const missing = choice && !this.images.some(([value]) => value === choice) ? [[choice, `${choice} (missing)`]] : [];
    this.image.replaceChildren(...options([...this.images, ...missing]));
    if (choice) this.image.value = choice;
    this.alsoDisks.value = s.also_disks?.join(', ') ?? '';
    this.#offerAlsoDisks();
    this.keys.value = s.ssh_keys?.join('\n') ?? '';
    this.names.value = s.names ?? '';
    const disk = s.disk ?? '', first = this.diskIDs.includes(disk) ? disk : this.diskIDs.find((id) => disk.startsWith(`${id},`)) ?? disk;
    const isUnlisted = this.disk.options && ![...this.disk.options].some((option) => option.value === first);
    if (isUnlisted) this.disk.append(...options([[first, first]])); // such as a rule
    this.disk.value = first;
    this.second.value = disk.slice(first.length + 1);
    this.mirror.checked = Boolean(s.mirror);
    this.#offerSecond();
    this.data.write(s);
    this.others.value = s.erase_others ?? '';
    this.userData.write(s.user_data ?? '');
    this.keepRoot.checked = Boolean(s.keep_root_size);
    this.fastBoot.checked = Boolean(s.fast_boot);
    this.network.write(s);
  }

  /** @returns {Record<string, HTMLInputElement>} */
  get #boxes() { return { mirror: this.mirror, fast_boot: this.fastBoot, keep_root_size: this.keepRoot }; }

  /**
   * Shows what the node would apply, with the user's edits.
   * @param {Pick<API.InstallForm, 'settings'|'differing'|'fixed'>} known @param {Settings} edits
   * @returns {Settings} what to pass to changesFrom
   */
  show({ settings, differing = [], fixed = [] }, edits) {
    this.write(settings);
    // Compared as the form reads them back, untouched settings are never sent, even if it cannot show all of one.
    const base = { ...this.read(), ...firstOS(settings), user_data: settings.user_data };
    const os = firstOS(edits, settings);
    this.write({ ...settings, ...edits, ...os, ...fixed.includes('disk') && { disk: settings.disk } });
    this.disk.disabled = fixed.includes('disk');
    this.second.disabled = this.disk.disabled;
    this.#differing = differing;
    this.#showPlaceholders();
    if (differing.includes('image') || differing.includes('profile')) {
      this.image.prepend(...options([['', eachOwn]]));
      this.image.value = choiceOf(os);
      this.#offerAlsoDisks();
    }
    for (const [name, box] of Object.entries(this.#boxes)) box.indeterminate = differing.includes(name) && !(name in edits);
    return base;
  }

  /** Whether the machines have different networks, which the form leaves as they are. */
  get keepsOwnNetworks() {
    const { network, network_config: file } = this.network.read();
    return !network && !file && this.#differing.some((name) => name.startsWith('network'));
  }

  /**
   * What the user has edited, and the names of the settings that they have emptied.
   * @param {Settings & Record<string, unknown>} base @returns {{changed: Settings, cleared: string[]}}
   */
  changesFrom(base) {
    /** @type {Settings & Record<string, unknown>} */
    const shown = this.read();
    if (shown.profile !== base.profile) base = { ...base, also_disks: undefined }; // only the same profile inherits them
    if (this.diskIsChosen && shown.disk) base = { ...base, disk: undefined };
    if (base.old_data) shown.old_data ??= 'keep'; // it cannot be disabled
    const changed = Object.fromEntries(Object.entries(shown).filter(([name, value]) => value && !isSame(value, base[name])));
    const wasOnForSome = (/** @type {string} */ name) => this.#differing.includes(name) && this.#boxes[name]?.indeterminate === false;
    const cleared = clearable.filter((name) => (base[name] || wasOnForSome(name)) && !shown[name]);
    if ((base.network || base.network_config) && !shown.network && !shown.network_config) cleared.push('network');
    return { changed, cleared };
  }

  /** Call userData.combine first, unless user data that lags behind an edit will do. @returns {Settings} */
  read() {
    const keys = this.keys.value.split('\n').map((line) => line.trim()).filter((line) => line && !line.startsWith('#'));
    return {
      ...osOf(this.image.value),
      also_disks: words(this.alsoDisks),
      ssh_keys: keys.length ? keys : undefined,
      names: this.names.value.trim() || undefined,
      disk: [this.disk.value.trim(), this.second.value].filter(Boolean).join(',') || undefined,
      mirror: this.mirror.checked || undefined,
      ...this.data.read(),
      erase_others: this.others.value || undefined,
      user_data: this.userData.value.trim() ? this.userData.value : undefined,
      keep_root_size: this.keepRoot.checked || undefined,
      fast_boot: this.fastBoot.checked || undefined,
      ...this.network.read(),
    };
  }
}

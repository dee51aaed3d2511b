// @ts-check
// The settings of a new batch. The node says what applies and why, and the request has only what the user changes.

import { api } from '../client/api.js';
import { isSame } from '../client/versions.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { askToDiscard } from '../lib/dialogs.js';
import { field, options } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { hasUnsaved, markSaved } from '../lib/typed.js';
import { firstOS, osChoices, osOf } from '../install/installers.js';
import { describeNetwork } from '../install/network_form.js';
import { blanks, SettingsForm } from '../install/settings_form.js';
import { clearableOnAll, sourceLines } from '../install/settings_sources.js';
import { StaticAddress } from '../install/static_address.js';
import { offerPartUpdates } from '../presets/shared_parts.js';

/** @import * as API from '../types.js' */
/** @import { Settings } from '../install/settings_form.js' */

/** The network is given as a form or as YAML. @param {string} name */
const withAlternative = (name) => (name === 'network' ? [name, 'network_config'] : [name]);

/** @typedef {{known: API.InstallForm, presets: API.Preset[], installers: string[]}} Loaded */

export class BatchSettings {
  /** What the node applies unless the request changes it, as the form reads it back. @type {Settings} */
  #base = {};
  /** The preset that the user has chosen, or "" for the node's choice. */
  #chosen = '';
  /** What can be saved to the source preset, from before the user began to edit it. @type {Settings} */
  #beforeEdits = {};
  /** The settings that the user has removed because the installer refuses them. @type {Set<string>} */
  #leftOut = new Set();
  /** Those of them that the user has removed for any OS. @type {Set<string>} */
  #clearedOnAll = new Set();

  /**
   * @param {API.Store} store @param {() => string[]} ids the machines
   * @param {Loaded & {machine?: API.Machine, isRepair: boolean}} loaded machine is set if there is only one
   * @param {import('../review/subjects.js').Listeners} on
   */
  constructor(store, ids, { known, presets, installers, machine, isRepair }, on) {
    const start = known.start ?? known.settings;
    this.store = store;
    this.ids = ids;
    this.on = on;
    this.known = known;
    this.presets = presets;
    this.installers = installers;
    this.#chosen = known.preset ?? '';
    this.form = new SettingsForm(this.#osChoices(store), machine);
    this.form.reinstalls = ids().some((id) => store.machines.get(id)?.installed);
    this.choice = h('select', { oninput: (/** @type {Event} */ e) => {
      e.stopPropagation(); // nothing has changed yet
      this.usePreset(this.choice.value);
    } });
    this.form.image.addEventListener('input', () => this.#restoreLeftOut());
    this.choiceField = field('preset', 'Preset', this.choice);
    this.save = h('button.small', { type: 'button', onclick: () => this.#saveKeys().then(on.changed, on.failed) });
    this.form.keysField.append(this.save);
    this.saveUserData = h('button.small', { type: 'button', data: { do: 'save-user-data' }, onclick: () => this.#saveUserData().then(on.changed, on.failed) });
    this.form.userDataField.append(this.saveUserData);
    // An empty editor is folded, so that the review fits a laptop.
    this.userData = h('details.user-data', null, h('summary', null, 'User data'), this.form.userDataField);
    this.form.userDataField.querySelector('label')?.classList.add('vh');
    this.address = machine && new StaticAddress(machine, on);
    if (this.address) this.form.network.address.parentElement.after(this.address.el);
    this.gist = h('span.soft');
    this.sources = h('p.soft', { id: 'sources' });
    this.clear = h('div.actions');
    const oninput = () => {
      this.#paint();
      on.changed();
    };
    this.allowUnencrypted = h('input', { type: 'checkbox', id: 'f-allow_unencrypted', checked: Boolean(start.allow_unencrypted) });
    const canEncrypt = [...store.images.values()].some((image) => image.encrypts);
    const mayBeEncrypted = ids().map((id) => store.machines.get(id)).some((m) => m?.encrypted || m?.installed?.encrypted || (canEncrypt && known.own_settings));
    const confirmation = (mayBeEncrypted || this.allowUnencrypted.checked)
      && h('label.check', null, this.allowUnencrypted, 'Allow an unencrypted OS on machines that are encrypted now, or whose preset encrypts');
    this.skipClear = h('input', { type: 'checkbox', id: 'f-skip_clear', checked: Boolean(start.skip_clear) });
    const skipClear = (canEncrypt || this.skipClear.checked)
      && h('label.check', null, this.skipClear, 'Do not clear used disks before an encrypted install. Their old data stays readable.');
    this.repairNote = h('p.soft', { hidden: !isRepair }, 'The settings are copied from the waiting task.');
    this.main = h('div.review-settings', { oninput }, this.choiceField, this.repairNote, this.sources, this.clear, this.form.imageField,
      machine && [this.form.namesField, this.form.diskField], confirmation, this.form.keysField, this.userData);
    this.more = h('details', { oninput }, h('summary', null, 'More settings', this.gist), h('div.inside-more', null, this.form.switchFields, skipClear, this.form.otherFields()));
    this.#fill({ ...blanks(Object.keys(known.settings)), ...start });
    this.#beforeEdits = this.#unedited;
  }

  /** @param {API.Store} store */
  #osChoices(store) {
    const images = [...store.images.values()].sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
    return osChoices(images.map((image) => image.name), this.installers);
  }

  /** Takes the reader to the user data, so that it can be corrected. */
  showUserData() {
    this.userData.open = true;
    this.form.userData.focus();
  }

  /** Fills the form from a preset, or from the machines' own settings for "". @param {string} name */
  async usePreset(name) {
    this.choice.value = this.known.preset ?? '';
    const dialog = this.main.closest('dialog');
    if (hasUnsaved(dialog) && !await askToDiscard()) return;
    this.choice.value = name;
    this.choice.focus();
    markSaved(dialog);
    this.#chosen = name;
    this.repairNote.hidden = true;
    this.#startsOver = true;
    this.form.diskIsChosen = false;
    this.#base = this.form.read(); // only later edits survive the answer
    this.on.changed();
  }

  /** The next answer replaces the user's edits, because they have chosen another preset. */
  #startsOver = false;

  /** Follows the preset that the user has chosen, and other people's changes. It keeps the user's edits. */
  async refresh() {
    const chosen = this.#chosen;
    /** @type {API.PresetList} */
    const { presets } = await api.presets();
    const preset = presets.some((p) => p.name === chosen) ? chosen : undefined; // it may have been deleted
    /** @type {API.InstallForm} */
    const known = await api.installForm({ machines: this.ids(), preset });
    if (chosen !== this.#chosen) return;
    const images = this.#osChoices(this.store);
    const stable = (/** @type {API.InstallForm} */ form) => ({ ...form, start: undefined, corrects: undefined });
    if (!this.#startsOver && isSame([stable(known), presets, images], [stable(this.known), this.presets, this.form.images])) return;
    const edits = this.#edits(), os = osOf(this.form.image.value);
    Object.assign(this, { known, presets });
    this.form.images = images;
    // The OS stays as it is shown, also if the node no longer names one.
    const hasSeveralOSes = known.differing?.some((name) => name === 'image' || name === 'profile');
    const shown = { ...edits, ...hasSeveralOSes ? {} : firstOS(edits, known.settings, os) };
    if (this.#startsOver) {
      this.#startsOver = false;
      this.#leftOut.clear();
      this.#clearedOnAll.clear();
      this.#fill(shown);
      this.#beforeEdits = this.#unedited;
      return;
    }
    this.form.userData.keepEditsDuring(() => this.#fill(shown));
    const edited = Object.entries(this.#beforeEdits).filter(([name]) => name in this.#edits());
    this.#beforeEdits = { ...this.#unedited, ...Object.fromEntries(edited) };
  }

  /** Saved user data may be older than its preset's, and an edit of it must not replace the newer text unasked. */
  get #unedited() { return { ssh_keys: this.#sourcePreset?.ssh_keys, user_data: this.known.settings.user_data }; }

  get #sourcePreset() { return this.presets.find((p) => p.name === this.known.source_preset); }

  /** Why the review cannot be approved yet. */
  missing() { return this.address?.isUnsaved ? 'Save the static IP to continue.' : ''; }

  /** @returns {{preset?: string, own_settings?: boolean, settings: Settings, without?: string[]}} */
  request() {
    const { preset, own_settings: isOwn } = this.known, { changed, cleared } = this.form.changesFrom(this.#base);
    const settings = { ...changed, ...this.allowUnencrypted.checked && { allow_unencrypted: true }, ...this.skipClear.checked && { skip_clear: true } };
    // A new install would add these to the preset's, but the form shows the preset's values with the user's edits.
    const replaced = isOwn ? [] : ['user_data', 'network'].filter((name) => name in changed && this.#has(this.#base, name));
    const leftOut = [...this.#leftOut].filter((name) => !this.#has(this.form.read(), name));
    const without = [...new Set([...cleared, ...replaced, ...leftOut])];
    return { preset, own_settings: isOwn, settings, without: without.length ? without : undefined };
  }

  /** @param {Record<string, unknown>} settings @param {string} name */
  #has(settings, name) { return withAlternative(name).some((each) => settings[each]); }

  /** Removes a setting, whether it was typed or is inherited. @param {string} name */
  leaveOut(name) {
    this.#leftOut.add(name);
    this.#fill({ ...this.#edits(), ...blanks(withAlternative(name)) });
    this.on.changed();
  }

  /** A setting that varies by machine has an empty field, so emptying it cannot say this. @param {string} name */
  #clearOnAll(name) {
    this.#clearedOnAll.add(name);
    this.leaveOut(name);
    this.form.image.focus(); // the button is about to go
  }

  /** Another image or installer inherits again what the last one refused. */
  #restoreLeftOut() {
    if (!this.#leftOut.size) return;
    const restored = [...this.#leftOut].filter((name) => !this.#clearedOnAll.has(name) && !this.#has(this.form.read(), name)).flatMap(withAlternative);
    this.#leftOut = new Set(this.#clearedOnAll);
    this.#fill(Object.fromEntries(Object.entries(this.#edits()).filter(([name]) => !restored.includes(name))));
  }

  /** What the user has changed, for filling the form again. @returns {Settings} */
  #edits() {
    const { changed, cleared } = this.form.changesFrom(this.#base);
    const replaced = [...cleared, ...this.#has(changed, 'network') ? ['network'] : []];
    return { ...blanks(replaced.flatMap(withAlternative)), ...changed };
  }

  /** Has the node combine the parts of the user data, so that the request has what the form shows. */
  async combineUserData() {
    await this.form.userData.combine();
    this.#paint();
  }

  /** @param {Settings} edits */
  #fill(edits) {
    const { known, presets } = this;
    const none = presets.some((p) => p.default) ? [] : [['', 'None']];
    this.choice.replaceChildren(...options([...known.own_settings ? [['', 'Current settings']] : none, ...presets.map((p) => [p.name, p.name])]));
    this.choice.value = known.preset ?? '';
    this.choiceField.hidden = !presets.length;
    this.form.userData.preset = this.#sourcePreset;
    this.#base = this.form.show({ ...known, differing: known.differing?.filter((name) => !this.#leftOut.has(name.replace('_config', ''))) }, edits);
    this.userData.open ||= this.form.userData.value !== '';
    this.#paint();
  }

  #paint() {
    const { known } = this, s = this.form.read(), edits = this.#edits();
    const edited = [...Object.keys(edits), ...[...this.#leftOut].flatMap(withAlternative)];
    const lines = sourceLines(known, edited), varying = clearableOnAll(known, edited);
    keep(this.clear, varying, () => varying.map(([name, noun]) =>
      h('button.small', { type: 'button', data: { clear: name }, onclick: () => this.#clearOnAll(name) }, `Clear ${noun} on all`)));
    this.clear.hidden = !varying.length;
    keep(this.sources, lines, () => lines.join(' '));
    this.sources.hidden = !lines.length;
    this.address?.paint(Boolean(s.network?.static));
    this.save.hidden = !edits.ssh_keys || Boolean(known.own_settings && !known.preset);
    this.save.textContent = known.preset ? `Save keys to preset ${known.preset}` : 'Save keys as the default preset';
    const source = this.#sourcePreset;
    this.saveUserData.hidden = !source || !edits.user_data || s.user_data === source.user_data;
    this.saveUserData.textContent = `Save to preset ${source?.name}`;
    const namesAndDisk = this.form.machine ? [] : [s.names, `disk: ${s.disk ?? this.form.disk.placeholder}`];
    this.gist.textContent = [...namesAndDisk, s.erase_others && 'erases the other disks',
      s.also_disks && 'additional installer disks', s.mirror && 'mirror', s.data && 'data disks', !this.form.keepsOwnNetworks && describeNetwork(s), s.fast_boot && 'fast boot'].filter(Boolean).join(' · ');
  }

  /** @param {'ssh_keys'|'user_data'} name @param {unknown} value @returns {Promise<API.Preset>} */
  async #saveToPreset(name, value) {
    // Without a version, it is always compared with the stored preset.
    const save = saving({ noun: 'preset', opened: { [name]: this.#beforeEdits[name] }, read: storedIn('presets') });
    const saved = await save(this.known.source_preset ?? '', { [name]: value }, (version, fields, stored) => api.putPreset({ ...stored, ...fields }));
    this.#beforeEdits[name] = saved[name];
    return saved;
  }

  async #saveUserData() {
    const editor = this.form.userData, userData = await editor.combineForPreset(), before = this.#beforeEdits.user_data;
    const saved = await this.#saveToPreset('user_data', userData);
    editor.preset = saved;
    if (userData === await editor.combineForPreset()) { // unless it was edited meanwhile
      editor.write(saved.user_data ?? '');
      markSaved(editor.el);
    }
    editor.focus(); // the button is about to go
    offerPartUpdates(saved, before).catch(this.on.failed);
  }

  async #saveKeys() {
    const keys = this.form.read().ssh_keys;
    let name = 'default';
    for (let n = 2; this.presets.some((p) => p.name === name); n++) name = `default-${n}`;
    /** @type {API.Preset} */
    const saved = await (this.known.preset ? this.#saveToPreset('ssh_keys', keys) : api.putPreset({ name, default: true, ssh_keys: keys }));
    if (!isSame(saved.ssh_keys, keys)) this.form.keys.value = saved.ssh_keys?.join('\n') ?? '';
    markSaved(this.form.keysField);
    this.form.keys.focus(); // the button is about to go
  }
}

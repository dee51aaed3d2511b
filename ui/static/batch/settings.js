// @ts-check
// The settings of a new batch: a preset or the machines' own, and whatever the reader changes for this batch only.

import { api, Refused } from '../client/api.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { askToDiscard } from '../lib/unsaved.js';
import { firstOS, osChoices, osOf } from '../install/installers.js';
import { describeNetwork } from '../install/network_form.js';
import { ownChoice, ownSettingsNote } from '../install/own_settings.js';
import { SettingsForm } from '../install/settings_form.js';
import { StaticAddress } from '../install/static_address.js';

/** @import * as API from '../types.js' */

/** The network is given as a form or as YAML. @param {string} name */
const withAlternative = (name) => (name === 'network' ? [name, 'network_config'] : [name]);

/** What a batch was given beside its preset or the machines' own settings. An override without a value switches a setting off. @param {API.FormerSettings} former */
function typedBefore({ preset, own_settings: isOwn, overrides = [], settings }) {
  const all = /** @type {Record<string, unknown>} */ (settings);
  if (!preset && !isOwn) return all;
  const names = overrides.flatMap(withAlternative);
  return Object.fromEntries(names.map((name) => [name, all[name]]));
}

/** @param {Iterable<string>} names @returns {Record<string, undefined>} */
const blanks = (names) => Object.fromEntries([...names].map((name) => [name, undefined]));

/** What a repair starts from, so that it has no setting that the waiting task lacks. */
const noSettings = blanks(['disk', 'mirror', 'data', 'erase_others', 'user_data', 'keep_root_size', 'fast_boot',
  'network', 'network_config', 'names', 'also_disks']);

/** The settings that the review can save to a preset. */
const savable = /** @type {const} */ ({ ssh_keys: 'SSH keys', user_data: 'user data' });

export class BatchSettings {
  /** What the form has started from. @type {import('../install/settings_form.js').Settings} */
  #base = {};
  /** The preset that the form was last filled from. */
  #chosen = '';
  /** The settings that another user has changed in the preset, and the form does not show. @type {Set<string>} */
  #unseen = new Set();
  /** The version of the preset that this form has saved. @type {string|undefined} */
  #savedVersion;
  /** Whether the form has started from waiting tasks, to which the preset adds nothing but missing SSH keys. */
  #isRepair = false;
  /** The settings that the user has removed because the installer refuses them. @type {Set<string>} */
  #leftOut = new Set();

  /**
   * @param {API.Store} store @param {string[]} ids the machines
   * @param {{presets: API.Preset[], own?: API.OwnSettings, machine?: API.Machine, lastTask?: API.Task, former?: API.FormerSettings,
   *   isRepair?: boolean, installers: string[], profile?: string}} known
   *   own is set if any of the machines has settings of its own, and machine and lastTask if there is only one.
   *   profile is the installer that the user has already chosen
   * @param {import('../review/subjects.js').Listeners} on
   */
  constructor(store, ids, { presets, own, machine, lastTask, former, isRepair = false, installers, profile }, on) {
    this.#isRepair = isRepair;
    this.earlierKeys = lastTask?.network_config?.ssh_keys;
    this.presets = presets;
    this.own = own;
    this.on = on;
    this.ownNote = own && ownSettingsNote(own, ids.flatMap((id) => store.machines.get(id) ?? []));
    const newestFirst = /** @template {{created_at: string}} T @param {Map<string, T>} all */ (all) => [...all.values()].sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
    this.form = new SettingsForm(osChoices(newestFirst(store.images).map((image) => image.name), installers), machine);
    this.form.reinstalls = ids.some((id) => store.machines.get(id)?.installed);
    const lastImage = [lastTask, ...newestFirst(store.batches)].find((work) => store.images.has(work?.image ?? ''))?.image;
    this.lastOS = firstOS({ profile: installers.find((name) => name === lastTask?.profile) }, { image: lastImage });
    this.choice = h('select', { oninput: () => this.usePreset(this.choice.value) });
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
    const oninput = () => {
      this.#paint();
      on.changed();
    };
    this.allowUnencrypted = h('input', { type: 'checkbox', id: 'f-allow_unencrypted', checked: Boolean(former?.settings.allow_unencrypted) });
    const canEncrypt = [...store.images.values()].some((image) => image.encrypts);
    const mayBeEncrypted = ids.map((id) => store.machines.get(id)).some((m) => m?.encrypted || m?.installed?.encrypted || (canEncrypt && m?.preset));
    const confirmation = (mayBeEncrypted || this.allowUnencrypted.checked)
      && h('label.check', null, this.allowUnencrypted, 'Allow an unencrypted OS on machines that are encrypted now, or whose preset encrypts');
    this.skipClear = h('input', { type: 'checkbox', id: 'f-skip_clear', checked: Boolean(former?.settings.skip_clear) });
    const skipClear = (canEncrypt || this.skipClear.checked)
      && h('label.check', null, this.skipClear, 'Do not clear used disks before an encrypted install. Their old data stays readable.');
    this.repairNote = h('p.soft', { hidden: !isRepair }, 'The settings are copied from the waiting task.');
    this.main = h('div.review-settings', { oninput }, this.choiceField, this.repairNote, this.ownNote, this.form.imageField,
      machine && [this.form.namesField, this.form.diskField], confirmation, this.form.keysField, this.userData);
    this.more = h('details', { oninput }, h('summary', null, 'More settings', this.gist), h('div.inside-more', null, this.form.switchFields, skipClear, this.form.otherFields()));
    this.#list(former?.preset ?? this.#usualChoice);
    // A waiting task that cannot be replaced joins the batch, but only with its own image.
    const tasks = ids.map((id) => store.find(id)?.task);
    const waiting = tasks.every((task) => task?.actions.includes('approve')) ? tasks[0] : undefined;
    // A finished install has named the machine, which may have been renamed since.
    const names = lastTask?.status !== 'completed' && lastTask?.network_config?.hostname;
    const typed = isRepair ? former?.settings : former && typedBefore(former);
    const blank = isRepair && { ...noSettings, old_data: this.preset?.old_data && 'keep' }; // old_data cannot be switched off
    this.#fill({ ...blank, ...names && { names }, ...typed, ...firstOS({ profile }, typed, waiting ?? undefined) });
    if (isRepair && this.preset && !former?.preset) {
      this.repairNote.append(` It had no preset. This install uses the default preset ${this.preset.name}, but takes only missing SSH keys from it.`);
    }
  }

  /** Takes the reader to the user data, so that it can be corrected. */
  showUserData() {
    this.userData.open = true;
    this.form.userData.focus();
  }

  /** Fills the form from a preset, or from the machines' own settings for "". @param {string} name */
  async usePreset(name) {
    this.choice.value = this.#chosen;
    if (this.hasUnsavedText && !await askToDiscard()) return;
    this.choice.value = name;
    this.choice.focus();
    this.#unseen.clear();
    this.#leftOut.clear();
    this.#isRepair = false;
    this.repairNote.hidden = true;
    this.#fill();
    this.on.changed();
  }

  get preset() { return this.presets.find((p) => p.name === this.choice.value); }

  /** The chosen preset, or else the one that all machines have their settings from. */
  get #sourcePreset() { return this.preset ?? this.presets.find((p) => p.name === this.own?.preset); }

  get hasUnsavedText() { return this.form.hasUnsavedText(this.#base) && this.form.hasUnsavedText(this.#sourcePreset ?? {}); }

  /** Why the review cannot be approved yet. */
  missing() { return this.address?.isUnsaved ? 'Save the static IP to continue.' : ''; }

  get #usualChoice() { return this.own ? '' : this.presets.find((p) => p.default)?.name ?? ''; }

  /** The preset's name, and the settings that differ from what the form has started from. */
  request() {
    const settings = { ...this.form.differenceFrom(this.#base), ...this.allowUnencrypted.checked && { allow_unencrypted: true },
      ...this.skipClear.checked && { skip_clear: true } };
    const without = [...this.form.switchedOff(this.#base) ?? [], ...this.#edited(settings), ...this.#leftEmpty()];
    return { preset: this.preset?.name, own_settings: this.own && true, settings, without: without.length ? without : undefined };
  }

  /** The settings that must not be inherited through an empty field: those left out, and the preset's in a repair. */
  #leftEmpty() {
    const ofPreset = /** @type {const} */ (['disk', 'names']).filter((name) => this.#isRepair && this.preset?.[name]);
    return [...ofPreset, ...this.#leftOut].filter((name) => !this.#isShown(name));
  }

  /** @param {string} name */
  #isShown(name) {
    /** @type {Record<string, unknown>} */
    const shown = this.form.read();
    return withAlternative(name).some((each) => shown[each]);
  }

  /** Removes a setting, whether it was typed or is inherited. @param {string} name */
  leaveOut(name) {
    this.#leftOut.add(name);
    this.#fill({ ...this.#typed(), ...blanks(withAlternative(name)) });
    this.on.changed();
  }

  /** Another image or installer inherits again what the last one refused. */
  #restoreLeftOut() {
    if (!this.#leftOut.size) return;
    const restored = [...this.#leftOut].filter((name) => !this.#isShown(name)).flatMap(withAlternative);
    const typed = Object.entries(this.#typed()).filter(([name]) => !restored.includes(name));
    this.#leftOut.clear();
    this.#fill(Object.fromEntries(typed));
  }

  /** What the reader has changed, for filling the form again. */
  #typed() {
    const { settings, without = [] } = this.request();
    return { ...blanks(without), ...settings, ...settings.network && { network_config: '' } };
  }

  /**
   * The node would add these to the preset's, but the form already shows the preset's values with the reader's edits.
   * @param {import('../install/settings_form.js').Settings} settings @returns {string[]}
   */
  #edited({ user_data: userData, network }) {
    if (this.own) return []; // then the node replaces them
    const base = this.#base;
    return [...userData && base.user_data ? ['user_data'] : [], ...network && (base.network || base.network_config) ? ['network'] : []];
  }

  /** Follows other people's changes of the presets, keeping what the reader has changed. @param {API.Preset[]} presets */
  take(presets) {
    if (JSON.stringify(presets) === JSON.stringify(this.presets)) return;
    const typed = this.#typed();
    const before = this.#sourcePreset;
    this.presets = presets;
    this.#list(this.preset?.name ?? this.#usualChoice);
    this.form.userData.keepEditsDuring(() => this.#fill(typed));
    this.#noteUnseenChanges(before);
  }

  /** The next save names the preset's new version, so the node cannot protect these changes. @param {API.Preset} [before] */
  #noteUnseenChanges(before) {
    const now = this.#sourcePreset, shown = this.form.read();
    if (!now || now.version === this.#savedVersion) return;
    for (const name of /** @type {(keyof typeof savable)[]} */ (Object.keys(savable))) {
      const stored = JSON.stringify(now[name]);
      if (stored === JSON.stringify(shown[name])) this.#unseen.delete(name);
      else if (stored !== JSON.stringify(before?.[name])) this.#unseen.add(name);
    }
  }

  /** Has the node combine the parts of the user data, so that the request has what the form shows. */
  async combineUserData() {
    await this.form.userData.combine();
    this.#paint();
  }

  /** @param {string} chosen */
  #list(chosen) {
    const none = this.presets.some((p) => p.default) ? [] : [['', 'None']];
    this.choice.replaceChildren(...options([...this.own ? [ownChoice] : none, ...this.presets.map((p) => [p.name, p.name])]));
    this.choice.value = chosen;
    this.choiceField.hidden = !this.presets.length;
  }

  /** @param {import('../install/settings_form.js').Settings} [typed] */
  #fill(typed = {}) {
    const { preset, own, form: { machine } } = this;
    this.#chosen = this.choice.value;
    this.form.userData.preset = this.#sourcePreset;
    // A list of disks cannot show a rule, so the rule is its first entry, and a chosen disk is always sent.
    const noRule = machine?.inventory && { disk: undefined };
    if (own && !preset) {
      const differing = own.differing?.filter((name) => !this.#leftOut.has(name));
      this.#base = this.form.writeOwn({ ...own, differing, settings: { ...own.settings, ...noRule } }, typed);
      if (noRule) this.form.fallBackTo({ disk: machine.disk || (machine.installed ? undefined : own.settings.disk) });
    } else {
      // With own_settings, data disks are erased only if this request says so.
      this.#base = { ...preset, ...own && { old_data: undefined }, ...noRule };
      const os = firstOS(typed, this.#base, osOf(this.form.image.value), this.lastOS);
      this.form.write({ ssh_keys: this.earlierKeys, ...this.#base, ...typed, ...os });
      const inherited = this.#isRepair ? { disk: undefined, names: undefined } : { disk: preset?.disk };
      const defaultKeys = this.presets.find((p) => p.default)?.ssh_keys;
      this.form.fallBackTo({ ssh_keys: defaultKeys, ...this.#base, ...inherited, ...blanks(this.#leftOut), ...machine?.disk && { disk: machine.disk } });
    }
    this.userData.open ||= this.form.userData.value !== '';
    if (this.ownNote) this.ownNote.hidden = Boolean(preset) || this.#isRepair;
    this.#paint();
  }

  #paint() {
    const { preset } = this, s = this.form.read();
    this.address?.paint(Boolean(s.network?.static));
    this.save.hidden = !s.ssh_keys || String(s.ssh_keys) === String(this.#base.ssh_keys) || Boolean(this.own && !preset);
    this.save.textContent = preset ? `Save keys to preset ${preset.name}` : 'Save keys as the default preset';
    const source = this.#sourcePreset;
    this.saveUserData.hidden = !source || [undefined, this.#base.user_data, source.user_data].includes(s.user_data);
    this.saveUserData.textContent = `Save to preset ${source?.name}`;
    const namesAndDisk = this.form.machine ? [] : [s.names ?? (!this.#isRepair && preset?.names), `disk: ${s.disk ?? this.form.disk.placeholder}`];
    this.gist.textContent = [...namesAndDisk, s.erase_others && 'erases the other disks',
      s.also_disks && 'additional installer disks', s.mirror && 'mirror', s.data && 'data disks', !this.form.keepsOwnNetworks && describeNetwork(s), s.fast_boot && 'fast boot'].filter(Boolean).join(' · ');
  }

  /**
   * Refuses once to overwrite a change that the reader has not seen.
   * @param {Partial<API.Preset>|undefined} preset @param {keyof typeof savable} name @param {unknown} value
   * @returns {Promise<API.Preset>}
   */
  async #saveToPreset(preset, name, value) {
    if (this.#unseen.delete(name)) {
      const detail = `Another user changed the ${savable[name]} of preset ${preset?.name} after you opened this review. `
        + 'Nothing was saved. Save again to overwrite their change.';
      throw new Refused(412, { detail });
    }
    const saved = await api.putPreset({ ...preset, [name]: value });
    this.#savedVersion = saved.version;
    return saved;
  }

  async #saveUserData() {
    const editor = this.form.userData, userData = await editor.combineForPreset();
    editor.preset = await this.#saveToPreset(this.#sourcePreset, 'user_data', userData);
    if (userData === await editor.combineForPreset()) editor.write(editor.preset?.user_data ?? ''); // unless it was edited meanwhile
    this.form.userData.focus(); // the button is about to go
  }

  async #saveKeys() {
    let name = 'default';
    for (let n = 2; this.presets.some((p) => p.name === name); n++) name = `default-${n}`;
    await this.#saveToPreset(this.preset ?? { name, default: true }, 'ssh_keys', this.form.read().ssh_keys);
    this.form.keys.focus(); // the button is about to go
  }
}

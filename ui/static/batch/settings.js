// @ts-check
// The settings of a new batch: a preset or the machines' own, and whatever the reader changes for this batch only.

import { api } from '../client/api.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { describeNetwork } from '../install/network_form.js';
import { ownChoice, ownSettingsNote } from '../install/own_settings.js';
import { SettingsForm } from '../install/settings_form.js';

/** @import * as API from '../types.js' */

export class BatchSettings {
  /** What the form has started from. @type {import('../install/settings_form.js').Settings} */
  #base = {};

  /**
   * @param {API.Store} store @param {string[]} ids the machines @param {API.Preset[]} presets
   * @param {API.OwnSettings|undefined} own set if any of the machines has settings of its own
   * @param {{changed: () => void, failed: (error: unknown) => void}} on
   */
  constructor(store, ids, presets, own, on) {
    this.presets = presets;
    this.own = own;
    this.ownNote = own && ownSettingsNote(own, ids.flatMap((id) => store.machines.get(id) ?? []));
    const newestFirst = /** @template {{created_at: string}} T @param {Map<string, T>} all */ (all) => [...all.values()].sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
    this.form = new SettingsForm(newestFirst(store.images).map((image) => [image.name, image.name]));
    this.form.reinstalls = ids.some((id) => store.machines.get(id)?.installed);
    this.lastImage = newestFirst(store.batches).find((batch) => store.images.has(batch.image))?.image;
    this.choice = h('select', { oninput: () => this.#fill() });
    this.choiceField = field('preset', 'Preset', this.choice);
    this.save = h('button.small', { type: 'button', onclick: () => this.#saveKeys().then(on.changed, on.failed) });
    this.form.keysField.append(this.save);
    this.gist = h('span.soft');
    const oninput = () => {
      this.#paint();
      on.changed();
    };
    this.main = h('div.review-settings', { oninput }, this.choiceField, this.ownNote, this.form.imageField, this.form.keysField);
    this.more = h('details', { oninput }, h('summary', null, 'More settings', this.gist), h('div.inside-more', null, this.form.switchFields, this.form.otherFields()));
    this.#list(this.#usualChoice);
    // Tasks that already wait can join a batch only with their own image.
    const tasks = ids.map((id) => store.find(id)?.task);
    this.#fill(tasks.every((task) => task?.actions.includes('approve')) ? { image: tasks[0]?.image } : {});
  }

  get preset() { return this.presets.find((p) => p.name === this.choice.value); }

  get #usualChoice() { return this.own ? '' : this.presets.find((p) => p.default)?.name ?? ''; }

  /** The preset's name, and the settings that differ from what the form has started from. */
  request() {
    return { preset: this.preset?.name, own_settings: this.own && true, settings: this.form.differenceFrom(this.#base), without: this.form.switchedOff(this.#base) };
  }

  /** Follows other people's changes of the presets, keeping what the reader has changed. @param {API.Preset[]} presets */
  take(presets) {
    if (JSON.stringify(presets) === JSON.stringify(this.presets)) return;
    const { settings: own, without = [] } = this.request();
    const settings = { ...own, ...Object.fromEntries(without.map((key) => [key, undefined])) };
    this.presets = presets;
    this.#list(this.preset?.name ?? this.#usualChoice);
    this.#fill(settings.network ? { ...settings, network_config: '' } : settings);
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
    const { preset } = this;
    if (this.own && !preset) {
      this.#base = this.form.writeOwn(this.own, typed);
    } else {
      // With own_settings, data disks are erased only if this request says so.
      this.#base = { ...preset, ...this.own && { old_data: undefined } };
      this.form.write({ image: this.form.image.value || this.lastImage, ...this.#base, ...typed });
      this.form.fallBackTo({ ssh_keys: this.presets.find((p) => p.default)?.ssh_keys, ...this.#base });
    }
    if (this.ownNote) this.ownNote.hidden = Boolean(preset);
    this.#paint();
  }

  #paint() {
    const { preset } = this, s = this.form.read();
    this.save.hidden = !s.ssh_keys || String(s.ssh_keys) === String(this.#base.ssh_keys) || Boolean(this.own && !preset);
    this.save.textContent = preset ? `Save keys to preset ${preset.name}` : 'Save keys as the default preset';
    this.gist.textContent = [s.names ?? preset?.names, `disk: ${s.disk ?? this.form.disk.placeholder}`, s.erase_others && 'erases the other disks',
      s.mirror && 'mirror', s.data && 'data disks', !this.form.keepsOwnNetworks && describeNetwork(s), (s.user_data ?? preset?.user_data) && 'user data', s.fast_boot && 'fast boot'].filter(Boolean).join(' · ');
  }

  async #saveKeys() {
    let name = 'default';
    for (let n = 2; this.presets.some((p) => p.name === name); n++) name = `default-${n}`;
    await api.putPreset({ ...this.preset ?? { name, default: true }, ssh_keys: this.form.read().ssh_keys });
    this.form.keys.focus(); // the button is about to go
  }
}

// @ts-check
// The settings of a new batch: a preset, and whatever the reader changes for this batch only.

import { api } from './api.js';
import { field, options } from './fields.js';
import { h } from './html.js';
import { describeNetwork } from './network_form.js';
import { SettingsForm } from './settings_form.js';

/** @typedef {import('./settings_form.js').Preset} Preset */

export class BatchSettings {
  /**
   * @param {any} store @param {Preset[]} presets
   * @param {{changed: () => void, failed: (error: unknown) => void}} on
   */
  constructor(store, presets, on) {
    this.presets = presets;
    const newestFirst = (/** @type {Map<string, any>} */ all) => [...all.values()].sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at));
    this.form = new SettingsForm(newestFirst(store.images).map((image) => [image.name, image.name]));
    this.lastImage = newestFirst(store.batches).find((batch) => store.images.has(batch.image))?.image;
    this.choice = h('select', { oninput: () => this.#fill() });
    this.save = h('button.small', { type: 'button', onclick: () => this.#saveKeys().then(on.changed, on.failed) });
    this.form.keysField.append(this.save);
    this.gist = h('span.soft');
    const oninput = () => {
      this.#paint();
      on.changed();
    };
    this.main = h('div.review-settings', { oninput }, field('preset', 'Preset', this.choice), this.form.imageField, this.form.keysField);
    this.more = h('details', { oninput }, h('summary', null, 'More settings', this.gist), h('div.inside-more', null, this.form.otherFields));
    this.#list(presets.find((p) => p.default)?.name ?? '');
    this.#fill();
  }

  get preset() { return this.presets.find((p) => p.name === this.choice.value); }

  /** Sends what the form shows, so that a preset that is edited meanwhile cannot replace it. */
  request() {
    const { preset } = this, settings = this.form.read();
    if (!settings.network_config && (preset?.network || preset?.network_config)) settings.network ??= {};
    return { preset: preset?.name, settings };
  }

  /** Follows other people's changes of the presets, keeping what the reader has changed. @param {Preset[]} presets */
  take(presets) {
    if (JSON.stringify(presets) === JSON.stringify(this.presets)) return;
    /** @type {Record<string, unknown>} */
    const before = this.preset ?? {};
    const own = Object.entries(this.form.read()).filter(([key, value]) => value && JSON.stringify(value) !== JSON.stringify(before[key]));
    this.presets = presets;
    this.#list((this.preset ?? presets.find((p) => p.default))?.name ?? '');
    this.#fill(Object.fromEntries(own));
  }

  /** @param {string} chosen */
  #list(chosen) {
    const none = this.presets.some((p) => p.default) ? [] : [['', 'None']];
    this.choice.replaceChildren(...options([...none, ...this.presets.map((p) => [p.name, p.name])]));
    this.choice.value = chosen;
  }

  #fill(own = {}) {
    this.form.write({ image: this.form.image.value || this.lastImage, ...this.preset, ...own });
    this.form.fallBackTo(this.preset ?? {});
    this.#paint();
  }

  #paint() {
    const { preset } = this, s = this.form.read();
    this.save.hidden = !s.ssh_keys || String(s.ssh_keys) === String(preset?.ssh_keys);
    this.save.textContent = preset ? `Save keys in the preset ${preset.name}` : 'Save keys as the default preset';
    this.gist.textContent = [s.names ?? preset?.names, `disk: ${s.disk ?? this.form.disk.placeholder}`, describeNetwork(s), (s.user_data ?? preset?.user_data) && 'user data'].filter(Boolean).join(' · ');
  }

  async #saveKeys() {
    let name = 'default';
    for (let n = 2; this.presets.some((p) => p.name === name); n++) name = `default-${n}`;
    await api.putPreset({ ...this.preset ?? { name, default: true }, ssh_keys: this.form.read().ssh_keys });
    this.form.keys.focus(); // the button is about to go
  }
}

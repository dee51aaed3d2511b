// @ts-check
// The page of presets and their editor.

import { api, Refused } from './api.js';
import { ask, errorNote, show } from './dialogs.js';
import { field, showError, textInput } from './fields.js';
import { follow } from './follow.js';
import { h, keep } from './html.js';
import { describeNetwork } from './network_form.js';
import { SettingsForm } from './settings_form.js';
import { presetUsers } from './settings_users.js';
import { describeData } from './storage_form.js';
import { plural } from './text.js';

/** @typedef {import('./settings_form.js').Preset} Preset */

export class Page {
  title = 'Presets';
  /** @type {Preset[]|null} */ presets = null;

  /** @param {HTMLElement} root @param {any} app */
  constructor(root, app) {
    this.app = app;
    this.actions = h('div.actions');
    this.wrong = h('div');
    this.list = h('div.presets');
    root.replaceChildren(h('article.sheet.many', null,
      h('header', null, h('h1', null, 'Presets'),
        h('p.soft', null, 'A preset is a named set of install settings. The default one is used unless you choose another.'), this.actions),
      this.wrong, this.list));
    this.leave = follow(app.store, (f) => f.type.startsWith('preset'), () => this.load()).stop;
  }

  async load() {
    try {
      this.presets = (await api.presets()).presets;
      this.wrong.replaceChildren();
    } catch (e) {
      this.wrong.replaceChildren(errorNote(e));
    }
    this.paint();
  }

  paint() {
    const { app, presets } = this, why = app.why();
    if (!presets) return;
    keep(this.actions, why, () => [
      h('button.primary', { type: 'button', disabled: Boolean(why), onclick: () => edit(app, { name: '', default: !this.presets?.length }) }, 'New preset'),
      why && h('span.soft', null, why)]);
    keep(this.list, [presets, why], () => (presets.length ? presets.map((p) => card(app, p))
      : h('p.card.soft', null, 'No presets yet. Put your team’s SSH keys into one, and nobody has to paste them again.')));
  }
}

/** @param {any} app @param {Preset} p */
function card(app, p) {
  const facts = [
    ['Image', p.image ?? 'chosen at each install'],
    ['SSH keys', p.ssh_keys?.map(keyName).join(', ') ?? (p.default ? h('span.warn', null, 'none') : 'those of the default preset')],
    ['Host names', p.names ?? 'each machine’s name'],
    ['Disk', p.disk ?? 'the smallest that fits'],
    ['Mirror', p.mirror && 'the system is on two disks'],
    ['Data disks', p.data?.map((d) => h('p', null, describeData(d)))],
    ['Earlier data disks', p.old_data && (p.old_data === 'keep' ? 'kept' : 'erased')],
    ['Other disks', p.erase_others && `erased by method ${p.erase_others}`],
    ['Network', describeNetwork(p)],
    ['User data', p.user_data && plural(p.user_data.trim().split('\n').length, 'line', 'lines')],
    ['Root partition', p.keep_root_size && 'same size as in the image'],
  ].filter(([, value]) => value);
  const button = (/** @type {string} */ label, /** @type {() => void} */ onclick) =>
    h('button.small', { type: 'button', onclick, aria: { label: `${label} ${p.name}` } }, label);
  return h('section.card', { data: { preset: p.name } },
    h('h2', null, p.name, p.default && [' ', h('span.default-mark', null, 'default')]),
    h('dl.facts', null, facts.map(([name, value]) => [h('dt', null, name), h('dd', null, value)])),
    !app.why() && h('div.actions', null,
      button('Edit', () => edit(app, p)),
      button('Copy', () => edit(app, { ...p, name: '', default: false })),
      button('Delete', () => ask('delete', {
        title: `Delete the preset ${p.name}?`, button: 'Delete preset', run: () => api.removePreset(p.name),
        says: ['Installs that were made from it keep their settings.', presetUsers(app.store, p.name), p.default && 'There will be no default until you choose one.'],
      }))));
}

/** A key's comment, or else its end. @param {string} key */
const keyName = (key) => /\sAAAA\S+\s+(.+)/.exec(key)?.[1] ?? `…${key.slice(-8)}`;

/** @param {any} app @param {Preset} preset a new one if it has no name */
function edit(app, preset) {
  const form = new SettingsForm([['', 'Choose at each install'], ...[...app.store.images.keys()].map((image) => [image, image])]);
  form.write(preset);
  const name = textInput({ value: preset.name, required: true, disabled: Boolean(preset.name) });
  const isDefault = h('input', { type: 'checkbox', checked: preset.default, disabled: preset.default });
  const wrong = h('div');
  const save = h('button.primary', { type: 'submit' }, 'Save preset');
  const dialog = show({
    title: preset.name ? `Edit the preset ${preset.name}` : 'New preset', buttons: [save],
    body: [h('div.pair', null, field('name', 'Name', name), form.imageField), form.keysField, form.mirrorField, form.otherFields(),
      h('label.check', null, isDefault, 'Use as the default'), wrong],
  });
  dialog.classList.add('many');
  dialog.addEventListener('input', () => showError(dialog, wrong));
  let known = preset;
  dialog.addEventListener('submit', async () => {
    save.disabled = true;
    try {
      const next = { ...form.read(), name: name.value.trim(), default: isDefault.checked };
      // PUT replaces, so look first at what it would replace.
      const stored = (await api.presets()).presets.find((/** @type {Preset} */ p) => p.name === next.name);
      if (stored && !preset.name) throw new Refused(409, { errors: [{ location: 'name', message: `There is already a preset ${next.name}. Choose another name.` }] });
      if (stored && JSON.stringify(stored) !== JSON.stringify(known)) {
        known = stored;
        throw new Refused(409, { detail: 'Someone has changed this preset since you opened it. Cancel to see their version, or save again to replace it.' });
      }
      const saved = await api.putPreset(next);
      dialog.close();
      if (saved.warnings?.length) show({ title: `Saved ${saved.name}, with warnings`, narrow: true, cancel: 'Close', body: saved.warnings.map((/** @type {string} */ w) => h('p.note', null, w)) });
    } catch (e) {
      showError(dialog, wrong, e);
      save.disabled = false;
    }
  });
}

// @ts-check
// The page of presets and their editor.

import { api, call } from '../client/api.js';
import { retryEdit } from '../client/versions.js';
import { ask, errorNote, show, showWarnings } from '../lib/dialogs.js';
import { field, showError, textInput } from '../lib/fields.js';
import { follow } from '../client/follow.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { menu, rule } from '../lib/menu.js';
import { card, empty, pageHead } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { groupBy } from '../list/lines.js';
import { choiceOf, loadInstallers, osChoices, osOf } from '../install/installers.js';
import { describeNetwork } from '../install/network_form.js';
import { SettingsForm } from '../install/settings_form.js';
import { names, presetUsers } from '../install/settings_users.js';
import { userDataGist } from '../install/user_data_parts.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { facts, openWith } from '../lib/sheet.js';
import { describeData } from '../install/storage_form.js';
import { styles } from '../lib/styles.js';
import { inFormWords } from '../review/form_words.js';
import { offerPartUpdates } from './shared_parts.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('presets/presets.css');

const firstPresetHint = ' (automatic for the first preset, unless it has user data or erases more than one disk)';

export class Page {
  title = 'Presets';
  /** @type {API.Preset[]|null} */ presets = null;

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    this.app = app;
    this.add = h('button.primary', { type: 'button', disabled: true, onclick: () => edit(app, { name: '' }, !this.presets?.length) }, 'New preset');
    this.wrong = h('div');
    this.list = h('div.presets');
    const says = ['A preset is a named set of install settings. The default preset is used unless you choose another. ', manual('installing#presets')];
    root.replaceChildren(h('article.sheet.many', null, pageHead({ title: 'Presets', says, actions: this.add }), this.wrong, this.list));
    this.leave = follow(app.store, (f) => /^(preset|image)/.test(f.type) || Boolean(f.audit?.kind?.startsWith('profile')), () => this.load()).stop;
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
    this.add.disabled = Boolean(why);
    this.add.title = why;
    const drifted = groupBy([...app.store.machines.values()].filter((m) => m.drift_preset), (m) => m.drift_preset ?? '');
    const driftedNames = [...drifted].map(([name, machines]) => [name, machines.map((m) => m.name)]);
    redraw(this.list, [presets, why, driftedNames, [...app.store.images.keys()], app.store.known], () => {
      if (presets.length > 0) return presets.toSorted((a, b) => Number(Boolean(b.default)) - Number(Boolean(a.default))).map((p) => presetCard(app, p, drifted.get(p.name)));
      return h('section.card.none', null, empty('No presets yet', 'Save your team’s SSH keys in a preset to reuse them for every install. A preset can also set the image, hostnames, disks and network.'));
    });
  }
}

/** @param {App} app @param {API.Preset} p @param {{name: string}[]} [drifted] */
function presetCard(app, p, drifted) {
  const why = app.why();
  const el = card({
    title: [p.name, p.default && [' ', h('span.badge.default', null, 'default')]],
    actions: [h('button.small', { type: 'button', disabled: Boolean(why), title: why, onclick: () => edit(app, p), aria: { label: `Edit ${p.name}` } }, 'Edit'),
      menu('More', () => items(app, p), { small: true, name: `More actions for ${p.name}` })],
  }, p.problem && h('p.note.bad', null, h('b', null, 'This preset cannot be installed: '), `${inFormWords(p.problem)}.`), facts([
    p.profile ? ['Installer', h('a', { href: '#/settings/profiles' }, p.profile)] : ['Image', imageOf(app.store, p)],
    ['SSH keys', p.ssh_keys?.map((key) => [h('span.tag', null, keyName(key)), ' ']) ?? (p.default ? h('span.warn', null, 'none') : unset('inherited from the default preset'))],
    ['Hostnames', p.names ?? unset('same as the machine name')],
    ['OS disk', p.disk ?? unset('chosen automatically')],
    ['Additional installer disks', p.also_disks?.join(', ')],
    ['Mirror', p.mirror && 'OS mirrored on two disks'],
    ['Data disks', p.data?.map((d) => h('p', null, describeData(d)))],
    ['Existing data disks', p.old_data && (p.old_data === 'keep' ? 'kept' : 'erased')],
    ['Other disks', p.erase_others && `erased (${p.erase_others})`],
    ['Network', describeNetwork(p).split('; ').map((network) => h('p', null, network))],
    ['User data', p.user_data && userDataGist(p.user_data)],
    ['Root partition', p.keep_root_size && 'same size as in the image'],
    ['Fast boot', p.fast_boot && 'when supported'],
    ['Drifted', drifted && [`Installed with other settings: ${names(drifted)}. `, h('a', { href: '#/?q=is%3Adrifted' }, 'View all drifted machines')]],
  ]));
  el.dataset.preset = p.name;
  return el;
}

/** What applies where a preset says nothing. @param {string} words */
const unset = (words) => h('span.soft', null, words);

/** @param {API.Store} store @param {API.Preset} p */
function imageOf(store, { image }) {
  if (!image) return unset('chosen at each install');
  if (store.images.has(image)) return h('a', { href: `#/images/${encodeURIComponent(image)}` }, image);
  return [image, store.known && [' ', h('span.warn', null, 'is missing: ', h('a', { href: '#/images' }, 'add it'), ', or choose another')]];
}

/** @param {App} app @param {API.Preset} p */
function items(app, p) {
  const why = app.why();
  const remove = () => ask('delete', {
    title: `Delete preset ${p.name}?`, button: 'Delete preset', danger: true, run: () => api.removePreset(p.name),
    says: ['Installs created from this preset keep their settings.', presetUsers(app.store, p.name), p.default && 'There will be no default until you choose one.'],
  });
  return [
    { label: 'Copy…', hint: 'Create a preset from these settings', act: 'copy', why, run: () => edit(app, { ...p, name: '', default: false }) },
    !p.default && { label: 'Make default…', hint: 'Used when no preset is specified', act: 'default', why, run: () => makeDefault(p.name) },
    rule,
    { label: 'Delete…', hint: 'Existing installs keep their settings', act: 'delete', risky: true, why, run: remove },
  ];
}

/** @param {string} name */
function makeDefault(name) {
  ask('default', {
    title: `Make ${name} the default preset?`, button: 'Make default',
    says: 'The default preset applies when an install specifies no preset. Presets without SSH keys inherit its keys.',
    run: () => retryEdit(async () => {
      /** @type {API.Preset} */
      const stored = await call('GET', `/presets/${encodeURIComponent(name)}`);
      await api.putPreset({ ...stored, default: true });
    }),
  });
}

/** A key's comment, or else its end. @param {string} key */
const keyName = (key) => /\sAAAA\S+\s+(.+)/.exec(key)?.[1] ?? `…${key.slice(-8)}`;

/** @param {App} app @param {API.Preset} preset a new one if it has no name @param {boolean} [isFirst] */
function edit(app, preset, isFirst = false) {
  return openWith([loadInstallers()], ([installers]) => showEditor(osChoices([...app.store.images.keys()], installers), preset, isFirst));
}

/** Settings that exclude each other are merged as one field. @param {Record<string, any>} preset */
const withChoices = ({ image, profile, network, network_config: file, ...rest }) => ({ ...rest, image: choiceOf({ image, profile }), network: file || network });

/** @param {Record<string, any>} fields */
const fromChoices = ({ image, network, ...rest }) => ({ ...rest, ...osOf(image), [typeof network === 'string' ? 'network_config' : 'network']: network });

/** @param {unknown} e */
const showFailedOffer = (e) => show({ title: 'Saved, but not compared with the other presets', narrow: true, cancel: 'Close', body: errorNote(e) });

/** @param {string[][]} choices the images and installers @param {API.Preset} preset @param {boolean} isFirst */
function showEditor(choices, preset, isFirst) {
  const form = new SettingsForm([['', 'Choose at each install'], ...choices]);
  form.write(preset);
  const name = textInput({ value: preset.name, required: true, disabled: Boolean(preset.name) });
  const isDefault = h('input', { type: 'checkbox', checked: preset.default, disabled: preset.default });
  const wrong = h('div');
  const save = h('button.primary', { type: 'submit' }, 'Save preset');
  const dialog = show({
    title: preset.name ? `Edit preset ${preset.name}` : 'New preset', buttons: [save],
    body: [h('div.pair', null, field('name', 'Name', name), form.imageField), form.keysField, form.userDataField, form.switchFields, form.otherFields(),
      h('label.check', null, isDefault, h('span', null, 'Use as the default', isFirst && h('span.soft', null, firstPresetHint))), wrong],
  });
  dialog.classList.add('many');
  dialog.addEventListener('input', () => showError(dialog, wrong));
  const replace = saving({ noun: 'preset', opened: preset.name ? preset : undefined, read: storedIn('presets'), fieldsOf: withChoices });
  dialog.addEventListener('submit', async () => {
    save.disabled = true;
    try {
      await form.userData.combine();
      const next = { ...form.read(), name: name.value.trim(), default: isDefault.checked };
      /** @type {API.Preset} */
      const saved = await replace(next.name, withChoices(next), (version, fields) => api.putPreset({ ...fromChoices(fields), version }));
      dialog.close();
      await offerPartUpdates(saved, preset.name ? preset.user_data : saved.user_data).catch(showFailedOffer);
      showWarnings(saved.name, saved.warnings);
    } catch (e) {
      showError(dialog, wrong, e);
      save.disabled = false;
    }
  });
}

// The dialog that adds or changes a profile.

import { call, callIf } from '../client/api.js';
import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { showWarnings } from '../lib/dialogs.js';
import { saving } from '../lib/conflicts.js';
import { openForm, option } from './parts.js';
import { FilesField } from './profile_files.js';

/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
export const kinds = { kernel: 'Kernel and initramfs', script: 'iPXE script', program: 'BIOS or UEFI program' };

/** Templates that are filled in for each machine. @param {{name: string, text: string}[]} answers */
function answersField(answers) {
  const list = h('div.answers');
  /** @type {Set<{name: HTMLInputElement, text: HTMLTextAreaElement}>} */
  const inputs = new Set();
  const add = (/** @type {{name: string, text: string}} */ answer) => {
    const name = textInput({ value: answer.name, maxLength: 64, placeholder: 'preseed.cfg', aria: { label: 'Answer file name' } });
    const text = Object.assign(textArea(6), { value: answer.text, ariaLabel: 'Answer file contents' });
    const pair = { name, text };
    const onclick = () => {
      inputs.delete(pair);
      row.remove();
      more.focus();
    };
    const row = h('div.answer-file', null, name, h('button', { type: 'button', onclick }, 'Remove'), text);
    inputs.add(pair);
    list.append(row);
    return name;
  };
  const more = h('button.small', { type: 'button', onclick: () => add({ name: '', text: '' }).focus() }, 'Add an answer file');
  answers.forEach(add);
  const el = h('fieldset', null, h('legend.label', null, 'Answer files'),
    h('p.soft', null, 'Preseed, kickstart or user data files. Each machine gets its own copy at {{answers}}NAME.'), list, h('div', null, more));
  const read = () => [...inputs].map(({ name, text }) => ({ name: name.value.trim(), text: text.value }));
  return { el, read };
}

/** @param {API.Profile|undefined} old the whole profile, or undefined for a new one @param {() => void} done */
export function editProfile(old, done) {
  const name = textInput({ value: old?.name, required: true, disabled: Boolean(old), autocapitalize: 'none', maxLength: 64 });
  const kind = h('select', null, options(Object.entries(kinds)));
  kind.value = old?.kind ?? 'kernel';
  const text = textInput({ value: old?.text, maxLength: 200 });
  const erases = h('input', { type: 'checkbox', name: 'erases', checked: old?.erases ?? true });
  const args = Object.assign(textArea(2), { value: old?.args ?? '' });
  const script = Object.assign(textArea(8), { value: old?.script ?? '#!ipxe\n' });
  const answers = answersField(old?.answers ?? []);
  const status = h('div', { role: 'status' });

  const filesPart = (/** @type {'kernel'|'initrds'|'files'|'bios'|'uefi'} */ key, /** @type {string} */ label, multiple = false, hint = '') => {
    const files = new FilesField(key, label, { stored: old?.[key], multiple, hint });
    const read = async (/** @type {AbortSignal} */ signal) => {
      const sent = await files.send(status, signal);
      return multiple ? sent : sent[0];
    };
    return { key, el: files.el, read };
  };
  /** The fields that only some kinds have. @type {{key: string, el: HTMLElement, read: (signal: AbortSignal) => any, of: string[]}[]} */
  const parts = [
    { of: ['kernel'], ...filesPart('kernel', 'Kernel') },
    { of: ['kernel'], ...filesPart('initrds', 'Initramfs', true) },
    { of: ['program'], ...filesPart('bios', 'BIOS program') },
    { of: ['program'], ...filesPart('uefi', 'UEFI program') },
    { of: ['kernel', 'program'], key: 'args', el: field('args', 'Command line', args, 'Variables such as {{name}}, {{mac}} and {{answers}} are substituted for each machine.'), read: () => args.value.trim() },
    { of: ['script'], key: 'script', el: field('script', 'Script', script, 'Variables such as {{name}}, {{mac}} and {{answers}} are substituted for each machine.'), read: () => script.value },
    { of: ['kernel', 'script'], ...filesPart('files', 'Other files', true, 'In templates, use {{file:NAME}} for a file and {{tree:NAME}} for the contents of an ISO image.') },
    { of: ['kernel', 'script'], key: 'answers', ...answers },
  ];
  const showParts = () => parts.forEach((part) => { part.el.hidden = !part.of.includes(kind.value); });
  kind.addEventListener('change', showParts);
  showParts();

  const save = saving({ noun: 'profile', opened: old, read: readProfile });
  openForm({
    title: old ? `Edit boot profile ${old.name}` : 'Add a boot profile', button: 'Save boot profile', wide: true,
    done(/** @type {API.Profile} */ saved) {
      done();
      showWarnings(saved.name, saved.warnings);
    },
    body: [h('div.pair', null, field('name', 'Name', name), field('kind', 'Type', kind)), field('text', 'Description', text),
      option(erases, 'May write to disks', 'Booting this profile requires approval, like an install. Clear this option only if you are sure that it never writes to a disk.'),
      h('div.profile-parts', null, parts.map((part) => part.el)), h('p', null, manual('profiles', 'Variables and examples')), status],
    save: async (signal) => {
      /** @type {Record<string, any>} */
      const profile = { name: name.value.trim(), kind: kind.value, text: text.value.trim(), erases: erases.checked };
      for (const part of parts.filter((p) => p.of.includes(profile.kind))) profile[part.key] = await part.read(signal);
      signal.throwIfAborted();
      return save(profile.name, profile, (version, fields) => callIf(version, 'POST', '/profiles', fields));
    },
  });
}

/** The list has only a part of each profile. @param {string} name */
function readProfile(name) {
  return call('GET', `/profiles/${encodeURIComponent(name)}`).catch((e) => (e.status === 404 ? undefined : Promise.reject(e)));
}

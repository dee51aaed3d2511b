// @ts-check
// Presets that were made from the same file look linked. After one has been edited, this offers the edit to the others.

import { api, call } from '../client/api.js';
import { retryEdit } from '../client/versions.js';
import { partsOf } from '../install/user_data_parts.js';
import { storedIn } from '../lib/conflicts.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */
/** @typedef {{name: string, from: string, to: string}} Edit */

/** Names that the node makes up say nothing about a part. @param {string} [name] */
const isGiven = (name) => Boolean(name) && !/^part-\d+$/.test(name ?? '');

/** @param {string} before @param {string} after @returns {Promise<Edit[]>} */
async function editsOf(before, after) {
  const [old, { parts }] = await Promise.all([partsOf(before), partsOf(after)]);
  return parts.flatMap(({ name = '', text }) => {
    const from = old.parts.find((part) => part.name === name)?.text;
    return isGiven(name) && from !== undefined && from !== text ? [{ name, from, to: text }] : [];
  });
}

/** A preset's parts with the edits, and the names of those that have changed. @param {API.Preset} preset @param {Edit[]} edits */
async function withEdits(preset, edits) {
  const { parts, read_only: isReadOnly } = await partsOf(preset.user_data ?? '');
  const editOf = (/** @type {API.UserDataPart} */ part) => edits.find(({ name, from }) => !isReadOnly && name === part.name && from === part.text);
  return { parts: parts.map((part) => ({ ...part, text: editOf(part)?.to ?? part.text })), names: parts.filter(editOf).map((part) => part.name) };
}

/** Leaves a part alone that somebody has changed since the question. @param {string} name @param {Edit[]} edits */
function update(name, edits) {
  return retryEdit(async () => {
    const stored = await storedIn('presets')(name);
    const { parts, names } = await withEdits(stored ?? { name }, edits);
    if (names.length) await api.putPreset({ ...stored, ...await call('POST', '/user-data/combine', { parts }) });
  });
}

/** @param {API.Preset} saved @param {string} [before] its user data before the edit */
export async function offerPartUpdates(saved, before = '') {
  const edits = before === saved.user_data ? [] : await editsOf(before, saved.user_data ?? '');
  if (!edits.length) return;
  /** @type {API.PresetList} */
  const { presets } = await api.presets();
  const others = await Promise.all(presets.filter((p) => p.name !== saved.name).map(async (p) => ({ name: p.name, ...await withEdits(p, edits) })));
  const rows = others.filter(({ names }) => names.length).map((other) => ({ ...other, box: h('input', { type: 'checkbox', checked: true }) }));
  if (!rows.length) return;
  const wrong = h('div'), button = h('button.primary', { type: 'submit', data: { confirm: 'shared-parts' } }, 'Update presets');
  const dialog = show({
    title: 'Update the same user data in other presets?', narrow: true, cancel: 'Leave them', buttons: [button],
    body: [h('p', null, `Preset ${saved.name} is saved. These presets have a part with the same name, and still have its old text.`),
      rows.map(({ name, names, box }) => h('label.check', null, box, `${name}: ${names.join(', ')}`)), wrong],
  });
  dialog.addEventListener('submit', async () => {
    button.disabled = true;
    try {
      for (const { name } of rows.filter(({ box }) => box.checked)) await update(name, edits);
      dialog.close();
    } catch (e) {
      wrong.replaceChildren(errorNote(e));
      button.disabled = false;
    }
  });
}

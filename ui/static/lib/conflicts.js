// @ts-check
// Saves a form whose object another user may have changed meanwhile. Their changes to other fields are kept, and the
// user chooses where both have changed the same.

import { call, Refused } from '../client/api.js';
import { isSame, isVersionConflict, mergeEdits, retryEdit } from '../client/versions.js';
import { partsOf } from '../install/user_data_parts.js';
import { show } from './dialogs.js';
import { h } from './html.js';
import { styles } from './styles.js';

/** @import { Fields } from '../client/versions.js' */

await styles('lib/conflicts.css');

/**
 * @typedef {object} Editing
 * @property {string} noun
 * @property {Fields} [opened] the object that the form began with, unless it adds one
 * @property {(name: string) => Promise<Fields|undefined>} read finds the stored object
 * @property {(stored: any) => Fields} [fieldsOf] gives it the shape of the form's values
 * @property {string[]} [secrets] the fields that the node never shows
 */

/**
 * Returns the function with which a form saves its values. It never brings back what another user has deleted.
 * @param {Editing} editing
 * @returns {(name: string, mine: Fields, put: (version: string|undefined, fields: any, stored?: any) => Promise<any>) => Promise<any>}
 */
export function saving({ noun, opened, read, fieldsOf = (stored) => stored, secrets }) {
  return (name, mine, put) => {
    if (!opened) {
      return put(undefined, mine).catch((e) => {
        const message = `The ${noun} ${name} already exists. Edit it instead, or choose another name.`;
        throw isVersionConflict(e) ? new Refused(409, { detail: message, errors: [{ location: 'name', message }] }) : e;
      });
    }
    return retryEdit(async () => {
      const stored = await read(name);
      if (!stored) throw new Refused(412, { detail: `Another user deleted the ${noun} ${name} after you opened it. Nothing was saved.` });
      if (stored.version === opened.version) return put(stored.version, mine, stored);
      const theirs = fieldsOf(stored);
      const merged = await settle(`${noun} ${name}`, fieldsOf(opened), mine, theirs, secrets);
      const isStored = (/** @type {string} */ field) => (secrets?.includes(field) ? merged[field] === undefined : isSame(merged[field], theirs[field]));
      return Object.keys(merged).every(isStored) ? stored : put(stored.version, merged, stored);
    });
  };
}

/** Returns a function that finds an object by its name. @param {string} list the name of both the route and its field */
export const storedIn = (list) => async (/** @type {string} */ name) => {
  const response = await call('GET', `/${list}`);
  return response[list].find((/** @type {{name: string}} */ one) => one.name === name);
};

/**
 * Merges two edits, and asks about each conflict.
 * @param {string} subject @param {Fields} opened @param {Fields} mine @param {Fields} theirs @param {string[]} [secrets]
 * @returns {Promise<Fields>}
 */
export async function settle(subject, opened, mine, theirs, secrets = []) {
  const { merged, conflicts } = mergeEdits(opened, mine, theirs, secrets);
  if (!conflicts.length) return merged;
  const choices = await Promise.all(conflicts.map(async (name) => (secrets.includes(name)
    ? choice(name, 'What you entered', 'The stored value, which is never shown')
    : choice(name, await shown(name, mine[name]), await shown(name, theirs[name])))));
  const chosen = await askToChoose(subject, choices);
  if (!chosen) throw new Refused(412, { detail: `Nothing was saved, because another user has also changed the ${subject}.` });
  for (const name of conflicts.filter((each) => chosen.get(each) === 'theirs')) merged[name] = secrets.includes(name) ? undefined : theirs[name];
  return merged;
}

/** @param {string} name @param {unknown} value */
async function shown(name, value) {
  if (isSame(value, undefined)) return value === false ? 'no' : '(none)';
  if (value === true) return 'yes';
  if (name === 'user_data') return (await partsOf(String(value))).parts.map((part) => part.text).join('\n');
  if (Array.isArray(value) && typeof value[0] === 'string') return value.join('\n');
  return typeof value === 'object' ? JSON.stringify(value, null, 2) : String(value);
}

/** Neither value is chosen at first, so that a repeated click overwrites nothing. @param {string} name @param {string} mine @param {string} theirs */
function choice(name, mine, theirs) {
  const label = document.querySelector(`dialog [data-field="${CSS.escape(name)}"] label`)?.textContent ?? name.replaceAll('_', ' ');
  const side = (/** @type {string} */ value, /** @type {string} */ title, /** @type {string} */ text) =>
    h('div', null, h('label.check', null, h('input', { type: 'radio', name, value, required: true }), title), h('pre', { tabIndex: 0 }, text));
  return h('fieldset.conflict', null, h('legend', null, label), side('mine', 'Use mine', mine), side('theirs', 'Keep theirs', theirs));
}

/** @param {string} subject @param {HTMLElement[]} choices @returns {Promise<FormData|undefined>} */
function askToChoose(subject, choices) {
  return new Promise((resolve) => {
    const dialog = show({
      title: `Another user changed the ${subject}`, cancel: 'Keep editing', closed: () => resolve(undefined),
      body: [h('p', null, 'Nothing has been saved yet. Choose a value for each field below. Changes to other fields are merged.'), choices],
      buttons: [h('button.primary', { type: 'submit', data: { do: 'merge' } }, 'Save these values')],
    });
    dialog.addEventListener('submit', (e) => {
      resolve(new FormData(/** @type {HTMLFormElement} */ (e.target)));
      dialog.close();
    });
  });
}

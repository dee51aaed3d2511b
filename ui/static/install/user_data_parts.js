// @ts-check
// Shows stored user data as plain text. Only the node knows how several parts are stored.

import { call } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** The node's answers so far, by user data. @type {Map<string, API.UserDataParts>} */
export const knownParts = new Map([['', { parts: [] }]]);

/** @param {string} userData @returns {Promise<API.UserDataParts>} */
export async function partsOf(userData) {
  const parts = knownParts.get(userData) ?? await call('POST', '/user-data/split', { user_data: userData });
  knownParts.set(userData, parts);
  return parts;
}

/** @param {API.UserDataPart} part @param {number} index */
const titleOf = ({ name, preset }, index) => [name || `Part ${index + 1}`, preset && ` (from preset ${preset})`];

/** A fold with the text of each part, which is fetched when it is opened. @param {string} summary @param {string} userData */
export function foldedUserData(summary, userData) {
  const body = h('div');
  const ontoggle = () => partsOf(userData).then(({ parts }) => parts.flatMap((part, i) => [
    parts.length > 1 ? h('p.soft', null, titleOf(part, i)) : '', h('pre', null, part.text)]), (e) => [errorNote(e)])
    .then((content) => body.replaceChildren(...content));
  return h('details', { ontoggle }, h('summary', null, summary), body);
}

/** The size of each part, such as "site.yaml (3 lines), web.yaml (9 lines)". @param {string} userData */
export function userDataGist(userData) {
  const el = h('span', null, 'set');
  partsOf(userData).then(({ parts }) => {
    el.textContent = parts.map(({ name, text }) => {
      const lines = plural(text.trim().split('\n').length, 'line', 'lines');
      return name ? `${name} (${lines})` : lines;
    }).join(', ');
  }, () => null); // "set" is still true
  return el;
}

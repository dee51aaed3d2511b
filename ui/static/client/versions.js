// @ts-check
// Changes that replace an object name the version that they were made from, and the node refuses them if it is outdated.

import { Refused } from './api.js';

/** Whether the node refused a request of callIf because of its version. @param {unknown} error */
export const isVersionConflict = (error) => error instanceof Refused && error.fields[0]?.location === 'precondition';

/**
 * Runs an edit that reads an object and saves it with callIf. Starts over if somebody else changed it in between.
 * @template T @param {() => Promise<T>} edit @returns {Promise<T>}
 */
export async function retryEdit(edit) {
  const maxTries = 10;
  for (let tries = 1; ; tries++) {
    try {
      return await edit();
    } catch (e) {
      if (!isVersionConflict(e) || tries === maxTries) throw e;
    }
  }
}

/** @param {unknown} value @returns {unknown} undefined for everything that the API would omit */
function canonical(value) {
  if (!value || typeof value !== 'object') return value || undefined;
  if (Array.isArray(value)) return value.length ? value.map(canonical) : undefined;
  const entries = Object.entries(value).map(([key, part]) => [key, canonical(part)]).filter(([, part]) => part !== undefined);
  return Object.fromEntries(entries.sort(([a], [b]) => String(a).localeCompare(String(b))));
}

/** Whether two values mean the same to the API. @param {unknown} a @param {unknown} b */
export const isSame = (a, b) => JSON.stringify(canonical(a)) === JSON.stringify(canonical(b));

/** @typedef {Record<string, any>} Fields */

/**
 * Merges two edits of the same object. A field that both have changed to different values is a conflict, and has the
 * user's value. So is a secret that the user sets, because nobody can tell whether the other user has changed it.
 * @param {Fields} opened @param {Fields} mine @param {Fields} theirs @param {string[]} [secrets]
 */
export function mergeEdits(opened, mine, theirs, secrets = []) {
  const merged = { ...mine }, conflicts = [];
  for (const name of Object.keys(mine)) {
    if (secrets.includes(name)) {
      if (mine[name] !== undefined) conflicts.push(name);
    } else if (isSame(mine[name], opened[name])) merged[name] = theirs[name];
    else if (!isSame(theirs[name], opened[name]) && !isSame(theirs[name], mine[name])) conflicts.push(name);
  }
  return { merged, conflicts };
}

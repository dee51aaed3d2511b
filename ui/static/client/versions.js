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

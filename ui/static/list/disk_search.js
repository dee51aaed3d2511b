// Which disks made a machine match a search. No DOM.

import { parse, wordsOf } from '../filter/filter.js';

/** @import * as API from '../types.js' */

/**
 * A word that also matches the machine without its disks, such as its name, is not a disk search.
 * @param {string} query
 * @returns {(row: import('./row.js').Row) => string[]} the IDs of a row's matching disks
 */
export function diskSearch(query) {
  const words = parse(query).problem ? [] : wordsOf(query).map((word) => parse(word).match);
  return ({ machine, task }) => {
    if (!machine || words.length === 0) return [];
    /** @param {(API.DiskSummary|API.LostDisk)[]} disks */
    const withOnly = (disks) => /** @type {API.Machine} */ ({
      ...machine, summary: { ...machine.summary, disks }, storage: { ...machine.storage, lost: [] },
    });
    const diskWords = words.filter((matches) => !matches(withOnly([]), task));
    const found = [...machine.summary?.disks ?? [], ...machine.storage?.lost ?? []]
      .filter((disk) => diskWords.some((matches) => matches(withOnly([disk]), task)));
    return [...new Set(found.map((disk) => disk.id))];
  };
}

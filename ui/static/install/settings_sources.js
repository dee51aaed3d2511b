// @ts-check
// Says where the values of an install's form come from. No DOM.

/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
const words = {
  ssh_keys: 'SSH keys', network_config: 'network', user_data: 'user data', fast_boot: 'fast boot', keep_root_size: 'root size', names: 'hostnames',
  data: 'data disks', old_data: 'existing data disks', erase_others: 'erasing other disks', profile: 'installer', also_disks: 'additional installer disks',
};

/** @param {string[]} names */
const listOf = (names) => [...new Set(names.map((name) => words[name] ?? name))].join(', ');

/** One sentence for each source. @param {API.InstallForm} known @param {string[]} edited the settings that have none any more */
export function sourceLines({ sources = [], differing = [] }, edited) {
  const osIsEdited = edited.includes('image') || edited.includes('profile');
  const isKept = (/** @type {string} */ name) => !edited.includes(name) && !(osIsEdited && ['image', 'profile'].includes(name));
  const lines = sources.filter(({ settings }) => settings.some(isKept)).map(({ text, settings }) => `From ${text}: ${listOf(settings.filter(isKept))}.`);
  if (differing.some(isKept)) lines.push(`These vary by machine, and are kept unless you change them: ${listOf(differing.filter(isKept))}.`);
  return lines;
}

/** The settings that vary and have no checkbox, each with its noun. @param {API.InstallForm} known @param {string[]} edited */
export function clearableOnAll({ differing = [] }, edited) {
  const varies = (/** @type {string} */ name) => differing.some((each) => each.replace('_config', '') === name) && !edited.includes(name);
  return ['ssh_keys', 'user_data', 'network', 'data', 'erase_others', 'also_disks'].filter(varies).map((name) => [name, words[name] ?? name]);
}

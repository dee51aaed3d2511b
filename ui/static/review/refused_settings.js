// @ts-check
// The node refuses a setting that an installer cannot apply, and names the flags that remove it. In a form, a button or
// a field does that.

import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** The label of the button that removes each setting. @type {Record<string, string>} */
const labels = {
  mirror: 'Leave out the mirror', data: 'Leave out the data disks', erase_others: 'Leave the other disks unchanged',
  keep_root_size: 'Leave out the root size', fast_boot: 'Leave out fast boot', names: 'Leave out the hostname',
  user_data: 'Leave out the user data', ssh_keys: 'Leave out the SSH keys', network: 'Leave out all network settings',
};

/** @param {API.ReviewRow} row @returns {string|undefined} the setting that the machine's installer refuses */
function refusedSetting({ kind, args }) {
  if (!kind?.startsWith('installer_') || !args?.fix?.startsWith('--')) return undefined; // another fix is a command for the record
  const named = Object.keys(labels).find((name) => args.fix === `--without ${name.replaceAll('_', '-')}`);
  return named ?? 'network'; // all other flags are about the network
}

/** Puts the form's words in place of the flags in a refusal. @param {API.ReviewRow} row @returns {API.ReviewRow} */
export function withFormFix(row) {
  const name = refusedSetting(row);
  if (!name) return row;
  const fix = name === 'network' ? 'the network fields under “More settings”' : `“${labels[name]}”`;
  return { ...row, problem: row.problem?.replace(row.args?.fix ?? '', fix) };
}

/** @param {API.ReviewRow[]} rows */
export const refusedSettings = (rows) => [...new Set(rows.flatMap((row) => refusedSetting(row) ?? []))];

/** @param {string[]} names @param {(name: string) => void} leaveOut */
export function leaveOutButtons(names, leaveOut) {
  return names.length > 0 && h('p.review-repair', null, names.map((name) =>
    h('button.small', { type: 'button', data: { leaveOut: name }, onclick: () => leaveOut(name) }, labels[name])));
}

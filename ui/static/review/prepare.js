// @ts-check
// The one command that gives an image what the machines of a review need. A node cannot run it, because it needs root.

import { command, quote } from '../lib/command.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @typedef {Partial<API.ReviewRow>} Row a row of a review, or the refusal of a whole review */
/** @typedef {{machines: string[], reinstall: boolean, preset?: string, settings: Record<string, any>, without?: string[]}} Install */

/** The settings that are one flag of the same name. */
const simpleSettings = ['image', 'names', 'disk', 'mirror', 'fast_boot', 'allow_unencrypted', 'skip_clear'];

/** @param {string} setting */
const flagName = (setting) => setting.replaceAll('_', '-');

/** Empty if the command line could not say all that the form does. @param {Install} install @param {boolean} hasData */
function installCommand({ machines, reinstall, preset, settings: { ssh_keys: keys, ...settings }, without = [] }, hasData) {
  const words = [reinstall ? 'sudo lpmos reinstall' : 'sudo lpmos install', ...machines.map(quote)];
  if (preset) words.push('--preset', quote(preset));
  for (const [name, value] of Object.entries(settings)) {
    if (!value || value.length === 0) continue;
    if (!simpleSettings.includes(name)) return '';
    words.push(`--${flagName(name)}`, ...value === true ? [] : [quote(value)]);
  }
  if (without.length) words.push('--without', without.map(flagName).join(','));
  if (keys?.length) {
    words.unshift(`keys=$(mktemp) && printf '%s\\n' ${keys.map(quote).join(' ')} >"$keys" &&`);
    words.push('--ssh-keys "$keys"');
  }
  if (hasData) words.push('--erase-data');
  return [...words, '--restart --prepare --wait'].join(' ');
}

/**
 * @param {Row[]} rows @param {Map<string, {digest: string}>} stored the images
 * @param {Install} [install] absent if one command cannot do it @returns {[string, string]|undefined}
 */
export function prepareAdvice(rows, stored, install) {
  const needy = rows.filter((row) => row.prepare_flags?.length);
  const images = new Set(needy.map((row) => row.image ?? row.args?.image ?? ''));
  const flags = new Set(needy.flatMap((row) => row.prepare_flags ?? []));
  if (images.size !== 1 || flags.has('--package NAME')) return undefined; // each message keeps its own advice
  const line = install && installCommand(install, rows.some((row) => (row.has_data && !row.only_old_os) || row.args?.has_data));
  if (line) {
    const where = install.machines.length > 1 ? ` on all ${install.machines.length} machines` : '';
    return [`To install a prepared copy of the image${where}, an admin can run this on a node. It asks before it erases or reboots anything.`, line];
  }
  // The copy gets the name that --prepare would give it (settings.CopyName), so that reinstalls keep it.
  let [image] = images;
  const earlierCopy = /^(.+)\.(metal(?:-mirror)?(?:-data)?|mirror(?:-data)?|data)\.[0-9a-f]{8}$/.exec(image);
  if (earlierCopy && stored.has(earlierCopy[1])) {
    image = earlierCopy[1];
    for (const word of earlierCopy[2].split('-')) flags.add(`--${word.replace('metal', 'for-metal')}`);
  }
  const ordered = ['--for-metal', '--mirror', '--data'].filter((flag) => flags.has(flag));
  const copy = [image.slice(0, 37), ordered.map((flag) => flag.split('-').at(-1)).join('-'), stored.get(image)?.digest.slice(0, 8)].join('.');
  if (stored.has(copy)) return [`Install the prepared image ${copy} instead.`, ''];
  return [`An admin can run this on a node to prepare a copy of the image. Then install ${copy} instead.`,
    `sudo lpmos image prepare ${quote(image)} ${ordered.join(' ')} --as ${quote(copy)}`];
}

/** @param {[string, string]} advice */
export const prepareNote = ([text, line]) => h('p.note.info', { id: 'prepare' }, text, ' ', line && command(line));

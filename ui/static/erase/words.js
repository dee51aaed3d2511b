// @ts-check
// What the page says about erasing. No DOM.

/** @import * as API from '../types.js' */

/** The methods, weakest first: value, name and meaning. */
export const methods = [
  ['quick', 'Quick', 'Removes partition tables and signatures so that Ceph or ZFS can reuse the disks. Takes seconds. Data remains recoverable.'],
  ['clear', 'Clear', 'Erases every addressable sector and verifies a sample. Works on any disk, but may take hours.'],
  ['purge', 'Purge', 'Uses the disk’s built-in sanitize command, which includes spare areas, and verifies a sample. Every disk must support it.'],
];

/** @type {Record<string, string>} */
const commands = {
  signatures: 'removing signatures and partition tables', overwrite: 'overwriting', format: 'NVMe format', format_crypto: 'NVMe format (cryptographic)',
  sanitize_overwrite: 'sanitize (overwrite)', sanitize_block: 'sanitize (block erase)', sanitize_crypto: 'sanitize (cryptographic)',
};

/** What is done to a disk. @param {string} command */
export const commandText = (command) => commands[command] ?? command;

/** What a plan does to a disk that it empties. @param {Pick<API.PlanDisk, 'command'|'fallback'>} d */
export const howText = (d) => commandText(d.command ?? '') + (d.fallback ? `, falling back to ${commandText(d.fallback)}` : '');

/** The commands that a person can choose for a method: value and text. @param {string} [method] */
export function choosable(method) {
  if (method === 'quick') return [];
  return Object.entries(commands).filter(([command]) => (method === 'purge' ? command.startsWith('sanitize') : command !== 'signatures'));
}

/** The node's messages begin in lower case. @param {string} message */
export const sentence = (message) => message.charAt(0).toUpperCase() + message.slice(1);

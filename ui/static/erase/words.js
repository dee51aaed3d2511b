// @ts-check
// What the page says about erasing. No DOM.

/** The methods, weakest first: value, name and meaning. */
export const methods = [
  ['quick', 'Quick', 'Removes partition tables and signatures, so that Ceph or ZFS take the disks. Takes seconds. The data can still be read.'],
  ['clear', 'Clear', 'Erases every sector that the machine can address, and reads samples back. Works on any disk, and may take hours.'],
  ['purge', 'Purge', 'Each disk erases itself, spare areas included, and samples are read back. Refused if a disk cannot do that.'],
];

/** @type {Record<string, string>} */
const commands = {
  signatures: 'removing signatures and tables', overwrite: 'overwriting', format: 'NVMe format', format_crypto: 'NVMe format (cryptographic)',
  sanitize_overwrite: 'sanitize (overwrite)', sanitize_block: 'sanitize (block erase)', sanitize_crypto: 'sanitize (cryptographic)',
};

/** What is done to a disk. @param {string} command */
export const commandText = (command) => commands[command] ?? command;

/** What a plan does to a disk that it empties. @param {{command: string, fallback?: string}} d */
export const howText = (d) => commandText(d.command) + (d.fallback ? `, or else by ${commandText(d.fallback)}` : '');

/** The commands that a person can choose for a method: value and text. @param {string} [method] */
export function choosable(method) {
  if (method === 'quick') return [];
  return Object.entries(commands).filter(([command]) => (method === 'purge' ? command.startsWith('sanitize') : command !== 'signatures'));
}

/** The node's messages begin in lower case. @param {string} message */
export const sentence = (message) => message.charAt(0).toUpperCase() + message.slice(1);

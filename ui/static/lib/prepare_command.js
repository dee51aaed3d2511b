// @ts-check
// A refusal may name the command that prepares an image. That is run elsewhere, so it has to be copied.

import { command } from './command.js';

const prepare = /(?:sudo )?(lpmos image prepare [\w.+@-]+(?: --[a-z-]+(?: NAME)?)+)/;

/** The message, with its command set apart and a button that copies it. @param {string} [message] @returns {(string|HTMLElement)[]} */
export function withCommand(message = '') {
  return message.split(prepare).map((part, i) => (i % 2 ? command(`sudo ${part}`) : part));
}

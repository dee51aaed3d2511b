// @ts-check
// A refusal may name the command that prepares an image. That is run elsewhere, so it has to be copied.

import { h } from './html.js';

const prepare = /((?:sudo )?lpmos image prepare [\w.+@-]+(?: --[a-z]+)+)/;

/** The message, with its command set apart and a button that copies it. @param {string} [message] @returns {(string|HTMLElement)[]} */
export function withCommand(message = '') {
  return message.split(prepare).map((part, i) => (i % 2 ? command(part) : part));
}

/** @param {string} text */
function command(text) {
  const code = h('code', null, text);
  const onclick = async () => {
    getSelection()?.selectAllChildren(code); // without HTTPS there is no clipboard, and this is all
    button.textContent = await navigator.clipboard?.writeText(text).then(() => 'Copied', () => undefined) ?? 'Selected';
  };
  const button = h('button.small', { type: 'button', onclick, aria: { live: 'polite' } }, 'Copy');
  return h('span.command', null, code, ' ', button);
}

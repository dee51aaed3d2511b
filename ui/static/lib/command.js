// A command that is run elsewhere, with a button that copies it.

import { h } from './html.js';

/** One word for a POSIX shell, whatever it holds. @param {string} word @returns {string} */
export function quote(word) {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** @param {string} text words from users in it have to go through quote @returns {HTMLElement} */
export function command(text) {
  const code = h('code', null, text);
  const onclick = async () => {
    button.textContent = await copy(code) ? 'Copied' : 'Selected';
    setTimeout(() => { button.textContent = 'Copy'; }, 3000);
  };
  const button = h('button.small', { type: 'button', onclick, aria: { live: 'polite' } }, 'Copy');
  return h('span.command', null, code, ' ', button);
}

/** Selects an element's text, and says whether it has reached the clipboard. @param {HTMLElement} el */
async function copy(el) {
  getSelection()?.selectAllChildren(el);
  try {
    await navigator.clipboard.writeText(el.textContent ?? '');
    return true;
  } catch {
    return document.execCommand('copy'); // without HTTPS there is no navigator.clipboard
  }
}

// @ts-check
// A field for public SSH keys. Forms may send it at every keystroke, so a private key must never stay in it.

import { field } from './fields.js';
import { h } from './html.js';

const privateKey = /PRIVATE KEY|PuTTY-User-Key-File/;
const refusal = 'You pasted a private key. It was not uploaded. Paste the public key from the .pub file instead.';

/** @param {string} name @param {string} label @param {HTMLTextAreaElement} input @param {string} [hint] @returns {HTMLElement} */
export function keyField(name, label, input, hint) {
  const el = field(name, label, input, hint), note = h('p.note.bad', { role: 'alert' }, refusal);
  const refuse = () => {
    input.after(note);
    note.scrollIntoView({ block: 'nearest' });
  };
  // Some keyboards insert text line by line, so all of it is checked before the first line arrives.
  input.addEventListener('beforeinput', (e) => {
    note.remove();
    if (!privateKey.test(e.data ?? '')) return;
    e.preventDefault();
    refuse();
  });
  // A script or a browser extension can fill the field without that event.
  input.addEventListener('input', () => {
    if (!privateKey.test(input.value)) return;
    input.value = '';
    refuse();
  });
  return el;
}

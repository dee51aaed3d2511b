// @ts-check
// Form fields with a label, a hint and a place for the node's refusal.

import { Refused } from '../client/api.js';
import { errorNote } from './dialogs.js';
import { h } from './html.js';
import { withCommand } from './prepare_command.js';

/** @param {Record<string, any>} [props] @returns {HTMLInputElement} */
export const textInput = (props) => h('input', { type: 'text', autocomplete: 'off', spellcheck: false, ...props });

/** @param {number} rows @returns {HTMLTextAreaElement} */
export const textArea = (rows) => h('textarea', { rows, spellcheck: false });

/** A text area for YAML and scripts, in which lines do not wrap. @returns {HTMLTextAreaElement} */
export const editor = () => h('textarea.editor', { rows: 10, wrap: 'off', spellcheck: false, autocapitalize: 'none' });

/** @param {string[][]} pairs value and text @returns {HTMLOptionElement[]} */
export const options = (pairs) => pairs.map(([value, text]) => h('option', { value }, text));

/**
 * @param {string} name as the API calls it
 * @param {string} label
 * @param {HTMLElement} input
 * @returns {HTMLElement}
 */
export function field(name, label, input, hint = '') {
  input.id = `f-${name}`;
  input.setAttribute('aria-describedby', `w-${name} h-${name}`);
  return h('div.field', { data: { field: name } }, h('label', { htmlFor: input.id }, label), input,
    h('span.hint', { id: `h-${name}`, hidden: !hint }, hint), h('span.wrong', { id: `w-${name}`, aria: { live: 'polite' } }));
}

/**
 * Shows a refusal at the fields that it names, or else in place. Without an error it clears both.
 * @param {HTMLElement} root @param {HTMLElement} place @param {unknown} [error]
 */
export function showError(root, place, error) {
  const faults = error instanceof Refused ? error.fields : [];
  const nameOf = (location = '') => location.replace(/^(body|path)\.(settings\.)?|\[\d+\]$/g, '');
  /** @type {Element|undefined} */ let first;
  for (const el of root.querySelectorAll('[data-field]')) {
    const fault = faults.find((f) => nameOf(f.location) === el.getAttribute('data-field'));
    const texts = el.querySelectorAll('textarea'); // user data has one for each part
    for (const input of texts.length ? texts : [el.querySelector('input, select')]) input?.setAttribute('aria-invalid', String(Boolean(fault)));
    el.querySelector('.wrong')?.replaceChildren(...withCommand(fault?.message));
    if (!fault) continue;
    el.closest('details')?.setAttribute('open', '');
    first ??= el;
  }
  place.replaceChildren(error && !first ? errorNote(error) : '');
  if (error) (first ?? place).scrollIntoView({ block: 'nearest' });
}

// What the tabs of Settings share: a dialog with a form, and a few ways to show things.

import { Refused } from '../client/api.js';
import { show } from '../lib/dialogs.js';
import { showError } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';

/**
 * @typedef {object} Form
 * @property {string} title
 * @property {any[]} body
 * @property {string} button
 * @property {(signal: AbortSignal) => Promise<any>} save the signal tells that the dialog was closed
 * @property {(answer: any) => unknown} [done]
 * @property {boolean} [wide]
 */

/** Opens a form, which stays open and shows a refusal at the field that it is about. @param {Form} form */
export function openForm({ title, body, button, save, done, wide = false }) {
  const wrong = h('div'), closing = new AbortController();
  const submit = h('button.primary', { type: 'submit', data: { confirm: 'settings' } }, button);
  const dialog = show({ title, narrow: !wide, body: [body, wrong], buttons: [submit], closed: () => closing.abort() });
  dialog.classList.add('settings');
  dialog.addEventListener('input', () => showError(dialog, wrong));
  dialog.addEventListener('submit', async () => {
    submit.disabled = true;
    try {
      const answer = await save(closing.signal);
      dialog.close();
      done?.(answer);
    } catch (e) {
      showError(dialog, wrong, e);
      submit.disabled = false;
    }
  });
  return dialog;
}

/** A refusal of the page's own, for a field. @param {string} location @param {string} message */
export const refusal = (location, message) => new Refused(409, { detail: message, errors: [{ location, message }] });

/** A tick or a radio button, with a sentence under its name. @param {HTMLInputElement} input @param {string} label @param {string} says */
export function option(input, label, says) {
  return h('label.option', null, input, h('span', null, h('b', null, label), h('small.soft', null, says)));
}

/** A table's first cell. @param {any} name @param {any} [detail] */
export function named(name, detail) {
  return h('div.named', null, h('b', null, name), detail && h('span.soft', null, detail));
}

/** A job, what there is to know about it, and the commands that do it. @param {string} job @param {any} says @param {...string} commands */
export function howTo(job, says, ...commands) {
  return h('div.how-to', null, h('div', null, h('h3', null, job), h('p.soft', null, says)), h('div', null, commands.map(command)));
}

/** How the command line signs in at the address that this browser uses. @param {string} [name] of the user @param {boolean} [bySSO] */
export function howToSignIn(name, bySSO) {
  const onLoopback = /^(localhost$|127\.|\[::1\])/.test(location.hostname);
  const says = onLoopback ? 'This address works only on this computer. On other computers, use the node’s network address.'
    : 'Run this on your workstation. You will be prompted to verify the cluster fingerprint.';
  const asUser = name ? ` --name ${quote(name)}` : '';
  return howTo('Sign in to the CLI', says, `lpmos login ${quote(location.origin)}${bySSO ? ' --sso' : asUser}`);
}

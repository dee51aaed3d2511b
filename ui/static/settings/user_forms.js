// The dialogs that make and change accounts and API tokens.

import { api } from '../client/api.js';
import { show } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { newTokenNotes, newUserNotes } from './held_machines.js';
import { openForm, option } from './parts.js';

/** @import * as API from '../types.js' */

/** @type {Record<string, {label: string, may: string}>} */
export const roles = {
  viewer: { label: 'Viewer', may: 'Read-only access to machines, images, the cluster and the audit log.' },
  holder: { label: 'Holder', may: 'Can allocate machines from pools, and install, erase and power cycle only those machines.' },
  operator: { label: 'Operator', may: 'Can install, erase and power cycle machines, and manage the inventory and presets.' },
  admin: { label: 'Admin', may: 'Full access, including images, BMCs, nodes, users and the policy.' },
};

const passwordHint = 'At least 12 characters. A few random words work well.';
const signedOut = 'The user is signed out everywhere immediately.';

/** @param {string} autocomplete */
const passwordInput = (autocomplete) => textInput({ type: 'password', autocomplete, required: true, maxLength: 1024 });

/** @param {string} chosen */
function roleChoice(chosen) {
  const el = h('fieldset', null, h('legend.label', null, 'Role'), Object.entries(roles).map(([value, { label, may }]) =>
    option(h('input', { type: 'radio', name: 'role', value, checked: value === chosen }), label, may)));
  return { el, read: () => el.querySelector(':checked').value };
}

/** The first account is an admin's, and whoever makes it is signed in with it. @param {boolean} first @param {() => void} done */
export function addUser(first, done) {
  const name = textInput({ required: true, autocapitalize: 'none', maxLength: 64 });
  const password = passwordInput('new-password'), role = roleChoice(first ? 'admin' : 'operator');
  const account = () => ({ name: name.value.trim(), password: password.value });
  openForm({
    title: first ? 'Create the first account' : 'Add a user', button: first ? 'Create and sign in' : 'Add user',
    body: [first && h('p', null, 'The first account is an admin and can add other users.'),
      field('name', 'Username', name, 'Use a–z, digits and . - _ @ only.'), field('password', 'Password', password, passwordHint), !first && role.el,
      newUserNotes(name)],
    save: () => api.addUser({ ...account(), role: role.read() }),
    done: () => {
      done();
      if (first) api.signIn(account()).then(() => location.reload(), () => {}); // if that fails, the link's session goes on
    },
  });
}

/** @param {API.User} user @param {API.APIToken[]} tokens the user's @param {() => void} done */
export function changeRole(user, tokens, done) {
  const role = roleChoice(user.role), lowered = h('div', { role: 'status' });
  const rank = (/** @type {string} */ name) => Object.keys(roles).indexOf(name);
  role.el.addEventListener('input', () => {
    const names = tokens.filter((token) => rank(token.role) > rank(role.read())).map((token) => token.name).join(', ');
    lowered.replaceChildren(names && h('p.note', null, `These API tokens are lowered to the new role, and a later promotion does not raise them: ${names}.`));
  });
  openForm({ title: `Change role for ${user.name}`, button: 'Change role', body: [role.el, lowered, h('p', null, signedOut)], done,
    save: () => api.changeUser(user.id, { role: role.read() }) });
}

/** @param {API.User} user @param {() => void} done */
export function setPassword(user, done) {
  const password = passwordInput('new-password');
  openForm({ title: `New password for ${user.name}`, button: 'Set password', done,
    body: [field('password', 'New password', password, passwordHint), h('p', null, signedOut)],
    save: () => api.changeUser(user.id, { password: password.value }) });
}

export function changeOwnPassword() {
  const old = passwordInput('current-password'), password = passwordInput('new-password');
  openForm({ title: 'Change your password', button: 'Change password',
    body: [field('old', 'Current password', old), field('new', 'New password', password, passwordHint), h('p', null, 'You will have to sign in again.')],
    save: () => api.changeOwnPassword({ old: old.value, new: password.value }) });
}

/** @param {() => void} done */
export function addToken(done) {
  const name = textInput({ required: true, maxLength: 64 }), role = roleChoice('viewer');
  const days = textInput({ type: 'number', required: true, min: 1, max: 366, value: 90 });
  openForm({
    title: 'Create an API token', button: 'Create token',
    body: [h('div.pair', null, field('name', 'Name', name, 'Shown in the audit log.'), field('days', 'Valid for (days)', days)), role.el,
      newTokenNotes(name)],
    save: () => api.addToken({ name: name.value.trim(), role: role.read(), days: days.valueAsNumber }),
    done: (token) => {
      done();
      show({ title: 'Your new API token', cancel: 'Close', body: [
        h('p', null, 'Copy the token now. It is shown only once.'),
        h('div', { id: 't-key' }, command(token.key)),
        h('p.soft', null, 'API clients send the token as ', h('code', null, 'Authorization: Bearer KEY'), '. The CLI reads it from ', h('code', null, 'LPMOS_TOKEN'), '.')] });
    },
  });
}

// Allocations outlive users and tokens, so the dialogs that add or remove those list the machines concerned.

import { call } from '../client/api.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

const maxNames = 10;
const nextStep = 'An admin can reassign or return each machine.';

/** Returns a text such as "2 machines (a, b)", or "". @param {API.PoolMachine[]} members @param {(holder: API.Holder) => boolean} matches */
function heldBy(members, matches) {
  const names = members.filter((m) => m.state === 'held' && m.allocation && matches(m.allocation.holder)).map((m) => m.name).sort();
  if (names.length === 0) return '';
  const shown = names.length > maxNames ? [...names.slice(0, maxNames), '…'] : names;
  return `${names.length} ${names.length === 1 ? 'machine' : 'machines'} (${shown.join(', ')})`;
}

/** @param {API.PoolMachine[]} members @param {string} name */
const heldByGroup = (members, name) => heldBy(members, (holder) => !holder.user_id && holder.name === name);

/**
 * Fills in once the pools have loaded, so that revoking access never waits for them.
 * @param {(members: API.PoolMachine[]) => string[]} describe @param {HTMLElement[]} inputs that the notes depend on
 */
function notes(describe, ...inputs) {
  const place = h('div', { aria: { live: 'polite' } });
  call('GET', '/pools').then((/** @type {API.PoolList} */ { pools }) => {
    const members = pools.flatMap((pool) => pool.machines ?? []);
    const draw = () => place.replaceChildren(...describe(members).filter(Boolean).map((text) => h('p.note', null, text)));
    for (const input of inputs) input.addEventListener('input', draw);
    draw();
  }, () => place.replaceChildren(h('p.note', null, 'Could not check for allocated machines.')));
  return place;
}

/** @param {API.PoolMachine[]} members @param {string} name */
function revokedText(members, name) {
  const held = heldByGroup(members, name);
  return held && `Group ${name} still holds ${held}. A new token named ${name} inherits the machines and their user data. ${nextStep}`;
}

/** @param {{name: string}} token */
export const revokedTokenNotes = (token) => notes((members) => [revokedText(members, token.name)]);

/** @param {{id: string, name: string}} user @param {{name: string, user: string}[]} tokens */
export const removedUserNotes = (user, tokens) => notes((members) => {
  const held = heldBy(members, (holder) => holder.user_id === user.id);
  return [held && `User ${user.name} still holds ${held}. A new user with the same name does not inherit the allocations. ${nextStep}`,
    ...tokens.filter((token) => token.user === user.name).map((token) => revokedText(members, token.name))];
});

/** @param {HTMLInputElement} name */
export const newUserNotes = (name) => notes((members) => {
  const held = heldBy(members, (holder) => Boolean(holder.user_id) && holder.name === name.value.trim());
  return [held && `A deleted user with this name still holds ${held}. The new user does not inherit the allocations. ${nextStep}`];
}, name);

/** @param {HTMLInputElement} name */
export const newTokenNotes = (name) => notes((members) => {
  const held = heldByGroup(members, name.value.trim());
  return [held && `A token with this name inherits ${held}, including the user data, unless its role is Viewer.`];
}, name);

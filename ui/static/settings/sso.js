// The identity provider through which people sign in, and the switch for local accounts.

import { call } from '../client/api.js';
import { ask, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { menu, rule } from '../lib/menu.js';
import { card, empty } from '../lib/page.js';
import { stackingTable } from '../lib/sheet.js';
import { howTo, named } from './parts.js';
import { editProvider } from './sso_form.js';
import { roles } from './user_forms.js';
import { View } from './view.js';

/** @param {HTMLElement} root @param {any} app */
export function open(root, app) {
  return new View(root, app, {
    role: 'admin', adminsOnly: 'the identity provider', subjects: ['policy'],
    fetch: () => call('GET', '/sso'),
    draw: (view) => (view.data.issuer ? [providerCard(view), rolesCard(view.data), localCard(view)] : noProvider(view)),
  });
}

/** @param {any} sso */
const redirects = (sso) => howTo('Redirect addresses', 'Register each at the provider, and the like for any other name by which browsers reach a node.', ...sso.redirect_urls);

/** @param {View} view */
function noProvider(view) {
  return card({ title: 'Identity provider', says: ['People can sign in with their company account, by OpenID Connect. ', manual('access#single-sign-on')] },
    empty('No provider is set up', 'With one, roles come from its groups, it brings the second factor, and whoever leaves the company loses access here.',
      view.button('button.primary', 'Set up a provider', () => edit(view))),
    redirects(view.data));
}

/** @param {View} view */
function edit(view) {
  editProvider(view.data, (saved) => {
    view.reload();
    if (saved.problem) show({ title: 'Saved, but nobody can sign in through it yet', cancel: 'Close', body: h('p.note.bad', null, saved.problem) });
  });
}

async function check() {
  const found = await call('POST', '/sso/check').catch((/** @type {Error} */ e) => ({ problem: e.message }));
  show(found.problem ? { title: 'The provider cannot be used', cancel: 'Close', body: h('p.note.bad', null, found.problem) }
    : { title: `Node ${found.node} reaches the provider`, cancel: 'Close', narrow: true,
      body: h('p', null, `A sign-in asks for the scopes ${found.scopes.join(', ')}. Only a sign-in tries the client ID and the secret.`) });
}

async function test() {
  try {
    location.hash = `#test=${(await call('POST', '/sso/tests')).ticket}`;
  } catch (e) {
    show({ title: 'The test cannot begin', cancel: 'Close', body: h('p.note.bad', null, /** @type {Error} */ (e).message) });
  }
}

/** @param {number} count @param {string} unit */
const counted = (count, unit) => `${count} ${unit}${count === 1 ? '' : 's'}`;

/** @param {View} view */
function providerCard(view) {
  const sso = view.data;
  const remove = () => ask('settings', {
    title: 'Remove the identity provider?', button: 'Remove', danger: true, done: view.reload, run: () => call('DELETE', '/sso'),
    says: ['Everybody who has signed in through it loses access immediately, with their API tokens.', 'Local accounts work from then on. Without one, only a node’s own host gets in.'],
  });
  const more = menu('More', () => [
    { label: 'Check the connection', hint: 'This node reads the provider’s description', run: check },
    { label: 'Test a sign-in', hint: 'Shows the claims, and the role that they give', run: test },
    rule,
    { label: 'Remove…', hint: 'Its users lose access', risky: true, why: view.why, run: remove },
  ], { name: 'More for the provider' });
  const client = [sso.has_secret ? 'with a secret' : 'without a secret', sso.ca && 'its own certificate authority'].filter(Boolean).join(', ');
  const every = sso.recheck_seconds % 60 === 0 ? counted(sso.recheck_seconds / 60, 'minute') : counted(sso.recheck_seconds, 'second');
  const access = named(counted(sso.access_minutes, 'minute'), `after the provider’s last word; it is asked every ${every}`);
  return card({ title: 'Identity provider', says: ['People sign in with their company account, by OpenID Connect. ', manual('access#single-sign-on')], actions: [more, view.button('button.primary', 'Edit', () => edit(view))] },
    stackingTable(['Issuer', 'Client', 'Access lasts'], [[named(sso.issuer), named(sso.client_id, client), access]]), redirects(sso));
}

/** @param {any} sso */
function rolesCard(sso) {
  const rows = ['admin', 'operator', 'holder', 'viewer'].map((role) => {
    const groups = sso[`${role}_groups`] ?? [];
    return [named(roles[role].label), groups.length > 0 ? groups.map((/** @type {string} */ group) => h('p', null, group)) : h('span.soft', null, 'nobody')];
  });
  return card({ title: 'Roles', says: ['From the claim ', h('code', null, sso.groups_claim), '. The highest role counts, and without one of these groups nobody gets in.'] },
    stackingTable(['Role', 'Groups'], rows));
}

/** @param {View} view */
function localCard(view) {
  const on = view.data.local_accounts;
  const run = () => call('PUT', '/sso/local-accounts', { enabled: !on });
  const question = on
    ? { title: 'Switch local accounts off?', button: 'Switch off', danger: true, says: 'No password works any more. Sessions of local accounts end immediately, and their API tokens are refused until you switch them on again.' }
    : { title: 'Switch local accounts on?', button: 'Switch on', says: 'Their passwords and API tokens work again, without the provider’s second factor.' };
  const says = on ? 'Passwords work beside the provider, without its second factor.' : 'No password works, and no API token of a local account.';
  const actions = view.button('button', on ? 'Switch off…' : 'Switch on…', () => ask('settings', { ...question, run, done: view.reload }));
  return card({ title: `Local accounts are ${on ? 'on' : 'off'}`, says, actions },
    h('div.how-to', null, h('p.soft', null, 'A node’s own host always gets in, also while the provider is down.'), h('div', null, command('sudo lpmos login-link'))));
}

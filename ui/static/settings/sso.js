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

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  return new View(root, app, {
    role: 'admin', adminsOnly: 'single sign-on settings', subjects: ['policy'],
    fetch: () => call('GET', '/sso'),
    draw: (view) => (view.data.issuer ? [providerCard(view), rolesCard(view.data), localCard(view)] : noProvider(view)),
  });
}

/** @param {API.SSOStatus} sso */
const redirects = (sso) => howTo('Redirect URIs', 'Register these URIs with the identity provider, plus one for each additional hostname used to open the dashboard.', ...sso.redirect_urls);

/** @param {View<API.SSOStatus>} view */
function noProvider(view) {
  return card({ title: 'Identity provider', says: ['Let users sign in with their company account using OpenID Connect. ', manual('access#single-sign-on')] },
    empty('No identity provider configured', 'Use an identity provider to assign roles by group, enforce MFA and revoke access when someone leaves the company.',
      view.button('button.primary', 'Set up a provider', () => edit(view))),
    redirects(view.data));
}

/** @param {View<API.SSOStatus>} view */
function edit(view) {
  editProvider(view.data, (saved) => {
    view.reload();
    if (saved.problem) show({ title: 'Saved, but single sign-on is not working yet', cancel: 'Close', body: h('p.note.bad', null, saved.problem) });
  });
}

async function check() {
  /** @type {Partial<API.SSOCheck>} */
  const found = await call('POST', '/sso/check').catch((/** @type {Error} */ e) => ({ problem: e.message }));
  show(found.problem ? { title: 'Connection check failed', cancel: 'Close', body: h('p.note.bad', null, found.problem) }
    : { title: `Node ${found.node} can reach the identity provider`, cancel: 'Close', narrow: true,
      body: h('p', null, `Requested scopes: ${found.scopes?.join(', ')}. To verify the client ID and secret, run a test sign-in.`) });
}

async function test() {
  try {
    location.hash = `#test=${(await call('POST', '/sso/tests')).ticket}`;
  } catch (e) {
    show({ title: 'Failed to start the test', cancel: 'Close', body: h('p.note.bad', null, /** @type {Error} */ (e).message) });
  }
}

/** @param {number} count @param {string} unit */
const counted = (count, unit) => `${count} ${unit}${count === 1 ? '' : 's'}`;

/** @param {View<API.SSOStatus>} view */
function providerCard(view) {
  const sso = view.data;
  const remove = () => ask('settings', {
    title: 'Remove the identity provider?', button: 'Remove', danger: true, done: view.reload, run: () => call('DELETE', '/sso'),
    says: ['All SSO users lose access immediately, and their API tokens stop working.', 'Local accounts will be enabled. Without a local account, you need shell access to a node to sign in.'],
  });
  const more = menu('More', () => [
    { label: 'Check connection', hint: 'Fetch the OIDC discovery document', run: check },
    { label: 'Test sign-in', hint: 'Show the claims and the resulting role', run: test },
    rule,
    { label: 'Remove…', hint: 'SSO users lose access', risky: true, why: view.why, run: remove },
  ], { name: 'More actions for the identity provider' });
  const client = [sso.has_secret ? 'with a secret' : 'without a secret', sso.ca && 'custom CA'].filter(Boolean).join(', ');
  const { recheck_seconds: seconds = 0, access_minutes: minutes = 0 } = sso;
  const every = seconds % 60 === 0 ? counted(seconds / 60, 'minute') : counted(seconds, 'second');
  const access = named(counted(minutes, 'minute'), `from when the provider last confirmed the user; rechecked every ${every}`);
  return card({ title: 'Identity provider', says: ['Users sign in with their company account using OpenID Connect. ', manual('access#single-sign-on')], actions: [more, view.button('button.primary', 'Edit', () => edit(view))] },
    stackingTable(['Issuer', 'Client', 'Access expires after'], [[named(sso.issuer), named(sso.client_id, client), access]]), redirects(sso));
}

/** @param {API.SSOStatus} sso */
function rolesCard(sso) {
  const rows = /** @type {const} */ (['admin', 'operator', 'holder', 'viewer']).map((role) => {
    const groups = sso[`${role}_groups`] ?? [];
    return [named(roles[role].label), groups.length > 0 ? groups.map((/** @type {string} */ group) => h('p', null, group)) : h('span.soft', null, 'none')];
  });
  return card({ title: 'Roles', says: ['Groups are read from the ', h('code', null, sso.groups_claim), ' claim. The highest matching role applies. Users outside these groups cannot sign in.'] },
    stackingTable(['Role', 'Groups'], rows));
}

/** @param {View<API.SSOStatus>} view */
function localCard(view) {
  const on = view.data.local_accounts;
  const run = () => call('PUT', '/sso/local-accounts', { enabled: !on });
  const question = on
    ? { title: 'Disable local accounts?', button: 'Disable', danger: true, says: 'Password sign-in stops working. Local users are signed out immediately, and their API tokens are rejected until you enable local accounts again.' }
    : { title: 'Enable local accounts?', button: 'Enable', says: 'Local passwords and API tokens will work again. They bypass the identity provider’s MFA.' };
  const says = on ? 'Local users can sign in with a password, which bypasses the identity provider’s MFA.' : 'Passwords and API tokens for local accounts are rejected.';
  const actions = view.button('button', on ? 'Disable…' : 'Enable…', () => ask('settings', { ...question, run, done: view.reload }));
  return card({ title: `Local accounts are ${on ? 'enabled' : 'disabled'}`, says, actions },
    h('div.how-to', null, h('p.soft', null, 'Run this on a node to sign in even when the identity provider is down.'), h('div', null, command('sudo lpmos login-link'))));
}

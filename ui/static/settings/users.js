// Who has access: users, the API tokens of programs, and who is signed in.

import { api, call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { rule } from '../lib/menu.js';
import { card, empty } from '../lib/page.js';
import { stackingTable } from '../lib/sheet.js';
import { stamp } from '../lib/text.js';
import { removedUserNotes, revokedTokenNotes } from './held_machines.js';
import { named } from './parts.js';
import { tieUser } from './sso_form.js';
import { addToken, addUser, changeRole, roles, setPassword } from './user_forms.js';
import { View } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  return new View(root, app, {
    role: 'admin', adminsOnly: 'users and tokens', subjects: ['user', 'token', 'session', 'policy'],
    fetch: async () => Object.assign({}, ...await Promise.all([api.users(), api.tokens(), call('GET', '/sessions')])),
    draw: (view) => [usersCard(view), tokensCard(view, 'API tokens', view.data.tokens), sessionsCard(view)],
  });
}

/** @param {string} role */
const roleName = (role) => roles[role]?.label ?? role;
/** @param {string} at */
const day = (at) => new Date(at).toLocaleDateString('en-CA');
const ownMark = (/** @type {string} */ words) => [' ', h('span.badge', null, words)];

/** @param {View<API.UserList & API.APITokenList & API.SessionList>} view */
function usersCard(view) {
  const { users } = view.data, { app } = view;
  const how = users.some((user) => user.sso) ? 'through the identity provider, or with a local account' : 'with a username and password';
  const head = { title: 'Users', says: [`Users sign in ${how}. Roles determine their permissions. `, manual('access#roles')] };
  if (users.length === 0) {
    return card(head, empty('No accounts yet',
      'A sign-in link works only once, and the audit log records you as “local”. Create an account to sign in under your own name.',
      view.button('button.primary', 'Create the first account', () => addUser(true, view.reload))));
  }
  const rows = users.map((user) => [
    named([user.name, app.socket.who?.account && user.name === app.socket.who.name && ownMark('you')], origin(user, app)),
    roleName(user.role),
    stateOf(user),
    day(user.created_at),
    h('div.actions', null, view.menu(user.name, userItems(view, user)))]);
  return card({ ...head, actions: view.button('button.primary', 'Add a user', () => addUser(false, view.reload)) },
    stackingTable(['Name', 'Role', 'State', 'Created', ''], rows));
}

/** What there is to say under a user's name. @param {API.User} user @param {App} app */
function origin(user, app) {
  if (!user.sso) return user.tied_to && `linked to ${user.tied_to}`;
  return user.sso.rechecked || user.suspended ? 'single sign-on' : `single sign-on without a refresh token; access expires ${stamp(user.sso.access_ends, app.store.now())}`;
}

/** @param {API.User} user */
function stateOf(user) {
  if (user.disabled) return h('span.badge.warn', null, 'disabled');
  return user.suspended ? h('span.badge', null, 'suspended') : h('span.badge.good', null, 'enabled');
}

/** @param {View<API.UserList & API.APITokenList & API.SessionList>} view @param {API.User} user @returns {import('../lib/menu.js').Item[]} */
function userItems(view, user) {
  const done = view.reload, stop = 'The user is signed out on every node, and their API tokens are permanently revoked.';
  const tokens = view.data.tokens.filter((token) => token.user === user.name);
  const revoked = tokens.length > 0 && `API tokens to revoke: ${tokens.map((token) => token.name).join(', ')}.`;
  const afterwards = user.sso ? 'The account is recreated at the next SSO sign-in. To block the user, disable the account instead.' : 'The user’s audit log entries are kept.';
  const why = user.sso ? 'Managed by the identity provider.' : '';
  const others = view.data.users.filter((other) => other.sso);
  const tie = { label: 'Link SSO account…', hint: 'Count both accounts as one approver', run: () => tieUser(user, others, done) };
  const enable = () => ask('settings', { title: `Enable ${user.name}?`, button: 'Enable', says: 'The user can sign in again.', done, run: () => api.changeUser(user.id, { disabled: false }) });
  const disable = () => ask('settings', { title: `Disable ${user.name}?`, button: 'Disable', danger: true, says: [stop, revoked], done, run: () => api.changeUser(user.id, { disabled: true }) });
  const remove = () => ask('settings', { title: `Remove ${user.name}?`, button: 'Remove', danger: true, says: [stop, revoked, afterwards], done,
    body: removedUserNotes(user, view.data.tokens), run: () => api.removeUser(user.id) });
  return [
    { label: 'Change role…', hint: 'Viewer, holder, operator or admin', why, run: () => changeRole(user, tokens, done) },
    { label: 'Set password…', hint: 'Reset a forgotten password', why, run: () => setPassword(user, done) },
    ...(!user.sso && (others.length > 0 || user.tied_to) ? [tie] : []),
    rule,
    user.disabled ? { label: 'Enable…', hint: 'Allow the user to sign in again', run: enable } : { label: 'Disable…', hint: 'Block sign-in and revoke the user’s API tokens', run: disable },
    { label: 'Remove…', hint: 'Also revokes the user’s sessions and tokens', risky: true, run: remove },
  ];
}

/** @param {View<any>} view @param {string} title @param {API.APIToken[]} tokens */
export function tokensCard(view, title, tokens) {
  const revoke = (/** @type {API.APIToken} */ token) => ask('settings', {
    title: `Revoke API token ${token.name}?`, button: 'Revoke', danger: true,
    says: token.expired ? 'The token has expired. Revoking it clears the warning.' : 'Clients that use this token lose access immediately.',
    body: revokedTokenNotes(token), run: () => api.removeToken(token.id), done: view.reload,
  });
  const rows = tokens.map((token) => [
    named(token.name, token.expired ? 'expired' : token.suspended && 'suspended because its owner is suspended'), roleName(token.role), token.user || h('span.soft', null, 'local'), stamp(token.expires_at, view.app.store.now()),
    h('div.actions', null, view.button('button.small', 'Revoke…', () => revoke(token), token.name))]);
  const says = ['Scripts and monitoring tools use an API token instead of a password. ', manual('access#add-or-revoke-an-api-token')];
  return card({ title, says, actions: view.button('button', 'Create an API token', () => addToken(view.reload)) },
    rows.length > 0 ? stackingTable(['Name', 'Role', 'Owner', 'Expires', ''], rows) : h('p.soft', null, 'No API tokens yet.'));
}

/** @param {View<API.UserList & API.APITokenList & API.SessionList>} view */
function sessionsCard(view) {
  const end = (/** @type {API.Session} */ session) => ask('settings', {
    title: `Revoke this session for ${session.user}?`, button: 'Revoke session', danger: true,
    says: session.own ? 'This is your current session, so you will have to sign in again.' : `The user at ${session.from} will have to sign in again.`,
    run: () => call('DELETE', `/sessions/${encodeURIComponent(session.id)}`), done: view.reload,
  });
  const rows = view.data.sessions.map((session) => [
    named([session.user, session.own && ownMark('this browser')]), roleName(session.role), session.from, stamp(session.seen_at, view.app.store.now()),
    h('div.actions', null, view.button('button.small', 'Revoke…', () => end(session), `session ${session.id} of ${session.user}`))]);
  return rows.length > 0 && card({ title: 'Sessions', says: 'Active dashboard and CLI sessions.' },
    stackingTable(['User', 'Role', 'Source', 'Last used', ''], rows));
}

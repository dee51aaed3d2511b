// One's own account. Those of others are in Settings.

import { api } from '../client/api.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, pageHead } from '../lib/page.js';
import { howToSignIn } from '../settings/parts.js';
import { addUser, changeOwnPassword, roles } from '../settings/user_forms.js';
import { tokensCard } from '../settings/users.js';
import { View } from '../settings/view.js';
import { styles } from '../lib/styles.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @typedef {{who: API.Who, noAccounts?: boolean, tokens?: API.APIToken[]}} Account */

await styles('settings/settings.css');

/** @extends {View<Account>} */
export class Page extends View {
  title = 'Your account';

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    const actions = h('button', { type: 'button', data: { act: 'sign-out' }, onclick: signOut }, 'Sign out');
    const head = pageHead({ title: 'Your account', says: ['Your sign-in details and permissions. ', manual('access')], actions });
    const body = h('div.settings-tab');
    root.replaceChildren(h('article.sheet.settings', null, head, body));
    super(body, app, { role: 'admin', subjects: ['user', 'token'], fetch: () => fetchAccount(/** @type {API.Who} */ (app.socket.who)), draw });
  }
}

/** Only admins have tokens, and may ask whether anybody has an account. @param {API.Who} who @returns {Promise<Account>} */
async function fetchAccount(who) {
  if (who.role !== 'admin') return { who };
  /** @type {[API.UserList, API.APITokenList]} */
  const [{ users }, { tokens }] = await Promise.all([api.users(), api.tokens()]);
  const owner = who.account ? who.name : '';
  return { who, noAccounts: users.length === 0, tokens: tokens.filter((token) => token.user === owner) };
}

/** @param {View<Account>} view */
function draw(view) {
  const { who, noAccounts, tokens } = view.data;
  const role = h('p', null, h('span.badge', null, roles[who.role].label), ' ', roles[who.role].may,
    tokens && !noAccounts && [' Manage other accounts in ', h('a', { href: '#/settings/users' }, 'Users and tokens'), '.']);
  if (!who.account) {
    const says = ['You signed in with a one-time link, so the audit log records you as “local”.', noAccounts && ' No accounts exist yet. Create one so that you can sign in again.'];
    const actions = noAccounts && view.button('button.primary', 'Create the first account', () => addUser(true, view.reload));
    return card({ title: who.name, says, actions }, role);
  }
  const actions = !who.by_sso && h('button', { type: 'button', onclick: changeOwnPassword }, 'Change password…');
  const says = who.by_sso && `You sign in with ${who.provider}. Your groups there determine your role.`;
  return [card({ title: who.name, says, actions }, h('div.settings-tab', null, role, howToSignIn(who.name, who.by_sso))), tokens && tokensCard(view, 'Your API tokens', tokens)];
}

async function signOut() {
  try {
    await api.signOut();
  } finally {
    location.reload();
  }
}

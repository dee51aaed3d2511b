// One's own account. Those of others are in Settings.

import { api } from './api.js';
import { h, keep } from './html.js';
import { command, quote } from './lib/command.js';
import { manual } from './lib/manual.js';
import { card, pageHead } from './lib/page.js';
import { addUser, changeOwnPassword, roles } from './settings/user_forms.js';
import { facts } from './sheet.js';
import { styles } from './styles.js';

await styles('settings/settings.css');

export class Page {
  title = 'Your account';
  /** Whether the cluster has no accounts. Only somebody who came by a login link can find it so. */
  #first = false;
  #asked = false;

  /** @param {HTMLElement} root @param {any} app */
  constructor(root, app) {
    this.app = app;
    this.body = h('div.settings-tab');
    const actions = h('button', { type: 'button', data: { act: 'sign-out' }, onclick: signOut }, 'Sign out');
    const says = ['Who you are here, and what you may do. ', manual('access')];
    root.replaceChildren(h('article.sheet.settings', null, pageHead({ title: this.title, says, actions }), this.body));
  }

  async #askForAccounts() {
    this.#asked = true;
    this.#first = await api.users().then((list) => list.users.length === 0, () => false);
    this.app.dirty();
  }

  paint() {
    const who = this.app.socket.who;
    if (!who) return;
    if (!who.account && who.role === 'admin' && !this.#asked) this.#askForAccounts();
    keep(this.body, [who, this.#first], () => [this.#accountCard(who), commandLineCard(who)]);
  }

  /** @param {any} who */
  #accountCard(who) {
    const role = roles[who.role];
    const about = facts([
      ['Role', role ? [role.label, '. ', h('span.soft', null, role.may)] : who.role],
      ['Others', who.role === 'admin' && !this.#first && h('a', { href: '#/settings/users' }, 'Users and tokens')]]);
    if (who.account) {
      return card({ title: who.name, actions: h('button', { type: 'button', onclick: changeOwnPassword }, 'Change password…') }, about);
    }
    const onclick = () => addUser(true, () => this.#askForAccounts());
    const says = ['You signed in with a one-time link, and the audit calls you “local”.', this.#first && ' Nobody has an account yet: create yours, so that you can sign in again.'];
    return card({ title: who.name, says, actions: this.#first && h('button.primary', { type: 'button', onclick }, 'Create the first account') }, about);
  }
}

/** @param {any} who */
function commandLineCard(who) {
  return who.account && card({ title: 'The command line', says: 'On another host than a node’s, this signs it in with the same account.' },
    command(`lpmos login ${quote(location.origin)} --name ${quote(who.name)}`));
}

async function signOut() {
  try {
    await api.signOut();
  } finally {
    location.reload();
  }
}

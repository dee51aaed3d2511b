// The Settings page: its tabs, each of which is a module that is loaded when it is chosen.

import { api } from '../client/api.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { pageHead, tabs } from '../lib/page.js';
import { styles } from '../lib/styles.js';

/** @import { App } from '../main.js' */

await styles('settings/settings.css');

/** The id of a tab is also the name of its module. */
const entries = [
  { id: 'policy', label: 'Policy' },
  { id: 'users', label: 'Users and tokens' },
  { id: 'sso', label: 'Single sign-on' },
  { id: 'webhooks', label: 'Webhooks' },
  { id: 'profiles', label: 'Boot profiles' },
  { id: 'expectations', label: 'Expectations' },
  { id: 'trust', label: 'Trust' },
  { id: 'backup', label: 'Backup' },
  { id: 'support', label: 'Support', formerly: 'maintenance' },
];

export class Page {
  /** What a tab's module returns from its open(). @type {{paint?: () => void, leave?: () => void}|undefined} */
  #tab;
  #left = false;
  #lookedForAccounts = false;
  #welcome = h('p.note.info', { hidden: true }, 'You signed in with a one-time link, and no accounts exist yet. ', h('a', { href: '#/settings/users' }, 'Create the first account'), ' so that you can sign in again.');

  /** @param {HTMLElement} root @param {App} app @param {string} id */
  constructor(root, app, id) {
    const entry = entries.find((e) => e.id === id || (id && e.formerly === id)) ?? entries[0];
    this.app = app;
    this.#lookedForAccounts = entry.id === 'users'; // which says so itself
    this.title = `${entry.label} – Settings`;
    const nav = tabs('Settings', entries.map((e) => ({ ...e, href: `#/settings/${e.id}` })));
    const body = h('div.settings-tab', { data: { settings: entry.id } });
    const says = ['Cluster-wide policy and access. Node-specific settings are in each node’s ', manual('install#change-the-configuration', 'configuration file'), '.'];
    root.replaceChildren(h('article.sheet.settings', null, pageHead({ title: 'Settings', says }), nav.el, this.#welcome, body));
    nav.mark(entry.id);
    this.#open(app, entry.id, body);
  }

  /** @param {App} app @param {string} id @param {HTMLElement} body */
  async #open(app, id, body) {
    const module = await app.load(`settings/${id}`);
    if (!module || this.#left) return;
    this.#tab = module.open(body, app);
    this.paint();
  }

  paint() {
    const who = this.app.socket.who;
    if (who?.role === 'admin' && !who.account && !this.#lookedForAccounts) this.#lookForAccounts();
    this.#tab?.paint?.();
  }

  async #lookForAccounts() {
    this.#lookedForAccounts = true;
    this.#welcome.hidden = await api.users().then((list) => list.users.length > 0, () => true);
  }

  leave() {
    this.#left = true;
    this.#tab?.leave?.();
  }
}

// @ts-check
// The networks of this node: what it serves, who asks, which addresses are in use, and where BMCs are.

import { BMCNetworks } from '../bmc/networks.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { pageHead, tabs } from '../lib/page.js';
import { Activity } from './activity.js';
import { Addresses } from './addresses.js';
import { SubnetView } from './subnet.js';
import { styles } from '../lib/styles.js';

/** @import { App } from '../main.js' */

await styles('network/network.css');

const views = [
  { id: '', label: 'DHCP and PXE', href: '#/network', View: Activity },
  { id: 'addresses', label: 'Addresses', href: '#/network/addresses', View: Addresses },
  { id: 'bmcs', label: 'BMC networks', href: '#/network/bmcs', View: BMCNetworks },
];

export class Page {
  title = 'Network';

  /** @param {HTMLElement} root @param {App} app @param {string} tab a tab's id, or a network such as 10.9.0.0/24 */
  constructor(root, app, tab) {
    if (tab.includes('/')) {
      this.title = tab;
      this.view = new SubnetView(app, tab);
      root.replaceChildren(h('article.sheet.network', null, this.view.el));
      return;
    }
    const { id, View } = views.find((view) => view.id === tab) ?? views[0];
    const bar = tabs('Network', views);
    this.view = new View(app);
    root.replaceChildren(h('article.sheet.network', null,
      pageHead({ title: 'Network', says: ['Machines boot from the networks that the nodes serve. ', manual('network')] }), bar.el, this.view.el));
    bar.mark(id);
  }

  /** @param {boolean} tick */
  paint(tick) { this.view.paint(tick); }

  leave() { this.view.stop(); }
}

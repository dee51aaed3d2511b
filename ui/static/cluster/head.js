// The top that the Cluster page shares with the checks of this node.

import { manual } from '../lib/manual.js';
import { pageHead, tabs } from '../lib/page.js';
import { styles } from '../lib/styles.js';

await styles('cluster/cluster.css');

/** @param {'nodes'|'checks'} tab @param {any} actions */
export function clusterHead(tab, actions) {
  const bar = tabs('Cluster', [{ id: 'nodes', label: 'Nodes', href: '#/c' }, { id: 'checks', label: 'Diagnostics', href: '#/doctor' }]);
  bar.mark(tab);
  return [pageHead({ title: 'Cluster', says: ['Every node has a full copy of the data. A three-node cluster survives the loss of any one node. ', manual('cluster')], actions }), bar.el];
}

// The networks that this node serves, or how to let it serve one.

import { h } from '../html.js';
import { command, quote } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { mono, wideTable } from '../sheet.js';

/** @typedef {{name: string, mode: string, address?: string, range?: string, behind_relays?: string}} Interface */

/** @type {Record<string, string>} */
const modes = { dhcp: 'assigns addresses and boots machines', proxy: 'boots machines alongside another DHCP server', observe: 'only listens', off: 'not in use' };

/** @param {Interface} i */
const bootsMachines = (i) => i.mode === 'dhcp' || i.mode === 'proxy';

/** @param {Interface[]} interfaces @param {{name: string, networks?: string[]}[]} others the other nodes */
export function served(interfaces, others) {
  const serves = interfaces.some(bootsMachines);
  return [!serves && howToServe(interfaces, others), interfaces.length > 0 && card({ title: serves ? 'Served networks' : 'Interfaces' }, table(interfaces))];
}

/** @param {Interface[]} interfaces */
function table(interfaces) {
  return wideTable(['Interface', 'Mode', 'Address', 'Range'], interfaces.map((i) => [
    h('b.mono', null, i.name), [h(bootsMachines(i) ? 'span.badge.good' : 'span.badge', null, i.mode), ' ', h('span.soft', null, modes[i.mode])],
    [mono(i.address), i.behind_relays && h('p.soft', null, `${i.behind_relays} behind relays`)], mono(i.range)]));
}

/** @param {Interface[]} interfaces none of which boots machines @param {{name: string, networks?: string[]}[]} others */
function howToServe(interfaces, others) {
  const name = interfaces[0]?.name ?? 'eth1';
  const serving = others.filter((node) => node.networks?.length).map((node) => `${node.name} serves ${node.networks?.join(', ')}`);
  const way = (/** @type {string} */ title, /** @type {string} */ says, /** @type {string} */ mode, range = '') => h('section.way-to-serve', null,
    h('h3', null, title), h('p.soft', null, says),
    command(`sudo lpmos up --interface ${quote(`${name},mode=${mode}${range && `,range=${range}`}`)}`),
    h('p.soft', null, 'For the service, put this into /etc/lpmos/lpmos.yaml instead:'),
    command(`interfaces: [{name: ${JSON.stringify(name)}, mode: ${mode}${range && `, range: ${range}`}}]`));
  const el = card({
    title: 'This node serves no network',
    says: `No machine can boot from it until you name the interface that the machines are connected to.${serving.length ? ` In this cluster, ${serving.join('; ')}.` : ''}`,
  },
  h('p', null, `Stop the node, and start it again in one of these two ways. In place of ${name} write your interface, which `, h('code', null, 'ip -brief address'), ' shows.'),
  h('div.two', null,
    way('The network has a DHCP server', 'That server goes on assigning addresses. LPMOS only tells machines what to boot.', 'proxy'),
    way('The network has none', 'LPMOS also assigns addresses. Choose a free range in the interface’s own subnet.', 'dhcp', '10.0.0.100-10.0.0.200')),
  h('p', null, 'If you are not sure, start ', h('code', null, 'sudo lpmos up'), ' in a terminal, or ', h('code', null, 'sudo lpmos setup'),
    ' for the service. While the configuration has no key ', h('code', null, 'interfaces'), ', both list the interfaces, look for a DHCP server and ask you. ', manual('network', 'Read more about networks')));
  el.classList.add('unserved');
  return el;
}

// The interfaces of this node, or how to let it serve a network.

import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { mono, wideTable } from '../lib/sheet.js';

/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
const modes = { dhcp: 'assigns addresses and boots machines', proxy: 'boots machines alongside another DHCP server', ipv6: 'boots UEFI machines over IPv6', direct: 'serves machines that start from a boot ISO or over SSH', observe: 'listens without responding', off: 'not in use' };

/** @param {API.Interface} i */
const bootsMachines = (i) => ['dhcp', 'proxy', 'ipv6', 'direct'].includes(i.mode);

/** @param {API.Interface[]} interfaces @param {{name: string, networks?: string[]}[]} others the other nodes */
export function served(interfaces, others) {
  const serves = interfaces.some(bootsMachines);
  return [!serves && howToServe(interfaces, others), interfaces.length > 0
    && card({ title: 'Interfaces on this node', says: 'Interfaces and their modes are set in the configuration file.' }, table(interfaces))];
}

/** @param {API.Interface[]} interfaces */
function table(interfaces) {
  return wideTable(['Interface', 'Mode', 'IP address'], interfaces.map((i) => [
    h('b.mono', null, i.name), [h(bootsMachines(i) ? 'span.badge.good' : 'span.badge', null, i.mode), ' ', h('span.soft', null, modes[i.mode])],
    i.behind_relays ? [mono(i.behind_relays), ' ', h('span.soft', null, 'behind relays')] : mono(i.address)]));
}

/** @param {API.Interface[]} interfaces none of which boots machines @param {{name: string, networks?: string[]}[]} others */
function howToServe(interfaces, others) {
  const name = interfaces[0]?.name ?? 'eth1';
  const serving = others.filter((node) => node.networks?.length).map((node) => `${node.name} serves ${node.networks?.join(', ')}`);
  const el = card({
    title: 'No boot network is configured on this node',
    says: `LPMOS does not serve DHCP or PXE until you select the interface that your machines are connected to.${serving.length ? ` In this cluster, ${serving.join('; ')}.` : ''}`,
  }, interfaces.length === 0 && beAsked(), nameIt(name, interfaces.length === 0));
  el.classList.add('unserved');
  return el;
}

/** @param {string} title @param {string} says @param {...any} body */
const way = (title, says, ...body) => h('section.way-to-serve', null, h('h3', null, title), h('p.soft', null, says), body);

function beAsked() {
  return [
    h('p', null, 'Run one of these commands on the node. Both list the interfaces, check for an existing DHCP server and guide you through setup. ', manual('network')),
    h('div.two', null,
      way('If LPMOS runs as a service', 'Saves your settings and restarts the service.', command('sudo lpmos setup')),
      way('If you started LPMOS manually', 'Stop LPMOS, then start it again in a terminal.', command('sudo lpmos up')))];
}

/** @param {string} name of an interface @param {boolean} folded there is an easier way */
function nameIt(name, folded) {
  const lines = (/** @type {string} */ mode, range = '') => [
    command(`interfaces: [{name: ${JSON.stringify(name)}, mode: ${mode}${range && `, range: ${range}`}}]`),
    h('p.soft', null, 'Or as a flag:'), command(`sudo lpmos up --interface ${quote(`${name},mode=${mode}${range && `,range=${range}`}`)}`)];
  return h('details', { open: !folded }, h('summary', null, folded ? 'Configure the interface manually' : 'Set an interface to proxy or dhcp mode'),
    h('p', null, 'Set interfaces in /etc/lpmos/lpmos.yaml, replacing any existing value, and restart the node. ',
      folded && [`Replace ${name} with an interface name from `, h('code', null, 'ip -brief address'), '. '], manual('network#modes', 'About modes')),
    h('div.two', null,
      way('With an existing DHCP server', 'Your DHCP server keeps assigning IP addresses. LPMOS provides only the boot options.', lines('proxy')),
      way('Without a DHCP server', 'LPMOS also assigns IP addresses. Choose a free range in the interface’s subnet.', lines('dhcp', '10.0.0.100-10.0.0.200'))));
}

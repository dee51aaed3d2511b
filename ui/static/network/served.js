// The interfaces of this node, or how to let it serve a network.

import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { mono, wideTable } from '../lib/sheet.js';

/** @typedef {{name: string, mode: string, address?: string}} Interface */

/** @type {Record<string, string>} */
const modes = { dhcp: 'assigns addresses and boots machines', proxy: 'boots machines alongside another DHCP server', direct: 'serves machines that start from a medium or over SSH', observe: 'only listens', off: 'not in use' };

/** @param {Interface} i */
const bootsMachines = (i) => ['dhcp', 'proxy', 'direct'].includes(i.mode);

/** @param {Interface[]} interfaces @param {{name: string, networks?: string[]}[]} others the other nodes */
export function served(interfaces, others) {
  const serves = interfaces.some(bootsMachines);
  return [!serves && howToServe(interfaces, others), interfaces.length > 0
    && card({ title: 'Interfaces of this node', says: 'Interfaces and their modes are set in the configuration file.' }, table(interfaces))];
}

/** @param {Interface[]} interfaces */
function table(interfaces) {
  return wideTable(['Interface', 'Mode', 'Address'], interfaces.map((i) => [
    h('b.mono', null, i.name), [h(bootsMachines(i) ? 'span.badge.good' : 'span.badge', null, i.mode), ' ', h('span.soft', null, modes[i.mode])],
    mono(i.address)]));
}

/** @param {Interface[]} interfaces none of which boots machines @param {{name: string, networks?: string[]}[]} others */
function howToServe(interfaces, others) {
  const name = interfaces[0]?.name ?? 'eth1';
  const serving = others.filter((node) => node.networks?.length).map((node) => `${node.name} serves ${node.networks?.join(', ')}`);
  const el = card({
    title: 'This node serves no network',
    says: `LPMOS touches no network until you name the one that the machines are on.${serving.length ? ` In this cluster, ${serving.join('; ')}.` : ''}`,
  }, interfaces.length === 0 && beAsked(), nameIt(name, interfaces.length === 0));
  el.classList.add('unserved');
  return el;
}

/** @param {string} title @param {string} says @param {...any} body */
const way = (title, says, ...body) => h('section.way-to-serve', null, h('h3', null, title), h('p.soft', null, says), body);

function beAsked() {
  return [
    h('p', null, 'On the node, either of these lists the interfaces, looks for a DHCP server, and asks you what to do. ', manual('network')),
    h('div.two', null,
      way('If the node is a service', 'This saves your answers and restarts it.', command('sudo lpmos setup')),
      way('If you started it yourself', 'Stop it, and start it again in a terminal.', command('sudo lpmos up')))];
}

/** @param {string} name of an interface @param {boolean} folded there is an easier way */
function nameIt(name, folded) {
  const lines = (/** @type {string} */ mode, range = '') => [
    command(`interfaces: [{name: ${JSON.stringify(name)}, mode: ${mode}${range && `, range: ${range}`}}]`),
    h('p.soft', null, 'Or as a flag:'), command(`sudo lpmos up --interface ${quote(`${name},mode=${mode}${range && `,range=${range}`}`)}`)];
  return h('details', { open: !folded }, h('summary', null, folded ? 'If it does not ask, name the interface yourself' : 'Give an interface the mode proxy or dhcp'),
    h('p', null, 'Set interfaces in /etc/lpmos/lpmos.yaml, in place of any value that it has, and restart the node. ',
      folded && [`For ${name} write your interface, which `, h('code', null, 'ip -brief address'), ' shows. '], manual('network#modes', 'The modes')),
    h('div.two', null,
      way('The network has a DHCP server', 'That server goes on assigning addresses, and LPMOS says what to boot.', lines('proxy')),
      way('The network has none', 'LPMOS assigns addresses too. Choose a free range in the interface’s subnet.', lines('dhcp', '10.0.0.100-10.0.0.200'))));
}

// A machine's NICs as one table.

import { h, state } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { mono } from '../lib/sheet.js';
import { addressText } from './hardware.js';
import { detail, deviceTable } from './table.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {{mac: string, link: boolean, speed_mbps?: number, grade?: string, reason?: string, neighbour?: API.Neighbour,
 *   no_neighbour?: string, port_name?: string}} Link
 */

const heads = ['NIC', 'Position', 'MAC', 'Link', 'Speed', 'Switch', 'Port', 'Address'];

/** @param {API.Machine} m a machine with its inventory @param {API.Task|null} task its latest */
export function nicsCard(m, task) {
  /** @type {Record<string, number>} */
  const positions = m.card_places ?? {};
  /** @type {API.NIC[]} */
  const all = m.inventory?.nics ?? [];
  const nics = all.filter((n) => positions[n.mac]).sort((a, b) => positions[a.mac] - positions[b.mac]);
  const notes = all.filter((n) => !positions[n.mac])
    .map((n) => h('p.soft', null, `${n.name} (${n.mac}) is the BMC's USB interface and is not counted as a NIC.`));
  const says = ['Switch ports come from LLDP. Presets select bond members by position. ',
    manual('first-boot#static-addresses-bonds-and-vlans')];
  return card({ title: 'NICs', says }, deviceTable(heads, nics.map((nic) => nicRow(m, task, nic))), notes);
}

/** @param {API.Machine} m @param {API.Task|null} task @param {API.NIC} nic */
function nicRow(m, task, nic) {
  /** @type {Link} */
  const link = m.checkup?.cables?.find((/** @type {Link} */ cable) => cable.mac === nic.mac) ?? nic;
  return {
    marks: { failing: link.grade === 'bad' },
    cells: [
      [h('b', null, nic.name), ' ', nic.mac === m.boot_mac && h('span.badge', null, 'boot NIC'), detail(nic.driver)],
      m.card_places?.[nic.mac],
      mono(nic.mac),
      status(link),
      speed(link),
      link.neighbour?.switch ?? (link.link && detail(link.no_neighbour)),
      port(link),
      addressText(m, task, nic.mac),
    ],
  };
}

/** @param {Link} link */
function status({ link, grade, reason }) {
  if (grade === 'bad') return [state('failed', 'Faulty'), detail(reason)];
  return link ? state('installed', 'Up') : state('discovered', 'Down');
}

/** @param {Link} link */
function speed({ link, speed_mbps: mbps = 0 }) {
  if (!link || mbps <= 0) return '';
  return mbps < 1000 ? `${mbps} Mbit/s` : `${mbps / 1000} Gbit/s`;
}

/** @param {Link} link */
function port({ neighbour, port_name: name }) {
  if (!neighbour) return '';
  const { description, vlan, aggregated } = neighbour;
  return [name, detail(description !== name && description, vlan && `VLAN ${vlan}`, aggregated && 'LAG member')];
}

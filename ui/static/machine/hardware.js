// The cards of the machine page that show what its agent and its BMC report.

import { call } from '../client/api.js';
import { errorNote } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { card } from '../lib/page.js';
import { facts, mono, wideTable } from '../lib/sheet.js';
import { memory, plural, stamp, when } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {API.Machine} m a machine with its inventory @param {number} now */
export function hardwareCard(m, now) {
  const inv = /** @type {API.Inventory} */ (m.inventory);
  const s = inv.system ?? {}, f = inv.firmware ?? {}, c = inv.cpu ?? {};
  const warnings = m.disk_warnings?.map((text) => h('p', null, `${text[0].toUpperCase()}${text.slice(1)}.`));
  return card({ title: 'Hardware' }, withoutDriver(inv.pci ?? []), warnings && h('div.note', null, warnings), facts([
    ['System', [s.vendor, s.product].filter(Boolean).join(' ')], ['Serial', mono(s.serial)], ['UUID', mono(m.ids.uuid || s.uuid)], ['Board', [s.board_vendor, s.board_product, s.board_serial].filter(Boolean).join(' ')],
    ['Chassis', mono(s.chassis_serial)], ['Asset tag', s.asset_tag],
    ['CPU', c.model || c.name], ['', c.threads && [c.arch, plural(c.sockets, 'socket', 'sockets'), plural(c.cores, 'core', 'cores'), plural(c.threads, 'thread', 'threads'), (c.numa_nodes ?? 0) > 1 && `${c.numa_nodes} NUMA nodes`, c.microcode && `microcode ${c.microcode}`].filter(Boolean).join(', ')],
    ['GPUs', m.hardware?.gpus?.map((g) => [g.count, '×', g.maker, g.id].filter(Boolean).join(' ')).join(', ')],
    ['Memory', memory(inv.memory?.total_bytes)], ['Firmware', [f.mode?.toUpperCase(), f.vendor, f.version, f.date].filter(Boolean).join(' ') + (f.secure_boot ? ', Secure Boot on' : '')],
    ['Chosen bootloader', m.auto_bootloader],
    ['BMC', inv.bmc && [inv.bmc.interface, inv.bmc.firmware, inv.bmc.ip].filter(Boolean).join(', ')], ['TPM', inv.tpm && `${inv.tpm.version} ${inv.tpm.description ?? ''}`],
    ['PCI', inv.pci?.length && plural(inv.pci.length + (inv.pci_left_out ?? 0), 'function', 'functions')], ['Virtualization', inv.virtualization],
    ['Trust', `tier ${m.trust_tier}${m.trust_tier === 0 ? ": relies on network security only" : ''}`],
    ['Reported', stamp(m.reported_at, now)],
  ]), inv.truncated && h('p.note', null, 'The inventory exceeds the size limit, so some lists are truncated.'));
}

/** Names the storage and network controllers that the agent cannot use. @param {API.PCIDevice[]} pci */
function withoutDriver(pci) {
  const hidden = pci.filter((d) => !d.driver && /^0[12]/.test(d.class));
  const lines = hidden.map((d) => {
    const [kind, what] = d.class.startsWith('01') ? ['storage', 'disks'] : ['network', 'ports'];
    return h('p', null, `The agent has no driver for ${kind} controller ${d.vendor}:${d.device} at ${d.address}, so its ${what} are not listed.`);
  });
  return lines.length > 0 ? h('div.note', null, lines) : null;
}

/** @param {API.DIMM[]} modules */
export function memoryCard(modules) {
  return card({ title: 'Memory modules' }, wideTable(['Slot', 'Size', 'Type', 'Part'], modules.map((d) => [
    d.slot, memory(d.size_bytes) || 'unknown', [d.type, d.speed_mts && `${d.speed_mts} MT/s`].filter(Boolean).join(' '), [d.manufacturer, d.part].filter(Boolean).join(' ')])));
}

/** What its record says about the network. @param {API.Machine} m @param {HTMLElement|null} edit */
export function addressingCard(m, edit) {
  const options = Object.entries(m.dhcp ?? {}).map(([key, value]) => h('p.mono', null, `${key}=${value}`));
  const further = [
    ...Object.entries(m.other_addresses ?? {}).map(([mac, ip]) => h('p.mono', null, `${ip} (${mac})`)),
    ...Object.entries(m.waiting_addresses ?? {}).map(([mac, ip]) => h('p.mono', null, `${ip} (${mac}), not served by DHCP yet`)),
  ];
  return card({ title: 'Addresses', actions: edit }, facts([
    ['Static IP', m.address || h('span.soft', null, 'none')], ['Gateway', m.gateway], ['DNS', m.dns?.join(', ')], ['DHCP options', options.length > 0 && options],
    ['Installed configuration', m.installed_with?.network_text],
    ['Additional NICs', further.length > 0 && further],
  ]));
}

/**
 * The address that a card was last seen with, and the one it was given since.
 * @param {API.Machine} m @param {API.Task|null} task its latest @param {string} mac
 * @returns {string}
 */
export function addressText(m, task, mac) {
  const up = task?.target_mac === mac && when(task.came_up?.at) > when(m.reported_at) ? task.came_up?.ip : '';
  const observed = mac === m.boot_mac && m.installed?.address === m.current_address ? m.installed?.address : '';
  const seen = observed || up || m.inventory?.nics?.find((n) => n.mac === mac)?.ip;
  const given = m.assigned?.[mac];
  if (seen && given && seen.split('/')[0] !== given) return `${seen} (${given} after the next boot)`;
  return seen || given || m.addresses?.[mac] || '';
}

/**
 * BMCs are slow, so nothing is read before a click.
 * @param {string} title @param {string} noun @param {(body: HTMLElement) => Promise<unknown>} read
 */
function onRequest(title, noun, read) {
  const body = h('div.stack.from-bmc');
  const button = h('button.small', { type: 'button', onclick: load }, `Load ${noun}`);
  async function load() {
    button.disabled = true;
    await read(body).catch((e) => body.replaceChildren(errorNote(e)));
    button.disabled = false;
    button.textContent = `Reload ${noun}`;
  }
  return card({ title, says: 'Read from the BMC on request.', actions: button }, body);
}

/** @param {API.MachinePage} page */
export function biosCard(page) {
  return onRequest('BIOS settings', 'settings', async (body) => {
    const module = await page.app.load('bmc/bios');
    if (!module) return;
    if (page.bios?.el !== body) page.bios = new module.BIOSView(body, { id: page.id, name: page.title });
    await page.bios?.load();
    body.querySelector('input')?.focus();
  });
}

/** @param {string} machineID */
export function firmwareCard(machineID) {
  return onRequest('Firmware versions', 'versions', async (body) => {
    body.replaceChildren(h('p.soft', { role: 'status' }, 'Reading the versions from the BMC…'));
    /** @type {API.FirmwareInventory} */
    const { components } = await call('GET', `/machines/${encodeURIComponent(machineID)}/firmware`);
    const rows = components.map((c) => [c.count > 1 ? `${c.count} × ${c.name}` : c.name, mono(c.versions.join(', '))]);
    body.replaceChildren(wideTable(['Component', 'Version'], rows));
  });
}

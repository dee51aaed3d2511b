// An ISO that starts the agent on one machine, without PXE or DHCP.

import { call } from '../client/api.js';
import { download } from '../client/download.js';
import { errorNote, show } from '../lib/dialogs.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { markSaved } from '../lib/typed.js';

/** @import * as API from '../types.js' */

const bondModes = ['802.3ad', 'active-backup', 'balance-rr', 'balance-xor', 'balance-tlb', 'balance-alb', 'broadcast'];

/** @param {HTMLInputElement} input */
const listIn = (input) => input.value.split(/[\s,]+/).filter(Boolean);

/** @param {{id: string, name: string}} machine */
export async function open({ id, name }) {
  const path = `/machines/${encodeURIComponent(id)}/medium`;
  const title = `Boot ISO for ${name}`;
  try {
    showForm(title, path, await call('GET', path));
  } catch (e) {
    show({ title, narrow: true, cancel: 'Close', buttons: [], body: [errorNote(e)] });
  }
}

/** @param {string} title @param {string} path @param {Required<API.Medium>} draft */
function showForm(title, path, draft) {
  const known = draft.uplink;
  const [address, gateway, dns, vlan, cards] = [known.address, known.gateway, known.dns, known.vlan, known.cards]
    .map((value) => textInput({ value: String(value ?? '') }));
  const bond = h('select', null, options([['', 'None'], ...bondModes.map((mode) => [mode, mode])]));
  const arch = h('select', null, options([['amd64', 'x86-64'], ['arm64', 'arm64']]));
  bond.value = known.bond ?? '';
  arch.value = draft.arch;
  const outcome = h('div', { role: 'status' });
  const go = h('button.primary', { type: 'button', data: { do: 'medium' }, onclick: make }, 'Download ISO');
  show({
    title, narrow: true, cancel: 'Close', buttons: [go],
    body: [draft.warnings?.map((warning) => h('p.note.bad', null, h('b', null, 'Warning: '), warning)),
      h('p', null, 'Boot this ISO in UEFI mode from a CD, virtual media or a USB drive to start the agent. Nothing is erased without approval.'),
      h('p', null, `Keep the file secret. It works once, expires after ${draft.valid_seconds / 3600} hours, and invalidates this machine's previous ISO. `, manual('without-pxe#boot-from-an-iso')),
      h('p.note', null, "Under Secure Boot, booting this ISO raises the machine's SBAT level, so an OS with an outdated GRUB or shim stops booting. ",
        'Update them first if you might keep that OS. To recover, turn Secure Boot off, update them, and turn it on again. ', manual('secure-boot')),
      field('address', 'IP address', address, 'For example, 192.0.2.10/24. Leave empty for DHCP.'), field('gateway', 'Gateway', gateway), field('dns', 'DNS servers', dns),
      h('details', { open: Boolean(known.vlan || known.bond) }, h('summary', null, 'VLAN, bond and architecture'),
        h('div.inside-more', null, field('vlan', 'Tagged VLAN', vlan), field('cards', 'NICs', cards, 'MAC addresses. Leave empty to try every NIC.'), field('bond', 'Bond', bond), field('arch', 'Architecture', arch))),
      outcome],
  });

  async function make() {
    const uplink = {
      ...known, address: address.value.trim(), gateway: gateway.value.trim(), dns: listIn(dns), cards: listIn(cards), bond: bond.value,
      vlan: Number.isInteger(Number(vlan.value)) ? Number(vlan.value) : -1, // the node says what is allowed
      routes: address.value.trim() === known.address ? known.routes : undefined,
    };
    go.disabled = true;
    try {
      const file = await download(path, { body: { uplink, arch: arch.value } });
      markSaved(go.form);
      outcome.replaceChildren(h('p.note.info', null, `Downloaded ${file}. Boot the machine from this ISO, then choose Install.`));
    } catch (e) {
      outcome.replaceChildren(errorNote(e));
    }
    outcome.scrollIntoView({ block: 'nearest' });
    go.disabled = false;
  }
}

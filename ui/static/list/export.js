// Saves the machines that match the filter as a file.

import { Refused } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

const formats = {
  csv: 'CSV (importable records)', hardware: 'CSV (hardware and state)', yaml: 'YAML', json: 'JSON', 'ansible-yaml': 'Ansible inventory',
  ansible: 'Ansible dynamic inventory (JSON)',
  hosts: 'Hosts file', zone: 'DNS zone', ptr: 'Reverse DNS zone (PTR)', dnsmasq: 'dnsmasq', isc: 'ISC dhcpd', kea: 'Kea',
};

/** @param {import('../main.js').App} app */
export function open({ list }) {
  const listed = list.lines.rows.filter((r) => r.machine).length;
  const ticked = list.selection.shown().flatMap((r) => r.machine?.id ?? []);
  const count = ticked.length || listed, select = list.look.q;
  // If every row is ticked, the filter says the same in a shorter URL.
  /** @type {Record<string, string>} */
  const which = count < listed ? { machines: ticked.join() } : { select };
  const unticked = select ? `Machines matching ${select}` : 'To export only some machines, select them or filter the list first.';
  const domain = h('input', { id: 'export-domain', placeholder: 'example.com' });
  const domainField = h('div.field', { hidden: true }, h('label', { htmlFor: domain.id }, 'Domain'), domain);
  const format = h('select', { id: 'export-format' }, Object.entries(formats).map(([value, name]) => h('option', { value }, name)));
  format.onchange = () => { domainField.hidden = !['hosts', 'zone', 'ptr'].includes(format.value); };
  ask('export', {
    title: `Export ${plural(count, 'machine', 'machines')}`, button: 'Download',
    says: ticked.length ? 'The selected machines.' : unticked,
    body: [h('div.field', null, h('label', { htmlFor: format.id }, 'Format'), format), domainField],
    run: () => download({ format: format.value, ...which, domain: domainField.hidden ? '' : domain.value.trim() }),
  });
}

/** Fetches first, so that a refusal is shown and not saved. @param {Record<string, string>} query */
async function download(query) {
  const res = await fetch(`/api/v1/machines/export?${new URLSearchParams(query)}`).catch(() => null);
  if (!res) throw new Refused(0, { detail: 'Cannot reach the node. Try again when the connection status shows “live”.' });
  if ([414, 431].includes(res.status)) throw new Refused(res.status, { detail: 'Too many machines are selected. Filter the list instead.' });
  if (!res.ok) throw new Refused(res.status, await res.json().catch(() => null));
  const name = /filename="?([^";]+)/.exec(res.headers.get('Content-Disposition') ?? '')?.[1] ?? `machines.${query.format}`;
  const href = URL.createObjectURL(await res.blob());
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// @ts-check
// Trusts the new certificates of many BMCs: one table, and one click.

import { api } from '../client/api.js';
import { h, table } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** So many certificates are shown, and trusted, at a time. */
const mostCertificates = 500;

/** @param {string} label @param {string} value */
const fingerprint = (label, value) => h('span.mono', { data: { label } }, value);

/**
 * Asks the node what it would trust. The question's request holds exactly what its table shows.
 * @param {string[]} ids
 */
export async function certificatesQuestion(ids) {
  /** @type {{machines: API.Outcome[]}} */
  const plan = await api.actOnMachines({ action: 'trust_certificates', machines: ids, dry_run: true });
  const changed = plan.machines.flatMap(({ machine_id: id, name, certificate }) => (certificate ? [{ id, name, certificate }] : []));
  const shown = changed.slice(0, mostCertificates), leftOut = plan.machines.filter((o) => o.left_out);
  const certificates = plural(shown.length, 'certificate', 'certificates');
  const rows = shown.map(({ name, certificate: c }) => [h('b', null, name), h('span.mono', null, c.address), fingerprint('Trusted', c.pin), fingerprint('New', c.seen_pin)]);
  return {
    count: shown.length,
    title: shown.length ? `Trust ${plural(shown.length, 'new certificate', 'new certificates')}?` : 'No new certificates to trust',
    button: `Trust ${certificates}`,
    body: [
      shown.length > 0 && h('p', null, 'A BMC reset or firmware update can change a certificate. It could also belong to a different device, which would then receive the BMC password. Each fingerprint is the SHA-256 of a public key.'),
      leftOut.length > 0 && h('div.note', null, leftOut.map((o) => h('p', null, h('b', null, `${o.name} skipped: `), o.left_out))),
      shown.length > 0 && h('div.certificate-rows', { tabIndex: 0, role: 'group', aria: { label: 'Certificates' } }, table(['Machine', 'Address', 'Trusted', 'New'], rows)),
      changed.length > shown.length && h('p', null, `Repeat this for the remaining ${plural(changed.length - shown.length, 'machine', 'machines')}.`)],
    request: { action: 'trust_certificates', machines: shown.map((s) => s.id), certificates: Object.fromEntries(shown.map((s) => [s.id, s.certificate])) },
  };
}

// The dialogs in which an admin says where a machine's BMC is, and how to sign in to it.

import { api } from '../client/api.js';
import { settle } from '../lib/conflicts.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { facts, mono } from '../lib/sheet.js';

/** @import * as API from '../types.js' */
/** @typedef {API.MachineBMC} BMC for machine/machine.js */

export const claimWarning = 'Check this address, because a machine could report a false one. After you confirm, LPMOS logs in to it with the BMC network’s default password.';

/**
 * Fields for a user and a password. A stored password is never shown; it stays unless it is replaced or removed.
 * @param {{user?: string, has_password?: boolean}} stored @param {string} fallback what applies if a field is empty
 */
export function credentialFields(stored, fallback) {
  const user = textInput({ defaultValue: stored.user ?? '', placeholder: fallback });
  const password = textInput({ type: 'password', autocomplete: 'new-password', placeholder: stored.has_password ? 'unchanged' : fallback });
  const remove = h('input', { type: 'checkbox', onchange: () => { password.disabled = remove.checked; } });
  return {
    password,
    fields: [field('user', 'Username', user), field('password', 'Password', password, 'Stored encrypted and never shown again.'),
      stored.has_password && h('label.check', null, remove, 'Remove the stored password')],
    read: () => ({ user: user.value === user.defaultValue ? undefined : user.value.trim(), password: remove.checked ? '' : password.value || undefined }),
  };
}

/** @param {API.Machine} machine @param {API.MachineBMC} bmc */
export function editBMC({ id, name }, bmc) {
  const fallback = 'BMC network default', credential = credentialFields(bmc, fallback);
  const address = textInput({ value: bmc.address, required: true });
  const moved = h('div', { role: 'status' });
  // The node does not take a password along to another address.
  address.oninput = () => {
    const isSame = address.value.trim() === bmc.address, isKept = bmc.kept?.addresses.includes(address.value.trim());
    credential.password.placeholder = bmc.has_password && isSame ? 'unchanged' : fallback;
    if (isKept) credential.password.placeholder = 'as before at this address';
    moved.replaceChildren(bmc.has_password && !isSame && !isKept
      ? h('p.note', null, `This machine’s own password is only used at ${bmc.address}. Enter it again, or the BMC network’s default applies.`) : '');
  };
  ask('bmc', {
    title: `BMC settings for ${name}`, button: 'Save and test',
    body: [field('address', 'Address', address, 'IP address or hostname in a BMC network (see Network → BMC networks). Use ipmi://HOST or redfish://HOST to set the protocol, or wol for Wake-on-LAN. For webhook+https://HOST/PATH, the password is the signing secret.'), moved, credential.fields],
    async run() {
      const merged = await settle(`BMC of ${name}`, bmc, { address: address.value.trim() }, await api.bmc(id));
      return api.putBMC(id, { ...merged, ...credential.read() });
    },
  });
}

/** @param {API.Machine} machine @param {string} address */
export function confirmAddress({ id, name }, address) {
  ask('confirm_bmc', { title: `Use ${address} as the BMC address for ${name}?`, button: 'Confirm', says: claimWarning, run: () => api.putBMC(id, { address }) });
}

/** @param {API.Machine} machine @param {API.MachineBMC} bmc */
export function trustCertificate({ id, name }, { pin, seen_pin }) {
  ask('trust', {
    title: `Trust the new BMC certificate for ${name}?`, button: 'Trust certificate', danger: true,
    says: 'A BMC reset or firmware update can change the certificate. It could also belong to a different device, which would then receive the BMC password. Each fingerprint is the SHA-256 of a public key.',
    body: [facts([['Trusted', mono(pin)], ['New', mono(seen_pin)]])],
    run: () => api.putBMC(id, { pin: seen_pin }),
  });
}

/** @param {API.Machine} machine @param {API.MachineBMC} bmc */
export function trustIdentity({ id, name, ids }, { address, seen_pin, says, vouch }) {
  const key = vouch ?? seen_pin;
  ask('trust', {
    title: `Is ${address} the correct BMC for ${name}?`, button: 'Trust this BMC', danger: true,
    says: 'On some boards, the BMC and the host report different identifiers. If the address is wrong, however, LPMOS could power off the wrong machine.',
    body: [
      h('h3', null, 'Reported by the BMC'),
      facts(says ? [['Model', says.model], ['Serial', mono(says.serials?.join(', '))], ['UUID', mono(says.uuid)], ['MACs', mono(says.macs?.join(', '))]] : [['Identity', mono(key)]]),
      h('h3', null, `Recorded for ${name}`),
      facts([['Serial', mono(ids?.serial)], ['UUID', mono(ids?.uuid)], ['MACs', mono(ids?.macs?.join(', '))]])],
    run: () => api.putBMC(id, { pin: key }),
  });
}

/** @param {API.Machine} machine */
export function removeBMC({ id, name }) {
  ask('remove_bmc', {
    title: `Remove the BMC settings for ${name}?`, button: 'Remove', danger: true,
    says: 'LPMOS deletes the stored BMC address, password and certificate. You will have to power the machine on and off manually.', run: () => api.removeBMC(id),
  });
}

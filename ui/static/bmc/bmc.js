// The dialogs in which an admin says where a machine's BMC is, and how to sign in to it.

import { api } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { facts, mono } from '../lib/sheet.js';

/** @typedef {{address: string, user: string, has_password: boolean, pin?: string, seen_pin?: string, claimed?: string, says?: Identity, vouch?: string}} BMC */
/** @typedef {{uuid?: string, serials?: string[], macs?: string[], model?: string}} Identity */
/** @typedef {{id: string, name: string, actions?: string[], ids?: {serial?: string, uuid?: string, macs?: string[]}}} Machine */

export const claimWarning = 'A machine can report any address. Once you confirm it, the default password of its network is used there.';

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
    fields: [field('user', 'User', user), field('password', 'Password', password, 'It is stored encrypted and never shown again.'),
      stored.has_password && h('label.check', null, remove, 'Remove the stored password')],
    read: () => ({ user: user.value === user.defaultValue ? undefined : user.value.trim(), password: remove.checked ? '' : password.value || undefined }),
  };
}

/** @param {Machine} machine @param {BMC} bmc */
export function editBMC({ id, name }, bmc) {
  const fallback = 'the network’s default', credential = credentialFields(bmc, fallback);
  const address = textInput({ value: bmc.address, required: true });
  // The node does not take a password along to another address.
  address.oninput = () => { credential.password.placeholder = bmc.has_password && address.value.trim() === bmc.address ? 'unchanged' : fallback; };
  ask('bmc', {
    title: `BMC of ${name}`, button: 'Save and check',
    body: [field('address', 'Address', address, 'An address or host name within a BMC network (see Network, BMC networks). ipmi://HOST or redfish://HOST chooses the protocol; wol chooses Wake-on-LAN. For webhook+https://HOST/PATH, the password is the signing secret.'), credential.fields],
    run: () => api.putBMC(id, { address: address.value.trim(), ...credential.read() }),
  });
}

/** @param {Machine} machine @param {string} address */
export function confirmAddress({ id, name }, address) {
  ask('confirm_bmc', { title: `Is the BMC of ${name} at ${address}?`, button: 'Confirm', says: claimWarning, run: () => api.putBMC(id, { address }) });
}

/** @param {Machine} machine @param {BMC} bmc */
export function trustCertificate({ id, name }, { pin, seen_pin }) {
  ask('trust', {
    title: `Trust the new certificate of the BMC of ${name}?`, button: 'Trust it', danger: true,
    says: 'A reset or a firmware update changes a certificate, but so does another device at this address, which would then get the password. Each fingerprint is the SHA-256 of a public key.',
    body: [facts([['Trusted', mono(pin)], ['Shown now', mono(seen_pin)]])],
    run: () => api.putBMC(id, { pin: seen_pin }),
  });
}

/** @param {Machine} machine @param {BMC} bmc */
export function trustIdentity({ id, name, ids }, { address, seen_pin, says, vouch }) {
  const key = vouch ?? seen_pin;
  ask('trust', {
    title: `Is ${address} really the BMC of ${name}?`, button: 'It is', danger: true,
    says: 'Some boards describe themselves differently to their BMC. But if the address is wrong, another machine gets switched off.',
    body: [
      h('h3', null, 'The BMC says'),
      facts(says ? [['Model', says.model], ['Serial', mono(says.serials?.join(', '))], ['UUID', mono(says.uuid)], ['MACs', mono(says.macs?.join(', '))]] : [['Identity', mono(key)]]),
      h('h3', null, `${name} has`),
      facts([['Serial', mono(ids?.serial)], ['UUID', mono(ids?.uuid)], ['MACs', mono(ids?.macs?.join(', '))]])],
    run: () => api.putBMC(id, { pin: key }),
  });
}

/** @param {Machine} machine */
export function removeBMC({ id, name }) {
  ask('remove_bmc', {
    title: `Remove the BMC of ${name}?`, button: 'Remove', danger: true,
    says: 'Its address, password and certificate are forgotten. Somebody then has to press the power button.', run: () => api.removeBMC(id),
  });
}

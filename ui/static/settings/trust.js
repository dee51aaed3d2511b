// The certificates by which other hosts and the machines' firmware know this cluster. None is secret.

import { call, Refused } from '../client/api.js';
import { saveFile } from '../lib/download.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { howTo, howToSignIn } from './parts.js';
import { View } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  const fetch = async () => {
    const [authority, firmware] = await Promise.all([ifThere('/cluster/authority'), ifThere('/cluster/firmware-ca')]);
    return { authority, firmware };
  };
  return new View(root, app, { role: 'viewer', subjects: [], fetch, draw: ({ data }) => [authorityCard(data.authority), firmwareCard(data.firmware)] });
}

/** The answer, or the node's reason why there is none. @param {string} path */
async function ifThere(path) {
  try {
    return await call('GET', path);
  } catch (e) {
    if (e instanceof Refused && e.status === 404) return { absent: `${e.message[0].toUpperCase()}${e.message.slice(1)}.` };
    throw e;
  }
}

/** @param {string} label @param {string} name @param {BlobPart} contents */
function download(label, name, contents) {
  return h('button', { type: 'button', onclick: () => saveFile(name, contents) }, label);
}

/** @param {API.Authority & {absent?: string}} authority */
function authorityCard({ absent, fingerprint, certificate }) {
  const head = { title: 'Cluster CA', says: ['The cluster CA signs each node’s certificate, unless you configure a custom certificate. ', manual('access#trust-a-node')] };
  if (absent) return card(head, h('p.soft', null, absent));
  return card({ ...head, actions: download('Download certificate', 'lpmos-ca.pem', certificate) },
    howTo('Fingerprint', 'For scripts, set LPMOS_AUTHORITY to this value. For browsers, curl and Prometheus, use the CA certificate.', fingerprint),
    howToSignIn(),
    h('p.soft.afterword', null, 'The nodes renew their own certificates. ', h('a', { href: '#/c' }, 'The Cluster page'), ' shows when they expire.'));
}

/** @param {API.FirmwareCA & {absent?: string}} firmware */
function firmwareCard({ absent, certificate }) {
  const head = { title: 'HTTPS boot', says: ['Machines that boot over HTTPS need this certificate in their firmware. ', manual('firmware#https-boot')] };
  if (absent) return card(head, h('p.soft', null, absent));
  const der = Uint8Array.from(atob(certificate.replace(/-----.*-----|\s/g, '')), (c) => c.charCodeAt(0));
  return card({ ...head, actions: [download('Download PEM (BMC)', 'lpmos.pem', certificate), download('Download DER (UEFI setup)', 'lpmos.cer', der)] },
    howTo('EFI signature list', 'Exports the certificate in the format that EDK2 uses.', 'lpmos firmware-ca --format efi > lpmos.esl'));
}

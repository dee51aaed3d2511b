// The dialog that shows the command for one more node.

import { api } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { stamp } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {string} address with a port */
const isLoopback = (address) => /^(127\.[\d.]+|\[::1\]|localhost):\d+$/.test(address);

/** @param {App} app */
export async function addNode(app) {
  if (document.querySelector('dialog[open]')) return;
  const inside = h('div', { aria: { live: 'polite' } }, h('p.soft', null, 'Creating a join token…'));
  show({ title: 'Add a node', cancel: 'Close', body: [inside] });
  try {
    /** @type {API.JoinToken} */
    const token = await api.token();
    const validity = `The join token works for one node and is valid until ${stamp(token.expires_at, app.store.now())}.`;
    inside.replaceChildren(...(isLoopback(token.address) ? fromLoopback(token, validity) : steps(token, validity)));
    inside.querySelector('button')?.focus();
  } catch (e) {
    inside.replaceChildren(errorNote(e));
  }
}

/** @param {API.JoinToken} token @param {string} validity */
function steps({ token, address }, validity) {
  return [
    h('ol.join-steps', null,
      h('li', null, manual('install', 'Install LPMOS'), ' on the new host, but do not set it up yet.'),
      h('li', null, 'Run this command on the new host. It joins the cluster, prompts for the interface to serve, and starts the service.',
        command(`sudo lpmos setup --join ${quote(token)} ${quote(address)}`), h('p.soft', null, validity))),
    h('p.soft', null, 'For a node at another site, first set region in its /etc/lpmos/lpmos.yaml. ', manual('cluster#add-a-node'))];
}

/** @param {API.JoinToken} token @param {string} validity */
function fromLoopback({ token, address }, validity) {
  const line = `lpmos up --join ${quote(token)} ${quote(address)}`;
  const ownPlace = '--config= --data-dir "$(mktemp -d)" --listen 127.0.0.1:0 --cluster-listen 127.0.0.1:0';
  return [
    h('p.note', null, h('b', null, 'No other host can join yet. '), `This node listens for other nodes on ${address}, which is a loopback address.`),
    h('ol.join-steps', null,
      h('li', null, 'Add this line to /etc/lpmos/lpmos.yaml on this node. Replace 10.0.0.1 with an IP address of this node that the new host can reach.',
        command('cluster_listen: 10.0.0.1:4747')),
      h('li', null, 'Restart the node. If it runs as a service:', command('sudo systemctl restart lpmos')),
      h('li', null, 'Click “Add a node” again. ', manual('cluster#add-a-node'))),
    h('details', null, h('summary', null, 'Try a second node on the same host'),
      h('p', null, 'The second node uses a temporary data directory and free ports.'), command(`${line} ${ownPlace}`), h('p.soft', null, validity))];
}

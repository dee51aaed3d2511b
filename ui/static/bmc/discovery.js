// @ts-check
// The dialog that finds the BMCs of a network: scan, agree to the hosts with the password, confirm one table.

import { api, call, Refused } from '../client/api.js';
import { command } from '../lib/command.js';
import { show } from '../lib/dialogs.js';
import { markSaved } from '../lib/typed.js';
import { field, showError, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { parseLabels } from '../lib/labels.js';
import { manual } from '../lib/manual.js';
import { mono, stackingTable } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';

/** @import * as API from '../types.js' */

await styles('network/network.css');

const pollMilliseconds = 400;

/** @param {number} n @param {string} noun */
const counted = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** @param {string} text */
const words = (text) => text.split(/[\s,]+/).filter(Boolean);

/** Of a network that is too large for one scan, returns the first 256 addresses. @param {string} network */
function scannablePart(network) {
  const [address, bits] = network.split('/');
  return Number(bits) < 20 && address.includes('.') ? `${address}/24` : network;
}

/** Suggests the BMC networks, and fills an empty field if there is only one. @param {HTMLInputElement} input */
async function offerStoredNetworks(input) {
  /** @type {{network: string}[]} */
  const stored = await api.bmcNetworks().then((list) => list.networks, () => []); // a network can still be typed
  const networks = stored.map((n) => scannablePart(n.network));
  input.after(h('datalist', { id: 'stored-networks' }, networks.map((value) => h('option', { value }))));
  input.setAttribute('list', 'stored-networks');
  if (networks.length !== 1 || input.value) return;
  input.value = networks[0];
  input.select();
}

/** @param {string} network to begin with */
export function discoverBMCs(network) {
  if (!document.querySelector('dialog[open]')) new DiscoveryDialog().askNetwork(network);
}

class DiscoveryDialog {
  #steps = h('ol.discovery-steps', { aria: { label: 'Steps' } }, ['Scan', 'Log in', 'Confirm'].map((step) => h('li', null, step)));
  #content = h('div.discovery-step');
  #wrong = h('div');
  /** @type {HTMLButtonElement} */ #button = h('button.primary', { type: 'submit', data: { confirm: 'discover' } });
  /** @type {(() => Promise<void>)|undefined} what the button does */ #next;
  /** of the discovery, once there is one */ #path = '';
  #dialog = show({ title: 'Discover BMCs', body: [this.#steps, this.#content, this.#wrong], buttons: [this.#button], closed: () => this.#end() });

  constructor() {
    this.#dialog.classList.add('discovery');
    this.#dialog.addEventListener('submit', () => this.#submit());
  }

  /** @param {any[]} content @param {string} [label] of the button @param {() => Promise<void>} [next] */
  #step(content, label = '', next = undefined) {
    this.#content.replaceChildren(...content.filter(Boolean));
    this.#button.textContent = label;
    this.#button.hidden = !next;
    this.#button.disabled = false;
    this.#next = next;
  }

  /** @param {number} number of the step that begins, from 1 */
  #begin(number) {
    this.#steps.querySelector('[aria-current]')?.removeAttribute('aria-current');
    this.#steps.children[number - 1].setAttribute('aria-current', 'step');
  }

  async #submit() {
    if (!this.#next || this.#button.disabled) return;
    this.#button.disabled = true;
    showError(this.#content, this.#wrong);
    try {
      await this.#next();
    } catch (e) {
      showError(this.#content, this.#wrong, e);
      this.#button.disabled = false;
    }
  }

  /** Stops the scan or the logins. The node forgets a discovery by itself, too. */
  #end() {
    if (this.#path) call('DELETE', this.#path).catch(() => {});
    this.#path = '';
  }

  /** The last step, which leaves nothing to cancel. @param {any[]} content */
  #finish(content) {
    this.#step(content);
    markSaved(this.#dialog);
    const close = /** @type {HTMLButtonElement} */ (this.#dialog.querySelector('footer button'));
    close.textContent = 'Close';
    close.focus();
  }

  /** @param {string} value */
  askNetwork(value) {
    this.#begin(1);
    const network = textInput({ value, required: true, placeholder: '10.0.9.0/24' });
    const [redfish, ipmi] = ['443', '623'].map((placeholder) => textInput({ placeholder, pattern: '[0-9, ]*' }));
    const region = textInput({});
    const portsHint = 'One or more ports. Enter 0 to skip this protocol.';
    this.#step([
      h('p', null, 'The scan probes each IP address for Redfish and IPMI. No credentials are sent. ', manual('power#discover-a-racks-bmcs')),
      field('network', 'Network', network, 'Up to 4096 addresses (a /20).'),
      h('details', null, h('summary', null, 'Custom ports'),
        h('div.pair', null, field('redfish_ports', 'Redfish ports', redfish, portsHint), field('ipmi_ports', 'IPMI ports', ipmi, portsHint))),
      h('details', null, h('summary', null, 'Remote site'),
        field('region', 'Region', region, 'Required only if the network exists at several sites.')),
      h('p.soft', null, 'If each BMC has its own password, or to replace factory passwords or enable IPMI, use the CLI instead:'),
      command('lpmos bmc discover NETWORK --passwords FILE --new-password-file FILE --enable-ipmi'),
    ], 'Scan', async () => {
      const request = { network: network.value.trim(), region: region.value.trim(),
        redfish_ports: words(redfish.value).map(Number), ipmi_ports: words(ipmi.value).map(Number) };
      const started = await call('POST', '/bmc-discoveries', request);
      this.#path = `/bmc-discoveries/${started.id}`;
      const scanned = await this.#follow(started);
      if (scanned) this.#askAgreement(scanned);
    });
    network.focus();
    offerStoredNetworks(network);
  }

  /**
   * Shows the progress until the step has ended, or the dialog is closed.
   * @param {API.BMCDiscovery} d @returns {Promise<API.BMCDiscovery|undefined>}
   */
  async #follow(d) {
    const says = h('p');
    const bar = h('progress', { max: d.total, aria: { label: 'Progress' } });
    this.#step([says, bar]);
    while (this.#dialog.open) {
      if (d.state !== 'scanning' && d.state !== 'reading') return d;
      bar.value = d.done;
      says.textContent = d.state === 'scanning'
        ? `Scanning ${d.network}: ${d.done} of ${counted(d.total, 'probe')}, ${d.rate} per second. ${counted(d.hosts.length, 'host')} found so far.`
        : `Logging in: ${d.done} of ${counted(d.total, 'host')}.`;
      await new Promise((resolve) => { setTimeout(resolve, pollMilliseconds); });
      if (!this.#dialog.open) break;
      try {
        d = await call('GET', this.#path);
        showError(this.#content, this.#wrong);
      } catch (e) {
        const mayRecover = e instanceof Refused && (e.status === 0 || e.status === 429 || e.status >= 500);
        if (!mayRecover) {
          this.#offerNewScan([], d.network);
          throw e;
        }
        showError(this.#content, this.#wrong, e); // the node goes on with the step meanwhile
      }
    }
    this.#end();
    return undefined;
  }

  /** @param {any[]} content @param {string} network */
  #offerNewScan(content, network) {
    this.#end();
    this.#step(content, 'Start again', async () => this.askNetwork(network));
    this.#button.focus();
  }

  /** @param {API.BMCDiscovery} d @param {{hosts: string[], user: string, labels: string}} [last] what was entered before */
  #askAgreement(d, last) {
    if (d.problem) {
      this.#offerNewScan([h('p', null, `The scan of ${d.network} is incomplete: ${d.problem}.`)], d.network);
      return;
    }
    if (d.hosts.length === 0) {
      this.#offerNewScan([h('p', null, `No BMCs responded in ${d.network}. Check that this node can reach that network.`)], d.network);
      return;
    }
    this.#begin(2);
    /** @type {HTMLInputElement[]} */
    const ticks = d.hosts.map((host) => h('input', {
      type: 'checkbox', value: host.address, checked: last ? last.hosts.includes(host.address) : !host.machine && !host.problem,
      disabled: Boolean(host.problem), onchange: () => count(),
    }));
    const chosen = () => ticks.filter((tick) => tick.checked).map((tick) => tick.value);
    const count = () => {
      this.#button.textContent = `Send the password to ${counted(chosen().length, 'host')}`;
      this.#button.disabled = chosen().length === 0;
    };
    const user = textInput({ value: last?.user ?? d.user, required: true });
    const password = h('input', { type: 'password', autocomplete: 'new-password', required: !d.user });
    const labels = textInput({ value: last?.labels ?? '', placeholder: 'rack=r7' });
    this.#step([
      h('p', null, `${counted(d.hosts.length, 'host')} responded in ${d.network}${d.node ? `, scanned from node ${d.node} in region ${d.region}` : ''}. The password is sent once to each selected host. Deselect any hosts that you do not recognize.`),
      stackingTable(['Host', 'Response', 'Certificate', 'Note'], d.hosts.map((host, i) => [
        h('label.check', null, ticks[i], mono(host.address)), host.says, mono(host.pin?.slice(0, 16) ?? ''),
        host.problem ?? (host.machine && `already assigned to ${host.machine}`)])),
      h('div.pair', null, field('user', 'Username', user),
        field('password', 'Password', password, d.user ? 'Leave empty to use this network’s stored password.' : ''),
        field('labels', 'Labels for new machines', labels, 'Optional. For example: rack=r7 row=2')),
    ], '', async () => {
      const login = { hosts: chosen(), user: user.value.trim(), password: password.value, labels: labels.value.trim() ? parseLabels(labels.value) : {} };
      const read = await this.#follow(await call('POST', `${this.#path}/login`, login));
      if (read) this.#askConfirmation(read, () => this.#askAgreement(d, { hosts: login.hosts, user: login.user, labels: labels.value }));
    });
    count();
    (user.value ? password : user).focus({ preventScroll: true });
  }

  /** @param {API.BMCDiscovery} d @param {() => void} logInAgain */
  #askConfirmation(d, logInAgain) {
    this.#begin(3);
    const added = d.bmcs.filter((row) => row.action === 'new').length;
    const leftOut = d.bmcs.filter((row) => row.action === 'left_out').length;
    const summary = counted(d.changes, 'BMC') + (added > 0 ? ` and ${counted(added, 'new machine')}` : '');
    const labels = Object.entries(d.labels ?? {}).map((pair) => pair.join('=')).join(', ');
    const lead = h('p', { tabIndex: -1, autofocus: true }, d.changes > 0 ? 'Review the results. Nothing is saved until you confirm.' : 'No changes to save.',
      d.adds_network && ` ${d.network} will be added as a BMC network with these credentials.`, added > 0 && labels && ` New machines get the labels ${labels}.`);
    const content = [lead, leftOut > 0 && h('p.note.bad', null, `Skipped ${counted(leftOut, 'BMC')}. See the Note column for details.`),
      stackingTable(['BMC', 'Model', 'Serial', 'MACs', 'Power', 'Machine', 'Note'], d.bmcs.map(cellsOf))];
    if (d.changes === 0 && leftOut > 0) {
      this.#step(content, 'Try other credentials', async () => logInAgain());
      lead.focus();
      return;
    }
    if (d.changes === 0) {
      this.#finish(content);
      return;
    }
    this.#step(content, `Save ${summary}`, async () => {
      await call('POST', `${this.#path}/confirm`, { changes: d.changes });
      const list = h('a', { href: '#/?q=state%3Dexpected', onclick: () => this.#dialog.close() }, 'View declared machines');
      this.#finish([h('p.note.good', { role: 'status' }, `Saved ${summary}.`), added > 0 && h('p', null, list, '. To power them on and check their hardware, select them and choose Actions → Check…')]);
    });
    lead.focus(); // not the button: a second Enter must not confirm what nobody has read
  }
}

/** @param {API.DiscoveredBMC} row */
function cellsOf(row) {
  const [mac, ...more] = row.macs ?? [];
  /** @type {Record<string, any>} */
  const machine = {
    new: [h('span.badge.good', null, 'new'), ` ${row.machine}`], set: row.machine,
    unchanged: [h('span.badge', null, 'unchanged'), ` ${row.machine}`], left_out: h('span.badge.bad', null, 'skipped'),
  };
  return [mono(row.address), row.model, mono(row.serial ?? ''), mono(more.length > 0 ? `${mac} +${more.length}` : mac), row.power, machine[row.action], row.note];
}

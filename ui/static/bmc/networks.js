// The networks in which BMCs may be contacted: a tab of the Network page, for admins.

import { api } from '../client/api.js';
import { saving } from '../lib/conflicts.js';
import { credentialFields } from './bmc.js';
import { discoverBMCs } from './discovery.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { menu } from '../lib/menu.js';
import { card, empty } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { reloadOn } from '../client/reload.js';
import { mono, stackingTable } from '../lib/sheet.js';
import { text } from '../lib/text.js';

/** @import * as API from '../types.js' */

export class BMCNetworks {
  el = h('div.bmc-networks');
  /** @type {API.BMCNetwork[]|null} */ #networks = null;
  #problem = '';

  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    // They have no frame of their own, but every change is in the audit.
    this.stop = reloadOn(app.store, (f) => f.type === 'audit', () => this.#load()).stop;
  }

  async #load() {
    if (this.app.socket.who?.role !== 'admin') return;
    try {
      this.#networks = (await api.bmcNetworks()).networks;
      this.#problem = '';
    } catch (e) {
      this.#problem = e instanceof Error ? e.message : String(e);
    }
    this.app.dirty();
  }

  paint() {
    const why = this.app.why('admin'), { who } = this.app.socket;
    const mayNot = Boolean(who) && who?.role !== 'admin';
    redraw(this.el, [this.#networks, this.#problem, why, mayNot], () => card({
      title: 'BMC networks', says: ['LPMOS only contacts BMCs in these networks. ', manual('power#discover-a-racks-bmcs')],
      actions: [button('button', 'Add a BMC network…', why, () => edit()), button('button.primary', 'Discover BMCs…', why, () => discoverBMCs(''))],
    }, this.#problem && h('p.note.bad', null, this.#problem), mayNot ? h('p.soft', null, text.mayNot('admin')) : this.#table(why)));
  }

  /** @param {string} why nothing can be changed */
  #table(why) {
    if (!this.#networks) return null;
    if (this.#networks.length === 0) return empty('No BMC networks yet', 'LPMOS uses BMCs for power control and serial consoles. Run a discovery to find the BMCs in a network and add the network here.');
    return stackingTable(['Network', 'Default username', 'Default password', ''], this.#networks.map((n) => [
      mono(n.network), n.user || 'none', n.has_password ? 'set' : 'none',
      h('div.actions', { role: 'group', aria: { label: n.network } }, button('button.small', 'Discover…', why, () => discoverBMCs(n.network)),
        menu('More', () => [
          { label: 'Edit…', hint: 'Change the default credentials', why, run: () => edit(n) },
          { label: 'Remove…', hint: 'Stop contacting BMCs in this network', risky: true, why, run: () => remove(n) },
        ], { small: true, name: `More actions for ${n.network}` }))]));
  }
}

/** @param {string} tag @param {string} label @param {string} why it is disabled @param {() => void} onclick */
const button = (tag, label, why, onclick) => h(tag, { type: 'button', disabled: Boolean(why), title: why, onclick }, label);

/** @param {API.BMCNetwork} [stored] absent to add one */
function edit(stored) {
  const network = textInput({ value: stored?.network, required: true, placeholder: '10.0.9.0/24' });
  const credential = credentialFields(stored ?? {}, 'none');
  const read = async (/** @type {string} */ name) => (await api.bmcNetworks()).networks.find((/** @type {API.BMCNetwork} */ n) => n.network === name);
  const save = saving({ noun: 'BMC network', opened: stored, read, secrets: ['password'] });
  ask('bmc_network', {
    title: stored ? `BMC network ${stored.network}` : 'Add a BMC network', button: 'Save',
    says: 'These credentials are the default for BMCs in this network.',
    body: [!stored && field('network', 'Network', network), credential.fields],
    run() {
      const name = network.value.trim(), { user = stored?.user, password } = credential.read();
      return save(name, { user, password }, (version, fields) => api.putBMCNetwork(version, { network: name, ...fields }));
    },
  });
}

/** @param {API.BMCNetwork} stored */
function remove({ network }) {
  ask('remove_bmc_network', {
    title: `Remove ${network}?`, button: 'Remove', danger: true,
    says: 'The default password is deleted. LPMOS stops contacting these BMCs unless another BMC network includes them.', run: () => api.removeBMCNetwork(network),
  });
}

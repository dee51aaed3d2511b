// The power of one machine: the question before it is switched, and the tab with its state and its BMC.

import { api } from '../client/api.js';
import { accountNote, createAccount } from '../bmc/account.js';
import { askWithEffects } from '../power/effects.js';
import { h, keep } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { accountAdvice } from './advice.js';
import { advise } from './notes.js';
import { powerQuestion } from '../power/questions.js';
import { facts, mono } from '../lib/sheet.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../list/row.js').Row} Row */

/** @type {Record<string, string>} */
const drivers = {
  redfish: 'BMC (Redfish)', ipmi: 'BMC (IPMI)', bmc: 'BMC (no response yet)',
  webhook: 'Webhook', wol: 'Wake-on-LAN (power on only)', button: 'Manual (no BMC configured)',
};

/** @param {API.Power} power */
function identityText({ identity, unverified }) {
  return unverified ? `not verified: cannot confirm that the server it controls (${identity}) is this machine` : identity;
}

/** @type {Record<string, API.Effect['power']>} */
const effectOf = { on: 'power_on', off: 'power_off', cycle: 'restart' };

/** @param {'on'|'off'|'cycle'} action @param {Row} row */
export function askToSwitch(action, row) {
  const { machine } = /** @type {API.MachineRow} */ (row), { id } = machine;
  const question = powerQuestion(action, row.name, [row]);
  askWithEffects(`power_${action}`, {
    ...question,
    async preview() {
      const install = action === 'off' ? undefined : machine.approved_install;
      const unverified = action !== 'on' && machine.power?.unverified ? `the BMC is ${identityText(machine.power)}` : undefined;
      const pending = action !== 'off' && machine.bmc_job?.boot_warning;
      return { machines: [{ machine_id: id, name: row.name, result: 'changed', warnings: pending ? [pending] : [], effect: { power: effectOf[action], install, unverified, protected: machine.protected } }], shutdowns: action === 'on' ? 0 : 1 };
    },
    run: ({ shown, shutdowns, cancel_install }) => api.power(id, { action, ...question.request(), erases: shown[id].install?.plan_hash ?? '', shutdowns, cancel_install }),
  });
}

export class PowerCards {
  #state = h('div', { role: 'status' });
  #account = h('div', { role: 'status' });
  #settings = h('div');
  #buttons = h('div.actions');
  el = h('div.two.power', null,
    card({ title: 'Power', says: ['Use the Power menu above to power on, power off or reboot. ', manual('power')] }, this.#state),
    card({ title: 'BMC', says: 'With a BMC or Wake-on-LAN, LPMOS powers on the machine automatically for installs.' }, this.#settings, this.#account, this.#buttons));

  /** @param {API.MachinePage} page */
  constructor(page) { this.page = page; }

  /** @param {Row} row */
  paint(row) {
    if (!row.machine) return;
    /** @type {API.Power} */ const power = row.machine.power ?? { driver: 'button', state: 'unknown' };
    const { app, bmc, actions } = this.page, why = app.why('admin'), { account } = power;
    keep(this.#state, [power.state, power.doing, power.driver, power.light, power.identity, power.unverified, power.critical], () => facts([
      ['State', power.state !== 'unknown' ? h('b', null, power.state) : 'unknown'], ['In progress', power.doing],
      ['Power control', drivers[power.driver] ?? power.driver], ['Identify LED', power.light && 'on'],
      ['BMC identity', power.unverified ? h('span.warn', null, identityText(power)) : power.identity], ['Health', power.critical && h('b.warn', null, 'Critical (reported by the BMC)')],
    ]));
    keep(this.#account, [account, row.actions, bmc, why], () => accountNote(account && { ...account, hint: /** @type {any} */ (advise(this.page, accountAdvice(account))) }));
    keep(this.#settings, [bmc, why], () => (bmc ? describe(bmc) : h('p.soft', null, 'Only admins can view and edit the BMC address and credentials.')));
    keep(this.#buttons, [bmc, power.kind, row.actions, why], () => bmc && ['trust', 'confirm_bmc', createAccount, 'bmc', 'remove_bmc'].map((name) => actions.button(name)));
  }
}

/** @param {API.MachineBMC} bmc */
function describe({ address, claimed, user, has_password: hasPassword, pin, kept }) {
  if (!address) return h('p', null, claimed ? ['The machine reported a BMC at ', mono(claimed), '.'] : 'No BMC configured.');
  const signsIn = address !== 'wol';
  return facts([
    ['Address', mono(address)], ['User', signsIn && !/^webhook\+/i.test(address) && (user || 'network default')],
    ['Password', signsIn && (hasPassword ? 'set for this machine' : 'network default')], ['Trusted certificate', mono(pin)],
    ['Earlier addresses', kept && [mono(kept.addresses.join(', ')), h('p.soft', null, 'Set one again to restore its credentials and certificate.')]],
  ]);
}

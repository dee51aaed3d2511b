// The bar of actions for the machines that are ticked. It says how many of them the filter leaves out.

import { $, setText } from './columns.js';
import { h } from '../lib/html.js';
import { menu, rule } from '../lib/menu.js';
import { styles } from '../lib/styles.js';

await styles('list/parts.css');

/** @typedef {import('../main.js').App} App */

/** @type {(import('../lib/menu.js').Item & {role?: string})[]} */
const actions = [
  { act: 'retry', label: 'Retry…', hint: 'Try again what has failed' },
  { act: 'scan', label: 'Scan again…', hint: 'Have the disks reported anew' },
  { act: 'cancel', label: 'Cancel tasks…', hint: 'Stop the installs and erases that are open' },
  { act: 'check', label: 'Check…', hint: 'Health, cables and differences in one table' },
  { act: 'rescue', label: 'Rescue…', hint: 'Boot a rescue system with SSH', role: 'holder' },
  { act: 'boot', label: 'Boot once…', hint: 'Start another boot profile' },
  rule,
  { act: 'power_on', label: 'Power on…' },
  { act: 'power_off', label: 'Power off…' },
  { act: 'power_cycle', label: 'Restart…' },
  { act: 'confirm_bmc', label: 'Confirm BMCs…', hint: 'Use the addresses that the machines have reported', role: 'admin' },
  { act: 'trust_certificates', label: 'Trust certificates…', hint: 'Accept those of BMCs that have changed', role: 'admin' },
  { act: 'create_bmc_account', label: 'Create BMC accounts…', hint: 'Let the agent give LPMOS a login', role: 'admin' },
  rule,
  { act: 'label', label: 'Label…', hint: 'Set or remove labels, such as rack=r7' },
  { act: 'add_to_pool', label: 'Add to pool…', hint: 'Let users allocate these machines', role: 'admin' },
  { act: 'out_of_service', label: 'Take out of service…', hint: 'Refuse installs, and say why' },
  { act: 'in_service', label: 'Put back in service…', hint: 'Allow installs again' },
  { act: 'protect', label: 'Protect…', hint: 'Refuse installs and erases until an admin allows them' },
  { act: 'unprotect', label: 'Unprotect…', hint: 'Allow installs and erases again', role: 'admin' },
  rule,
  { act: 'erase', label: 'Erase disks…', hint: 'Empty the disks and install nothing', risky: true },
  { act: 'forget', label: 'Forget…', hint: 'Delete the records; disks are not touched', risky: true },
];

/** Opens the dialog of an action. @param {App} app @param {string} action @param {string[]} machines their ids */
export function run(app, action, machines) {
  if (action === 'install' || action === 'erase') app.dialog('batch/review', (m) => m.open(app, { machines, erase: action === 'erase' }));
  else if (action === 'check') app.dialog('machine/check', (m) => m.open(app, machines));
  else if (action === 'rescue') app.dialog('power/rescue', (m) => m.rescue(app, machines));
  else if (action === 'add_to_pool') app.dialog('pools/add', (m) => m.addToPool(app, machines));
  else if (action === 'out_of_service') app.dialog('list/service', (m) => m.takeOut(app, machines));
  else if (action === 'in_service') app.dialog('list/service', (m) => m.putBack(app, machines));
  else app.dialog('batch/actions', (m) => m.run(app, action, machines));
}

export class SelectionBar {
  #painted = '';

  /** @param {App} app */
  constructor(app) {
    const { list } = app;
    this.app = app;
    this.count = h('b');
    this.remark = h('span.warn');
    this.all = h('button.quiet', { type: 'button', data: { do: 'all' }, onclick: () => this.#vanishing(() => list.selection.set(list.lines.rows, true)) });
    this.install = h('button.primary', { type: 'button', data: { do: 'install' }, onclick: () => list.selection.run('install') }, 'Install…');
    this.more = menu('Actions', () => this.#items());
    $('selection').append(h('p', { role: 'status' }, this.count, this.remark), this.all, this.install, this.more,
      h('button.quiet', { type: 'button', data: { do: 'clear' }, onclick: () => this.#vanishing(() => list.selection.clear()) }, 'Clear'));
  }

  /** For buttons that vanish when they are pressed, which would drop the focus. @param {() => void} change */
  #vanishing(change) {
    change();
    this.app.list.view?.focusCursor();
  }

  /** The actions that apply to at least one machine. */
  #items() {
    const { list: { selection }, why } = this.app;
    const allowed = new Set(['erase', 'check', 'label']);
    for (const row of selection.shown()) {
      for (const action of row.actions) allowed.add(action);
      allowed.add(row.machine.out_of_service ? 'in_service' : 'out_of_service');
      if (!row.machine.pool) allowed.add('add_to_pool');
    }
    if (allowed.has('boot')) allowed.add('rescue');
    return actions.map((item) => {
      const { act, role } = item;
      if (!act) return item;
      return allowed.has(act) && { ...item, why: why(/^(power_|retry|scan|cancel|erase)/.test(act) ? 'holder' : role), run: () => selection.run(act) };
    });
  }

  paint() {
    const { list, store, why } = this.app, { selection } = list;
    const state = selection.version + why('holder');
    if (state === this.#painted) return;
    this.#painted = state;
    $('selection').hidden = !selection.size;
    $('new-task').classList.toggle('primary', !selection.size); // the main action is now the selection's
    if (!selection.size) return;
    const shown = selection.shown().length, hidden = selection.size - shown;
    const matching = list.lines.rows.filter((r) => r.machine).length;
    setText(this.count, `${shown.toLocaleString('en')} selected`);
    setText(this.remark, `${hidden ? ` · ${hidden.toLocaleString('en')} more hidden by the filter and left out.` : ''} ${why('holder')}`);
    setText(this.all, `Select all ${matching.toLocaleString('en')}${list.look.q ? ' that match' : ''}`);
    this.all.hidden = shown === matching || store.coming > 0;
    this.install.hidden = this.more.hidden = shown === 0;
    this.install.disabled = Boolean(why('holder'));
  }
}

// The bar of actions for the machines that are ticked. It says how many of them the filter leaves out.

import { $, setText } from './columns.js';
import { mayHaveRedfish } from './row.js';
import { h } from '../lib/html.js';
import { menu, rule } from '../lib/menu.js';
import { styles } from '../lib/styles.js';

await styles('list/parts.css');

/** @typedef {import('../main.js').App} App */

/** @type {(import('../lib/menu.js').Item & {role?: string})[]} */
const actions = [
  { act: 'retry', label: 'Retry…', hint: 'Run failed tasks again' },
  { act: 'scan', label: 'Rescan…', hint: 'Refresh the disk inventory' },
  { act: 'accept_user_data', label: 'Accept failed user data…', hint: 'Keep the machines as they are', role: 'holder' },
  { act: 'cancel', label: 'Cancel tasks…', hint: 'Stop unfinished installs and erases' },
  { act: 'check', label: 'Check…', hint: 'Compare hardware, health and cabling' },
  { act: 'raid', label: 'Show RAID…', hint: 'Controllers, volumes and failed drives', role: 'viewer' },
  { act: 'firmware', label: 'Compare firmware…', hint: 'Versions that differ within a model', role: 'admin' },
  { act: 'bios', label: 'Change BIOS settings…', hint: 'The same change on each machine', role: 'admin' },
  { act: 'rescue', label: 'Rescue…', hint: 'Boot a rescue system with SSH', role: 'holder' },
  { act: 'boot', label: 'Boot once…', hint: 'Use a boot profile for the next boot' },
  rule,
  { act: 'power_on', label: 'Power on…' },
  { act: 'power_off', label: 'Power off…' },
  { act: 'power_cycle', label: 'Reboot…' },
  { act: 'confirm_bmc', label: 'Confirm BMCs…', hint: 'Use the BMC addresses reported by the machines', role: 'admin' },
  { act: 'trust_certificates', label: 'Trust certificates…', hint: 'Accept changed BMC certificates', role: 'admin' },
  { act: 'create_bmc_account', label: 'Create BMC accounts…', hint: 'Use the agent to create a BMC account for LPMOS', role: 'admin' },
  rule,
  { act: 'label', label: 'Edit labels and addresses…', hint: 'Set labels, or assign IP addresses from a pattern' },
  { act: 'add_to_pool', label: 'Add to pool…', hint: 'Let users allocate these machines', role: 'admin' },
  { act: 'out_of_service', label: 'Take out of service…', hint: 'Block installs and record a reason' },
  { act: 'in_service', label: 'Return to service…', hint: 'Allow installs again' },
  { act: 'protect', label: 'Protect…', hint: 'Block installs and erases until an admin allows them' },
  { act: 'unprotect', label: 'Unprotect…', hint: 'Allow installs and erases again', role: 'admin' },
  rule,
  { act: 'create_volume', label: 'Create volume…', hint: 'Build a hardware RAID volume on each machine', role: 'admin', risky: true },
  { act: 'erase', label: 'Erase disks…', hint: 'Wipe the disks without installing an OS', risky: true },
  { act: 'forget', label: 'Forget…', hint: 'Delete the machine records without erasing disks', risky: true },
];

/** Opens the dialog of an action. @param {App} app @param {string} action @param {string[]} machines their ids */
export function run(app, action, machines) {
  if (action === 'install' || action === 'erase') app.dialog('batch/review', (m) => m.open(app, { machines, erase: action === 'erase' }));
  else if (action === 'create_volume') app.dialog('batch/review', (m) => m.open(app, { machines, raid: { action: 'create' } }));
  else if (action === 'raid') app.dialog('bmc/raid', (m) => m.showSelected(app, machines));
  else if (action === 'firmware') app.dialog('bmc/firmware', (m) => m.compare(machines));
  else if (action === 'bios') app.dialog('bmc/bios', (m) => m.changeSelected(app, machines));
  else if (action === 'check') app.dialog('machine/check', (m) => m.open(app, machines));
  else if (action === 'accept_user_data') app.dialog('machine/accept_user_data', (m) => m.acceptSelected(machines));
  else if (action === 'forget') app.dialog('machine/forget', (m) => m.forgetSelected(app, machines));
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
      allowed.add(row.machine?.out_of_service ? 'in_service' : 'out_of_service');
      if (row.hasFailedUserData) allowed.add('accept_user_data');
      if (!row.machine?.pool) allowed.add('add_to_pool');
      if (mayHaveRedfish(row.machine)) allowed.add('raid');
    }
    if (allowed.has('raid') && this.app.socket.who?.role === 'admin') allowed.add('create_volume').add('firmware').add('bios');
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
    if (!selection.size) return;
    const shown = selection.shown().length, hidden = selection.size - shown;
    const matching = list.lines.rows.filter((r) => r.machine).length;
    setText(this.count, `${shown.toLocaleString('en')} selected`);
    setText(this.remark, `${hidden ? ` · ${hidden.toLocaleString('en')} more hidden by the filter and excluded.` : ''} ${why('holder')}`);
    setText(this.all, `Select all ${matching.toLocaleString('en')}${list.look.q ? ' matches' : ''}`);
    this.all.hidden = shown === matching || store.coming > 0;
    setText(this.install, selection.shown().every((row) => row.machine?.installed) ? 'Reinstall…' : 'Install…');
    this.install.hidden = this.more.hidden = shown === 0;
    this.install.disabled = Boolean(why('holder'));
  }
}

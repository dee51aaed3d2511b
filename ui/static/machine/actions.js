// What can be done to a machine from its page: one main button, the Power menu and a menu for the rest.
// The node says which actions are possible.

import { api } from '../client/api.js';
import { confirmAddress, editBMC, removeBMC, trustCertificate, trustIdentity } from '../bmc/bmc.js';
import { askForAccount, createAccount } from '../bmc/account.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h, keep } from '../lib/html.js';
import { menu, rule } from '../lib/menu.js';
import { askToSwitch } from './power.js';

/** @typedef {import('../lib/menu.js').Item} Item */

/** The label and the hint of each action that the node offers by name. @type {Record<string, [string, string]>} */
const words = {
  install: ['Install…', 'Choose an image, and see which disk it erases'],
  approve: ['Review…', 'See what is erased, and approve it'],
  retry: ['Retry…', 'Run the same task again'],
  scan: ['Scan again…', 'Have the agent report the disks anew'],
  release: ['Release…', 'Let it netboot again'],
  resolve: ['Resolve…', 'Say whether this is one machine or two'],
  settle: ['Resolve…', 'Say whether this is one machine or two'],
  boot: ['Boot once…', 'Start a boot profile'],
  cancel_boot: ['Cancel one-time boot…', 'It then boots as it did before'],
  end_every_boot: ['Stop booting every time…', 'It then boots its own disk'],
  protect: ['Protect…', 'Refuse every install and erase'],
  unprotect: ['Unprotect…', 'Allow installs and erases again'],
  reject: ['Reject…', 'Say no to the plan, which the audit log records'],
  cancel: ['Cancel task…', 'Stop the task, and keep it for a retry'],
  delete: ['Delete task…', 'Remove the task and its log for good'],
  forget: ['Forget machine…', 'Remove its record, and leave its disks alone'],
  erase: ['Erase disks…', 'Empty its disks, and get a certificate'],
};
/** What only its holder or an admin does with a machine of a pool. */
const uses = /^(install|erase|approve|reject|cancel|retry|scan|boot|cancel_boot|power_.*|identify|console|extend|return)$/;
const risky = ['erase', 'delete', 'forget'];

/** @type {Record<string, ['on'|'off'|'cycle', string, string]>} */
const switches = {
  power_on: ['on', 'Power on…', 'Start it from its disk or from the network'],
  power_off: ['off', 'Power off…', 'Shut its system down'],
  power_cycle: ['cycle', 'Restart…', 'Shut it down, and start it again'],
};

// A "-" is a line between groups.
const powerMenu = ['power_on', 'power_off', 'power_cycle', '-', 'boot', 'cancel_boot', 'end_every_boot', '-', 'identify', 'power_status', 'set_up_power'];
const moreMenu = ['release', 'resolve', 'settle', 'approve', 'retry', 'scan', 'install', 'rescue', '-', 'reject', 'cancel', 'delete', '-',
  'edit', 'medium', 'ssh', 'recording', 'service', 'protect', 'unprotect', '-', 'add_to_pool', 'extend', 'reassign', 'return', 'erase', 'forget'];

export class Actions {
  #main = h('span.main-action');
  #power = menu('Power', () => this.#items(powerMenu));
  #more = menu('More', () => this.#items(moreMenu.filter((name) => name !== this.#mainName)), { name: 'More actions' });
  buttons = [this.#main, this.#power, this.#more];

  /** @param {import('./machine.js').Page} page */
  constructor(page) {
    this.page = page;
    this.app = page.app;
  }

  /** Installing over a system is at hand, but is never the obvious next step. @returns {string} */
  get #mainName() {
    const { row } = this.page;
    return row?.button || (row?.actions.includes('install') ? 'install' : '');
  }

  paint() {
    const { row } = this.page, name = this.#mainName;
    this.#more.hidden = !row;
    this.#power.hidden = !row?.machine;
    const item = this.item(name);
    keep(this.#main, [name, row?.button, Boolean(item), item?.why], () => this.button(name, { primary: name === row?.button }));
  }

  /**
   * A button for an action, or null if that is not possible.
   * @param {string} name @param {{primary?: boolean, small?: boolean}} [look] @returns {HTMLElement|null}
   */
  button(name, { primary = false, small = false } = {}) {
    const item = this.item(name);
    if (!item) return null;
    const look = `${primary ? '.primary' : ''}${small ? '.small' : ''}`;
    if (item.href && !item.why) return h(`a.button${look}`, { href: item.href, data: { act: name } }, item.label);
    // The button outlives the machine's state as it is now.
    const onclick = () => this.item(name)?.run?.();
    return h(`button${look}`, { type: 'button', disabled: Boolean(item.why), title: item.why, data: { act: name }, onclick }, item.label);
  }

  /** @param {string[]} names */
  #items(names) { return names.map((name) => (name === '-' ? rule : this.item(name))); }

  /** @param {string} name @returns {Item|null} */
  item(name) {
    const { row } = this.page;
    const item = row && (this.#offered(name) || (row.machine && (this.#ofRecord(name) || this.#ofPower(name) || this.#ofBMC(name))));
    if (!item) return null;
    return { ...item, act: name, why: this.#whyNot(name) || item.why };
  }

  /** Why the user cannot do that now, or "". @param {string} name @returns {string} */
  #whyNot(name) {
    if (name === 'rescue') return this.#whyNot('boot');
    const { app } = this, { row, full } = this.page;
    const refusal = app.emergency ? full?.emergency?.[name === 'cancel_boot' ? 'power_status' : name] : undefined;
    if (refusal !== undefined) return refusal && `Unavailable: ${refusal}.`;
    return uses.test(name) ? app.whyNotUse(row.machine) : app.why();
  }

  /** @param {string} name @returns {Item|false} */
  #offered(name) {
    const { row, task } = this.page;
    // The same rules allow an install and an erase.
    const offered = row.actions.includes(name === 'erase' ? 'install' : name);
    const isRescue = name === 'boot' && this.app.emergency && Boolean(row.machine); // also with an open task, which cannot be cancelled now
    if (!words[name] || !(offered || isRescue)) return false;
    const [label, hint] = words[name];
    const why = name === 'approve' ? task?.second?.refusal : '';
    return { label, hint: isRescue ? 'Start the rescue system' : hint, why, risky: risky.includes(name), run: () => this.app.act(name, row) };
  }

  /** @param {string} name @returns {Item|false} */
  #ofRecord(name) {
    const { app } = this, { row, full } = this.page, { machine } = row;
    switch (name) {
      case 'edit':
        return { label: 'Edit…', hint: 'Name, labels, note and addresses', run: () => app.dialog('machine/record', (/** @type {any} */ m) => m.open(app, machine)) };
      case 'medium':
        return { label: 'Make a boot medium…', hint: 'An ISO that starts the agent without PXE', run: () => app.dialog('machine/medium', (/** @type {any} */ m) => m.open(machine)) };
      case 'ssh':
        return {
          label: 'Install over SSH…', hint: 'Replace a running Linux, without PXE',
          run: () => app.dialog('machine/over_ssh', (/** @type {any} */ m) => m.open(app, machine)),
        };
      case 'recording':
        return Boolean(full?.inventory) && { label: 'Record hardware…', hint: 'Download what it answers, for a bug report', run: () => app.dialog('machine/recording', (/** @type {any} */ m) => m.open(machine)) };
      case 'add_to_pool':
        return !machine.pool && {
          label: 'Add to pool…', hint: 'Let users allocate this machine', why: app.why('admin'),
          run: () => app.dialog('pools/add', (/** @type {any} */ m) => m.addToPool(app, [machine.id])),
        };
      case 'extend':
        return machine.pool?.state === 'held' && { label: 'Extend…', hint: 'Keep it for longer', run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.extend({ ...machine, ...machine.pool }, app.store)) };
      case 'reassign':
        return Boolean(machine.pool) && !machine.pool.only_listed && {
          label: 'Reassign…', hint: 'Give it to a holder without erasing it', why: app.why('admin'),
          run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.reassign({ ...machine, ...machine.pool }, app.store)),
        };
      case 'return':
        return Boolean(machine.pool) && !machine.pool.only_listed && {
          label: 'Return…', hint: 'Have its pool erase it, and hand it out again', risky: true,
          run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.handBack({ ...machine, ...machine.pool })),
        };
      case 'service':
        if (machine.out_of_service) return { label: 'Put back in service…', hint: 'Allow installs again', run: () => app.dialog('list/service', (/** @type {any} */ m) => m.putBack(app, [machine.id])) };
        return { label: 'Take out of service…', hint: 'Refuse installs, and say why', run: () => app.dialog('list/service', (/** @type {any} */ m) => m.takeOut(app, [machine.id])) };
      default:
        return false;
    }
  }

  /** @param {string} name @returns {Item|false} */
  #ofPower(name) {
    const { row } = this.page, { id, power } = row.machine;
    const can = (/** @type {string} */ action) => row.actions.includes(action);
    const send = (/** @type {string} */ action) => api.power(id, { action }).catch((e) => show({ title: 'Nothing was done', narrow: true, cancel: 'Close', body: errorNote(e) }));
    if (switches[name]) {
      const [action, label, hint] = switches[name];
      return can(name) && { label, hint, run: () => askToSwitch(action, row) };
    }
    switch (name) {
      case 'identify':
        if (power?.light) return can(name) && { label: 'Stop identifying', hint: 'Switch the light at its front off', run: () => send('identify_off') };
        return can(name) && { label: 'Identify', hint: 'Switch the light at its front on', run: () => send('identify') };
      case 'power_status':
        return can('identify') && { label: 'Power status', hint: 'Ask its BMC whether it is on', run: () => send('status') };
      case 'set_up_power':
        return { label: 'Power settings', hint: (power?.driver ?? 'button') === 'button' ? 'It has no BMC, so LPMOS cannot switch it' : 'Its BMC, and what that says', href: this.page.href('power') };
      case 'console':
        return { label: 'Open the console', href: this.page.href('console') };
      case 'rescue':
        return this.#offered('boot') && {
          label: 'Rescue…', hint: 'Boot a rescue system with SSH',
          run: () => this.app.dialog('machine/boot', (/** @type {any} */ m) => m.open(this.app, 'boot', row, 'rescue')),
        };
      case 'boot_agent':
        return can('boot') && { label: 'Boot the agent…', run: () => this.app.dialog('machine/boot', (/** @type {any} */ m) => m.open(this.app, 'boot', row, 'agent')) };
      default:
        return false;
    }
  }

  /** Only admins know a machine's BMC. @param {string} name @returns {Item|false} */
  #ofBMC(name) {
    const { row: { machine }, bmc } = this.page, kind = machine.power?.kind;
    if (!bmc) return ['bmc', 'trust'].includes(name) && { label: 'Change the BMC…', why: this.app.why('admin') || 'Its settings are being loaded.' };
    const claimed = bmc.claimed ?? '';
    switch (name) {
      case 'bmc':
        return { label: bmc.address ? 'Change the BMC…' : 'Set up a BMC…', run: () => editBMC(machine, bmc) };
      case 'trust':
        if (bmc.vouch || (bmc.seen_pin && kind === 'identity')) return { label: 'Compare…', run: () => trustIdentity(machine, bmc) };
        return Boolean(bmc.seen_pin) && kind === 'certificate' && { label: 'Review the new certificate…', run: () => trustCertificate(machine, bmc) };
      case 'confirm_bmc':
        return !bmc.address && claimed !== '' && { label: 'Confirm the address…', run: () => confirmAddress(machine, claimed) };
      case createAccount:
        return machine.actions?.includes(name) && { label: 'Create an account…', run: () => askForAccount({ id: machine.id, name: machine.name, address: claimed }) };
      case 'remove_bmc':
        return Boolean(bmc.address) && { label: 'Remove…', run: () => removeBMC(machine) };
      default:
        return false;
    }
  }
}

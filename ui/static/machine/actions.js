// What can be done to a machine from its page: one main button, the Power menu and a menu for the rest.
// The node says which actions are possible.

import { api } from '../client/api.js';
import { confirmAddress, editBMC, removeBMC, trustCertificate, trustIdentity } from '../bmc/bmc.js';
import { askForAccount, createAccount } from '../bmc/account.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h, keep } from '../lib/html.js';
import { menu, rule } from '../lib/menu.js';
import { mayHaveRedfish } from '../list/row.js';
import { askToSwitch } from './power.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../lib/menu.js').Item} Item */

/** The label and the hint of each action that the node offers by name. @type {Record<string, [string, string]>} */
const words = {
  install: ['Install…', 'Choose an image or installer, and review the target disk'],
  reinstall: ['Reinstall…', 'Change the image or settings, and review the target disk'],
  approve: ['Review…', 'Review and approve the disks to erase'],
  retry: ['Retry…', 'Run the same task again'],
  scan: ['Rescan…', 'Refresh the disk inventory'],
  release: ['Release…', 'Allow network boot again'],
  resolve: ['Resolve…', 'Resolve a machine identity conflict'],
  settle: ['Resolve…', 'Resolve a machine identity conflict'],
  boot: ['Boot once…', 'Use a boot profile for the next boot'],
  cancel_boot: ['Cancel one-time boot…', 'Restore normal boot behavior'],
  end_every_boot: ['Stop persistent boot…', 'Boot from the local disk again'],
  protect: ['Protect…', 'Block all installs and erases'],
  unprotect: ['Unprotect…', 'Allow installs and erases again'],
  reject: ['Reject…', 'Reject the plan (recorded in the audit log)'],
  cancel: ['Cancel task…', 'Stop the task (you can retry it later)'],
  delete: ['Delete task…', 'Permanently delete the task and its log'],
  forget: ['Forget machine…', 'Delete the machine record without erasing disks'],
  erase: ['Erase disks…', 'Wipe the disks and get an erase certificate'],
};
/** What only its holder or an admin does with a machine of a pool. */
const uses = /^(install|erase|approve|reject|cancel|retry|scan|boot|cancel_boot|power_.*|identify|console|extend|return)$/;
const risky = ['erase', 'delete', 'forget'];

/** @type {Record<string, ['on'|'off'|'cycle', string, string]>} */
const switches = {
  power_on: ['on', 'Power on…', 'Boot from the local disk or the network'],
  power_off: ['off', 'Power off…', 'Shut down the machine'],
  power_cycle: ['cycle', 'Reboot…', 'Shut down, then power on again'],
};

// A "-" is a line between groups.
const powerMenu = ['power_on', 'power_off', 'power_cycle', '-', 'boot', 'cancel_boot', 'end_every_boot', '-', 'identify', 'power_status', 'set_up_power'];
const moreMenu = ['release', 'resolve', 'settle', 'approve', 'retry', 'scan', 'install', 'rescue', '-', 'reject', 'cancel', 'delete', '-',
  'edit', 'medium', 'ssh', 'capture', 'recording', 'replace', 'use_as_spare', 'service', 'protect', 'unprotect', '-', 'add_to_pool', 'extend', 'reassign', 'return', 'create_volume', 'erase', 'forget'];

/** Why a machine cannot be installed or erased, if somebody has decided that. @param {API.Machine|null} machine */
function whyBlocked(machine) {
  if (machine?.protected) return 'The machine is protected. An admin must unprotect it first.';
  return machine?.out_of_service && 'The machine is out of service. Return it to service first.';
}

export class Actions {
  #main = h('span.main-action');
  #power = menu('Power', () => this.#items(powerMenu));
  #more = menu('More', () => this.#items(moreMenu.filter((name) => name !== this.#mainName)), { name: 'More actions' });
  buttons = [this.#main, this.#power, this.#more];

  /** @param {API.MachinePage} page */
  constructor(page) {
    this.page = page;
    this.app = page.app;
  }

  /** Installing over a system is at hand, but is never the obvious next step. @returns {string} */
  get #mainName() {
    const { row } = this.page;
    if (this.#stoppedRollout) return 'rollout';
    return row?.button || (row?.actions.includes('install') ? 'install' : '');
  }

  /** The rollout in which the machine waits to get user data that has failed. @returns {API.Batch|undefined} */
  get #stoppedRollout() {
    const task = this.page.row?.task, batch = this.app.store.batches.get(task?.batch_id ?? '');
    return task?.status === 'approved' && task.phase === 'queued' && batch?.roll?.failure && batch.failed_user_data ? batch : undefined;
  }

  paint() {
    const { row } = this.page, name = this.#mainName;
    this.#more.hidden = !row;
    this.#power.hidden = !row?.machine;
    const item = this.item(name);
    keep(this.#main, [name, row?.button, item?.label, item?.why], () => this.button(name, { primary: name === row?.button || name === 'rollout' }));
  }

  /**
   * A button for an action, or null if that is not possible.
   * @param {string} name @param {{primary?: boolean, small?: boolean, label?: string}} [look] @returns {HTMLElement|null}
   */
  button(name, { primary = false, small = false, label } = {}) {
    const item = this.item(name);
    if (!item) return null;
    const look = `${primary ? '.primary' : ''}${small ? '.small' : ''}`;
    if (item.href && !item.why) return h(`a.button${look}`, { href: item.href, data: { act: name } }, item.label);
    // The button outlives the machine's state as it is now.
    const onclick = () => this.item(name)?.run?.();
    return h(`button${look}`, { type: 'button', disabled: Boolean(item.why), title: item.why, data: { act: name }, onclick }, label ?? item.label);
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
    if (name === 'use_preset') return this.#whyNot('install') || this.app.why();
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
    const blocked = ['install', 'erase'].includes(name) && !offered && whyBlocked(row.machine);
    if (!words[name] || !(offered || isRescue || blocked)) return false;
    const [label, hint] = words[name === 'install' && row.machine?.installed ? 'reinstall' : name];
    const why = name === 'approve' ? task?.second?.refusal : blocked || '';
    return { label, hint: isRescue ? 'Boot the rescue system' : hint, why, risky: risky.includes(name), run: () => this.app.act(name, row) };
  }

  /** @param {string} name @returns {Item|false} */
  #ofRecord(name) {
    const { app } = this, { row, full } = this.page, { machine } = /** @type {API.MachineRow} */ (row);
    switch (name) {
      case 'rollout':
        return { label: 'Open stopped rollout', href: `#/b/${this.#stoppedRollout?.id}` };
      case 'use_preset': {
        const install = this.#offered('install'), what = { machines: [machine.id], updates: true, stays: true };
        return install && {
          ...install, label: `Reinstall with preset ${machine.drift_preset}…`,
          run: () => app.dialog('batch/review', (/** @type {any} */ m) => m.open(app, what)),
        };
      }
      case 'edit':
        return { label: 'Edit…', hint: 'Name, labels, note and addresses', run: () => app.dialog('machine/record', (/** @type {any} */ m) => m.open(app, machine)) };
      case 'medium':
        return { label: 'Create boot ISO…', hint: 'Boot the agent without PXE', run: () => app.dialog('machine/medium', (/** @type {any} */ m) => m.open(machine)) };
      case 'ssh':
        return {
          label: 'Install over SSH…', hint: 'Replace a running Linux OS without PXE',
          run: () => app.dialog('machine/over_ssh', (/** @type {any} */ m) => m.open(app, machine)),
        };
      case 'capture':
        return {
          label: 'Capture as image…', hint: 'Clone the running Linux OS to other machines', why: app.why('admin'),
          run: () => app.dialog('machine/capture', (/** @type {any} */ m) => m.open(machine)),
        };
      case 'recording':
        return Boolean(full?.inventory) && { label: 'Record hardware…', hint: 'Download a hardware report to attach to a bug report', run: () => app.dialog('machine/recording', (/** @type {any} */ m) => m.open(machine)) };
      case 'replace':
        return { label: 'Replace with a spare…', hint: 'Move the name, addresses and settings of this dead server', run: () => app.dialog('machine/replace', (/** @type {any} */ m) => m.open(app, machine, false)) };
      case 'use_as_spare':
        return !machine.installed && { label: 'Use as a spare…', hint: 'Take over from a dead server', run: () => app.dialog('machine/replace', (/** @type {any} */ m) => m.open(app, machine, true)) };
      case 'add_to_pool':
        return !machine.pool && {
          label: 'Add to pool…', hint: 'Let users allocate this machine', why: app.why('admin'),
          run: () => app.dialog('pools/add', (/** @type {any} */ m) => m.addToPool(app, [machine.id], true)),
        };
      case 'extend':
        return machine.pool?.state === 'held' && { label: 'Extend…', hint: 'Change when the allocation expires', run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.extend({ ...machine, ...machine.pool }, app.store)) };
      case 'reassign':
        return Boolean(machine.pool) && !machine.pool?.only_listed && {
          label: 'Reassign…', hint: 'Assign to a new holder without erasing', why: app.why('admin'),
          run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.reassign({ ...machine, ...machine.pool }, app.store)),
        };
      case 'return':
        return Boolean(machine.pool) && !machine.pool?.only_listed && {
          label: 'Return…', hint: 'Erase the machine and return it to the pool', risky: true,
          run: () => app.dialog('pools/hold', (/** @type {any} */ m) => m.handBack({ ...machine, ...machine.pool })),
        };
      case 'service':
        if (machine.out_of_service) return { label: 'Return to service…', hint: 'Allow installs again', run: () => app.dialog('list/service', (/** @type {any} */ m) => m.putBack(app, [machine.id])) };
        return { label: 'Take out of service…', hint: 'Block installs and record a reason', run: () => app.dialog('list/service', (/** @type {any} */ m) => m.takeOut(app, [machine.id])) };
      default:
        return false;
    }
  }

  /** @param {string} name @returns {Item|false} */
  #ofPower(name) {
    const { row } = this.page, { id, power } = /** @type {API.Machine} */ (row.machine);
    const can = (/** @type {string} */ action) => row.actions.includes(action);
    const send = (/** @type {string} */ action) => api.power(id, { action }).catch((e) => show({ title: 'Action failed', narrow: true, cancel: 'Close', body: errorNote(e) }));
    if (switches[name]) {
      const [action, label, hint] = switches[name];
      return can(name) && { label, hint, run: () => askToSwitch(action, row) };
    }
    switch (name) {
      case 'identify':
        if (power?.light) return can(name) && { label: 'Stop identifying', hint: 'Turn off the identify LED', run: () => send('identify_off') };
        return can(name) && { label: 'Identify', hint: 'Turn on the identify LED', run: () => send('identify') };
      case 'power_status':
        return can('identify') && { label: 'Check power', hint: 'Query the BMC for the power state', run: () => send('status') };
      case 'set_up_power':
        return { label: 'Power settings', hint: (power?.driver ?? 'button') === 'button' ? 'Set up a BMC to control power' : 'BMC settings and status', href: this.page.href('power') };
      case 'console':
        return can(name) && { label: 'Open console', href: this.page.href('console') };
      case 'bmc_networks':
        return { label: 'BMC networks', href: '#/network/bmcs', why: this.app.why('admin') };
      case 'rescue':
        return this.#offered('boot') && {
          label: 'Rescue…', hint: 'Boot a rescue system with SSH',
          run: () => this.app.dialog('machine/boot', (/** @type {any} */ m) => m.open(this.app, 'boot', row, 'rescue')),
        };
      case 'boot_agent':
        return (can('boot') || row.runsInstaller) && { label: 'Boot the agent…', run: () => this.app.dialog('machine/boot', (/** @type {any} */ m) => m.open(this.app, 'boot', row, 'agent')) };
      default:
        return false;
    }
  }

  /** Only admins know a machine's BMC. @param {string} name @returns {Item|false} */
  #ofBMC(name) {
    const { row, bmc } = this.page, { machine } = /** @type {API.MachineRow} */ (row), kind = machine.power?.kind;
    if (!bmc) return ['bmc', 'trust'].includes(name) && { label: name === 'bmc' ? 'Edit BMC…' : 'Verify BMC…', why: this.app.why('admin') || 'Loading BMC settings…' };
    const claimed = bmc.claimed ?? '';
    switch (name) {
      case 'bmc':
        return { label: bmc.address ? 'Edit BMC…' : 'Set up BMC…', run: () => editBMC(machine, bmc) };
      case 'trust':
        if (bmc.vouch || (bmc.seen_pin && kind === 'identity')) return { label: 'Verify identity…', run: () => trustIdentity(machine, bmc) };
        return Boolean(bmc.seen_pin) && kind === 'certificate' && { label: 'Review new certificate…', run: () => trustCertificate(machine, bmc) };
      case 'confirm_bmc':
        return !bmc.address && claimed !== '' && { label: 'Confirm address…', run: () => confirmAddress(machine, claimed) };
      case createAccount:
        return machine.actions?.includes(name) && { label: 'Create account…', run: () => askForAccount({ id: machine.id, name: machine.name, address: claimed }) };
      case 'create_volume': {
        const { app } = this, what = { machines: [machine.id], raid: { action: 'create' } };
        return mayHaveRedfish(machine) && {
          label: 'Create volume…', hint: 'Build a hardware RAID volume from unused drives', risky: true,
          run: () => app.dialog('batch/review', (m) => m.open(app, what)),
        };
      }
      case 'remove_bmc':
        return Boolean(bmc.address) && { label: 'Remove…', run: () => removeBMC(machine) };
      default:
        return false;
    }
  }
}

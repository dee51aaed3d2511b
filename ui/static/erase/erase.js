// @ts-check
// The dialog that erases one machine. Review, confirmation and power are those of an install.

import { api } from '../client/api.js';
import { EraseForm } from './form.js';
import { InstallDialog } from '../install/install.js';
import { facts, openWith } from '../lib/sheet.js';

/** @import * as API from '../types.js' */
/** @import { App } from '../main.js' */

/** @param {App} app @param {"erase"|"approve"} action @param {import('../list/row.js').Row} row */
export function open(app, action, row) {
  const needs = [row.machine && api.machine(row.machine.id), row.task && api.task(row.task.id)];
  return openWith(needs, ([machine, task]) => new EraseDialog(app, action, row, { machine, task, presets: [], own: undefined }));
}

// It has no fields of its own, since they would be reset after the constructor has made the form.
class EraseDialog extends InstallDialog {
  /** @param {string} name */
  title(name) { return this.action === 'approve' ? `Approve erasing ${name}?` : `Erase ${name}`; }

  makeForm() {
    this.choice = new EraseForm(() => this.edited(), this.full);
    return [this.choice.el];
  }

  usePreset() {}

  get complete() { return Boolean(this.choice?.complete); }

  /** @returns {any} */
  spec() { return { machine_id: this.machineID, settings: this.choice?.read() }; }

  withoutPlan() { return 'Select the disks to erase to see their contents here.'; }

  drawSettings() {
    const code = /** @type {API.Machine|null} */ (this.full)?.pairing_code;
    return [this.action === 'approve' && facts([['Method', this.plan.erasure.method], ['Pairing code', code && `${code} (should match the machine’s console)`]])];
  }
}

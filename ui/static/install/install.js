// @ts-check
// Opens the review for the actions on one machine. New install first asks which machine is meant.

import { open as review } from '../batch/review.js';
import { api } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { askForImage } from '../review/split.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app @param {'create'|'install'|'erase'|'approve'} action @param {API.MachineRow} row null for create */
export function open(app, action, row) {
  if (action === 'create') return app.store.images.size ? askForMachine(app) : askForImage();
  // The machine's page and the Overview's checklist show the progress themselves.
  const stays = app.router.here === `#/${row.key}` || (action === 'install' && app.router.here === '#/overview');
  // A machine that a batch has spared because of its user data starts from that batch, and not from its old OS.
  const batch = app.store.batches.get(row.task?.batch_id ?? '');
  const after = action === 'install' && row.task?.status === 'cancelled' && batch?.correction ? batch.id : undefined;
  const what = action === 'approve' ? { task: row.task?.id } : { machines: [row.machine.id], erase: action === 'erase', after };
  return review(app, { ...what, stays });
}

/** @param {App} app */
function askForMachine(app) {
  const target = textInput({ required: true, placeholder: '52:54:00:12:34:56', list: 'known' });
  const known = [...app.store.machines.values()].slice(0, 200).map((m) => h('option', { value: m.name }));
  const hint = 'A name, serial number or MAC address. An unknown MAC address is added as a new machine.';
  ask('create', {
    title: 'New install', button: 'Continue',
    body: [field('target_mac', 'Machine', target, hint), h('datalist', { id: 'known' }, known)],
    run() {
      const key = target.value.trim();
      return api.machine(key).catch((e) => (e.status === 404 ? api.putMachine(key, { macs: [key] }) : Promise.reject(e)));
    },
    done: (/** @type {API.Machine} */ machine) => review(app, { machines: [machine.id] }),
  });
}

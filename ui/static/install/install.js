// @ts-check
// Opens the review for the actions on one machine. New install first asks which machine is meant.

import { open as review } from '../batch/review.js';
import { api, Refused } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { withOS } from '../review/split.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app @param {'create'|'install'|'erase'|'approve'} action @param {API.MachineRow} row null for create */
export function open(app, action, row) {
  if (action === 'create') return withOS(app.store, () => askForMachine(app));
  // The machine's page and the Overview's checklist show the progress themselves.
  const stays = app.router.here === `#/${row.key}` || (action === 'install' && app.router.here === '#/overview');
  const what = action === 'approve' ? { task: row.task?.id } : { machines: [row.machine.id], erase: action === 'erase' };
  return review(app, { ...what, stays });
}

/** Adds a machine by its MAC address. Other text was meant as the name of a known one. @param {string} key */
async function addMachine(key) {
  try {
    return await api.putMachine(key, { macs: [key] });
  } catch (e) {
    const isMistypedMAC = /^[0-9a-f]{1,2}([:-]\w{0,3}){3,}$/i.test(key);
    if (isMistypedMAC || !(e instanceof Refused) || e.status !== 400) throw e;
    throw new Refused(404, { detail: `No machine has the name or serial number “${key}”. Check the spelling, or enter a MAC address to add a machine.` });
  }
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
      return api.machine(key).catch((e) => (e.status === 404 ? addMachine(key) : Promise.reject(e)));
    },
    done: (/** @type {API.Machine} */ machine) => review(app, { machines: [machine.id] }),
  });
}

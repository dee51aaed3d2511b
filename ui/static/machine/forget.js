// The questions before one machine, or a selection, is forgotten.

import { machines, showRefusals, someOf } from '../batch/actions.js';
import { api } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { previewSelection, showAllSkipped, showFailedPreview } from '../list/set_aside.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

const says = [
  'This deletes the name, labels, note, IP reservation, hardware history and BMC settings, including the BMC password. Disks, recovery keys and erase certificates are not affected.',
  'A machine that runs the agent reappears at once as a new machine, so power it off first. Any other machine reappears at its next network boot.',
];

/** @param {App} app @param {string} action @param {API.MachineRow} row */
export function open(app, action, { name, machine }) {
  const reason = machine.out_of_service;
  ask(action, {
    title: `Forget ${name}?`, button: 'Forget machine', danger: true, says,
    body: [h('p', null, 'To give a spare this machine’s name, addresses and settings instead, choose “Replace with a spare”.'),
      reason && h('p.note.bad', null, `This machine is out of service: ${reason}. If it reappears, it can be installed again.`)],
    run: () => api.forget(machine.id),
    done: () => { if (location.hash.startsWith('#/m/')) app.go(app.listHash); },
  });
}

/** @param {App} app @param {string[]} ids */
export async function forgetSelected(app, ids) {
  const preview = await previewSelection('forget', ids.flatMap((id) => app.store.machines.get(id) ?? [])).catch(showFailedPreview);
  if (!preview) return;
  const { rest, note } = preview;
  if (!rest.length) {
    showAllSkipped(note);
    return;
  }
  ask('forget', {
    title: `Forget ${machines(rest.length)}?`, button: 'Forget', danger: true,
    says: [h('b', null, someOf(rest.map((m) => m.name))), ...says], body: [note],
    run: () => api.actOnMachines({ action: 'forget', selected: true, machines: rest.map((m) => m.id) }),
    done: (answer) => showRefusals(answer.machines.map((/** @type {API.Outcome} */ o) => ({ name: o.name, problem: o.problem || o.left_out }))),
  });
}

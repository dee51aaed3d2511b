// Shows which machines of a selection the node would leave out, because they are protected or out of service.

import { someOf } from '../batch/actions.js';
import { api } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/**
 * Returns the other machines, and those left out as a text and as a note. The node decides again when it acts.
 * @param {'forget'|'add_to_pool'} action @param {API.Machine[]} selected
 */
export async function previewSelection(action, selected) {
  const request = { action, machines: selected.map((m) => m.id), selected: true, dry_run: true };
  /** @type {API.Outcome[]} */
  const outcomes = selected.length ? (await api.actOnMachines(request)).machines : [];
  const leftOut = outcomes.filter((o) => o.left_out), ids = new Set(leftOut.map((o) => o.machine_id));
  const skipped = someOf(leftOut.map((o) => `${o.name} (${o.left_out?.replace('the machine is ', '')})`));
  const note = skipped && h('p.note.left-out', null, h('b', null, 'Skipped: '), skipped);
  return { rest: selected.filter((m) => !ids.has(m.id)), skipped, note };
}

/** @param {unknown} e from previewSelection @returns {undefined} */
export function showFailedPreview(e) {
  show({ title: 'Action failed', narrow: true, cancel: 'Close', body: errorNote(e) });
}

/** @param {any} note from previewSelection */
export function showAllSkipped(note) {
  const advice = h('p', null, 'To include an out-of-service machine, choose this action on its own page.');
  show({ title: 'All selected machines are skipped', narrow: true, cancel: 'Close', body: [note, advice] });
}

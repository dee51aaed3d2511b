// Forgetting and adding to a pool leave out the protected and out-of-service machines of a selection.

import { someOf } from '../batch/actions.js';
import { show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {API.Machine} m */
const why = (m) => (m.protected ? 'protected' : m.out_of_service && `out of service: ${m.out_of_service}`);

/** Returns the other machines, and those left out as a text and as a note. @param {API.Machine[]} selected */
export function leaveOutSetAside(selected) {
  const skipped = someOf(selected.filter(why).map((m) => `${m.name} (${why(m)})`));
  const note = skipped && h('p.note.left-out', null, h('b', null, 'Skipped: '), skipped);
  return { rest: selected.filter((m) => !why(m)), skipped, note };
}

/** @param {any} note from leaveOutSetAside */
export function showAllSkipped(note) {
  const advice = h('p', null, 'To include an out-of-service machine, choose this action on its own page.');
  show({ title: 'All selected machines are skipped', narrow: true, cancel: 'Close', body: [note, advice] });
}

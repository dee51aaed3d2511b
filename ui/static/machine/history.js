// The parts of a machine that came, went or changed.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { card } from '../lib/page.js';
import { wideTable } from '../lib/sheet.js';
import { diskID, stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */
/** @import { App } from '../main.js' */

/** @param {API.PartChange[]|undefined} history @param {number} now */
export function historyCard(history, now) {
  const rows = history?.toReversed().map(({ at, text }) => [stamp(at, now), text]);
  return card({ title: 'Changes' }, rows ? wideTable(['Detected', 'Change'], rows) : h('p.soft', null, 'No changes detected. Hardware is checked for changes each time the machine boots the agent.'));
}

/** @param {App} app @param {API.Machine} machine */
export function missingNote(app, { id, missing_disks: disks = [] }) {
  const names = disks.map(diskID).join(', '), why = app.why();
  const onclick = () => ask('accept-missing', {
    title: `Acknowledge the removal of ${names}?`, button: 'Acknowledge', says: 'Continue only if each missing disk is accounted for. Your acknowledgment is recorded in the audit log.',
    run: () => call('POST', `/machines/${id}/accept-missing-disks`, { disks }),
  });
  return h('div.note.bad', { role: 'alert' }, h('p', null, h('b', null, `Disks removed without being erased may still contain data: ${names}.`)),
    h('p', null, h('button.small', { type: 'button', disabled: Boolean(why), title: why, onclick }, 'Acknowledge…')));
}

// What the machine page says at its top when arrays or data disks are not well.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { stamp } from '../lib/text.js';
import { acceptSilenceButton } from './silence.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app @param {API.Machine} machine */
export function storageNote(app, machine) {
  const { id, name, storage } = machine;
  if (!storage || storage.state === 'planned' || storage.state === 'whole') return null;
  const says = `${storage.text[0].toUpperCase()}${storage.text.slice(1)}.`;
  if (storage.state !== 'degraded') return h('p.note.storage', null, says, ' ', storage.check ?? storage.hint, ' ', acceptSilenceButton(app, machine));
  const why = app.why(), { faults } = storage;
  const hint = storage.check ?? storage.hint; // the button accepts the faults
  return h('div.note.bad.storage', { role: 'alert' },
    h('p', null, h('b', null, says)),
    h('p', null, h('b', null, 'What to do: '), withItsCommand(hint)),
    h('p.soft', null, `Since ${stamp(storage.since, app.store.now())}. `, manual('raid#when-a-disk-fails'), ' ',
      faults && h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-storage' }, onclick: () => askToAccept(id, name, faults) }, 'Accept as is…')));
}

/** Sets a command at the end of a hint apart, since it is run on the machine. @param {string} [hint] */
function withItsCommand(hint = '') {
  const [, words, line] = /^(.*: )(lpmos-disks [\w /-]+)$/.exec(hint) ?? [];
  return line ? [words, command(line)] : hint;
}

/** @param {string} id @param {string} name @param {string[]} faults */
function askToAccept(id, name, faults) {
  ask('accept-storage', {
    title: `Accept the current storage state of ${name}?`, button: 'Accept', says: [...faults, 'A new fault or a missing disk will trigger another alert.'],
    run: () => call('POST', `/machines/${encodeURIComponent(id)}/accept-storage`, { faults }),
  });
}

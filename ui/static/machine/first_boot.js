// What the machine page says about user data that has not simply succeeded.

import { call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app @param {API.Machine} m */
export function firstBootNote(app, m) {
  const boot = m.installed?.first_boot;
  if (!boot || !m.first_boot_text) return null;
  const says = `${sentence(m.first_boot_text)}.`;
  if (boot.result !== 'failed' || boot.accepted) return h('p.note.info.first-boot', null, says);
  const why = app.whyNotUse(m);
  return h('div.note.bad.first-boot', { role: 'alert' },
    h('p', null, h('b', null, says)),
    h('p', null, h('b', null, 'What to do: '), 'Reinstall with corrected user data, or fix the machine and accept it.'),
    h('p.soft', null, manual('first-boot#user-data-results'), ' ',
      h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-user-data' }, onclick: () => askToAccept(m) }, 'Accept as is…')));
}

/** @param {API.Machine} m */
function askToAccept(m) {
  ask('accept-user-data', {
    title: `Accept ${m.name} although its user data failed?`, button: 'Accept',
    says: 'The machine will no longer need attention. If it stopped a rollout, you can then resume the rollout.',
    run: () => call('POST', `/machines/${encodeURIComponent(m.id)}/accept-user-data`, { task_id: m.installed?.task_id }),
  });
}

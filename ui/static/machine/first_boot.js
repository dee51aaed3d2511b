// What the machine page says about user data that has not simply succeeded.

import { sentence } from '../erase/words.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @import * as API from '../types.js' */

/** @param {API.MachinePage} page @param {API.Machine} m */
export function firstBootNote({ app, actions }, m) {
  const boot = m.installed?.first_boot;
  if (!boot || !m.first_boot_text) return null;
  const says = `${sentence(m.first_boot_text)}.`;
  if (boot.result !== 'failed' || boot.accepted) return h('p.note.info.first-boot', null, says);
  const why = app.whyNotUse(m);
  const onclick = () => app.dialog('machine/accept_user_data', (module) => module.askToAccept([m]));
  return h('div.note.first-boot', { role: 'alert' },
    h('p', null, h('b', null, says)),
    h('p', null, h('b', null, 'What to do: '), 'Reinstall with corrected user data, or fix the machine and accept it. ', manual('first-boot#user-data-results')),
    h('p.actions', null, actions.button('install', { small: true, label: 'Edit user data and reinstall…' }),
      h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-user-data' }, onclick }, 'Accept as is…')));
}

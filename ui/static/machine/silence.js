// Accepts that an OS sends no reports, for example because a firewall keeps it from the nodes.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {import('../main.js').App} app @param {API.Machine|null} m */
export function acceptSilenceButton(app, m) {
  if (!m?.silent) return null;
  const why = app.whyNotUse(m);
  const onclick = () => ask('accept-silence', {
    title: `Accept that ${m.name} does not report?`, button: 'Accept',
    says: 'Accept only if the OS is running and is not meant to reach LPMOS. Without its reports, LPMOS cannot warn you about a failed disk.',
    run: () => call('POST', `/machines/${encodeURIComponent(m.id)}/accept-silence`, { task_id: m.installed?.task_id }),
  });
  return h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-silence' }, onclick }, 'Accept as is…');
}

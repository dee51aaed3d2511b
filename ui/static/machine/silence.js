// Accepts that an OS sends no reports, for example because a firewall keeps it from the nodes.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {API.Machine} m */
function question(m) {
  if (m.other_mac && !m.stall) {
    return {
      title: `Accept that ${m.name} answers from another MAC?`,
      says: 'Accept only if the OS is running and that MAC is its own. Any host at its address then counts as this machine, until the next install.',
    };
  }
  if (m.stall?.id === 'user-data-running') {
    return { title: `Accept that the user data of ${m.name} keeps running?`, says: 'Accept only if the user data is not meant to end. The machine will no longer need attention for it.' };
  }
  return {
    title: `Accept that ${m.name} does not report?`,
    says: 'Accept only if the OS is running and is not meant to reach LPMOS. Without its reports, LPMOS cannot warn you about a failed disk.',
  };
}

/** @param {import('../main.js').App} app @param {API.Machine|null} m */
export function acceptSilenceButton(app, m) {
  if (!m?.silent) return null;
  const why = app.whyNotUse(m);
  const onclick = () => ask('accept-silence', {
    ...question(m), button: 'Accept',
    run: () => call('POST', `/machines/${encodeURIComponent(m.id)}/accept-silence`, { task_id: m.installed?.task_id }),
  });
  return h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-silence' }, onclick }, 'Accept as is…');
}

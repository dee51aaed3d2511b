// Accepts that an OS sends no reports, for example because a firewall keeps it from the nodes.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {import('../main.js').App} app @param {API.Machine|null} m */
export function acceptSilenceButton(app, m) {
  if (!m?.silent) return null;
  const why = app.whyNotUse(m);
  const noReports = {
    title: `Accept that ${m.name} does not report?`,
    says: 'Accept only if the OS is running and is not meant to reach LPMOS. Without its reports, LPMOS cannot warn you about a failed disk.',
  };
  const otherMAC = {
    title: `Accept that ${m.name} answers from another MAC?`,
    says: 'Accept only if the OS is running and that MAC is its own. Any host at its address then counts as this machine, until the next install.',
  };
  const onclick = () => ask('accept-silence', {
    ...(m.other_mac && !m.stall ? otherMAC : noReports), button: 'Accept',
    run: () => call('POST', `/machines/${encodeURIComponent(m.id)}/accept-silence`, { task_id: m.installed?.task_id }),
  });
  return h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept-silence' }, onclick }, 'Accept as is…');
}

// Takes the selected machines out of service, or puts them back.

import { api, Refused } from '../client/api.js';
import { machines, showRefusals, someOf } from '../batch/actions.js';
import { ask, pendingErases } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../main.js').App} App */

/** @param {App} app @param {string[]} ids @param {boolean} out @returns {API.Machine[]} those that are out of service, or those that are not */
const those = (app, ids, out) => ids.flatMap((id) => app.store.machines.get(id) ?? []).filter((m) => Boolean(m.out_of_service) === out);

/** @param {{id: string}[]} which @param {string} reason */
const setReason = (which, reason) => api.actOnMachines({ action: 'edit', machines: which.map((m) => m.id), record: { out_of_service: reason } });

/** @param {App} app @param {string[]} ids */
export function takeOut(app, ids) {
  const which = those(app, ids, false), already = those(app, ids, true).map((m) => m.name);
  const reason = textInput({ required: true, placeholder: 'waiting for new fans' });
  ask('out_of_service', {
    title: `Take ${machines(which.length)} out of service?`, button: 'Take out of service',
    says: [h('b', null, someOf(which.map((m) => m.name))), 'Installs are blocked until you return a machine to service. Its power state does not change.',
      already.length > 0 && `Already out of service (reason unchanged): ${someOf(already)}.`],
    body: [field('out_of_service', 'Reason', reason, 'Shown with the status in the machine list.')],
    async run() {
      if (!reason.value.trim()) throw new Refused(0, { detail: 'A reason is required.' });
      return setReason(which, reason.value.trim());
    },
    done: (answer) => showRefusals(answer.machines),
  });
}

/** @param {App} app @param {string[]} ids */
export function putBack(app, ids) {
  const which = those(app, ids, true);
  const reasons = [...new Set(which.map((m) => `“${m.out_of_service}”`))];
  const erases = pendingErases(which.filter((m) => m.pool?.state === 'returning'));
  ask('in_service', {
    title: `Return ${machines(which.length)} to service?`, button: erases.length ? 'Erase and return to service' : 'Return to service',
    danger: erases.length > 0, body: erases,
    says: [h('b', null, someOf(which.map((m) => m.name))), `This allows installs again and clears the reason: ${someOf(reasons)}.`],
    run: () => setReason(which, ''),
    done: (answer) => showRefusals(answer.machines),
  });
}

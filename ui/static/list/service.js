// Takes the selected machines out of service, or puts them back.

import { api, Refused } from '../client/api.js';
import { machines, showRefusals, someOf } from '../batch/actions.js';
import { ask, pendingErases } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';

/** @typedef {import('../main.js').App} App */

/** @param {App} app @param {string[]} ids @param {boolean} out @returns {any[]} those that are out of service, or those that are not */
const those = (app, ids, out) => ids.map((id) => app.store.machines.get(id)).filter((m) => m && Boolean(m.out_of_service) === out);

/** @param {{id: string}[]} which @param {string} reason */
const setReason = (which, reason) => api.actOnMachines({ action: 'edit', machines: which.map((m) => m.id), record: { out_of_service: reason } });

/** @param {App} app @param {string[]} ids */
export function takeOut(app, ids) {
  const which = those(app, ids, false), already = those(app, ids, true).map((m) => m.name);
  const reason = textInput({ required: true, placeholder: 'waiting for new fans' });
  ask('out_of_service', {
    title: `Take ${machines(which.length)} out of service?`, button: 'Take out of service',
    says: [h('b', null, someOf(which.map((m) => m.name))), 'Nothing is switched off. Installs are refused until you put a machine back in service.',
      already.length > 0 && `Out of service already, with a reason that stays: ${someOf(already)}.`],
    body: [field('out_of_service', 'Reason', reason, 'The list shows it in each machine’s status.')],
    async run() {
      if (!reason.value.trim()) throw new Refused(0, { detail: 'Give a reason, so that your colleagues know why.' });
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
    title: `Put ${machines(which.length)} back in service?`, button: erases.length ? 'Put back in service and erase' : 'Put back in service',
    danger: erases.length > 0, body: erases,
    says: [h('b', null, someOf(which.map((m) => m.name))), `Installs are allowed again, and the reason is deleted: ${someOf(reasons)}.`],
    run: () => setReason(which, ''),
    done: (answer) => showRefusals(answer.machines),
  });
}

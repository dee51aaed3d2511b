// @ts-check
// Sets labels and addresses on many machines. The node expands the patterns, and this shows its assignment.

import { api, Refused } from '../client/api.js';
import { machines, showRefusals, someOf } from './actions.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { parseLabels } from '../lib/labels.js';

/** @import * as API from '../types.js' */

/** @param {API.Outcome} o */
function assignmentRow(o) {
  const lines = o.left_out ? [`Left out: ${o.left_out}.`] : o.changes ?? [o.problem ?? 'No change.'];
  return [h('dt', null, o.name), h('dd', null, lines.map((line) => h('div', null, line)),
    o.replaces && h('div', null, h('b', null, `Replaces ${o.replaces.join(', ')}`)),
    o.warnings?.map((warning) => h('div.hint', null, `Warning: ${warning}.`)))];
}

/** @param {object} request @param {API.Outcomes} plan @param {boolean} [isAgain] the one that was shown before is outdated */
function confirmAssignment(request, plan, isAgain) {
  const changed = plan.machines.filter((o) => o.result === 'changed').length;
  const replaced = plan.machines.filter((o) => o.replaces).length;
  ask('assign', {
    title: `Assign addresses to ${machines(changed)}?`, wide: true,
    button: replaced ? 'Replace addresses' : 'Assign addresses', danger: replaced > 0,
    says: replaced > 0 && `This replaces existing addresses on ${machines(replaced)}.`,
    body: [isAgain && h('p.note', { role: 'alert' }, 'Nothing was saved, because the assignment has changed. This is the new one.'),
      h('dl.facts.refusals', { tabIndex: 0 }, plan.machines.map(assignmentRow))],
    async run() {
      try {
        const answer = await api.actOnMachines({ ...request, assignment: plan.assignment });
        return () => showRefusals(answer.machines);
      } catch (e) {
        if (!(e instanceof Refused) || e.problem?.kind !== 'assignment_changed') throw e;
        const next = await api.actOnMachines({ ...request, dry_run: true });
        return () => confirmAssignment(request, next, true);
      }
    },
    done: (nextDialog) => nextDialog(),
  });
}

/** @param {string[]} ids @param {string[]} names */
export function askToEdit(ids, names) {
  const labels = textInput({ placeholder: 'rack=r7 role=worker' });
  const address = textInput({ placeholder: '10.0.7.{11..50}/24' });
  const address6 = textInput({ placeholder: '2001:db8::{11..50}/64' });
  ask('label', {
    title: `Edit ${machines(ids.length)}`, button: 'Save', says: h('b', null, someOf(names)),
    body: [
      field('labels', 'Labels', labels, 'Other labels are kept. To remove a label, leave its value empty: role=. A value can be an address pattern.'),
      field('address', 'IP addresses', address, 'Assigned in the order of the names. You review the assignment first.'),
      field('address6', 'IPv6 addresses', address6),
    ],
    async run() {
      const record = {
        labels: labels.value.trim() ? parseLabels(labels.value) : undefined,
        address: address.value.trim() || undefined,
        address6: address6.value.trim() || undefined,
      };
      const request = { action: 'edit', machines: ids, record };
      /** @type {API.Outcomes} */
      const plan = await api.actOnMachines({ ...request, dry_run: true });
      if (plan.assignment || record.address || record.address6) return () => confirmAssignment(request, plan);
      const answer = await api.actOnMachines(request);
      return () => showRefusals(answer.machines);
    },
    done: (nextDialog) => nextDialog(),
  });
}

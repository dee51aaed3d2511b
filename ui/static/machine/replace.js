// @ts-check
// Gives a dead server's name, addresses and settings to a spare, and continues to its install.

import { api, call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { inFormWords } from '../review/form_words.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

const mostSuggestions = 200;

/** @param {string} old @param {API.ReplaceRequest} request @returns {Promise<API.Replacement>} */
const replace = (old, request) => call('POST', `/machines/${encodeURIComponent(old)}/replace`, request);

/** Asks for the other machine. @param {App} app @param {API.Machine} machine @param {boolean} isSpare */
export function open(app, machine, isSpare) {
  const other = textInput({ required: true, list: 'replace-candidates' });
  const likely = [...app.store.machines.values()].filter((m) => m.id !== machine.id && Boolean(m.installed) === isSpare);
  ask('replace', {
    title: isSpare ? `Use ${machine.name} as a spare` : `Replace ${machine.name} with a spare`, button: 'Review…',
    says: 'The spare takes over the name, addresses and install settings of a dead server. Nothing is erased or rebooted.',
    body: [field('machine', isSpare ? 'Dead server' : 'Spare', other, 'A name, serial number or MAC address.'),
      h('datalist', { id: 'replace-candidates' }, likely.slice(0, mostSuggestions).map((m) => h('option', { value: m.name })))],
    run: () => (isSpare ? replace(other.value.trim(), { spare: machine.id, dry_run: true }) : replace(machine.id, { spare: other.value.trim(), dry_run: true })),
    done: (plan) => confirm(app, plan),
  });
}

/** @param {App} app @param {API.Replacement} plan */
function confirm(app, plan) {
  ask('replace', {
    title: `Replace ${plan.name} with ${plan.spare_name}?`, button: 'Replace, then review the install', danger: true, wide: true,
    says: `The record of the old ${plan.name} is deleted, with its BMC settings and hardware history. ${plan.spare_name} changes as follows:`,
    body: [h('div', null, plan.changes.map((change) => h('div', null, h('b', null, change)))),
      plan.settings && h('p', null, `Its install uses ${plan.settings}.`),
      plan.warnings.map((warning) => h('p.note', null, warning.startsWith(plan.name) ? `${inFormWords(warning)}.` : `${sentence(inFormWords(warning))}.`))],
    async run() {
      await replace(plan.old_id, { spare: plan.spare_id, plan_hash: plan.plan_hash });
      return api.machine(plan.spare_id);
    },
    done(/** @type {API.Machine} */ spare) {
      app.go(`#/m/${spare.id}`);
      if (spare.actions?.includes('install')) app.dialog('batch/review', (m) => m.open(app, { machines: [spare.id], stays: true }));
    },
  });
}

// @ts-check
// Accounts that agents create on their own BMCs: the question to the admin, and what came of it.

import { api, Refused } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { plural, text } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @typedef {{id: string, name: string, address: string}} Claim a machine, and the BMC address that it reports */

export const createAccount = 'create_bmc_account';

/** Shows the reported addresses, and what will be made there. @param {Claim[]} claims */
export function accountQuestion(claims) {
  const enable = /** @type {HTMLInputElement} */ (h('input', { type: 'checkbox', name: 'enable_ipmi' }));
  return {
    title: claims.length === 1 ? `Create a BMC account for ${claims[0].name}?` : `Create accounts on ${claims.length} BMCs?`,
    button: `Create ${plural(claims.length, 'account', 'accounts')}`,
    says: ['The agent creates a BMC operator account with Serial over LAN access. The username is “lpmos” plus eight characters, and the random password is stored only in this cluster. No other account is changed.',
      'Check each BMC address, because a machine could report a false one. After you confirm, LPMOS controls power over IPMI at that address, and the new account replaces any stored BMC credentials.'],
    body: [h('dl.facts', { tabIndex: 0 }, claims.map((c) => [h('dt', null, c.name), h('dd.mono', null, c.address)])),
      h('label.check', null, enable, 'Enable IPMI over LAN if it is disabled (applies to all BMC accounts)')],
    request: () => ({ machines: claims.map((c) => c.id), bmcs: Object.fromEntries(claims.map((c) => [c.id, c.address])), enable_ipmi: enable.checked }),
  };
}

/** Asks for one machine. @param {Claim} claim */
export function askForAccount(claim) {
  const question = accountQuestion([claim]);
  ask(createAccount, {
    ...question,
    async run() {
      /** @type {API.Outcome[]} */
      const [outcome] = (await api.actOnMachines({ action: createAccount, ...question.request() })).machines;
      const refusal = outcome.problem ?? outcome.warnings?.[0];
      if (refusal) throw new Refused(0, { detail: refusal });
    },
  });
}

/** What has become of the last request. @param {API.BMCAccount} [account] */
export function accountNote(account) {
  switch (account?.status) {
    case 'waiting':
      return h('p.note.account', null, 'BMC account approved. Waiting for the agent to create it. ', account.hint);
    case 'created':
      return h('p.soft.account', null, 'The agent created a BMC account.');
    case 'failed':
      return h('div.note.bad.account', null, h('p', null, h('b', null, `Failed to create a BMC account: ${account.problem}`)),
        h('p', null, h('b', null, `${text.whatToDo}: `), account.hint));
    default:
      return null;
  }
}

// @ts-check
// Accounts that agents create on their own BMCs: the question to the admin, and what came of it.

import { api, Refused } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { plural, text } from '../lib/text.js';

/** @typedef {{status: string, expires?: string, problem?: string, hint?: string}} Account */
/** @typedef {{id: string, name: string, address: string}} Claim a machine, and the BMC address that it reports */

export const createAccount = 'create_bmc_account';

/** Shows the reported addresses, and what will be made there. @param {Claim[]} claims */
export function accountQuestion(claims) {
  const enable = /** @type {HTMLInputElement} */ (h('input', { type: 'checkbox', name: 'enable_ipmi' }));
  return {
    title: claims.length === 1 ? `Create an account on the BMC of ${claims[0].name}?` : `Create accounts on ${claims.length} BMCs?`,
    button: `Create ${plural(claims.length, 'account', 'accounts')}`,
    says: ['The machine’s agent creates an operator with serial over LAN, named lpmos and eight more characters, with a random password that only this cluster keeps. No other account is changed.',
      'A machine can report any address. Once you confirm it, LPMOS switches the machine there over IPMI, in place of any login that it has for that BMC.'],
    body: [h('dl.facts', { tabIndex: 0 }, claims.map((c) => [h('dt', null, c.name), h('dd.mono', null, c.address)])),
      h('label.check', null, enable, 'Switch on IPMI over LAN where it is off, for the BMC’s other accounts too')],
    request: () => ({ machines: claims.map((c) => c.id), bmcs: Object.fromEntries(claims.map((c) => [c.id, c.address])), enable_ipmi: enable.checked }),
  };
}

/** Asks for one machine. @param {Claim} claim */
export function askForAccount(claim) {
  const question = accountQuestion([claim]);
  ask(createAccount, {
    ...question,
    async run() {
      const [outcome] = (await api.actOnMachines({ action: createAccount, ...question.request() })).machines;
      const refusal = outcome.problem ?? outcome.warnings?.[0];
      if (refusal) throw new Refused(0, { detail: refusal });
    },
  });
}

/** What has become of the last request. @param {Account} [account] */
export function accountNote(account) {
  switch (account?.status) {
    case 'waiting':
      return h('p.note.account', null, 'An account on the BMC is approved, and waits for the agent. ', account.hint);
    case 'created':
      return h('p.soft.account', null, 'The agent has created an account on the BMC.');
    case 'failed':
      return h('div.note.bad.account', null, h('p', null, h('b', null, `No account was set up on the BMC: ${account.problem}`)),
        h('p', null, h('b', null, `${text.whatToDo}: `), account.hint));
    default:
      return null;
  }
}

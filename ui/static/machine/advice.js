// The next step for each kind of failure: a sentence, and the actions that get buttons. No DOM, so that Node tests it.

/** @import * as API from '../types.js' */
/** @typedef {{says: string, actions: string[]}} Advice */

const forceIt = 'To force a power action, select “Cut power immediately”.';
const switches = ['power_on', 'power_cycle', 'power_off'];

/** @type {Record<string, Advice>} */
const powerKinds = {
  password: { says: 'Enter the correct credentials. The account must not be locked or require a password change.', actions: ['bmc'] },
  certificate: { says: 'If the BMC was reset or replaced, trust its new certificate. Otherwise, another device may be using its address.', actions: ['trust'] },
  identity: { says: 'Check the BMC address and the machine’s region. If both are correct, verify the BMC’s identity.', actions: ['bmc', 'trust'] },
  setup: { says: 'Check the settings of this BMC and of its BMC network.', actions: ['bmc', 'bmc_networks'] },
  unreachable: { says: 'Check the BMC address and cabling.', actions: ['power_status', 'bmc'] },
  override: { says: 'Put network boot first in the machine’s boot order, then boot the machine.', actions: ['console', 'power_on', 'power_cycle'] },
  netboot: { says: 'Check the cabling, and that PXE is enabled in the BIOS settings (Hardware tab), or use virtual media. Then boot the machine again.', actions: ['console', 'power_cycle'] },
  medium: { says: 'Virtual media must be enabled and licensed, and the BMC must reach the node over HTTP. Or mount a boot ISO manually.', actions: ['medium', 'ssh'] },
  timeout: { says: 'Check the console, then repeat the power action if it is still needed.', actions: ['console', ...switches] },
  no_shutdown: { says: `Shut down the machine from its OS. ${forceIt}`, actions: ['power_off'] },
  busy: { says: `Wait for the BMC’s jobs to finish, or delete them on the BMC. ${forceIt}`, actions: ['power_status'] },
  refused: { says: `Check the BMC’s log and the role of its account. ${forceIt}`, actions: ['power_status', 'bmc'] },
};

/** A stored hint is more specific than its kind, so it is shown unless it was written for the CLI. @param {API.Power} power @returns {Advice} */
export function powerAdvice({ kind = '', hint = '' }) {
  const { says, actions } = powerKinds[kind] ?? { says: hint || 'Check the BMC.', actions: ['power_status'] };
  const isForCLI = /\blpmos | --\w/.test(hint);
  return { says: isForCLI ? says : hint || says, actions };
}

/** @type {Record<string, string>} */
const accountCauses = {
  ipmi_off: 'Try again with “Enable IPMI over LAN” selected',
  no_free_slot: 'Delete a user on the BMC and try again',
  no_bmc: 'Allow user management from the host on the BMC and try again',
  bmc_refused: 'Allow user management from the host on the BMC and try again',
  old_agent: 'Reboot the machine to load the current agent and try again',
};

/** @param {API.BMCAccount} account @returns {Advice} */
export function accountAdvice({ status, cause = '' }) {
  if (status === 'waiting') return { says: 'The machine is not running the agent.', actions: ['boot_agent'] };
  return { says: `${accountCauses[cause] ?? 'Try again'}, or enter an existing account.`, actions: [] }; // the card has both buttons
}

/** @param {API.Stall} stall @param {boolean} [runsInstaller] @returns {Advice} */
export function stallAdvice({ id, hint }, runsInstaller) {
  if (id === 'disk-loop' && runsInstaller) return { says: hint, actions: ['cancel'] };
  if (id === 'user-data-running') return { says: 'Check /var/log/cloud-init-output.log on the machine. If the user data is not meant to end, accept it.', actions: [] };
  return { says: hint, actions: ['answers-not-asked', 'installer-silent'].includes(id) ? ['boot_agent'] : [] };
}

const fixedInRecord = ['no_address_label', 'no_ipv6_address', 'template_variable_missing', 'variables_missing'];

/** For a task that has no plan. @param {API.Finding} refusal @returns {Advice} */
export function refusalAdvice({ kind, way_on: fix = '' }) {
  if (kind === 'plan_missing') return { says: 'Rescan the machine.', actions: [] }; // the page's main button
  if (fixedInRecord.includes(kind)) return { says: 'Add the value to the machine’s record, then rescan it.', actions: ['edit'] };
  return { says: fix || 'Fix the machine and rescan it, or cancel the task and choose other settings.', actions: ['cancel'] };
}

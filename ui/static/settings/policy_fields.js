// The fields of the policy: what each means, and which change of it gives up some safety.

/** @import * as API from '../types.js' */

/**
 * @typedef {object} Field
 * @property {keyof API.PolicyRequest} name
 * @property {string} label
 * @property {string} says
 * @property {[number, number]} [range] of a number
 * @property {string} [unit]
 * @property {Record<string, string>} [choices] from the weakest to the strictest
 * @property {boolean} [lowerIsSafer]
 * @property {boolean} [zeroIsAll]
 * @property {string} risk what follows if it is weakened
 */

/** @type {Field[]} */
export const approvalFields = [
  { name: 'second_approver', label: 'Second approver', choices: { never: 'Never', cap: 'Above the cap', always: 'Always' },
    says: 'When an install or erase requires a second approver, who must be an admin.',
    risk: 'A single user, or anyone with a stolen password, can erase more machines without a second approval.' },
  { name: 'approval_cap', label: 'Approval cap', range: [1, 1000], unit: 'machines', lowerIsSafer: true,
    says: 'How many machines can be approved within the approval window without a second approver.',
    risk: 'More machines can be erased before a second approver is required.' },
  { name: 'approval_window_minutes', label: 'Approval window', range: [1, 1440], unit: 'minutes',
    says: 'How long an approval counts toward the cap.',
    risk: 'The approval cap resets sooner.' },
  { name: 'approval_life_minutes', label: 'Approvals expire after', range: [5, 1440], unit: 'minutes', lowerIsSafer: true,
    says: 'Unused approvals expire, so a machine that is powered on a week later is not erased. Applies to new approvals.',
    risk: 'A machine that PXE boots long after its approval is still erased.' },
  { name: 'concerns', label: 'Failing hardware', choices: { warn: 'Warn', refuse: 'Refuse' },
    says: 'How to handle an install on a machine with hardware faults that have not been accepted.',
    risk: 'A script can install an OS on a machine with known hardware faults.' },
];

/** @type {Field[]} */
export const powerFields = [
  { name: 'confirm_shutdowns', label: 'Shutdown confirmation', choices: { interactive: 'Users', always: 'Users and scripts' },
    says: 'Who must confirm the number of running machines that a request will shut down.',
    risk: 'A script can shut down running machines without confirming how many.' },
  { name: 'soft_off_seconds', label: 'Shutdown timeout', range: [0, 1800], unit: 'seconds',
    says: 'How long to wait for a graceful shutdown before forcing power off.',
    risk: 'A machine that shuts down slowly may lose unsaved data.' },
  { name: 'power_gap_seconds', label: 'Power-on delay', range: [0, 60], unit: 'seconds',
    says: 'Delay between powering on machines, so that a whole rack does not start at the same time.',
    risk: 'More machines draw inrush current at the same time.' },
];

/** @type {Field[]} */
export const historyFields = [
  { name: 'keep_tasks', label: 'Task retention', range: [0, 1000], unit: 'tasks', zeroIsAll: true,
    says: 'How many finished tasks to keep per machine, or 0 to keep all. Tasks that are still needed, such as for a reinstall, are always kept.',
    risk: 'Older tasks are permanently deleted, with their plans and logs.' },
];

/** @param {Field} field @param {any} from @param {any} to */
export function weakens(field, from, to) {
  const strictness = (/** @type {any} */ value) => {
    if (field.choices) return Object.keys(field.choices).indexOf(value);
    if (field.zeroIsAll && value === 0) return Infinity;
    return field.lowerIsSafer ? -value : value;
  };
  return strictness(to) < strictness(from);
}

/** @param {Field} field @param {any} value */
export function inWords(field, value) {
  if (field.choices) return `“${field.choices[value] ?? value}”`;
  if (field.zeroIsAll && value === 0) return `all ${field.unit}`;
  return `${value} ${value === 1 ? field.unit?.slice(0, -1) : field.unit}`;
}

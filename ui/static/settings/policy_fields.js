// The fields of the policy: what each means, and which change of it gives up some safety.

/**
 * @typedef {object} Field
 * @property {string} name as the API calls it
 * @property {string} label
 * @property {string} says
 * @property {[number, number]} [range] of a number
 * @property {string} [unit]
 * @property {Record<string, string>} [choices] from the weakest to the strictest
 * @property {boolean} [lowerIsSafer]
 * @property {string} risk what follows if it is weakened
 */

/** @type {Field[]} */
export const approvalFields = [
  { name: 'second_approver', label: 'Second approver', choices: { never: 'Never', cap: 'Beyond the cap', always: 'Always' },
    says: 'When a second person, who has to be an admin, must also approve an install or an erase.',
    risk: 'One person, or one stolen password, can erase more machines alone.' },
  { name: 'approval_cap', label: 'Cap', range: [1, 1000], unit: 'machines', lowerIsSafer: true,
    says: 'How many machines may be approved within the window without a second person.',
    risk: 'More machines can be erased before a second person is asked.' },
  { name: 'approval_window_minutes', label: 'Window', range: [1, 1440], unit: 'minutes',
    says: 'How long an approval counts toward the cap.',
    risk: 'The cap is free again sooner.' },
  { name: 'approval_life_minutes', label: 'Life of an approval', range: [5, 1440], unit: 'minutes', lowerIsSafer: true,
    says: 'How long a new approval waits for its machine, so that one that is switched on next week is not erased.',
    risk: 'A machine that netboots long after its approval is still erased.' },
  { name: 'concerns', label: 'Installs that raise a concern', choices: { warn: 'Warn', refuse: 'Refuse' },
    says: 'What becomes of an install that is likely to go wrong, such as one on a bad machine that nobody has accepted.',
    risk: 'A script can install a machine that is known to be bad.' },
];

/** @type {Field[]} */
export const powerFields = [
  { name: 'confirm_shutdowns', label: 'Who confirms shutdowns', choices: { interactive: 'People', always: 'People and scripts' },
    says: 'Who has to give the number of running machines that a request shuts down.',
    risk: 'A script can shut down running machines without saying how many.' },
  { name: 'soft_off_seconds', label: 'Time to shut down', range: [0, 1800], unit: 'seconds',
    says: 'How long a running system gets to shut down before its power is cut.',
    risk: 'A slow system loses its power before it has saved its data.' },
  { name: 'power_gap_seconds', label: 'Gap between power-ons', range: [0, 60], unit: 'seconds',
    says: 'The pause between switching on two machines, so that a rack does not start all at once.',
    risk: 'More machines draw their starting current at the same time.' },
];

/** @param {Field} field @param {any} from @param {any} to */
export function weakens(field, from, to) {
  const strictness = (/** @type {any} */ value) => {
    if (field.choices) return Object.keys(field.choices).indexOf(value);
    return field.lowerIsSafer ? -value : value;
  };
  return strictness(to) < strictness(from);
}

/** @param {Field} field @param {any} value */
export function inWords(field, value) {
  if (field.choices) return `“${field.choices[value] ?? value}”`;
  return `${value} ${value === 1 ? field.unit?.slice(0, -1) : field.unit}`;
}

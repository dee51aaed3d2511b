// @ts-check
// Leads from a refused install to the setting that repairs it. The node names the settings.

import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */
/** @typedef {NonNullable<API.ReviewRow['repair_fields']>[number]} Field */

/** @type {Record<Field, string>} */
const labels = {
  ssh_keys: 'Add an SSH key', user_data: 'Correct the user data', network: 'Change the network settings',
  image: 'Choose another image', settings: 'Change the settings',
};

/** @param {API.ReviewRow[]} rows @returns {Field[]} */
export const repairFields = (rows) => [...new Set(rows.flatMap((row) => row.repair_fields ?? []))];

/** @param {Field[]} fields @param {(field: Field) => void} repair @param {string} [hint] for buttons that open another review */
export function repairButtons(fields, repair, hint) {
  const buttons = fields.map((field) =>
    h('button.small', { type: 'button', data: { repair: field }, onclick: () => repair(field) }, labels[field], hint && '…'));
  return buttons.length > 0 && h('p.review-repair', null, buttons, hint && h('span.soft', null, hint));
}

/** For tasks that one form cannot replace. @param {API.ReviewRow[]} rows @param {(task: string) => void} review */
export function reviewButtons(rows, review) {
  return h('p.review-repair', null, h('span.soft', null, 'These installs would fail. Their settings differ, so correct each one:'),
    rows.map(({ name, task_id: task = '' }) => h('button.small', { type: 'button', data: { task }, onclick: () => review(task) }, `${name}…`)));
}

/** Unfolds a setting's field and focuses it. @param {HTMLElement} form @param {Field} field */
export function showField(form, field) {
  const places = [...form.querySelectorAll(field === 'settings' ? '[data-field]' : `[data-field^=${field}]`)];
  for (const place of places.filter((el) => !el.closest('[hidden]'))) {
    for (let fold = place.closest('details'); fold; fold = fold.parentElement?.closest('details') ?? null) fold.open = true;
    const inputs = /** @type {NodeListOf<HTMLElement>} */ (place.querySelectorAll('textarea, select, input'));
    const input = [...inputs].find((el) => el.checkVisibility());
    if (!input) continue;
    input.focus();
    return;
  }
}

// @ts-check
// A machine that has never booted has no plan to review. This powers it on, so that one review is enough.

import { machines } from '../batch/actions.js';
import { api } from '../client/api.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {API.ReviewRow[]} rows those that the node says a power-on would bring @param {(request: () => Promise<void>) => void} attempt */
export function powerOnOffer(rows, attempt) {
  const powerOn = async () => {
    for (const row of rows) await api.power(row.machine_id, { action: 'on', netboot: true, erases: '' });
  };
  return rows.length > 0 && h('p.review-repair', null,
    h('button.small', { type: 'button', data: { do: 'power-on' }, onclick: () => attempt(powerOn) }, `Power on ${machines(rows.length)} now`),
    h('span.soft', null, 'This erases nothing. Their plans appear here when they have booted the agent.'));
}

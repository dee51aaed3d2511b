// How holders are named, wherever a machine of a pool is shown.

import { stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {API.Holder} holder */
export const holderName = (holder) => (holder.user_id ? holder.name : `group ${holder.name}`);

/** @param {API.Allocation} allocation @param {number} now */
export function heldText({ holder, purpose, since, until, suspended_until: suspended }, now) {
  const noExpiry = suspended ? `, expiry suspended by a restore (was ${stamp(suspended, now)})` : '';
  return `Allocated to ${holderName(holder)} for “${purpose}”, since ${stamp(since, now)}${until ? `, until ${stamp(until, now)}` : noExpiry}`;
}

/** @param {API.Allocation} allocation @param {number} now */
export function expiryText({ until, suspended_until: suspended }, now) {
  if (suspended) return 'suspended by a restore';
  return until ? stamp(until, now) : 'never';
}

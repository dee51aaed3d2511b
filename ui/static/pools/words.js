// How holders are named, wherever a machine of a pool is shown.

import { stamp } from '../lib/text.js';

/**
 * @typedef {{name: string, user_id?: string}} Holder
 * @typedef {{id: string, holder: Holder, purpose: string, since: string, until?: string, suspended_until?: string, ending?: boolean}} Allocation
 * @typedef {{id: string, name: string, pool: string, state: string, problem?: string, unapproved?: boolean, allocation: Allocation, shown?: unknown, says?: string}} Member
 * @typedef {{name: string, erase: string, longest_hours?: number, machines: Member[]}} Pool
 */

/** @param {Holder} holder */
export const holderName = (holder) => (holder.user_id ? holder.name : `group ${holder.name}`);

/** @param {Allocation} allocation @param {number} now */
export function heldText({ holder, purpose, since, until, suspended_until: suspended }, now) {
  const noExpiry = suspended ? `, expiry suspended by a restore (was ${stamp(suspended, now)})` : '';
  return `Allocated to ${holderName(holder)} for “${purpose}”, since ${stamp(since, now)}${until ? `, until ${stamp(until, now)}` : noExpiry}`;
}

/** @param {Allocation} allocation @param {number} now */
export function expiryText({ until, suspended_until: suspended }, now) {
  if (suspended) return 'suspended by a restore';
  return until ? stamp(until, now) : 'never';
}

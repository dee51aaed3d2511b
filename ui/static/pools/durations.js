// The allocation periods that a pool allows. No DOM.

import { plural } from '../lib/text.js';

const usualHours = [1, 4, 24, 72, 168, 720];

/** @param {number} hours */
const period = (hours) => (hours % 24 ? plural(hours, 'hour', 'hours') : plural(hours / 24, 'day', 'days'));

/**
 * @param {number} [limit] the pool's limit in hours
 * @returns {string[][]} hours and label; "" stands for the longest period
 */
export function durations(limit) {
  const shorter = usualHours.filter((hours) => !limit || hours < limit).map((hours) => [String(hours), period(hours)]);
  return [...shorter, ['', limit ? `${period(limit)} (pool limit)` : 'No expiry']];
}

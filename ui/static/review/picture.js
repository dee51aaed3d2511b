// @ts-check
// The parts that reviews of one and of many machines share: what is destroyed, and a disk before and after.

import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';
import { lossLabel } from './contents.js';

/** @typedef {import('./plans.js').Losses} Losses */

/** @param {Losses} lost @param {number} atRisk further disks, not blank, that the user data may erase */
export function lossHeadline(lost, atRisk) {
  const total = lost.data + lost.os + lost.blank;
  /** @param {keyof Losses} what @param {string} tag @param {string} words */
  const badge = (what, tag, words) => lost[what] > 0 && [' ', h(tag, null, `${lost[what]} ${words}`)];
  const text = total ? `${plural(total, 'disk', 'disks')} to erase` : 'Nothing is erased yet';
  return h('div.loss-headline', null, h('h3', null, text),
    badge('data', 'span.badge.bad', 'with data'), badge('os', 'span.badge.warn', 'with an OS'), badge('blank', 'span.badge', 'blank'),
    atRisk > 0 && [' ', h('span.badge.bad', null, `${atRisk} more with data at risk`)]);
}

/**
 * @param {{loss?: string, before: string, after: string, fate: string}} change
 * @param {...unknown} more about the present contents
 */
export function beforeAndAfter({ loss, before, after, fate }, ...more) {
  const label = (loss === 'os' || loss === 'data') && lossLabel(loss === 'os');
  return h('div.change', { data: { fate, loss: loss ?? 'none' } },
    h('div.change-before', null, h('div', null, label, before), more),
    h('i.change-arrow', { role: 'img', aria: { label: 'becomes' } }),
    h('div.change-after', null, h('span.verdict', null, after)));
}

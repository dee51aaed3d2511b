// How many machines there are of each kind, each with the filter that lists them. No DOM.

import { signOf } from '../lib/condition.js';
import { phaseWord } from '../lib/text.js';
import { phases } from '../list/row.js';

/** @typedef {import('../list/row.js').Row} Row */
/**
 * @typedef {object} Share
 * @property {string} label
 * @property {number} count
 * @property {string} [filter] absent if no filter finds exactly these
 * @property {string} tone a phase, whose colour it takes
 */

/** Images beyond these are counted together. */
const mostImages = 4;
/** Colours for things that have no state, and so no colour of their own. */
const imageTones = ['installing', 'erased', 'queued', 'waiting'];

/** The order of the bar of all machines, with problems last. */
const signOrder = [...phases.filter((p) => p !== 'waiting' && p !== 'failed'), 'idle', 'waiting', 'warning', 'failed'];

/** @param {Iterable<Row>} rows */
export function count(rows) {
  const phase = new Counter(), sign = new Counter(), image = new Counter(), power = new Counter(), health = new Counter();
  let total = 0, degraded = 0, unexpected = 0;
  for (const row of rows) {
    total++;
    phase.add(row.phase);
    sign.add(signOf(row));
    image.add(row.image);
    power.add(row.machine?.power?.state || 'unknown');
    health.add(row.machine?.health ?? 'unknown');
    if (row.degraded) degraded++;
    if (row.machine?.verdict?.obstacles?.includes('unexpected')) unexpected++;
  }
  const isPartlyUnhealthy = (/** @type {string} */ p) => p === 'installed' && sign.of(p) < phase.of(p);
  return {
    total, degraded, unexpected,
    states: phases.map((p) => ({ label: phaseWord(p), count: phase.of(p), filter: `state:${phaseWord(p)}`, tone: isPartlyUnhealthy(p) ? 'idle' : p })).filter((s) => s.count > 0),
    signs: signOrder.map((tone) => ({ label: tone, count: sign.of(tone), tone })),
    images: imageShares(image),
    power: [
      { label: 'On', count: power.of('on'), filter: 'power:on', tone: 'installing' },
      { label: 'Off', count: power.of('off'), filter: 'power:off', tone: 'discovered' },
      { label: 'Unknown', count: power.of('unknown'), filter: 'power:unknown', tone: '' }],
    health: [
      { label: 'Healthy', count: health.of('good'), filter: 'health:good', tone: 'installed' },
      { label: 'Failing', count: health.of('bad'), filter: 'health:bad', tone: 'failed' },
      { label: 'Unknown', count: health.of('unknown'), filter: 'health:unknown', tone: '' }],
  };
}

/** @param {Counter} counter @returns {Share[]} */
function imageShares(counter) {
  const names = [...counter.keys()].filter(Boolean).sort((a, b) => counter.of(b) - counter.of(a) || a.localeCompare(b));
  /** @type {Share[]} */
  const shares = names.slice(0, mostImages).map((name, i) => ({ label: name, count: counter.of(name), filter: `image=${name}`, tone: imageTones[i] }));
  const rest = names.slice(mostImages);
  if (rest.length) {
    shares.push({ label: rest.length > 1 ? `${rest.length} other images` : rest[0], count: rest.reduce((sum, name) => sum + counter.of(name), 0), filter: `image=${rest.join(',')}`, tone: 'discovered' });
  }
  if (counter.of('')) shares.push({ label: 'None', count: counter.of(''), tone: '' });
  return shares;
}

/** @extends {Map<string, number>} */
class Counter extends Map {
  /** @param {string} key */
  of(key) { return this.get(key) ?? 0; }

  /** @param {string} key */
  add(key) { this.set(key, this.of(key) + 1); }
}

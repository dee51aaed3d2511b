// What the filter menu offers, and how a tick changes the filter's text. No DOM.

import { phaseWord } from '../lib/text.js';
import { filterValue, isPlainLabel, natural } from './columns.js';
import { parse } from '../filter/filter.js';
import { phases } from './row.js';

/** @typedef {import('./row.js').Row} Row */
/**
 * @typedef {object} Facet
 * @property {string} title
 * @property {string} start how its word begins in a filter
 * @property {(row: Row) => unknown[]} values what is not a text is ignored
 * @property {string[]} [order] of its values, if not the natural one
 */

/** @param {Row} row */
function marks({ machine: m, stall, unseen }) {
  const storage = ['degraded', 'rebuilding', 'unreported'].find((state) => state === m?.storage?.state);
  return [stall && 'stalled', m?.protected && 'protected', m?.out_of_service && 'out-of-service', unseen && 'unseen', storage,
    m?.old_image && 'old-image', m?.drift && 'drifted', m?.encrypted && 'encrypted', m?.booted && 'booted'];
}

/** @param {Row} row */
function memory({ machine }) {
  const gib = (machine?.hardware?.memory_bytes ?? NaN) / 2 ** 30;
  if (!gib) return [];
  if (Number.isInteger(gib)) return [`${gib}G`];
  return [Number.isInteger(gib * 1024) && `${gib * 1024}M`];
}

/** @type {Facet[]} */
export const fieldFacets = [
  { title: 'State', start: 'state:', values: (r) => [phaseWord(r.phase)], order: phases.map(phaseWord) },
  { title: 'Condition', start: 'is:', values: marks },
  { title: 'Image', start: 'image=', values: (r) => [r.image] },
  { title: 'Power', start: 'power:', values: (r) => [r.machine?.power?.state || 'unknown'], order: ['on', 'off', 'unknown'] },
  { title: 'Health', start: 'health:', values: (r) => [r.machine?.health ?? 'unknown'], order: ['good', 'bad', 'unknown'] },
  { title: 'Model', start: 'vendor=', values: (r) => [r.machine?.summary?.product] },
  { title: 'Memory', start: 'memory:', values: memory },
  { title: 'Cores', start: 'cores:', values: (r) => [String(r.machine?.hardware?.cores || '')] },
  { title: 'GPU', start: 'gpu:', values: (r) => [...new Set((r.machine?.hardware?.gpus ?? []).map((g) => g.maker ?? g.id))] },
  { title: 'Architecture', start: 'arch:', values: (r) => [r.machine?.hardware?.arch] },
  { title: 'Boot mode', start: 'firmware:', values: (r) => [r.machine?.summary?.firmware] },
  { title: 'BIOS version', start: 'biosversion=', values: (r) => [r.machine?.summary?.bios_version] },
  { title: 'BMC version', start: 'bmcversion=', values: (r) => [r.machine?.summary?.bmc_version] },
  { title: 'Switch', start: 'switch:', values: (r) => r.machine?.hardware?.switches ?? [] },
];

/** @param {string} key @returns {Facet} */
export function labelFacet(key) {
  if (!isPlainLabel(key)) return { title: key, start: 'label=', values: (r) => [r.label(key) && `${key}=${r.label(key)}`] };
  return { title: key, start: `${key}=`, values: (r) => [r.label(key)] };
}

/**
 * Parts a filter into the values of a facet's word, as they are written, and the words before and after it.
 * @param {string} query @param {Facet} facet
 */
function split(query, facet) {
  const words = query.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  // For these, both signs mean the same.
  const starts = facet.order || facet.start === 'is:' ? [facet.start, facet.start.replace(':', '=')] : [facet.start];
  const at = words.findIndex((word) => starts.some((start) => word.toLowerCase().startsWith(start.toLowerCase())));
  if (at < 0) return { before: words, values: [], after: [] };
  /** @type {string[]} */
  const values = words[at].slice(facet.start.length).match(/(?:"[^"]*"|'[^']*'|[^,])+/g) ?? [];
  return { before: words.slice(0, at), values, after: words.slice(at + 1) };
}

/** @param {string} written */
const meant = (written) => written.replace(/"([^"]*)"|'([^']*)'/g, '$1$2').toLowerCase();

/** The filter with a value added to its facet's word, or taken from it. @param {string} query @param {Facet} facet @param {string} value */
export function toggled(query, facet, value) {
  const { before, values, after } = split(query, facet);
  const next = values.filter((written) => meant(written) !== value.toLowerCase());
  if (next.length === values.length) next.push(filterValue(value));
  const word = next.length > 0 ? [facet.start + next.join(',')] : [];
  return [...before, ...word, ...after].join(' ');
}

/** The values that a filter asks for, in lower case. @param {string} query @param {Facet} facet */
export const ticked = (query, facet) => split(query, facet).values.map(meant);

/**
 * A facet's values, each with the number of rows that have it and match the rest of the filter.
 * @param {Row[]} rows the whole fleet @param {string} query @param {Facet} facet
 */
export function choices(rows, query, facet) {
  const { before, values, after } = split(query, facet);
  const { match } = parse([...before, ...after].join(' '), rows);
  /** By the value in lower case, as the filter compares. @type {Map<string, {value: string, count: number}>} */
  const found = new Map();
  for (const row of rows) {
    if (!match(row.machine, row.task)) continue;
    for (const value of new Set(facet.values(row))) {
      if (!value || typeof value !== 'string') continue;
      const entry = found.get(value.toLowerCase()) ?? { value, count: 0 };
      entry.count++;
      found.set(value.toLowerCase(), entry);
    }
  }
  // What is ticked has to be there to be unticked.
  for (const value of values.map(meant)) if (!found.has(value)) found.set(value, { value, count: 0 });
  const ranked = [...found].map(([key, entry]) => ({ ...entry, rank: natural(String(facet.order?.indexOf(key) ?? key)) }));
  return ranked.sort((a, b) => a.rank < b.rank ? -1 : 1).map(({ value, count }) => ({ value, count }));
}

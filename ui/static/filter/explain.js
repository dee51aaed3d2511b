// Says why a filter matches no machine, in the words of ui/filter/explain.go. It is loaded when that happens.

import { fields, hardwareFields, hasRange, none, oneSlip, parse, quantities, wordsOf, shownValues } from './filter.js';

/** @import * as API from '../types.js' */

/** @typedef {import('./filter.js').Row} Row */
/** @typedef {import('./filter.js').Scale} Scale */

const mostListed = 8;
const longestValue = 40;

/**
 * Returns "" if the query has a problem, if it matches a machine, or if there are none.
 * @param {string} query
 * @param {Iterable<Row>} rows The whole fleet.
 */
export function explain(query, rows) {
  const all = [...rows];
  if (!all.length || parse(query, all).problem) return '';
  const terms = wordsOf(query).map((word) => {
    const { match } = parse(word, all);
    return { word, matches: (/** @type {Row} */ row) => match(row.machine, row.task) };
  });
  const hopeless = terms.find((term) => !all.some(term.matches));
  if (hopeless) return explainWord(hopeless.word, all);

  let left = all;
  const before = [];
  for (const { word, matches } of terms) {
    const next = left.filter(matches);
    if (!next.length && left.length === 1) return `1 machine matches ${before.join(' ')}, but it does not match ${word}`;
    if (!next.length) return `${left.length} machines match ${before.join(' ')}, but none of them matches ${word}`;
    left = next;
    before.push(word);
  }
  return '';
}

/** For a word that matches no machine even on its own. @param {string} word @param {Row[]} all */
function explainWord(word, all) {
  if (word.startsWith('-')) return `${word} excludes every machine`;
  const noMatch = `no machine matches ${word}`;
  const isBareRange = !split(word).key && hasRange(word);
  const { key, sign, rest } = split(isBareRange ? `name=${word}` : word);
  if (['', 'is', 'needs'].includes(key)) return noMatch;

  const labels = sortedSet(all.flatMap((row) => Object.keys(row.machine?.labels ?? none).map((name) => name.toLowerCase())));
  const isQuantity = Object.hasOwn(quantities, key);
  const meansLabel = sign === '=' && labels.includes(key);
  const isHardware = (isQuantity || Object.hasOwn(hardwareFields, key)) && !meansLabel;
  if (isHardware && sign === '=') {
    // With "=", a value that the field cannot have is taken for a label's. With ":" it is refused.
    const { problem } = parse(`${key}:${rest}`, all);
    if (problem) return problem.replace(`${key}:`, `${key}=`);
  }

  let values = sortedSet(all.flatMap((row) => isHardware ? hardwareValues(key, row.machine ?? none) : textValues(key, row)));
  const isField = isHardware || Object.hasOwn(fields, key);
  if (!values.length) return isField ? `${noMatch}; no machine has a value for ${key}` : unknownLabel(key, sign + rest, labels);
  if (!isQuantity || !isHardware) {
    const isNear = (/** @type {string} */ value) => oneSlip(value.toLowerCase(), rest);
    values = [...values.filter(isNear), ...values.filter((value) => !isNear(value))];
  }
  return `${noMatch}; existing values for ${key}: ${listed(values)}`;
}

/** The key is "" for plain text. @param {string} word */
function split(word) {
  const compared = word.match(/^([a-z]+)([<>])(.*)$/);
  const isMAC = /^[0-9a-f]{0,4}:[0-9a-f:.,*-]*$/.test(word);
  const keyed = isMAC ? null : word.match(/^([^"'=:,*]+)([=:])(.*)$/);
  const parts = compared && Object.hasOwn(quantities, compared[1]) ? compared : keyed;
  const [, key = '', sign = '', rest = ''] = parts ?? [];
  return { key, sign, rest };
}

/** @param {(string|false|undefined)[]} values @returns {string[]} */
function sortedSet(values) {
  return [...new Set(values.map((value) => value || ''))].filter(Boolean).sort();
}

/** @param {string} key @param {Row} row @returns {string[]} */
function textValues(key, { machine, task }) {
  const field = Object.hasOwn(fields, key) ? fields[key] : undefined;
  const own = field?.values(machine ?? none, task ?? none) ?? [];
  if (field?.choices) return shownValues(key, own.map((value) => value || ''));
  const labels = Object.entries(machine?.labels ?? none).filter(([name]) => name.toLowerCase() === key);
  return [...own, ...labels.map(([, value]) => value)];
}

/** @param {string} key @param {Partial<API.Machine>} machine */
function hardwareValues(key, machine) {
  if (Object.hasOwn(hardwareFields, key)) return hardwareFields[key].values(machine);
  return machine.hardware ? [describe(key, machine.hardware, machine)] : [];
}

/**
 * Says what a machine has, as a filter would write it.
 * @param {string} key @param {API.Hardware} hardware @param {Partial<API.Machine>} machine
 */
function describe(key, hardware, machine) {
  const { scale, amount, gpus, kinds = [] } = quantities[key];
  if (gpus) return (hardware.gpus ?? []).map((g) => `${g.count}x${g.id}`).join(' and ') || 'none';
  if (amount) return amount(hardware, machine) > 0 ? write(scale, amount(hardware, machine)) : 'none';
  const parts = (hardware.parts ?? []).filter((part) => kinds.includes(part.kind));
  return parts.map((part) => part.size ? `${part.count}x${write(scale, part.size)}` : `${part.count}`).join(' and ') || 'none';
}

/** Writes a size such as 256G. @param {Scale} scale @param {number} size */
function write({ units }, size) {
  let letter = '';
  for (const next of ['m', 'g', 't']) {
    if (units[next] && (!letter || size >= units[next])) letter = next;
  }
  return `${Math.round(size / units[letter] * 100) / 100}${letter.toUpperCase()}`;
}

/** @param {string} key @param {string} after the rest of the word @param {string[]} labels */
function unknownLabel(key, after, labels) {
  const text = `unknown field or label "${key}"`;
  const bare = key.replace(/^[–—−]+/, ''); // a word processor's minus
  if (bare !== key) return `${text}; did you mean -${bare}${after}?`;
  const names = [...labels, ...Object.keys({ ...fields, ...hardwareFields, ...quantities })];
  const near = key.length > 2 && names.find((name) => oneSlip(key, name));
  if (near) return `${text}; did you mean ${near}${after}?`;
  return labels.length ? `${text}; existing labels: ${listed(labels)}` : text;
}

/** Names the first few values. @param {string[]} values */
function listed(values) {
  const shown = values.slice(0, mostListed).map((value) => {
    const letters = [...value];
    const clipped = letters.length > longestValue ? `${letters.slice(0, longestValue).join('')}…` : value;
    return /[ ,]/.test(clipped) ? `"${clipped}"` : clipped;
  });
  const more = values.length - shown.length;
  return shown.join(', ') + (more ? ` and ${more} more` : '');
}

// The filter language (docs/command-line.md#filters). It mirrors the Go package ui/filter, which explains the rules
// and whose table of cases judges both. It reads the API's views in place and keeps nothing per row.

/** @import * as API from '../types.js' */

/** @typedef {Partial<API.Machine>} Machine `none` if the row has only a task */
/** @typedef {Partial<API.Task>} Task `none` if the row has no task */
/** @typedef {(machine: Machine, task: Task) => boolean} Test */
/** @typedef {{machine: API.Machine|null, task: API.Task|null}} Row */
/** @typedef {string|false|undefined} Value */
/** @typedef {{values: (m: Machine, t: Task) => Value[], bare?: number, whole?: boolean, choices?: string[], noLabel?: boolean,
 *   later?: (m: Machine) => Value[]}} Field */

const opaque = 4;
export const none = {};
const states = ['expected', 'discovered', 'waiting', 'queued', 'erasing', 'installing', 'installed', 'erased', 'failed', 'lost'];
/** The words that people see, with the field and value that they stand for. They count only if they are written out. */
const synonyms = new Map([['state:declared', ['state', 'expected']], ['state:degraded', ['is', 'degraded']], ['needs:attention', ['needs', 'you']]]);
const storageStates = ['degraded', 'rebuilding', 'unreported'];
const poolStates = ['free', 'held', 'returning'];
/** A task speaks for a machine that has not been seen. @type {(m: Machine, t: Task) => Machine|Task} */
const either = (m, t) => m === none ? t : m;
/** @param {Machine} m */
const addresses = (m) => [m.address?.split('/')[0], m.agent_ip, m.current_address, ...Object.values(m.assigned ?? none), ...Object.values(m.addresses ?? none)];

/** @type {Record<string, Field>} */
export const fields = {
  name: { bare: 1, values: (m, t) => [m.name || t.network_config?.hostname || t.target_mac] },
  state: { bare: opaque, whole: true, choices: states, values: (m, t) => [either(m, t).phase] },
  label: { bare: 1, values: (m) => Object.keys(m.labels ?? none).map((k) => `${k}=${m.labels?.[k]}`) },
  serial: { bare: opaque, values: (m) => [m.ids?.serial] },
  mac: { bare: opaque, values: (m, t) => m.ids?.macs ?? [t.target_mac] },
  ip: { bare: 1, values: addresses },
  address: { values: addresses },
  disk: { bare: opaque, values: disks },
  image: { bare: 1, values: (m, t) => [['waiting', 'erasing', 'installing'].includes(m.phase ?? '') && t.image || m.installed?.image || !['cancelled', 'rejected'].includes(t.status ?? '') && t.image] },
  vendor: { bare: 1, values: (m) => [m.summary?.vendor, m.summary?.product] },
  firmware: { bare: opaque, whole: true, choices: ['bios', 'uefi'], values: (m) => [m.summary?.firmware] },
  power: { whole: true, choices: ['on', 'off', 'unknown'], values: (m) => [m.power?.state || 'unknown'] },
  note: { bare: 1, values: (m) => [m.note, m.out_of_service] },
  code: { bare: opaque, values: (m) => [m.pairing_code] },
  uuid: { bare: opaque, values: (m) => [m.ids?.uuid] },
  id: { bare: opaque, values: (m) => [m.id] },
  task: { bare: opaque, whole: true, values: (_, t) => [t.id] },
  batch: { whole: true, values: (_, t) => [t.batch_id] },
  region: { whole: true, values: (m, t) => [either(m, t).region_id] },
  needs: { whole: true, choices: ['you'], values: (m, t) => [Boolean(either(m, t).problems?.length) && 'you'] },
  is: {
    bare: opaque, whole: true, choices: ['stalled', 'protected', 'out-of-service', 'unseen', ...storageStates, ...poolStates, 'old-image', 'drifted', 'encrypted', 'booted'],
    later: (m) => [m.old_image && 'old-image', m.drift && 'drifted', m.encrypted && 'encrypted', m.booted && 'booted'],
    values: (m, t) => [either(m, t).stall && 'stalled', m.protected && 'protected', m.out_of_service && 'out-of-service', m.unseen_since && 'unseen',
      storageStates.includes(m.storage?.state ?? '') && m.storage?.state, poolStates.includes(m.pool?.state ?? '') && m.pool?.state],
  },
};

/** @param {Machine} m */
function disks(m) {
  const all = [];
  for (const d of m.summary?.disks ?? []) all.push(d.id, d.model);
  for (const d of m.storage?.lost ?? []) all.push(d.id);
  return all;
}

// The fields about hardware, as in ui/filter/hardware.go.

/** @typedef {{units: Record<string, number>, tolerance: number}} Scale */

/** @type {Record<string, {values: (m: Machine) => string[], whole: boolean, noLabel: boolean, choices?: string[]}>} */
export const hardwareFields = {
  health: { noLabel: true, whole: true, choices: ['good', 'bad', 'unknown'], values: (m) => [m.health ?? 'unknown'] },
  switch: { noLabel: true, whole: true, values: (m) => (m.hardware?.switches ?? []).flatMap((name) => [name, name.split('.')[0]]) },
  port: { noLabel: true, whole: true, values: (m) => m.hardware?.ports ?? [] },
  gpu: { noLabel: true, whole: true, values: (m) => (m.hardware?.gpus ?? []).flatMap((g) => [g.maker ?? '', g.id]) },
  arch: { noLabel: true, whole: true, choices: ['amd64', 'arm64'], values: (m) => [m.hardware?.arch ?? ''] },
  pool: { noLabel: true, whole: true, values: (m) => [m.pool?.pool ?? ''] },
  holder: { noLabel: true, whole: true, values: (m) => [m.pool?.state === 'held' ? m.pool.allocation?.holder.name ?? '' : ''] },
  holdertype: { noLabel: true, whole: true, choices: ['user', 'group'],
    values: (m) => m.pool?.state === 'held' ? [m.pool.allocation?.holder.user_id ? 'user' : 'group'] : [''] },
  biosversion: { noLabel: true, whole: false, values: (m) => [m.summary?.bios_version ?? ''] },
  bmcversion: { noLabel: true, whole: false, values: (m) => [m.summary?.bmc_version ?? ''] },
};

/** @type {Scale} */
const plain = { units: { '': 1 }, tolerance: 0 };
/** @type {Scale} */
const memorySizes = { units: { m: 2 ** 20, g: 2 ** 30, t: 2 ** 40 }, tolerance: 0 };
/** @type {Scale} */
const diskSizes = { units: { m: 1e6, g: 1e9, t: 1e12 }, tolerance: 0.03 };
/** @type {Scale} */
const linkSpeeds = { units: { m: 1, g: 1e3 }, tolerance: 0 };

/** @type {Record<string, {scale: Scale, example: string, kinds?: string[], gpus?: boolean, amount?: (h: API.Hardware, m: Machine) => number}>} */
export const quantities = {
  cores: { scale: plain, example: '32', amount: (h) => h.cores },
  dimms: { scale: memorySizes, example: '16 or 16x32G', kinds: ['dimm'] },
  disks: { scale: diskSizes, example: '2 or 2x960G', kinds: ['nvme', 'ssd', 'hdd'] },
  gpus: { scale: plain, example: '8 or 8xnvidia', gpus: true },
  hdd: { scale: diskSizes, example: '2 or 2x8T', kinds: ['hdd'] },
  links: { scale: linkSpeeds, example: '2 or 2x25G', kinds: ['link'] },
  memory: { scale: memorySizes, example: '256G', amount: (h) => h.memory_bytes },
  nvme: { scale: diskSizes, example: '2 or 2x960G', kinds: ['nvme'] },
  speed: { scale: linkSpeeds, example: '25G', amount: slowestLink },
  ssd: { scale: diskSizes, example: '2 or 2x960G', kinds: ['nvme', 'ssd'] },
  threads: { scale: plain, example: '64', amount: (_, m) => m.summary?.threads ?? 0 },
};

/** @param {API.Hardware} hardware */
function slowestLink(hardware) {
  const speeds = (hardware.parts ?? []).filter((p) => p.kind === 'link' && p.size > 0).map((p) => p.size);
  return speeds.length ? Math.min(...speeds) : 0;
}

/** Reads a size such as 256G, or returns NaN. @param {Scale} scale @param {string} text */
function read(scale, text) {
  const match = text.match(/^(\d{1,9}(?:\.\d{1,9})?) ?(?:([mgt])(i?b?|be|bps|bit|bit\/s|b\/s))?$/);
  if (!match) return NaN;
  const [, number, letter = '', suffix = ''] = match;
  if (!scale.units[letter]) return NaN;
  return Number(number) * (suffix.startsWith('i') ? memorySizes : scale).units[letter];
}

/** @param {Scale} scale @param {number} have @param {string} sign @param {number} want */
function holds(scale, have, sign, want) {
  if (Math.abs(have - want) <= want * scale.tolerance) return sign !== '<' && sign !== '>';
  return sign[0] === (have < want ? '<' : '>');
}

/**
 * Returns the comparison of a quantity with one value, or throws if that cannot be read.
 * @param {string} key @param {string} sign @param {string} text
 * @returns {(hardware: API.Hardware, machine: Machine) => boolean}
 */
function quantityTest(key, sign, text) {
  const { scale, example, kinds = [], gpus, amount } = quantities[key];
  const unreadable = () => new Error(`invalid term "${key}${sign}${text}"; for ${key}, use a value like ${example}`);
  if (amount) {
    const want = read(scale, text);
    if (Number.isNaN(want)) throw unreadable();
    return (h, m) => amount(h, m) > 0 && holds(scale, amount(h, m), sign, want);
  }
  const [, count, sizeText] = text.match(/^(\d{1,9})(?:[x×](.+))?$/) ?? [];
  if (gpus) {
    if (!count || !/^(nvidia|amd|intel|[0-9a-f]{4}:[0-9a-f]{4})?$/.test(sizeText ?? '')) throw unreadable();
    const isMeant = (/** @type {API.GPUs} */ g) => !sizeText || sizeText === g.id || sizeText === g.maker?.toLowerCase();
    return (h) => holds(plain, (h.gpus ?? []).filter(isMeant).reduce((sum, g) => sum + g.count, 0), sign, Number(count));
  }
  const size = sizeText ? read(scale, sizeText) : 0;
  if (!count || Number.isNaN(size)) throw unreadable();
  const counts = (/** @type {API.HardwareParts} */ p) => kinds.includes(p.kind) && (!sizeText || holds(scale, p.size, '=', size));
  return (h) => holds(plain, (h.parts ?? []).filter(counts).reduce((sum, p) => sum + p.count, 0), sign, Number(count));
}

const quoted = /"[^"]*"|'[^']*'/g;

/**
 * Reads a query. One with a problem matches nothing.
 * @param {string} query
 * @param {Iterable<Row>} rows The whole fleet, to catch a misspelled exclusion.
 * @returns {{match: (machine: Machine|null, task: Task|null) => boolean, problem: string}}
 */
export function parse(query, rows = []) {
  try {
    if (query.length > 2000) throw new Error('a filter can have at most 2000 characters');
    const all = [...rows];
    const words = wordsOf(query);
    const terms = [...words.map((word) => anyTerm(word, all)), ...cableTerms(words, all)];
    return { match: (m, t) => terms.every((test) => test(m ?? none, t ?? none)), problem: '' };
  } catch (e) {
    return { match: () => false, problem: /** @type {Error} */ (e).message };
  }
}

/** Splits a query into its words, in lower case. @param {string} query @returns {string[]} */
export function wordsOf(query) {
  const q = query.toLowerCase().replace(/[“”„]/g, '"');
  if (/["']/.test(q.replace(quoted, ''))) throw new Error('missing closing quote');
  return q.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
}

/** @param {Row[]} rows @param {string} key */
function isLabel(rows, key) {
  return rows.some((row) => Object.keys(row.machine?.labels ?? none).some((k) => k.toLowerCase() === key));
}

/**
 * Requires each port to be on its switch, as in ui/filter/cable.go.
 * @param {string[]} words @param {Row[]} rows @returns {Test[]}
 */
function cableTerms(words, rows) {
  const termsOf = (/** @type {string} */ key) => words
    .filter((word) => word.startsWith(`${key}:`) || (word.startsWith(`${key}=`) && !isLabel(rows, key)))
    .map((word) => anyTerm(word, rows));
  const switches = termsOf('switch');
  const ports = termsOf('port');
  if (!switches.length) return [];
  return ports.map((port, i) => {
    const candidates = switches.length === ports.length ? [switches[i]] : switches;
    return (m) => (m.hardware?.cables ?? []).some((cable) => {
      const alone = { hardware: { memory_bytes: 0, cores: 0, switches: [cable.switch], ports: [cable.port, cable.port_name ?? ''] } };
      return port(alone, none) && candidates.some((test) => test(alone, none));
    });
  });
}

/** @param {string} word @param {Row[]} rows @returns {Test} */
function anyTerm(word, rows) {
  const [, not, key = '', sign = '', rest] = word.match(/^(-?)([a-z]+)(>=|<=|>|<|=|:)(.*)$/) ?? [];
  const isQuantity = Object.hasOwn(quantities, key);
  const isText = Object.hasOwn(hardwareFields, key) && '=:'.includes(sign);
  if (!isQuantity && !isText) return term(word, rows, fields);
  if (sign === '=' && isLabel(rows, key)) return term(word, rows, fields);
  try {
    if (isText) return term(word, rows, hardwareFields);
    const amounts = hasRange(rest) && '=:'.includes(sign) ? expandAmounts(rest) : rest;
    const tests = patterns(amounts).map((p) => quantityTest(key, sign, p.join('*')));
    return (m) => tests.some((test) => m.hardware && test(m.hardware, m)) !== Boolean(not);
  } catch (e) {
    if (sign === '=') return term(word, rows, fields);
    throw e;
  }
}

/** @param {string} word @param {Row[]} rows @param {Record<string, Field>} known @returns {Test} */
function term(word, rows, known) {
  if (/^(and|or|not|[-&|:!]*)$|^(!|--)|^[^"']*!=/.test(word)) throw new Error(`invalid term "${word}": use a space for AND, role=a,b for OR, and -role=a for NOT`);
  const not = word[0] === '-';
  if (not) word = word.slice(1);
  const [start = '', key = '', sign = ''] = !/^[0-9a-f]{0,4}:[0-9a-f:.,*-]*$/.test(word) && word.match(/^([^"'=:,*]+)([=:])/) || [];
  const rest = word.slice(start.length);
  const field = Object.hasOwn(known, key) ? known[key] : undefined;
  if (!field && sign === ':') {
    const near = key.length > 2 && Object.keys({ ...fields, ...hardwareFields, ...quantities }).find((name) => oneSlip(key, name));
    throw new Error(`unknown field "${key}"; ${near ? `did you mean ${near}:${rest}?` : `for a label, use ${key}=${rest}`}`);
  }
  if (key !== 'label' && rest.replace(quoted, '').includes('=')) throw new Error(`invalid term "${word}": use terms like role=worker rack=r7`);
  if (!field?.choices && hasRange(rest)) return rangeTerm(start || 'name=', rest, not, rows, known);
  const tests = patterns(rest).map((p) => {
    const text = p.join('*');
    if (!text.trim()) throw new Error(`missing value in "${word}"`);
    const [sameKey, sameValue] = synonyms.get(`${key}:${text}`) ?? [];
    if (sameKey) return named(sameKey, fields[sameKey], matcher([sameValue], sameKey, true));
    let test = key ? named(key, field, matcher(p, key, sign === '=' || field?.whole)) : anywhere(p);
    if (!key || key === 'disk') test = orWWN(text, test);
    if (field?.choices) {
      if (!field.choices.some(matcher(p, key, true))) throw new Error(`invalid value in "${start}${text}"; use one of ${shownValues(key, field.choices).join(', ')}`);
    } else if (not && rows.length && !rows.some((r) => test(r.machine ?? none, r.task ?? none))) {
      throw new Error(`"-${start}${text}" excludes no machines; fix or remove it`);
    }
    return test;
  });
  const looksCompared = !not && /^[<>]=?$|^[a-z]*[<>]=?\d/.test(word);
  if (looksCompared && rows.length && !rows.some((r) => tests.some((test) => test(r.machine ?? none, r.task ?? none)))) {
    throw new Error(`invalid term "${word}": compare without spaces, like memory>128G; numeric fields: ${Object.keys(quantities).join(', ')}`);
  }
  return (m, t) => tests.some((test) => test(m, t)) !== not;
}

// Ranges, as in ui/filter/ranges.go and ui/namerange.

const maxNames = 10000;
const maxAmounts = 1000;

/** Reports whether there is a range outside quotation marks. @param {string} text */
export const hasRange = (text) => /\[[\d,-]+\]/.test(text.replace(quoted, '""'));

/** Splits a value at the commas outside quotation marks and ranges. @param {string} rest */
const rangeValues = (rest) => (`${rest},`.match(/(?:"[^"]*"|'[^']*'|\[[\d,-]+\]|[^,])*,/g) ?? []).map((value) => value.slice(0, -1));

/**
 * @param {string} start the key and its sign @param {string} rest @param {boolean} not @param {Row[]} rows
 * @param {Record<string, Field>} known @returns {Test}
 */
function rangeTerm(start, rest, not, rows, known) {
  const key = start.slice(0, -1), field = Object.hasOwn(known, key) ? known[key] : undefined;
  const texts = rangeValues(rest);
  const tests = texts.map((text) => {
    if (!hasRange(text)) return term(start + text, rows, known);
    const spelledFor = rangeSpeller(text);
    return named(key, field, (value) => spelledFor(value, false) !== '');
  });
  const missed = rows.filter((r) => !tests.some((test) => test(r.machine ?? none, r.task ?? none)));
  for (const text of texts.filter(hasRange)) {
    const spelledFor = rangeSpeller(text);
    const checkPadding = named(key, field, (value) => {
      const meant = spelledFor(value, true);
      if (meant) throw new Error(`"${start}${text}" does not match ${value}, because leading zeros count; did you mean ${start}${meant}?`);
      return false;
    });
    for (const { machine, task } of missed) if (machine) checkPadding(machine, task ?? none);
  }
  const idle = not && rows.length ? tests.findIndex((test) => !rows.some((r) => test(r.machine ?? none, r.task ?? none))) : -1;
  if (idle >= 0) throw new Error(`"-${start}${texts[idle]}" excludes no machines; fix or remove it`);
  return (m, t) => tests.some((test) => test(m, t)) !== not;
}

/** Turns the ranges in the values of a quantity, such as [2-4]x960g, into a list. @param {string} rest */
function expandAmounts(rest) {
  const tooMany = () => new Error(`the range "${rest}" has more than ${maxAmounts} values; compare with >= and <= instead`);
  /** @param {string} piece @returns {string[]} */
  const numbersOf = (piece) => spansOf(piece).flatMap(({ low, high }) => {
    if (high - low >= maxAmounts) throw tooMany();
    return Array.from({ length: high - low + 1 }, (_, i) => `${low + i}`);
  });
  const all = [];
  for (const text of rangeValues(rest)) {
    let amounts = [''];
    for (const piece of text.split(/(\[[\d,-]+\])/)) {
      const endings = hasRange(piece) ? numbersOf(piece) : [piece];
      if (all.length + amounts.length * endings.length > maxAmounts) throw tooMany();
      amounts = amounts.flatMap((amount) => endings.map((ending) => amount + ending));
    }
    all.push(...amounts);
  }
  return all.join(',');
}

/** Reads a list in brackets, such as [01-04,09]. @param {string} text */
function spansOf(text) {
  return text.slice(1, -1).split(',').map((item) => {
    const [, first = '', last = first] = item.match(/^(\d{1,9})(?:-(\d{1,9}))?$/) ?? [];
    const isPaddedDifferently = last[0] === '0' && last.length !== first.length;
    if (!first || Number(last) < Number(first) || isPaddedDifferently) {
      throw new Error(`invalid range "${text}"; use ascending numbers, like [8-12] or [01-04,09]`);
    }
    return { low: Number(first), high: Number(last), width: first.length };
  });
}

/**
 * The function that this returns gives the text back if it matches a name, or else ''. With mayRepad, it changes the
 * leading zeros of the ranges where that makes them match.
 * @param {string} text @returns {(name: Value, mayRepad: boolean) => string}
 */
function rangeSpeller(text) {
  let count = 1;
  /** @type {((part: string, mayRepad: boolean) => string)[]} */
  const pieces = (text.match(/"[^"]*"|'[^']*'|\[[\d,-]+\]|[*[]|[^"'*[]+/g) ?? []).map((piece) => {
    if (piece === '*') return () => piece;
    if (!hasRange(piece)) {
      const [[literal]] = patterns(piece);
      return (part) => (part === literal ? piece : '');
    }
    const spans = spansOf(piece);
    count *= spans.reduce((sum, s) => sum + s.high - s.low + 1, 0);
    if (count > maxNames) throw new Error(`the range "${text}" has more than ${maxNames} names`);
    return (part, mayRepad) => {
      const number = /^\d+$/.test(part) ? Number(part) : NaN;
      const containing = spans.filter((s) => s.low <= number && number <= s.high);
      if (containing.some((s) => `${number}`.padStart(s.width, '0') === part)) return piece;
      if (!mayRepad || !containing.length) return '';
      const pad = (/** @type {number} */ n) => `${n}`.padStart(part.length, '0');
      return `[${spans.map((s) => (s.high > s.low ? `${pad(s.low)}-${pad(s.high)}` : pad(s.low))).join(',')}]`;
    };
  });
  return (value, mayRepad) => {
    const name = (value || '').toLowerCase();
    /** The 01 of node101 is not a padded 1. @param {number} start @param {number} end */
    const isWholeNumber = (start, end) => !/[1-9]0*$/.test(name.slice(0, start)) && !/\d/.test(name.charAt(end));
    let spelled = ['']; // the pieces so far, by where in the name they end
    for (const spell of pieces) {
      /** @type {string[]} */
      const next = [];
      spelled.forEach((before, start) => {
        for (let end = start; end <= name.length; end++) {
          const piece = spell(name.slice(start, end), mayRepad && isWholeNumber(start, end));
          if (piece) next[end] ??= before + piece;
        }
      });
      if (!next.length) return '';
      spelled = next;
    }
    return spelled[name.length] ?? '';
  };
}

/** @param {string} a @param {string} b */
export function oneSlip(a, b) {
  while (a && a[0] === b[0]) [a, b] = [a.slice(1), b.slice(1)];
  while (a && a.at(-1) === b.at(-1)) [a, b] = [a.slice(0, -1), b.slice(0, -1)];
  return a.length <= 1 && b.length <= 1 || a.length === 2 && b === a[1] + a[0];
}

/** @param {string} key @param {Field|undefined} field @param {(s: Value) => boolean} match @returns {Test} */
function named(key, field, match) {
  return (m, t) => {
    if (!field?.choices && !field?.noLabel) for (const k in m.labels) if (k.toLowerCase() === key && match(m.labels[k])) return true;
    return Boolean(field?.values(m, t).some(match) || field?.later?.(m).some(match));
  };
}

/** @param {string[]} p @returns {Test} */
function anywhere(p) {
  const length = [...p.join('')].length || 1;
  const places = Object.entries(fields).filter(([, f]) => f.bare && length >= f.bare)
    .map(([name, f]) => ({ values: f.values, match: matcher(p, name, p.length > 1 || Boolean(f.choices)) }));
  return (m, t) => places.some((f) => f.values(m, t).some(f.match));
}

/** Splits a value at the commas and stars outside quotation marks. @param {string} value */
function patterns(value) {
  const all = [['']];
  for (const piece of value.match(/"[^"]*"|'[^']*'|[,*]|[^"',*]+/g) ?? []) {
    const p = all[all.length - 1];
    if (piece === ',') all.push(['']);
    else if (piece === '*') p.push('');
    else p[p.length - 1] += /^["']/.test(piece) ? piece.slice(1, -1) : piece;
  }
  return all;
}

/** @param {string[]} p @param {string} field @param {boolean} [whole] @returns {(s: Value) => boolean} */
function matcher(p, field, whole) {
  if (field === 'mac') p = p.map(withColons);
  if (field === 'code') p = p.map((part) => part.replace(/^(\w{3})[- ](\w{3})$/, '$1$2'));
  const [first, ...middle] = whole ? p : ['', ...p, ''];
  const last = middle.pop();
  return (value) => {
    if (!value) return false;
    const s = value.toLowerCase();
    if (last === undefined) return s === first;
    let at = first.length;
    for (const part of middle) {
      at = s.indexOf(part, at);
      if (at < 0) return false;
      at += part.length;
    }
    return s.startsWith(first) && s.slice(at).endsWith(last);
  };
}

/** Rewrites a MAC, or a part of one, from any usual notation. @param {string} s */
function withColons(s) {
  const pairs = s.match(/[0-9a-f]{1,2}/g) ?? [];
  if (/^([0-9a-f]{1,2}[-:. ]){5}[0-9a-f]{1,2}$/.test(s)) return pairs.map((pair) => pair.padStart(2, '0')).join(':');
  return /^(([0-9a-f]{2}[- ]){2,}|([0-9a-f]{4}[-.:])+|[0-9a-f]{6}[-:])?[0-9a-f]*$/.test(s) ? pairs.join(':') : s;
}

/** Widens a test to the owners of a WWN. @param {string} text @param {Test} test @returns {Test} */
function orWWN(text, test) {
  const digits = wwnDigits(text);
  if (!digits) return test;
  return (m, t) => test(m, t) || (m.summary?.disks ?? []).some((d) => wwnDigits(d.wwn ?? '') === digits);
}

/** As in consensus/fleet/wwn. @param {string} text */
function wwnDigits(text) {
  const prefix = /^(\/dev\/disk\/by-id\/)?(wwn-|scsi-|nvme-|dm-uuid-mpath-|dm-name-)?(0x|naa\.|eui\.|uuid\.)?/;
  return text.trim().toLowerCase().replace(prefix, '').replace(/[ :-]/g, '').match(/^[23]?((?:[0-9a-f]{8}){2,4})$/)?.[1];
}

/** Puts values of a field into the words that people see. @param {string} key @param {string[]} values */
export function shownValues(key, values) {
  const words = new Map();
  for (const [term, [field, value]] of synonyms) {
    if (field === key && term.startsWith(`${key}:`)) words.set(value, term.slice(key.length + 1));
  }
  return values.map((value) => words.get(value) ?? value);
}

// Which rows the list has, in what order and under which headings. No DOM.
// Only rows that have changed are matched and given a sort key again.

import { findColumn, natural } from './columns.js';
import { parse } from '../filter/filter.js';
import { phases, Row } from './row.js';

/** @import * as API from '../types.js' */

/** @typedef {{key: string, title: string, rows: Row[]}} Heading */
/**
 * @typedef {object} Look
 * @property {string} [q] the filter
 * @property {string} [sort] a column's id; a leading "-" reverses it
 * @property {string} [group] a label's key
 */

/** @type {Record<string, string>} */
const titles = { needs: 'Needs attention', others: 'Needs attention from someone else', working: 'In progress', fresh: 'Discovered', expected: 'Declared', erased: 'Erased', handedOver: 'Handed over to an installer', rest: 'Installed' };
const groups = Object.keys(titles);

/** @param {string} a @param {string} b */
const compare = (a, b) => a < b ? -1 : a > b ? 1 : 0;

export class Lines {
  /** The rows that match, in order. @type {Row[]} */
  rows = [];
  /** The same with their headings. @type {(Row|Heading)[]} */
  items = [];
  filter = parse('');
  #revision = 0;
  #checked = false;

  /** A store's rows serve one Lines at a time. @param {Look} look */
  constructor({ q = '', sort = '', group = '' }) {
    this.query = q;
    this.direction = sort.startsWith('-') ? -1 : 1;
    this.sortKey = findColumn(sort.replace(/^-/, ''))?.order;
    this.label = group;
  }

  /** @param {Map<string, Row>} all @param {boolean} complete the whole fleet has arrived @param {API.Who|null} [who] the user */
  update(all, complete = true, who) {
    if (this.query && !this.#checked) {
      // Whether an exclusion is misspelled depends on the fleet.
      this.filter = parse(this.query, complete ? all.values() : []);
      this.#checked = complete && !this.filter.problem;
      this.#revision = 0;
    }
    const rows = this.rows.filter((r) => r.revision <= this.#revision && all.get(r.key) === r);
    for (const row of all.values()) {
      if (row.revision <= this.#revision) continue;
      row.matches = this.filter.match(row.machine, row.task);
      if (!row.matches) continue;
      const group = row.group === 'needs' && !row.needs(who) ? 'others' : row.group;
      row.heading = this.label ? row.label(this.label) : group;
      row.order = [this.sortKey?.(row) ?? defaultOrder(row), natural(row.name), row.key].join('\0');
      rows.push(row);
    }
    this.#revision = Row.revision;
    // The unchanged rows are in order already, which makes this one pass and a merge.
    if (this.sortKey && !this.label) this.items = this.rows = this.#sorted(rows);
    else this.#group(rows);
    return this;
  }

  /** @param {Row[]} rows */
  #sorted(rows) { return rows.sort((a, b) => this.direction * compare(a.order, b.order)); }

  /** @param {Row[]} rows */
  #group(rows) {
    const headings = [...groupBy(rows, (r) => r.heading)].map(([value, members]) => {
      const title = !this.label ? titles[value] : value ? `${this.label} ${value}` : `No ${this.label} label`;
      const order = this.label ? natural(value) || '\uffff' : String(groups.indexOf(value));
      return { key: `g/${value}`, title, order, rows: this.#sorted(members) };
    });
    this.rows = [];
    this.items = [];
    for (const heading of headings.sort((a, b) => compare(a.order, b.order))) {
      this.items.push(heading);
      for (const row of heading.rows) {
        this.rows.push(row);
        this.items.push(row);
      }
    }
  }
}

/** Rows that need attention come first, worst first. Other rows keep their place from one stage to the next. @param {Row} row */
function defaultOrder(row) {
  if (row.group === 'needs') return `1${natural(String(row.problems[0].rank))}`;
  return row.unseen ? '2' : '3';
}

/** @template T @param {Iterable<T>} rows @param {(row: T) => string} keyOf */
export function groupBy(rows, keyOf) {
  /** @type {Map<string, T[]>} */
  const out = new Map();
  for (const row of rows) {
    const key = keyOf(row), members = out.get(key);
    if (members) members.push(row); else out.set(key, [row]);
  }
  return out;
}

/** Counts rows by phase and by what is wrong, and finds running installs and label keys. @param {Map<string, Row>} all */
export function tally(all) {
  /** @type {Record<string, number>} */
  const counts = { all: all.size, needs: 0, stalled: 0, unseen: 0, degraded: 0, ...Object.fromEntries(phases.map((p) => [p, 0])) };
  /** @type {Row[]} */ const working = [];
  /** @type {Set<string>} */ const labels = new Set();
  for (const row of all.values()) {
    counts[row.phase]++;
    if (row.group === 'needs') counts.needs++;
    if (row.stall) counts.stalled++;
    if (row.unseen) counts.unseen++;
    if (row.degraded) counts.degraded++;
    if (row.working) working.push(row);
    for (const key in row.machine?.labels) labels.add(key);
  }
  return { counts, working, labels };
}

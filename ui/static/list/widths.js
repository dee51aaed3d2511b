// Which columns the table shows, and how wide. Each gets what the fleet's longest value needs.

import { allColumns, flagsOf } from './columns.js';
import { Row } from './row.js';

/** @typedef {import('./columns.js').Column} Column */

// In pixels: between two columns, around all of them, for the arrow of a sorted one, and where a value wraps.
const gap = 16, frame = 34, arrow = 14, widest = 520;
/** What the status gets beyond its least width before the spare columns get anything. */
const statusFirst = 114;

/** Returns what tells the width of a text. The browser is asked once for each character. @param {string} font */
function ruler(font) {
  const canvas = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
  canvas.font = font;
  /** @type {number[]} */ const known = [];
  // The page's digits are all of one width, which a canvas cannot be told.
  const ask = (/** @type {string} */ c) => /\d/.test(c) ? canvas.measureText('0').width * 1.06 : canvas.measureText(c).width;
  return (/** @type {string} */ s) => {
    let sum = 0;
    for (let i = 0; i < s.length; i++) sum += known[s.charCodeAt(i)] ??= ask(s[i]);
    return sum;
  };
}

/** @param {Row} row */
function flagsWidth(row) {
  const flags = flagsOf(row);
  return 22 * Object.values(flags).filter(Boolean).length + (flags.critical ? 28 : 0) + (flags.off ? 10 : 0);
}

export class Widths {
  /** The ids of the columns that the user has chosen; without a choice, those that fit are shown. */
  chosen = localStorage.getItem('columns')?.split(' ');
  /** The widest value so far, by column. @type {Map<string, number>} */ #values = new Map();
  #revision = 0;

  constructor() {
    const style = getComputedStyle(document.body);
    this.plain = ruler(`13px ${style.fontFamily}`);
    this.bold = ruler(`600 14px ${style.fontFamily}`);
    this.code = ruler(`12px ${style.getPropertyValue('--mono')}`);
  }

  /** Looks at the rows that have changed. @param {Map<string, Row>} rows */
  measure(rows) {
    const columns = allColumns().filter((c) => c.id !== 'name')
      .map((c) => ({ id: c.id, read: c.sample ?? c.text, width: c.classes?.includes('code') ? this.code : this.plain }));
    for (const row of rows.values()) {
      if (row.revision <= this.#revision) continue;
      this.#grow('name', this.bold(row.name) + flagsWidth(row));
      for (const { id, read, width } of columns) if (read) this.#grow(id, width(read(row)));
      for (const key in row.machine?.labels) this.#grow(`label:${key}`, this.plain(row.label(key)));
    }
    this.#revision = Row.revision;
  }

  /** @param {string} id @param {number} px */
  #grow(id, px) {
    if (px > (this.#values.get(id) ?? 0)) this.#values.set(id, px);
  }

  /** @param {Column} c */
  #width(c) {
    const title = c.always ? 0 : this.plain(c.title) + arrow;
    const value = Math.min(widest, (this.#values.get(c.id) ?? 0) * 1.01 + 3);
    return Math.ceil(Math.max(c.least ?? 0, title, value));
  }

  /** Rack and role, then short labels, which group machines, before long ones such as an asset tag. @param {Set<string>} labels */
  ranked(labels) {
    /** @type {Map<string, number>} */
    const ranks = new Map([['rack', -2], ['role', -1], ['unit', 1e4], ['height', 1e5]]);
    const rank = (/** @type {string} */ key) => ranks.get(key) ?? this.#values.get(`label:${key}`) ?? 0;
    return [...labels].sort((a, b) => rank(a) - rank(b));
  }

  /**
   * @param {Set<string>} labels
   * @param {number} room 0 where rows are cards
   * @param {string} sorted the id of the column that orders the rows
   */
  fit(labels, room, sorted) {
    const keys = this.ranked(labels), all = allColumns(keys);
    const ids = room ? this.chosen ?? this.#affordable(all, keys, room, sorted) : ['ip'];
    const columns = all.filter((c) => c.always || ids.includes(c.id));
    const tracks = columns.map((c) => {
      if (c.id === 'doing') return `minmax(${c.least}px, 1fr)`;
      return `minmax(${c.id === 'name' ? c.least : this.#width(c)}px, ${this.#width(c)}px)`;
    });
    return { columns, tracks: tracks.join(' '), least: room && this.chosen ? this.#total(columns) : 0 };
  }

  /** @param {Column[]} columns */
  #total(columns) { return columns.reduce((sum, c) => sum + this.#width(c) + gap, frame - gap); }

  /** @param {Column[]} all @param {string[]} keys of labels @param {number} room @param {string} sorted */
  #affordable(all, keys, room, sorted) {
    const labels = keys.filter((key) => key !== 'height').map((key) => `label:${key}`);
    const wanted = [sorted, 'holder', 'image', 'ip', ...labels.slice(0, 2), 'hw'];
    const spare = ['serial', ...labels.slice(2, 4), 'seen', 'mac'];
    const taken = all.filter((c) => c.always);
    for (const id of [...wanted, ...spare]) {
      const c = all.find((each) => each.id === id);
      if (!c || taken.includes(c) || !this.#values.has(id)) continue;
      const reserve = wanted.includes(id) ? 0 : statusFirst;
      if (this.#total([...taken, c]) + reserve <= room) taken.push(c);
    }
    return taken.map((c) => c.id);
  }
}

// The screen of a VT220 with colours, without a DOM. The node sends text in which every escape sequence
// is whole and one of those below (appliance/power/console/filter.go).

import { plain, restyle } from './terminal_style.js';

/** @typedef {{text: string, style: import('./terminal_style.js').Style}} Cell the right half of a wide character has no text */

/** Lines kept above the screen. */
export const scrollback = 5000;

/** UEFI's text modes are 80 × 25, 80 × 50 and 100 × 31. */
const largest = { columns: 100, rows: 50 };

// eslint-disable-next-line no-control-regex
const tokens = /\x1b\[(\??)([\d;]*)([@-~])|\x1b[()]?[0-~]|[^]/gu;
const wide = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60\p{Emoji_Presentation}]/u;
const combining = /[\p{Mn}\p{Me}\p{Cf}]/u;
/** DEC's line drawing set, from "_" to "~". */
const graphics = ' ◆▒␉␌␍␊°±␤␋┘┐┌└┼⎺⎻─⎼⎽├┤┴┬│≤≥π≠£·';

/** @param {number} n @param {number} low @param {number} high */
const clamp = (n, low, high) => Math.max(low, Math.min(n, high));

/** @param {Cell[]} line */
export const textOf = (line) => line.map((c) => c.text).join('').trimEnd();

export class Terminal {
  /** The cursor, with all that is saved along with it. `full` says that the next character begins a new line. */
  cursor = { x: 0, y: 0, full: false, style: plain, g0: false, g1: false, shifted: false };
  #saved = { ...this.cursor };
  /** Modes that are set: ?1 application cursor keys, ?6 origin, ?25 visible cursor, 4 insert. */
  modes = new Set(['?25']);
  /** Lines that have left the screen; the view takes them away. @type {Cell[][]} */
  scrolled = [];
  #top = 0;
  #bottom;

  /** @param {number} columns @param {number} rows @param {boolean} grows to UEFI's larger modes, when the machine draws there */
  constructor(columns, rows, grows = false) {
    this.grows = grows;
    this.columns = columns;
    this.rows = rows;
    this.#bottom = rows - 1;
    this.lines = this.#blankLines(rows);
  }

  /** @param {string} output */
  write(output) {
    for (const [token, dec, parameters, final] of output.matchAll(tokens)) {
      if (final === 'h' || final === 'l') this.#setMode(dec + parameters, final === 'h');
      else if (final) this.#command(final, parameters.split(';').map((p) => Math.min(Number(p), 9999)));
      else if (token < ' ') this.#control(token);
      else this.#print(token);
    }
  }

  /** @param {string} text one character */
  #print(text) {
    const c = this.cursor;
    if (combining.test(text)) {
      const line = this.lines[c.y], x = c.full ? c.x : c.x - 1;
      if (line[x]?.text.length < 4) line[x] = { ...line[x], text: line[x].text + text };
      return;
    }
    if (c.shifted ? c.g1 : c.g0) text = graphics[text.charCodeAt(0) - 0x5f] ?? text;
    const cells = (wide.test(text) ? [text, ''] : [text]).map((part) => ({ text: part, style: c.style }));
    if (c.full || c.x + cells.length > this.columns) this.#control('\x1bE');
    this.#splice(c.x, this.modes.has('4') ? 0 : cells.length, cells);
    c.full = c.x + cells.length >= this.columns;
    c.x = Math.min(c.x + cells.length, this.columns - 1);
  }

  /** @param {string} token a control character, or an escape sequence without parameters */
  #control(token) {
    const c = this.cursor;
    switch (token) {
      case '\b': this.#move(c.x - 1, c.y); break;
      case '\t': this.#move(c.x + 8 - c.x % 8, c.y); break;
      case '\r': this.#move(0, c.y); break;
      case '\n': case '\v': case '\f': case '\x1bD': this.#feed(1); break;
      case '\x1bE': c.x = 0; this.#feed(1); break;
      case '\x1bM': this.#feed(-1); break;
      case '\x0e': case '\x0f': c.shifted = token === '\x0e'; break;
      case '\x1b(0': case '\x1b(B': c.g0 = token.endsWith('0'); break;
      case '\x1b)0': case '\x1b)B': c.g1 = token.endsWith('0'); break;
      case '\x1b7': this.#saved = { ...c }; break;
      case '\x1b8': this.cursor = { ...this.#saved }; break;
    }
  }

  /** @param {string} final @param {number[]} parameters */
  #command(final, parameters) {
    const { x, y } = this.cursor, [first, second] = parameters, n = first || 1;
    const up = Math.max(y - n, y < this.#top ? 0 : this.#top);
    const down = Math.min(y + n, y > this.#bottom ? this.rows : this.#bottom);
    const width = Math.min(n, this.columns - x);
    switch (final) {
      case 'A': this.#move(x, up); break;
      case 'B': this.#move(x, down); break;
      case 'C': this.#move(x + n, y); break;
      case 'D': this.#move(x - n, y); break;
      case 'E': this.#move(0, down); break;
      case 'F': this.#move(0, up); break;
      case 'G': this.#move(n - 1, y); break;
      case 'H': case 'f': this.#address((second || 1) - 1, n - 1); break;
      case 'd': this.#address(x, n - 1); break;
      case 'J': this.#eraseScreen(first); break;
      case 'K': this.#eraseLine(first); break;
      case 'L': this.#scroll(y, -n); break;
      case 'M': this.#scroll(y, n); break;
      case 'S': this.#scroll(this.#top, n); break;
      case 'T': this.#scroll(this.#top, -n); break;
      case '@': this.#splice(x, 0, this.#blanks(width)); break;
      case 'P': this.#splice(x, width, []); break;
      case 'X': this.#splice(x, width, this.#blanks(width)); break;
      case 'm': this.cursor.style = restyle(this.cursor.style, parameters); break;
      case 'r': this.#setRegion(n - 1, Math.min(second || this.rows, this.rows) - 1); break;
      case 's': this.#control('\x1b7'); break;
      case 'u': this.#control('\x1b8'); break;
    }
  }

  /** @param {string} mode @param {boolean} on */
  #setMode(mode, on) {
    if (on) this.modes.add(mode); else this.modes.delete(mode);
    if (mode === '?6') this.#address(0, 0);
  }

  /** @param {number} top @param {number} bottom */
  #setRegion(top, bottom) {
    if (top >= bottom) return;
    this.#top = top;
    this.#bottom = bottom;
    this.#address(0, 0);
  }

  /** @param {number} x @param {number} y */
  #move(x, y) {
    Object.assign(this.cursor, { x: clamp(x, 0, this.columns - 1), y: clamp(y, 0, this.rows - 1), full: false });
  }

  /** @param {number} x @param {number} y counted from the scroll region in origin mode */
  #address(x, y) {
    // Programs that look for the corner go much further.
    if (this.grows && (x > this.columns || y >= this.rows) && x < largest.columns && y < largest.rows) this.#grow(x, y);
    this.#move(x, this.modes.has('?6') ? Math.min(this.#top + y, this.#bottom) : y);
  }

  /** @param {number} x @param {number} y */
  #grow(x, y) {
    if (x > this.columns) this.columns = largest.columns;
    this.rows = Math.max(this.rows, y < 31 ? 31 : largest.rows);
    this.#bottom = this.rows - 1;
    this.lines = this.#blankLines(this.rows).map((line, row) => Object.assign(line, this.lines[row]));
  }

  /** Moves a line down or up, and scrolls at the edge of the region. @param {1|-1} by */
  #feed(by) {
    const { x, y } = this.cursor, atEdge = y === (by > 0 ? this.#bottom : this.#top);
    if (atEdge && by > 0 && this.#top === 0) this.#keep([this.lines[0]]);
    if (atEdge) this.#scroll(this.#top, by);
    this.#move(x, atEdge ? y : y + by);
  }

  /** Scrolls the region from a row on. @param {number} from @param {number} up negative for down */
  #scroll(from, up) {
    if (from < this.#top || from > this.#bottom) return;
    const n = Math.min(Math.abs(up), this.#bottom + 1 - from), end = this.#bottom + 1 - n;
    this.lines.splice(up > 0 ? from : end, n);
    this.lines.splice(up > 0 ? end : from, 0, ...this.#blankLines(n));
  }

  /** @param {number} part 0 from the cursor, 1 up to it, 2 all */
  #eraseScreen(part) {
    const { x, y } = this.cursor;
    if (part === 2 || part === 0 && x === 0 && y === 0) {
      // Firmware clears the screen right after the error that one is looking for.
      this.#keep(this.lines.slice(0, this.lines.findLastIndex(textOf) + 1));
      this.lines = this.#blankLines(this.rows);
      return;
    }
    this.#eraseLine(part);
    this.lines = this.lines.map((line, row) => ((part ? row < y : row > y) ? this.#blanks(this.columns) : line));
  }

  /** @param {number} part as for the screen */
  #eraseLine(part) {
    const from = part ? 0 : this.cursor.x, n = (part === 1 ? this.cursor.x + 1 : this.columns) - from;
    this.#splice(from, n, this.#blanks(n));
  }

  /** Replaces cells of the cursor's line, which keeps its length. @param {number} x @param {number} n @param {Cell[]} cells */
  #splice(x, n, cells) {
    const line = this.lines[this.cursor.y];
    line.splice(x, n, ...cells);
    if (line.length < this.columns) line.push(...this.#blanks(this.columns - line.length));
    line.length = this.columns;
  }

  /** @param {Cell[][]} lines */
  #keep(lines) {
    if (this.scrolled.push(...lines) > 2 * scrollback) this.scrolled = this.scrolled.slice(-scrollback);
  }

  /** Erased cells take the current background, which is how menus paint theirs. @param {number} n @returns {Cell[]} */
  #blanks(n) {
    const { ground } = this.cursor.style;
    return Array(n).fill({ text: ' ', style: ground === plain.ground ? plain : { ...plain, ground } });
  }

  /** @param {number} n @returns {Cell[][]} */
  #blankLines(n) { return Array.from({ length: n }, () => this.#blanks(this.columns)); }
}

// A Terminal on the page: rows of ordinary text, which the browser can select, search and read aloud, and a
// hidden field that takes the keys, so that dead keys, input methods and pasting work.

import { h, keep } from '../lib/html.js';
import { scrollback, Terminal } from './terminal.js';
import { encodeKey, encodeText } from './terminal_keys.js';
import { css, plain } from './terminal_style.js';

/** @typedef {import('./terminal.js').Cell & {cursor: boolean, wide: boolean}} Run */

/** Joins cells that look alike, without the blanks at the end. @param {import('./terminal.js').Cell[]} line @param {number} cursorAt */
function runsOf(line, cursorAt = -1) {
  const end = line.findLastIndex(({ text, style }, x) => text !== ' ' || style.ground !== plain.ground || style.inverse || x === cursorAt);
  /** @type {Run[]} */
  const runs = [];
  for (const [x, cell] of line.slice(0, end + 1).entries()) {
    const last = runs.at(-1), cursor = x === cursorAt, wide = line[x + 1]?.text === '';
    if (last?.style === cell.style && !(cursor || wide || last.cursor || last.wide)) last.text += cell.text;
    else runs.push({ ...cell, cursor, wide });
  }
  return runs;
}

/** @param {Run[]} runs */
function draw(runs) {
  if (!runs.length) return h('br');
  return runs.map((run) => {
    const span = h(`span${run.cursor ? '.caret' : ''}${run.wide ? '.double' : ''}`, null, run.text);
    Object.assign(span.style, css(run.style));
    return span;
  });
}

export class TerminalView {
  terminal = new Terminal(80, 25);
  keyboard = 'Linux';
  #past = h('div');
  #screen = h('div.screen');
  #planned = false;

  /** @param {(keys: string) => void} send @param {string} help the id of what explains the keys */
  constructor(send, help) {
    this.send = send;
    /** @type {HTMLTextAreaElement} */
    this.input = h('textarea.vh', {
      disabled: true, spellcheck: false, autocapitalize: 'off', autocomplete: 'off', aria: { label: 'Console input', describedby: help },
      onkeydown: this.#key, oninput: this.#text, oncompositionend: this.#text,
    });
    /** @type {HTMLElement} */
    this.output = h('div.output', {
      tabIndex: 0, role: 'region', aria: { label: 'Console output' }, onkeydown: this.#keyOnOutput,
      onclick: () => { if (getSelection()?.isCollapsed) this.focus(); },
    }, this.#past, this.#screen);
    this.element = h('div.terminal', null, this.output, this.input);
  }

  /** Begins with an empty screen. @param {number} columns @param {number} rows @param {boolean} grows */
  reset(columns, rows, grows = false) {
    this.terminal = new Terminal(columns, rows, grows);
    this.#past.replaceChildren();
    this.#screen.replaceChildren();
    this.#paint();
  }

  /** @param {string} output */
  write(output) {
    this.terminal.write(output);
    if (!this.#planned) requestAnimationFrame(this.#paint);
    this.#planned = true;
  }

  focus() { this.input.focus({ preventScroll: true }); }

  /** Sends a key, and reports whether it is one for the machine. @param {Parameters<typeof encodeKey>[0]} key */
  press(key) { return this.#type(encodeKey(key, this.keyboard, this.terminal.modes.has('?1'))); }

  /** The scrollback and the screen. */
  get text() {
    return [...this.#past.children, ...this.#screen.children].map((row) => row.textContent.trimEnd()).join('\n').trimEnd();
  }

  #paint = () => {
    this.#planned = false;
    const { output, terminal: { columns, rows, lines, cursor, modes, scrolled } } = this;
    const following = output.scrollHeight - output.scrollTop - output.clientHeight < 8;
    this.element.style.setProperty('--columns', columns);
    this.element.style.setProperty('--rows', rows);
    this.#past.append(...scrolled.splice(0).slice(-scrollback).map((line) => h('div', null, draw(runsOf(line)))));
    for (let n = this.#past.childElementCount; n > scrollback; n--) this.#past.firstChild.remove();
    for (const [y, line] of lines.entries()) {
      const runs = runsOf(line, y === cursor.y && modes.has('?25') ? cursor.x : -1);
      keep(this.#screen.children[y] ?? this.#screen.appendChild(h('div')), runs, () => draw(runs));
    }
    if (following) output.scrollTop = output.scrollHeight;
  };

  /** @param {string} keys */
  #type(keys) {
    if (!keys) return false;
    this.send(keys);
    this.output.scrollTop = this.output.scrollHeight;
    return true;
  }

  /** @param {KeyboardEvent} e */
  #key = (e) => {
    const pastes = e.ctrlKey && e.key.toLowerCase() === 'v' || e.shiftKey && e.key === 'Insert';
    if (e.isComposing || pastes) return;
    if (e.ctrlKey && !e.altKey && e.key === ']') this.output.focus();
    else if (!this.press(e)) return;
    e.preventDefault();
  };

  /** After selecting text, typing goes on at the machine and starts none of the dashboard's shortcuts. @param {KeyboardEvent} e */
  #keyOnOutput = (e) => {
    if (this.input.disabled) return;
    e.stopPropagation();
    if (e.ctrlKey || e.metaKey ? e.key.toLowerCase() === 'v' : e.key.length === 1 || e.key === 'Enter') this.focus();
  };

  /** @param {InputEvent} e */
  #text = (e) => {
    if (e.isComposing) return;
    this.#type(encodeText(this.input.value));
    this.input.value = '';
  };
}

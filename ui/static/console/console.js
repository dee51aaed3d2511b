// A machine's console: serial over LAN, or its agent's log.

import { h, keep } from '../lib/html.js';
import { styles } from '../lib/styles.js';
import { powerAdvice } from '../machine/advice.js';
import { keyboards } from './terminal_keys.js';
import { TerminalView } from './terminal_view.js';

/** @import * as API from '../types.js' */

await styles('console/console.css');

const maxMessage = 4096, maxPaste = 65536; // bytes
const sizes = ['Automatic', '80 × 25', '80 × 24', '80 × 50', '100 × 31', '132 × 43'];
/** Keys that a browser keeps for itself, or a small keyboard lacks. */
const awkwardKeys = ['Escape', 'Delete', ...Array.from({ length: 12 }, (_, i) => `F${i + 1}`), ...[...'BCNTVW]'].map((key) => `Ctrl+${key}`)];

/** @param {string[]} options @param {(value: string) => void} [change] @returns {HTMLSelectElement} */
function choice(options, change) {
  const select = h('select', { onchange: () => change?.(select.value) }, options.map((o) => h('option', null, o)));
  return select;
}

/** The address #/console/ID leads to the tab. */
export class Page {
  /** @param {HTMLElement} _root @param {unknown} _app @param {string} id */
  constructor(_root, _app, id) { location.replace(`#/m/${encodeURIComponent(id)}/console`); }

  paint() {}
}

export class Console {
  /** @type {WebSocket|null} */ #socket = null;
  #retryAt = 0;
  #pause = 1000;
  #view = new TerminalView((keys) => this.#send(keys), 'console-help');
  #source = choice(['Serial console', 'Agent log'], () => this.#connect());
  #size = choice(sizes, () => this.#connect());
  #status = h('p.console-state', { role: 'status' });
  #repairs = h('div.actions.console-repairs', { hidden: true });
  #hasFailed = false;
  #page;
  #notice = h('span.soft', { role: 'status' });
  #sources = h('label', { hidden: true }, 'Show', this.#source);
  #keys = h('div.actions', { hidden: true });
  #help = h('p.soft', { id: 'console-help' });

  /** @param {API.MachinePage} page */
  constructor(page) {
    this.#page = page;
    this.app = page.app;
    this.id = page.id;
    const view = this.#view, key = choice(awkwardKeys);
    const sendKey = () => {
      view.press({ key: key.value.replace('Ctrl+', ''), ctrlKey: key.value.startsWith('Ctrl+') });
      view.focus();
    };
    this.#keys.append(
      h('label', null, 'Size', this.#size),
      h('label', null, 'Function keys', choice(Object.keys(keyboards), (name) => { view.keyboard = name; })),
      h('label', null, 'Key', key), h('button', { onclick: sendKey }, 'Send key'));
    view.reset(80, 25);
    this.el = h('section.card.console', { aria: { label: 'Console' } }, view.element,
      h('div.console-side', null, this.#status, this.#repairs, h('div.actions', null, this.#sources, this.#keys, h('button', { onclick: () => this.#copy() }, 'Copy all'), this.#notice), this.#help));
    this.paint();
  }

  /** Called at least once a second, so it also reconnects. */
  paint() {
    this.#offerRepairs();
    if (this.#socket || performance.now() < this.#retryAt) return;
    const why = this.app.emergency ? '' : this.app.why('holder');
    if (why) this.#say(why, 'failed'); else this.#connect();
  }

  /** A console can find a fault of the BMC before the next poll does. A check makes the node record it at once. */
  #offerRepairs() {
    const { row, bmc, actions } = this.#page, power = row?.machine?.power;
    const names = power?.problem ? powerAdvice(power).actions : ['power_status'];
    keep(this.#repairs, [names, row?.actions, bmc, this.app.why()], () => row?.machine && names.map((name) => actions.button(name, { small: true })));
    this.#repairs.hidden = !this.#hasFailed || !this.#repairs.childElementCount;
  }

  leave() {
    if (!this.#socket) return;
    this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket.close();
  }

  #connect() {
    this.leave();
    const path = `/api/v1/machines/${encodeURIComponent(this.id)}/console?agent=${this.#source.selectedIndex === 1}`;
    const socket = this.#socket = new WebSocket(location.origin.replace(/^http/, 'ws') + path);
    let source = '';
    this.#say('Connecting…', 'waiting');
    socket.onmessage = (e) => {
      const frame = JSON.parse(e.data);
      if (frame.error) {
        this.#say(`${frame.error[0].toUpperCase()}${frame.error.slice(1)}.`, 'failed');
        return;
      }
      if (frame.source !== source) this.#begin(frame.source === 'serial');
      source = frame.source;
      this.#say(frame.text, frame.state);
      this.#view.write(frame.output ?? '');
    };
    socket.onclose = (e) => {
      if (!e.wasClean || e.code === 1001) this.#say('Lost connection to the node. Reconnecting…', 'failed');
      this.#socket = null;
      this.#retryAt = performance.now() + this.#pause;
      this.#pause = Math.min(2 * this.#pause, 15000);
    };
  }

  /** Prepares for a record, which the node sends from its beginning. @param {boolean} serial */
  #begin(serial) {
    const fixed = serial ? this.#size.value.match(/\d+/g)?.map(Number) : [120, 30];
    const [columns, rows] = fixed ?? [80, 25];
    this.#pause = 1000;
    this.#view.reset(columns, rows, !fixed);
    this.#view.input.disabled = this.#keys.hidden = !serial;
    this.#sources.hidden &&= !serial;
    this.#help.textContent = serial
      ? 'Click the screen to type. Shift+Tab or Ctrl+] releases the keyboard. Ctrl+C copies selected text, Ctrl+V pastes. Everyone who has this console open shares the screen.'
      : 'This log comes from the agent and does not prove the machine’s identity. To verify it, check the pairing code on the machine’s screen or serial console.';
  }

  /** @param {string} text @param {string} how a state of the console */
  #say(text, how) {
    keep(this.#status, text, () => text);
    this.#status.classList.toggle('good', how === 'live');
    this.#status.classList.toggle('bad', how === 'failed');
    if (how !== 'waiting') this.#hasFailed = how === 'failed'; // the buttons stay while it reconnects
    this.#offerRepairs();
  }

  /** @param {string} keys */
  #send(keys) {
    const bytes = new TextEncoder().encode(keys);
    if (this.#socket?.readyState !== WebSocket.OPEN) {
      this.#notice.textContent = 'Not connected. Nothing was sent.';
    } else if (bytes.length > maxPaste) {
      this.#notice.textContent = 'Pasted text exceeds the limit of 64 KiB. Nothing was sent.';
    } else {
      this.#notice.textContent = '';
      for (let i = 0; i < bytes.length; i += maxMessage) this.#socket.send(bytes.subarray(i, i + maxMessage));
    }
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.#view.text);
      this.#notice.textContent = 'Copied.';
    } catch {
      getSelection()?.selectAllChildren(this.#view.output);
      this.#notice.textContent = 'Press Ctrl+C to copy.';
    }
  }
}

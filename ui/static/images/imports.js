// The imports that are under way on this node or have failed, whoever started them.

import { h } from '../lib/html.js';
import { linked } from '../lib/manual.js';
import { uploads } from './import.js';
import { Progress } from './progress.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

export class Imports {
  /** By the name of the image. One that has succeeded is gone. @type {Map<string, API.ImportProgress>} */
  runs = new Map();
  /** @type {Map<string, {el: HTMLElement, error?: string, progress?: Progress}>} */
  #lines = new Map();
  el = h('div.imports');

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    const onframe = (/** @type {API.FrameEvent} */ { detail: frame }) => {
      if (frame.type === 'snapshot' || frame.type === 'resumed') this.#forgetRunning();
      if (frame.type !== 'import' || !frame.import) return;
      if (frame.import.done && !frame.import.error) this.runs.delete(frame.import.name);
      else this.runs.set(frame.import.name, frame.import);
    };
    app.store.addEventListener('frame', onframe);
    this.stop = () => app.store.removeEventListener('frame', onframe);
  }

  /** Their end may have been missed. Those that still run report again. */
  #forgetRunning() {
    for (const run of this.runs.values()) if (!run.error) this.runs.delete(run.name);
  }

  /** @param {(run: API.ImportProgress) => boolean} wanted */
  paint(wanted) {
    // A stalled import sends no progress.
    const stalled = [...uploads.keys()].filter((name) => !this.runs.has(name));
    const runs = new Map([...this.runs, ...stalled.map((name) => /** @type {const} */ ([name, /** @type {API.ImportProgress} */ ({ name, bytes_read: 0 })]))]);
    for (const [name, line] of this.#lines) {
      const run = runs.get(name);
      if (run && wanted(run) && run.error === line.error) continue;
      line.el.remove();
      this.#lines.delete(name);
    }
    for (const run of [...runs.values()].filter(wanted)) {
      const line = this.#lines.get(run.name) ?? this.#add(run);
      line.progress?.show(run.bytes_read, run.bytes_total, run.notice);
    }
  }

  /** @param {API.ImportProgress} run */
  #add({ name, error }) {
    const button = (/** @type {string} */ label, /** @type {() => void} */ onclick) => h('button.small', { type: 'button', onclick, aria: { label: `${label} ${name}` } }, label);
    const dismiss = () => {
      this.runs.delete(name);
      this.app.dirty();
    };
    const progress = error ? undefined : new Progress(`Import of ${name}`);
    const el = progress
      ? h('div.note.info', null, h('b', null, `Importing ${name}`), progress.el, uploads.has(name) && button('Stop', () => uploads.get(name)?.abort()))
      : h('div.note.bad', null, h('p', null, h('b', null, `${name}: `), linked(error ?? '')), button('Dismiss', dismiss));
    const line = { el, error, progress };
    this.#lines.set(name, line);
    this.el.append(el);
    return line;
  }
}

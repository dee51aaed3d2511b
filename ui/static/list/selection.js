// The machines that are ticked. An action gets only those that the filter shows.

/** @typedef {import('./row.js').Row} Row */

export class Selection {
  /** Rises when checkboxes may have to change. */
  version = 0;
  /** @type {Set<string>} */ #keys = new Set();
  /** Where a range begins. */
  #anchor = '';

  /** @param {import('../main.js').App} app */
  constructor(app) { this.app = app; }

  get size() { return this.#keys.size; }

  /** @param {Row} row */
  has(row) { return this.#keys.has(row.key); }

  /** @param {Row[]} rows @param {boolean} on */
  set(rows, on) {
    for (const row of rows) {
      if (on && row.machine) this.#keys.add(row.key); else this.#keys.delete(row.key);
    }
    this.version++;
    this.app.dirty();
  }

  clear() {
    this.#keys.clear();
    this.#anchor = '';
    this.set([], false);
  }

  /** Toggles a row and, given the rows in their order, those back to the one toggled before. @param {Row} row @param {Row[]} range */
  toggle(row, range) {
    const from = range.findIndex((r) => r.key === this.#anchor), to = range.indexOf(row);
    this.set(from < 0 || to < 0 ? [row] : between(range, from, to), !this.has(row));
    this.#anchor = row.key;
  }

  /** @param {Row[]} rows */
  toggleAll(rows) {
    if (!this.app.store.coming) this.set(rows, !this.#hasAll(rows));
  }

  /** @param {Row[]} rows */
  #hasAll(rows) { return rows.every((r) => !r.machine || this.has(r)); }

  /** Makes a checkbox show whether none, some or all of the rows are ticked. @param {HTMLInputElement} box @param {Row[]} rows */
  reflect(box, rows) {
    const some = this.size > 0 && rows.some((r) => this.has(r));
    box.checked = some && this.#hasAll(rows);
    box.indeterminate = some && !box.checked;
    box.disabled = this.app.store.coming > 0 || !rows.some((r) => r.machine);
  }

  /** Drops machines that are gone. Call it when the list's rows have changed. */
  prune() {
    const { rows, coming } = this.app.store;
    if (!coming) for (const key of this.#keys) if (!rows.has(key)) this.#keys.delete(key);
    this.version++;
  }

  /** @returns {Row[]} */
  shown() { return this.app.list.lines.rows.filter((r) => this.has(r)); }

  /** @param {string} action */
  run(action) {
    const { app } = this, machines = this.shown().flatMap((r) => r.machine?.id ?? []);
    const isAllowed = action === 'raid' || !app.why('holder');
    if (isAllowed && machines.length) app.dialog('list/selection_bar', (m) => m.run(app, action, machines));
  }
}

/** The rows from one index to another, in either direction and with both ends. @param {Row[]} rows @param {number} a @param {number} b */
export const between = (rows, a, b) => rows.slice(Math.min(a, b), Math.max(a, b) + 1);

// A tab that shows what it has fetched from the node, and keeps that up to date.

import { errorNote } from '../lib/dialogs.js';
import { follow } from '../client/follow.js';
import { h, keep } from '../lib/html.js';
import { menu } from '../lib/menu.js';
import { empty } from '../lib/page.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/**
 * Whether a frame brings an audit record about one of the subjects.
 * @param {API.Frame} frame @param {string[]} subjects
 */
export function isAbout(frame, subjects) {
  const kind = frame.audit?.kind ?? '';
  return subjects.includes(kind.split('.')[0]);
}

/**
 * @template T
 * @typedef {object} Source
 * @property {() => Promise<T>} fetch
 * @property {(view: View<T>) => any} draw
 * @property {string[]} subjects of the audit records after which it is fetched again
 * @property {string} role the least that may change it
 * @property {string} [adminsOnly] what it is, if nobody else may see it
 * @property {number} [every] milliseconds between fetches, for what changes without a record
 */

/** @template T the data that it shows */
export class View {
  /** Set before draw is first called. */
  data = /** @type {T} */ (undefined);
  /** @type {unknown} */ #error;
  /** @type {ReturnType<typeof follow>|undefined} */ #following;
  #wrong = h('div');
  #body = h('div.settings-tab');

  /** @param {HTMLElement} root @param {App} app @param {Source<T>} source */
  constructor(root, app, source) {
    this.app = app;
    this.source = source;
    root.append(this.#wrong, this.#body);
  }

  /** Why the user cannot change anything here now, or "". @returns {string} */
  get why() { return this.app.why(this.source.role); }

  reload = () => this.#following?.again();

  leave() { this.#following?.stop(); }

  async #load() {
    try {
      this.data = await this.source.fetch();
      this.#error = undefined;
    } catch (e) {
      this.#error = e;
    }
    if (this.#body.childElementCount === 0) this.paint(); // even while updates are paused
    this.app.dirty();
    if (this.source.every) this.#following?.again(this.source.every);
  }

  paint() {
    const { app, source } = this, who = app.socket.who;
    if (!who) return;
    if (source.adminsOnly && who.role !== 'admin') {
      keep(this.#body, who.role, () => h('div.card', null, empty(`Only admins can view ${source.adminsOnly}`, `You are signed in as ${who.name} with the ${who.role} role.`)));
      return;
    }
    this.#following ??= follow(app.store, (frame) => isAbout(frame, source.subjects), () => this.#load());
    keep(this.#wrong, String(this.#error), () => this.#error && errorNote(this.#error));
    if (this.data) keepingFocus(this.#body, () => keep(this.#body, [this.data, this.why], () => source.draw(this)));
  }

  /** A button that changes something. @param {string} tag such as "button.primary" @param {string} label @param {() => unknown} run @param {string} [of] the row that it is in */
  button(tag, label, run, of) {
    const aria = of ? { label: `${label} ${of}` } : null;
    return h(tag, { type: 'button', disabled: Boolean(this.why), title: this.why || null, aria, onclick: run }, label);
  }

  /** A row's menu of changes. @param {string} of @param {import('../lib/menu.js').Item[]} items */
  menu(of, items) {
    // A rule has no label, and is recognised by its identity.
    return menu('More', () => items.map((item) => (item.label ? { ...item, why: this.why || item.why } : item)), { small: true, name: `More actions for ${of}` });
  }
}

/** Moves the focus to the control of the same name, if redrawing has removed the one that had it. @param {HTMLElement} root @param {() => void} redraw */
function keepingFocus(root, redraw) {
  const focused = document.activeElement;
  const wasInside = root.contains(focused);
  redraw();
  if (!focused || !wasInside || focused.isConnected) return;
  const nameOf = (/** @type {Element} */ el) => el.ariaLabel ?? el.textContent;
  const controls = /** @type {NodeListOf<HTMLElement>} */ (root.querySelectorAll('a, button, [tabindex]'));
  [...controls].find((el) => nameOf(el) === nameOf(focused))?.focus({ preventScroll: true });
}

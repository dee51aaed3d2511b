// Wires the page: the socket to the store, and the store to what is on the screen.
// Most dialogs and pages are fetched when first used.

import { notePainted, pinOnInput, Socket, Store } from './client/feed.js';
import { ignoreDoubleClicks } from './shell/clicks.js';
import { Header } from './shell/header.js';
import { listenForKeys } from './shell/keys.js';
import { List } from './list/list.js';
import { holds } from './list/row.js';
import { announceNews } from './shell/news.js';
import { reportOutcomes } from './shell/outcomes.js';
import { Router } from './router.js';
import { text } from './lib/text.js';

/** @import * as API from './types.js' */

const ranks = ['viewer', 'holder', 'operator', 'admin'];

/** Actions that need more than a plain question. @type {Record<string, string>} */
const dialogOf = { cancel: 'batch/cancel', retry: 'batch/actions', scan: 'batch/actions', install: 'install/install', approve: 'install/install', create: 'install/install', erase: 'install/install', boot: 'machine/boot', forget: 'machine/forget', resolve: 'machine/identity', settle: 'machine/identity' };

/** What pages and dialogs may use. */
export class App {
  store = /** @type {API.Store} */ (new Store());
  /** @type {API.Socket} */
  socket = new Socket(this.store, {
    open: (path) => new WebSocket(location.origin.replace(/^http/, 'ws') + path),
    online: () => navigator.onLine,
  });
  /** The page shown in place of the list. @type {{paint: (tick: boolean) => void, leave?: () => void, title?: string, listsProblems?: boolean}|null} */
  page = null;
  /** The address of the list as it was last shown. */
  listHash = '#/';
  paused = false;
  #planned = false;
  #ticked = true;

  constructor() {
    /** @type {Header} */ this.header = new Header(this);
    /** @type {List} */ this.list = new List(this);
    /** @type {Router} */ this.router = new Router(this);
    setInterval(this.#tick, 1000);
    this.store.addEventListener('frame', (e) => {
      // Painting every part of a large snapshot would delay the rest. After the first, the tick is enough.
      if (e.detail.type !== 'snapshot_part' || !this.list.lines.rows.length) this.dirty();
    });
    this.socket.addEventListener('link', this.#tick);
  }

  /** @param {string} hash */
  go = (hash) => { location.hash = hash; };

  clearSelection() { this.list.selection.clear(); }

  /** Nothing can be decided, and not only for the moment that an election takes. */
  get cutOff() { return Boolean(this.store.cluster?.problem && !this.store.cluster.quorum); }

  /** The connection to the node is down, and not only for the moment that a reconnect takes. */
  get nodeLost() { return !this.socket.live && Boolean(this.store.cluster) && this.store.clock() - this.store.heard > 3000; }

  /** The node is disconnected, and lets this session use power, consoles and the rescue system. */
  get emergency() { return this.socket.live && Boolean(this.socket.who?.emergency); }

  /** No node that can be reached answers machines. */
  get servesNothing() {
    const up = this.store.cluster?.members?.filter((m) => m.reachable) ?? [];
    return up.length > 0 && up.every((m) => m.described?.no_network);
  }

  /** Why the user cannot change anything now, or "". @param {string} need the least role */
  why = (need = 'operator') => {
    if (!this.socket.live) return text.noServer;
    const who = this.socket.who;
    if (who?.offline) return text.noMajority;
    if (who && ranks.indexOf(who.role) < ranks.indexOf(need)) return text.mayNot(need);
    return this.cutOff ? text.noMajority : '';
  };

  /** The same about installing, erasing or switching one machine. @param {API.Machine|null} machine */
  whyNotUse = (machine) => {
    const { who } = this.socket, pool = machine?.pool;
    if (!pool || pool.only_listed) return this.why();
    return this.why('holder') || (holds(who, pool) || who?.role === 'admin' ? '' : 'Only the holder or an admin can use this machine.');
  };

  /** Every change opens a dialog that says what will happen. @param {string} action @param {import('./list/row.js').Row|null} row */
  act = (action, row) => {
    const module = dialogOf[action] ?? 'lib/dialogs';
    const inEmergency = this.emergency && ['boot', 'cancel_boot'].includes(action);
    if (action === 'console') this.go(`#/console/${row?.machine?.id}`);
    else if (inEmergency || !this.why('holder')) this.dialog(module, (m) => m.open(this, action, row));
  };

  /** Loads a module and lets it open its dialog, unless one is open. @param {string} name @param {(module: any) => void} open */
  async dialog(name, open) {
    const module = await this.load(name);
    if (module && !document.querySelector('dialog[open]')) open(module);
  }

  /** Loads a module, or tells the user that it cannot. @param {string} name @returns {Promise<any>} */
  load(name) {
    return import(`./${name}.js`).catch((e) => this.header.warn(`Failed to load the dashboard. Reload the page. (${e})`));
  }

  /** Asks for a paint at the next frame. */
  dirty = () => {
    if (!this.#planned) requestAnimationFrame(this.#paint);
    this.#planned = true;
  };

  #tick = () => {
    this.#ticked = true;
    this.dirty();
  };

  #paint = () => {
    const tick = this.#ticked;
    this.#planned = this.#ticked = false;
    if (document.body.dataset.link === 'signed-out') return;
    this.list.paint(tick);
    if (!this.paused) this.page?.paint(tick);
    if (!this.paused) notePainted(this.store.index);
    if (tick) this.socket.listen();
    this.header.paint(tick);
  };
}

const app = new App();
pinOnInput();
ignoreDoubleClicks();
listenForKeys(app);
announceNews(app);
reportOutcomes(app.header);

/** Firefox closes the socket of a page that is being left, and then loads nothing more. */
const signInForm = () => import('./access/signin.js').catch(() => null);

/** Replaces the page with the sign-in form. @param {string} says */
async function signedOut(says) {
  app.socket.stop();
  app.paused = true;
  (await signInForm())?.open(says);
}

/** A session changes its rights when the site loses or regains quorum. The node then closes its socket, which reconnects. */
async function sessionEnded() {
  const wasOffline = Boolean(app.socket.who?.offline);
  app.store.index = 0; // what only this node knew came without events, so a snapshot is needed
  const who = await (await signInForm())?.whoAmI();
  if (who?.name && (wasOffline || who.offline)) return;
  signedOut(wasOffline && who && !who.offline ? text.signIn.reconnected : text.signIn.ended);
}
addEventListener('signed-out', sessionEnded);
app.socket.addEventListener('doubt', async (/** @type {any} */ e) => {
  if (e.detail) { sessionEnded(); return; }
  const form = await signInForm();
  if (form && !await form.signedIn()) await (app.store.known ? sessionEnded() : signedOut(''));
  else if (form && !app.store.known) {
    const why = await import('./access/proxy.js').then((proxy) => proxy.whyOffline(), () => '');
    app.header.whyOffline = why;
  }
});

async function begin() {
  if (location.pathname.lastIndexOf('/') > 0) {
    (await import('./access/proxy.js')).refusePath();
    return;
  }
  // A login link: its code is used and leaves the address at once.
  const code = /^#login=(.+)$/.exec(location.hash)?.[1];
  if (code) {
    history.replaceState(null, '', location.pathname);
    const { redeem } = await import('./access/signin.js');
    if (!await redeem(decodeURIComponent(code))) return;
  }
  const [, step, value] = /^#(sso|terminal|test)=(.*)$/.exec(location.hash) ?? [];
  if (step) {
    const sso = await import('./access/signin_sso.js');
    const page = step === 'test' ? sso.forTest : sso.forTerminal;
    if (!await (step === 'sso' ? sso.finish(value) : page(value))) return;
  }
  app.socket.connect();
  // Not earlier: a socket opened during sign-in has no session yet, and its rejection would show the sign-in form.
  for (const event of ['online', 'focus', 'visibilitychange']) {
    addEventListener(event, () => { if (event === 'online' || !document.hidden) app.socket.nudge(); });
  }
  app.router.route();
  app.store.addEventListener('frame', welcome);
}

/**
 * Chooses the first page if the address names none. A holder gets their own machines. Others get the checklist while
 * there is nothing to install or nothing to install on.
 */
function welcome() {
  const { store } = app;
  if (!location.hash && app.socket.who?.role === 'holder') location.replace('#/pools');
  if (!store.known) return;
  store.removeEventListener('frame', welcome);
  const ready = store.rows.size > 0 && (store.images.size > 0 || store.tasks.size > 0); // an installer needs no image
  if (!location.hash && !ready) location.replace('#/overview');
  (window.requestIdleCallback ?? setTimeout)(preload); // Safari has no idle callback
}

/** Loads what most visits need next: the machine page and the review. A failure is reported at first use. */
function preload() {
  for (const name of ['machine/machine', 'install/install']) import(`./${name}.js`).catch(() => null);
}
begin();
// The link of lpmos login may be pasted into a tab that shows this node already.
addEventListener('hashchange', () => { if (/^#(terminal|test)=/.test(location.hash)) location.reload(); });

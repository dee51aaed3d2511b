// What every page has: the bar at the top, the banner, and the tab's title and icon.

import { holds } from '../list/row.js';
import { $, setAttrs, setText } from '../list/columns.js';
import { h, keep } from '../lib/html.js';
import { clock, stamp, text } from '../lib/text.js';

/** @import * as API from '../types.js' */

const themes = ['', 'light', 'dark'];

export class Header {
  /** Why this page has never had a socket, if that is known. */
  whyOffline = '';
  /** Warns of the user's machines whose time is about to end. */
  #ending = '';
  #warning = { says: '', until: 0 };
  /** @type {Set<{says: string}>} */ #reports = new Set();
  #icon = '';
  #wasLive = false;
  #wasCutOff = false;

  /** @param {import('../main.js').App} app */
  constructor(app) {
    this.app = app;
    $('skip').onclick = (/** @type {Event} */ e) => {
      e.preventDefault(); // its hash would be taken for the list's address
      $('main').focus();
    };
    $('now').onclick = () => app.socket.nudge();
    $('new-task').onclick = () => app.act('create', null);
    $('help').onclick = () => app.dialog('lib/dialogs', (m) => m.help());
    $('pause').onclick = () => {
      app.paused = document.body.classList.toggle('paused');
      $('pause').setAttribute('aria-pressed', app.paused);
      app.dirty();
    };
    $('theme').onclick = () => {
      localStorage.setItem('theme', themes[(themes.indexOf(document.documentElement.dataset.theme ?? '') + 1) % themes.length]);
      applyTheme();
    };
    applyTheme();
    app.socket.addEventListener('link', () => this.#announce());
    app.store.addEventListener('frame', () => this.#announce());
  }

  /** Shows a sentence in the banner for ten seconds. @param {string} says */
  warn(says) {
    this.#warning = { says, until: Date.now() + 10000 };
    setText($('alert'), says);
    this.app.dirty();
  }

  /** Shows a sentence in the banner until the user dismisses it. @param {string} says @returns {() => void} withdraws it */
  report(says) {
    const report = { says };
    this.#reports.add(report);
    setText($('alert'), says);
    this.app.dirty();
    return () => this.#withdraw(report);
  }

  /** @param {{says: string}} report */
  #withdraw(report) {
    this.#reports.delete(report);
    this.app.dirty();
  }

  /** @param {boolean} tick a second has passed, or the connection has changed */
  paint(tick) {
    if (tick) this.#light();
    this.#banner();
    this.#tab();
  }

  #tab() {
    const { store: { stats }, list, router } = this.app;
    const others = (stats.problems ?? []).reduce((sum, group) => sum + (group.filter || group.severity === 'notice' ? 0 : group.count), 0);
    const needs = list.tally.counts.needs + others + Number(this.app.nodeLost);
    setText($('needs'), list.tally.counts.needs.toLocaleString('en'));
    setAttrs($('needs'), { title: `${list.tally.counts.needs} need attention` }).hidden = !list.tally.counts.needs;
    const title = `${needs ? `(${needs}) ` : ''}${router.title} – ${text.title}`;
    if (document.title !== title) document.title = title;
    const icon = needs ? 'icon-needs.svg' : 'icon.svg';
    if (icon === this.#icon) return;
    this.#icon = icon;
    setTimeout(() => setAttrs($('icon'), { href: this.#icon }), 3000); // after everything else has loaded
  }

  #light() {
    const { socket, store, why } = this.app;
    setAttrs(document.body, { 'data-link': socket.link });
    const wait = socket.live ? 0 : Math.ceil((socket.due - store.clock()) / 1000);
    const name = /** @type {Record<string, string>} */ (text.link)[socket.link];
    setText($('link-text'), socket.live ? `${name} · ${socket.node}` : wait > 0 && store.known ? text.asOf(clock(store.heard), wait) : name);
    $('link').title = socket.link === 'offline' ? text.offlineNow : `${socket.node} ${socket.version}`.trim();
    $('now').hidden = wait <= 0;
    setText($('who-name'), socket.who?.name ?? '');
    const ending = [...store.machines.values()].filter((m) => m.pool?.allocation?.ending && holds(socket.who, m.pool)).map((m) => m.name);
    this.#ending = ending.length ? `Your allocation expires soon. LPMOS will erase ${ending.slice(0, 5).join(', ')}${ending.length > 5 ? ' and more' : ''}.` : '';
    $('who').hidden = !socket.who;
    for (const id of ['new-task', 'import', 'add']) Object.assign($(id), { disabled: Boolean(why()), title: why() });
  }

  /** Problems of the cluster and network alarms, or the loss of this node and where to go instead. */
  #banner() {
    const { socket, store, cutOff, nodeLost } = this.app, c = store.cluster;
    const lines = [Date.now() < this.#warning.until && this.#warning.says, !store.known && this.whyOffline];
    const others = nodeLost && c ? elsewhere(c) : [];
    if (nodeLost) lines.push(text.nodeLost(socket.node, clock(store.heard)), others.length > 0 && text.elsewhere);
    document.body.classList.toggle('node-lost', nodeLost);
    const offline = socket.live && socket.who?.offline;
    const asOf = text.heardAt(c && Date.parse(c.heard_at) > 0 ? stamp(c.heard_at, store.now()) : '');
    const session = offline && `${asOf} ${this.app.emergency ? text.offline.emergency : text.offline.viewer}`;
    const causes = offline ? c?.problems ?? [] : [];
    const isListed = this.app.page?.listsProblems && !cutOff;
    if (socket.live && c && !isListed) {
      // An election takes a moment and is not worth a banner.
      if (!offline && (c.quorum || c.problem)) lines.push(...c.problems ?? [c.problem ?? '']);
      lines.push(cutOff && !offline && asOf, ...c.alarms ?? []);
    }
    lines.push(this.#ending);
    const says = lines.filter(Boolean).join('\n'), unserved = socket.live && this.app.servesNothing;
    document.body.classList.toggle('old', socket.live && cutOff);
    $('banner').toggleAttribute('hidden', !says && !unserved && !session && !this.#reports.size);
    const page = socket.live && (c?.problem ? '/manual/reference/doctor#cluster' : Boolean(c?.alarms?.length) && '/manual/reference/doctor#alarms');
    keep($('banner'), [says, others, unserved, session, causes, [...this.#reports]], () => [session && offlineNote(session, causes),
      [...this.#reports].map((r) => h('p', null, r.says, ' ', h('button.small', { type: 'button', onclick: () => this.#withdraw(r) }, 'Dismiss'))),
      says, this.#ending && h('a', { href: '#/pools' }, 'Extend'), says && page && h('a', { href: page, target: 'manual' }, 'Read more'), others.map((o) => [' ', h('a', { href: o.url }, o.name)]),
      unserved && h('p', null, h('b', null, 'No network is configured,'), ' so no machine can boot from LPMOS.', h('a', { href: '#/network' }, 'Configure a network'))]);
  }

  /** Tells screen readers when changes become impossible, or possible again. */
  #announce() {
    const { socket, store, cutOff } = this.app, alert = $('alert');
    if (this.#wasLive && !socket.live && socket.link !== 'catching' && socket.due) setText(alert, text.live.lostLink);
    if (socket.live && !this.#wasLive && alert.textContent === text.live.lostLink) setText(alert, text.live.gotLink);
    if (cutOff !== this.#wasCutOff) setText(alert, cutOff ? store.cluster?.problem ?? '' : text.live.decides);
    this.#wasLive = socket.live;
    this.#wasCutOff = cutOff;
  }
}

/** The banner of a disconnected site. @param {string} session what the user can do @param {string[]} causes */
function offlineNote(session, causes) {
  const more = h('a', { href: '/manual/regions#what-works-while-a-site-is-disconnected', target: 'manual' }, 'Read more');
  return h('div', { id: 'offline' }, h('p', null, h('b', null, text.offline.title), ' ', session, more),
    causes.length > 0 && h('details', null, h('summary', null, 'Details'), causes.join('\n')));
}

function applyTheme() {
  const theme = document.documentElement.dataset.theme = localStorage.getItem('theme') ?? '';
  const label = `Theme: ${theme || 'system'}`;
  setAttrs($('theme'), { title: label, 'aria-label': label });
}

/** The dashboards of other nodes that a browser can go to from here. @param {API.ClusterView} c @returns {{name: string, url: string}[]} */
function elsewhere(c) {
  const local = (/** @type {string} */ host) => /^(localhost|127\.|\[::1\])/.test(host);
  return c.members.filter((m) => m.id !== c.node && m.reachable).flatMap((m) => {
    if (!m.dashboard || !/^https?:/.test(m.dashboard) || !URL.canParse(m.dashboard)) return [];
    const u = new URL(m.dashboard);
    // A loopback address is useless from another host.
    return u.origin === location.origin || (local(u.host) && !local(location.host)) ? [] : [{ name: m.name, url: u.href }];
  });
}

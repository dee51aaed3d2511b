// Tells people who are not looking: screen readers always, and by a notification those who asked for it.

import { $, setText } from '../list/columns.js';
import { batchText, plural } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** News is gathered for this many ms, so that a whole rack makes one sentence. */
const gatherFor = 5000;

/** An installed machine can have these problems, so their end does not mean that an install has finished. */
const lasting = ['degraded', 'bad', 'revoked', 'no_key', 'unsettled', 'user_data', 'bmc_job'];

/** @typedef {import('../list/row.js').Row} Row */

/** Compares the store with how it was the last time. */
export class News {
  /** The state of each batch, and of each row that was busy or needed a person. @type {Map<string, string>} */
  #was = new Map();

  /**
   * @param {{rows: Map<string, Row>, batches: Map<string, API.Batch>, now: () => number}} store
   * @returns {{says: string, hash?: string}[]} those with a hash deserve a notification
   */
  read(store) {
    const is = new Map(), news = [], needy = [], installed = [], erased = [];
    for (const b of store.batches.values()) {
      is.set(b.id, b.state);
      if (b.state === 'running' || b.state === this.#was.get(b.id)) continue;
      news.push({ says: `${b.state === 'done' ? 'Batch finished' : 'Batch needs review'}: ${batchText(b)}.`, hash: `#/b/${b.id}` });
    }
    for (const row of store.rows.values()) {
      const state = stateOf(row), was = this.#was.get(row.key);
      if (row.group === 'needs' || row.group === 'working') is.set(row.key, state);
      if (state === was || (state === 'waiting' && is.get(row.task?.batch_id) === 'waiting')) continue;
      const before = was?.split(' ') ?? [];
      if (row.group === 'needs') {
        if (row.problems.some((p) => !before.includes(p.kind))) needy.push(row);
      } else if (was && row.task?.erase && row.task.status === 'completed' && !is.has(row.key)) erased.push(row);
      else if (before.some((kind) => !lasting.includes(kind)) && state === 'installed' && !row.task?.erase) installed.push(row);
    }
    this.#was = is;
    if (needy.length === 1) news.push({ says: `${needy[0].name} needs attention: ${needy[0].status(store.now())}`, hash: `#/${needy[0].key}` });
    if (needy.length > 1) news.push({ says: `${names(needy)} need attention.`, hash: '#/?q=needs:attention' });
    if (installed.length) news.push({ says: `Installed: ${names(installed)}.` });
    if (erased.length) news.push({ says: `Erased: ${names(erased)}.` });
    return news;
  }
}

/** @param {Row[]} rows */
const names = (rows) => rows[0].name + (rows.length > 1 ? ` and ${plural(rows.length - 1, 'other machine', 'other machines')}` : '');

const wanted = () => localStorage.getItem('notify') === 'on' && window.Notification?.permission === 'granted';

/** @param {import('../main.js').App} app */
export function announceNews(app) {
  const news = new News(), bell = $('notify'), polite = $('polite');
  let started = false, timer = 0;
  const announce = () => {
    timer = 0;
    if (app.store.coming) return;
    const items = news.read(app.store);
    if (items.length) setText(polite, items.map((n) => n.says).join(' '));
    if (!wanted() || document.hasFocus()) return;
    for (const { says, hash } of items) {
      // The tag makes one notification of those from several tabs.
      if (hash) new Notification('LPMOS', { body: says, tag: says }).onclick = () => { focus(); app.go(hash); };
    }
  };
  // A timer and not the paint: a tab in the background is never painted.
  app.store.addEventListener('frame', () => {
    if (started) timer ||= setTimeout(announce, gatherFor);
    else if (app.store.known) news.read(app.store); // what the page opens with is not news
    started = Boolean(app.store.known);
  });

  bell.setAttribute('aria-pressed', wanted());
  bell.onclick = async () => {
    const on = !wanted();
    if (on && await window.Notification?.requestPermission() !== 'granted') {
      app.header.warn(isSecureContext ? 'Notifications are blocked. Allow them in your browser settings.' : 'Notifications require HTTPS or localhost.');
    }
    localStorage.setItem('notify', on ? 'on' : 'off');
    bell.setAttribute('aria-pressed', wanted());
  };
}

/** A change of this is news. A problem is announced once, and not at each stage of an install. @param {Row} row */
function stateOf(row) {
  return row.problems.map((p) => p.kind).join(' ') || row.phase;
}

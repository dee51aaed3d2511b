// Keyboard shortcuts. The help lists them from text.keys; the rack picture has its own in rack/rack.js.

import { $ } from '../list/columns.js';

/** Where "g" and another key lead. @type {Record<string, string>} */
const places = { o: '#/overview', m: '#/', i: '#/images', p: '#/presets', n: '#/network', c: '#/c', a: '#/a', s: '#/settings', u: '#/u' };

/** @typedef {Record<string, (e: KeyboardEvent) => void>} Keys */

/** @param {import('../main.js').App} app */
export function listenForKeys(app) {
  const { list, router } = app;
  /** Starts the first of these actions that the current machine allows. @param {string[]} actions */
  const act = (...actions) => {
    const row = app.store.rows.get(router.here === 'list' ? list.view?.cursor ?? '' : router.here.slice(2));
    const action = actions.find((a) => row?.actions.includes(a));
    if (row && action) app.act(action, row);
  };
  /** @param {number} by */
  const move = (by) => (/** @type {KeyboardEvent} */ e) => list.view?.move(by, e.shiftKey);
  /** @param {KeyboardEvent} e */
  const pick = (e) => list.view?.pick(e.shiftKey);

  /** @type {Keys} */
  const everywhere = {
    '/': () => {
      if (router.here !== 'list') {
        app.go(app.listHash);
        router.route();
      }
      $('q').focus();
      $('q').select();
    },
    a: () => act('approve', 'install'), r: () => act('retry'),
    n: () => $('new-task').click(), p: () => $('pause').click(), '?': () => $('help').click(),
    Escape: () => app.go(app.listHash),
  };
  /** @type {Keys} */
  const onList = {
    ...everywhere,
    j: move(1), k: move(-1), J: move(1), K: move(-1), x: pick, X: pick,
    '*': () => list.selection.toggleAll(list.lines.rows),
    i: () => list.selection.run('install'),
    v: () => list.change({ view: list.look.view ? '' : 'racks' }),
    Escape: () => { if (list.selection.size) list.selection.clear(); else list.change({ q: '' }); },
  };
  /** @type {Keys} */
  const onRow = { ...onList, ArrowDown: move(1), ArrowUp: move(-1), Home: move(-Infinity), End: move(Infinity), ' ': pick };
  /** @type {Keys} */
  const inSearch = { ArrowDown: move(1), Escape: () => { if ($('q').value) list.change({ q: '' }); else $('q').blur(); } };

  let wentG = -Infinity;
  /** @param {KeyboardEvent} e @param {HTMLElement} at */
  const shortcut = (e, at) => {
    if (at.matches('input:not([type=checkbox]), textarea, select')) return at.id === 'q' ? inSearch[e.key] : null;
    if (e.key === ' ' && at.matches('button, input')) return null;
    const place = e.timeStamp - wentG < 1500 && places[e.key];
    wentG = e.key === 'g' ? e.timeStamp : -Infinity;
    if (place) return () => app.go(place);
    if (router.here !== 'list') return everywhere[e.key];
    return (at.closest('tr[data-key], [role=listbox]') ? onRow : onList)[e.key];
  };
  addEventListener('keydown', (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || document.querySelector('dialog[open], #signin')) return;
    const run = shortcut(e, /** @type {HTMLElement} */ (e.target));
    if (!run) return;
    e.preventDefault();
    run(e);
  });
}

// Addresses: #/ is the list, with its filter, order, grouping and view; #/PLACE/ID is a page, and
// #/PLACE/ID/TAB one of its tabs.

import { $ } from './list/columns.js';
import { discardEdits, hasUnsaved } from './lib/typed.js';

/** For each place: its module, its entry in the navigation, and its title unless the page has one. */
const places = new Map([
  ['overview', ['overview/overview', 'overview', 'Overview']],
  ['m', ['machine/machine', 'fleet', 'Machine']],
  ['t', ['machine/machine', 'fleet', 'Task']],
  ['console', ['console/console', 'fleet', 'Console']],
  ['b', ['batch/batch', 'fleet', 'Batch']],
  ['pools', ['pools/pools', 'pools', 'Pools']],
  ['images', ['images/images', 'images', 'Images']],
  ['presets', ['presets/presets', 'presets', 'Presets']],
  ['network', ['network/network', 'network', 'Network']],
  ['w', ['network/unknown', 'network', 'Unknown machine']],
  ['c', ['cluster/cluster', 'c', 'Cluster']],
  ['doctor', ['cluster/doctor', 'c', 'Diagnostics']],
  ['a', ['audit/audit', 'a', 'Audit log']],
  ['certificates', ['erase/certificates', 'a', 'Certificates']],
  ['settings', ['settings/settings', 'settings', 'Settings']],
  ['u', ['access/access', '', 'Your account']],
]);

export class Router {
  /** "list", or the hash of the page. */
  here = '';
  /** The tab of that page, or "". A change of tab keeps the page, which finds it here at its next paint. */
  tab = '';
  /** The query of the address. */
  params = new URLSearchParams();
  #title = '';
  #scrolled = 0;

  /** @param {import('./main.js').App} app */
  constructor(app) {
    this.app = app;
    history.scrollRestoration = 'manual';
    // Opening a login link in this tab changes nothing but the hash.
    addEventListener('hashchange', (e) => {
      if (location.hash.startsWith('#login=')) location.reload();
      else if (hasUnsaved($('page'))) this.#askToLeave(e.oldURL);
      else this.route();
    });
  }

  /** Stays on the page until the user agrees to lose its edits. @param {string} url the page's */
  async #askToLeave(url) {
    const wanted = location.href;
    history.pushState(null, '', url);
    const dialogs = await this.app.load('lib/dialogs');
    if (!await dialogs?.askToDiscard()) return;
    discardEdits($('page'));
    location.replace(wanted);
  }

  /** @returns {string} */
  get title() { return this.here === 'list' ? this.app.list.title : this.app.page?.title || this.#title; }

  async route() {
    if (document.body.dataset.link === 'signed-out') return;
    const { app } = this, from = this.here;
    const [path, search] = location.hash.split(/\?(.*)/);
    const [, place = '', id = '', tab = ''] = path.split('/');
    const [name, section, title] = places.get(place) ?? ['', 'fleet', ''];
    markSection(section);
    const page = tab ? `#/${place}/${id}` : location.hash;
    const here = this.here = name ? page : 'list';
    const onlyTheTab = here === from && tab !== this.tab && app.page;
    this.tab = tab;
    this.params = new URLSearchParams(search);
    if (onlyTheTab) {
      app.dirty();
      return;
    }
    this.#title = title;
    if (from === 'list') this.#scrolled = scrollY;
    app.page?.leave?.();
    app.page = null;
    $('page').replaceChildren();
    $('fleet').hidden = Boolean(name);
    app.dirty();
    if (!name) {
      app.list.show(this.params);
      if (from && from !== 'list') app.list.comeBack(this.#scrolled);
      return;
    }
    scrollTo(0, 0);
    const module = await app.load(name);
    if (!module || this.here !== here || app.page || document.body.dataset.link === 'signed-out') return;
    app.page = new module.Page($('page'), app, decodeURIComponent(id), place);
    $('main').focus({ preventScroll: true });
    app.dirty();
  }
}

/** @param {string} section */
function markSection(section) {
  for (const a of document.querySelectorAll('.places a')) {
    if (a.getAttribute('data-place') !== section) {
      a.removeAttribute('aria-current');
      continue;
    }
    a.setAttribute('aria-current', 'page');
    // On a phone the entries scroll sideways. scrollIntoView would also move where the Tab key starts.
    const link = /** @type {HTMLElement} */ (a), places = /** @type {HTMLElement} */ (a.parentElement);
    places.scrollLeft = link.offsetLeft - (places.clientWidth - link.offsetWidth) / 2;
  }
}

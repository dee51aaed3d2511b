// @ts-check
// The systems that the node can fetch by name. Only a click makes it ask a publisher.

import { call, Refused } from '../client/api.js';
import { ask, errorNote } from '../lib/dialogs.js';
import { h, keep, state } from '../lib/html.js';
import { open as addImage } from './import.js';
import { Progress } from './progress.js';
import { linked, manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { facts } from '../lib/sheet.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

export class Catalog {
  /** @type {API.CatalogEntry[]} */ entries = [];
  /** The architecture whose entries are shown. */
  arch = 'amd64';
  /** The answers of the last check. @type {Map<string, API.CatalogEntry>} */ checked = new Map();
  /** The imports that this page has asked for. @type {Set<string>} */ asked = new Set();
  /** What each shown entry offers, by its name. @type {Map<string, {el: HTMLElement, progress: Progress}>} */ cells = new Map();
  checking = false;

  /** @param {App} app @param {import('./imports.js').Imports} imports */
  constructor(app, imports) {
    this.app = app;
    this.runs = imports.runs;
    this.archs = h('div.archs', { role: 'group', aria: { label: 'Architecture' } });
    this.outcome = h('div', { role: 'status' });
    this.failures = h('div');
    this.tiles = h('ul.catalog-tiles');
    const says = ['The node downloads the latest build directly from the distribution. ', manual('images#from-the-catalog', 'How images are verified')];
    this.el = card({ title: 'Image catalog', says, actions: this.archs }, h('div.catalog-news', null, this.outcome, this.failures), this.tiles);
    this.el.id = 'catalog';
    this.load();
  }

  async load() {
    try {
      this.entries = (await call('GET', '/catalog')).entries;
      if (!this.entries.some((e) => e.arch === this.arch)) this.arch = this.entries[0]?.arch ?? this.arch;
    } catch (e) {
      this.outcome.replaceChildren(errorNote(e));
    }
    this.app.dirty();
  }

  /** Whether the catalogue shows this import, so that the page need not. @param {API.ImportProgress} run */
  tellsOf(run) {
    if (!run.error) return this.cells.has(run.name);
    return this.entries.some((e) => e.name === run.name);
  }

  paint() {
    redraw(this.archs, [this.entries.length, this.arch], () => this.archButtons());
    keep(this.tiles, [this.entries.length, this.arch], () => {
      this.cells.clear();
      return families(this.entries.filter((e) => e.arch === this.arch)).map(([title, entries]) => this.tile(title, entries));
    });
    for (const entry of this.entries) this.paintCell(entry);
    const failed = this.entries.filter((e) => this.problemOf(e));
    redraw(this.failures, failed.map((e) => [this.problemOf(e), this.runs.get(e.name)?.kind]), () => failed.map((e) => this.failure(e)));
  }

  archButtons() {
    const archs = [...new Set(this.entries.map((e) => e.arch))].sort();
    const choose = (/** @type {string} */ arch) => {
      this.arch = arch;
      this.app.dirty();
    };
    return archs.length > 1 && archs.map((arch) => h('button.small', { type: 'button', aria: { pressed: arch === this.arch }, onclick: () => choose(arch) }, arch));
  }

  /** @param {string} title @param {API.CatalogEntry[]} entries its releases */
  tile(title, entries) {
    const [first] = entries;
    const releases = entries.map((entry) => {
      const cell = { el: h('div.offer'), progress: new Progress(`Import of ${entry.name}`) };
      this.cells.set(entry.name, cell);
      return h('li', { data: { entry: entry.name } }, h('span.mono', null, entry.name), cell.el);
    });
    return h('li.catalog-tile', null,
      h('header', null, h('span.initial', { aria: { hidden: 'true' } }, title[0]), h('div', null, h('h3', null, title), h('p.soft', null, first.variant))),
      h('ul.releases', null, releases), h('p.soft', null, first.note), h('p.soft.verified', null, `Verified by: ${first.check}`));
  }

  /** @param {API.CatalogEntry} entry */
  paintCell(entry) {
    const cell = this.cells.get(entry.name), run = this.runs.get(entry.name);
    if (!cell) return;
    const busy = this.asked.has(entry.name) || Boolean(run && !run.done);
    if (busy) cell.progress.show(run?.bytes_read, run?.bytes_total, run?.notice);
    const image = this.app.store.images.get(entry.name);
    const shown = busy || [image?.digest, image?.origin, this.checked.get(entry.name), this.app.why('admin')];
    redraw(cell.el, shown, () => (busy ? cell.progress.el : this.offer(entry, image)));
  }

  /** @param {API.CatalogEntry} entry @param {API.Image|undefined} image the stored one of its name */
  offer(entry, image) {
    const checked = this.checked.get(entry.name);
    if (!image) return this.button('Import', entry, () => this.fetch(entry, false));
    if (image.origin?.entry !== entry.name) return this.button('Replace…', entry, () => this.replace(entry));
    const outdated = checked?.images?.some((i) => i.name === image.name && i.build === image.origin?.build && i.outdated);
    if (outdated) return [h('span.warn', null, `${checked?.newest} available`), this.button('Update…', entry, () => this.replace(entry))];
    return state('installed', checked?.newest ? `${image.origin.build} (latest)` : 'imported');
  }

  /** @param {string} word @param {API.CatalogEntry} entry @param {() => void} onclick */
  button(word, entry, onclick) {
    const why = this.app.why('admin');
    return h('button.small', { type: 'button', disabled: Boolean(why), title: why, aria: { label: `${word.replace('…', '')} ${entry.name}` }, onclick }, word);
  }

  /** Why its import or its check has failed, or "". @param {API.CatalogEntry} entry */
  problemOf(entry) { return this.runs.get(entry.name)?.error ?? this.checked.get(entry.name)?.problem ?? ''; }

  /** Says what went wrong, and what works without the publisher. @param {API.CatalogEntry} entry */
  failure(entry) {
    const run = this.runs.get(entry.name);
    const kind = (run?.error ? run : this.checked.get(entry.name))?.kind;
    const problem = run?.reason ?? this.problemOf(entry); // the button replaces the suggested command
    const why = this.app.why('admin');
    const dismiss = () => {
      this.runs.delete(entry.name);
      this.checked.delete(entry.name);
      this.app.dirty();
    };
    return h('div.note.bad', { role: 'alert' }, h('p', null, !problem.startsWith(entry.name) && `${entry.name}: `, linked(problem)),
      kind === 'download_failed' && h('p', null, h('b', null, `If this node cannot reach ${entry.host}, `),
        `download ${entry.title} on another computer and upload the file here, or configure `, manual('images#http-proxies-and-private-cas', 'a proxy'), ' or ', manual('images#your-own-mirror', 'a local mirror'), '.'),
      h('div.actions', null,
        h('button.small', { type: 'button', disabled: Boolean(why), title: why, onclick: () => addImage(this.app, entry.name) }, `Upload a file as ${entry.name}…`),
        h('button.small.quiet', { type: 'button', onclick: dismiss, aria: { label: `Dismiss ${entry.name}` } }, 'Dismiss')));
  }

  /** @param {API.CatalogEntry} entry */
  replace(entry) {
    ask('replace', {
      title: `Replace image ${entry.name}?`, button: `Replace ${entry.name}`, danger: true,
      says: [`The image will be replaced with the latest ${entry.title} from ${entry.host}.`, 'Installs approved with the old image must be reviewed again.'],
      run: async () => { this.fetch(entry, true); }, // its tile shows how it goes
    });
  }

  /** @param {API.CatalogEntry} entry @param {boolean} replace */
  async fetch(entry, replace) {
    this.asked.add(entry.name);
    this.runs.delete(entry.name);
    this.outcome.replaceChildren();
    this.app.dirty();
    try {
      /** @type {API.CatalogImport} */
      const { image } = await call('POST', '/catalog/import', { entry: entry.name, replace });
      this.outcome.replaceChildren(imported(image));
    } catch (e) {
      const error = e instanceof Error ? e.message : String(e);
      const reason = e instanceof Refused ? e.reason : undefined;
      // The import's last event, which may come before or after the response, also has the error's kind.
      if (!this.runs.get(entry.name)?.error) this.runs.set(entry.name, { name: entry.name, bytes_read: 0, done: true, error, reason });
    }
    this.asked.delete(entry.name);
    this.app.dirty();
    this.outcome.parentElement.scrollIntoView({ block: 'nearest' });
  }

  whyNoCheck() {
    if (this.checking) return 'An update check is in progress.';
    const fromCatalog = [...this.app.store.images.values()].some((image) => image.origin);
    return this.app.why() || (fromCatalog ? '' : 'No images have been imported from the catalog.');
  }

  async check() {
    this.checking = true;
    this.outcome.replaceChildren(h('p.note.info', null, 'Checking for updates…'));
    this.outcome.parentElement.scrollIntoView({ block: 'nearest' });
    try {
      /** @type {API.CatalogEntry[]} */
      const entries = (await call('POST', '/catalog/check', {})).entries;
      this.checked = new Map(entries.map((e) => [e.name, e]));
      this.outcome.replaceChildren(h('p.note.info', null, summary(entries)));
    } catch (e) {
      this.outcome.replaceChildren(errorNote(e));
    }
    this.checking = false;
    this.app.dirty();
  }
}

/** Groups the releases of each system under its title without the version. @param {API.CatalogEntry[]} entries @returns {[string, API.CatalogEntry[]][]} */
function families(entries) {
  /** @type {Map<string, API.CatalogEntry[]>} */
  const byTitle = new Map();
  for (const entry of entries) {
    const title = entry.title.replace(entry.os_version ?? '', '').trim() || entry.system;
    byTitle.set(title, [...byTitle.get(title) ?? [], entry]);
  }
  return [...byTitle];
}

/** @param {API.Image} image */
function imported({ name, login, origin }) {
  return h('div.note.good', null, h('p', null, h('b', null, `Imported ${name}.`), ' You can now choose it when you install a machine.'),
    facts([['Build', origin?.build], ['Default user', login], ['Verified', origin?.verified], ['Not verified', origin?.unverified]]));
}

/** What a check has found. @param {API.CatalogEntry[]} entries */
function summary(entries) {
  const outdated = entries.flatMap((e) => e.images ?? []).filter((i) => i.outdated).map((i) => i.name);
  const unknown = entries.filter((e) => e.problem).map((e) => e.name);
  const found = [];
  if (outdated.length) found.push(`Updates are available for ${outdated.join(', ')}.`);
  if (unknown.length) found.push(`Failed to check ${unknown.join(', ')} for updates.`);
  return found.join(' ') || 'All catalog images are up to date.';
}

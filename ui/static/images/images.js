// @ts-check
// The images that machines can be installed from, and the ways to get one. #/images/NAME is one image.

import { Catalog } from './catalog.js';
import { h } from '../lib/html.js';
import { imageItems } from './actions.js';
import { Details } from './details.js';
import { open as addImage } from './import.js';
import { Imports } from './imports.js';
import { Unregistered } from './unregistered.js';
import { Usage } from './usage.js';
import { holders, isFresh, system } from './words.js';
import { showHowTo } from '../lib/howto.js';
import { manual } from '../lib/manual.js';
import { menu } from '../lib/menu.js';
import { card, pageHead } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { wideTable } from '../lib/sheet.js';
import { bytes, stamp } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

export class Page {
  /** @param {HTMLElement} root @param {App} app @param {string} name of an image, or "" for all */
  constructor(root, app, name) {
    this.title = name || 'Images';
    this.usage = new Usage(app);
    this.view = name ? new Details(app, name, this.usage) : new AllImages(app, this.usage);
    root.replaceChildren(this.view.el);
  }

  paint() { this.view.paint(); }

  leave() {
    this.usage.stop();
    if (this.view instanceof AllImages) {
      this.view.imports.stop();
      this.view.unregistered.stop();
    }
  }
}

class AllImages {
  /** @param {App} app @param {Usage} usage */
  constructor(app, usage) {
    this.app = app;
    this.usage = usage;
    this.imports = new Imports(app);
    this.unregistered = new Unregistered(app);
    this.catalog = new Catalog(app, this.imports);
    this.add = h('button', { type: 'button', id: 'add-image', onclick: () => addImage(app) }, 'Add your own image…');
    this.list = h('div.stored-images');
    this.stored = card({ title: 'Your images' }, this.list);
    this.stored.hidden = true;
    this.el = h('article.sheet.images', null,
      pageHead({
        title: 'Images',
        says: ['Disk images with a preinstalled OS, ready to be written to your machines. ', manual('images')],
        actions: [menu('More', () => this.moreItems()), this.add],
      }),
      this.imports.el, this.stored, this.unregistered.el, this.catalog.el);
  }

  moreItems() {
    return [
      { label: 'Check for updates', hint: 'Look for newer builds of catalog images', why: this.catalog.whyNoCheck(), run: () => this.catalog.check() },
      { label: 'Build an image…', hint: 'From Debian packages, using the CLI', run: showBuild },
    ];
  }

  paint() {
    const { app, usage } = this, why = app.why('admin');
    const images = [...app.store.images.values()].sort((a, b) => a.name.localeCompare(b.name));
    this.add.disabled = Boolean(why);
    this.add.title = why;
    this.add.classList.toggle('primary', images.length > 0); // until then the catalogue is the way to go
    this.stored.hidden = images.length === 0;
    const members = app.store.cluster?.members ?? [];
    const copies = members.map((m) => [m.name, m.described?.images, m.reachable]);
    const uses = images.map((image) => [usage.of(image.name), isFresh(image, app.store.now())]);
    redraw(this.list, [images, copies, uses], () => images.length > 0 && this.table(images, members));
    this.unregistered.paint();
    this.catalog.paint();
    this.imports.paint((run) => !this.catalog.tellsOf(run));
  }

  /** @param {API.Image[]} images @param {API.Member[]} members of the cluster */
  table(images, members) {
    const { app } = this;
    return wideTable(['Image', 'Default user', 'Size', 'Used by', 'Nodes', 'Added', ''], images.map((image) => [
      [h('a.image-name', { href: `#/images/${encodeURIComponent(image.name)}` }, image.name), h('p.soft', null, system(image))],
      image.facts?.user ? h('span.mono', null, image.login) : image.login,
      h('span.unbroken', null, bytes(image.size_bytes)), this.usage.inWords(image.name), holders(image, members, app.store.now()),
      h('span.soft.unbroken', null, stamp(image.created_at, app.store.now())),
      h('div.actions', null, menu('More', () => imageItems(app, image), { small: true, name: `More actions for ${image.name}` }))]));
  }
}

function showBuild() {
  showHowTo('Build an image', [
    ['This command builds a bootable Debian image from packages. Run it on a host that can reach a Debian mirror.', 'sudo lpmos image build debian-12'],
    ['Then drop the file debian-12.raw on this page.']]);
}

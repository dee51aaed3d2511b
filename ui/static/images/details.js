// One image: what is on it, where it came from, and where its copies are.

import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { menu } from '../lib/menu.js';
import { card, empty, pageHead } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { facts, mono, wideTable } from '../lib/sheet.js';
import { bytes, stamp } from '../lib/text.js';
import { imageItems } from './actions.js';
import { Fits } from './fits.js';
import { holds } from './progress.js';
import { copyOn, firmware, isFresh, noCopyNote, systemName } from './words.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

export class Details {
  el = h('article.sheet.images');
  #use = h('span');
  #copies = h('div');

  /** @param {App} app @param {string} name @param {import('./usage.js').Usage} usage */
  constructor(app, name, usage) {
    this.app = app;
    this.name = name;
    this.usage = usage;
    this.fits = new Fits(name);
  }

  paint() {
    const { store } = this.app, image = store.images.get(this.name);
    redraw(this.el, [image, store.known], () => store.known && (image ? this.#sections(image) : this.#missing()));
    if (!image) return;
    this.fits.follow(image);
    const members = store.cluster?.members ?? [], now = store.now();
    redraw(this.#use, this.usage.of(image.name), () => this.usage.inWords(image.name));
    redraw(this.#copies, members.map((m) => [m.name, m.reachable, copyOn(m, image), isFresh(image, now)]), () => [
      noCopyNote(image, members, now),
      facts(members.map((m) => [m.name, [holds(copyOn(m, image)), !m.reachable && h('span.warn', null, ' unreachable')]]))]);
  }

  #missing() {
    return [pageHead({ title: this.name, crumb: crumb() }),
      h('section.card', null, empty('Image not found', 'It may have been deleted.', h('a.button', { href: '#/images' }, 'Show all images')))];
  }

  /** @param {API.Image} image */
  #sections(image) {
    const { origin } = image;
    return [
      pageHead({ title: image.name, crumb: crumb(), says: systemName(image), actions: menu('More', () => imageItems(this.app, image)) }),
      h('div.two', null,
        h('div.image-column', null,
          card({ title: 'Operating system', says: ['Detected when the image was imported. ', manual('image-checks')] }, facts([...systemFacts(image), ['Used by', this.#use]])),
          image.facts && image.facts.partitions?.length > 0 && card({ title: 'Partitions' }, partitions(image.facts))),
        h('div.image-column', null,
          card({ title: 'Source' }, facts([
            ['Origin', image.source], ['Build', origin?.build], ['Verified', origin?.verified], ['Not verified', origin?.unverified],
            ['Imported', stamp(image.created_at, this.app.store.now())], ['Digest', command(image.digest)]])),
          image.facts?.prepare_runs && image.facts.prepare_runs.length > 0 && prepared(image.facts.prepare_runs),
          card({ title: 'Replicas', says: `The image is ${bytes(image.size_bytes)} and uses ${bytes(image.stored_bytes)} on each node.` }, this.#copies))),
      this.fits.el];
  }
}

const crumb = () => h('a.crumb', { href: '#/images' }, '← Images');

/** @param {API.Image} image @returns {[string, any][]} */
function systemFacts(image) {
  /** @type {Partial<API.ImageFacts>} */
  const f = image.facts ?? {};
  return [
    ['Default user', f.user ? h('b.mono', null, image.login) : image.login], ['Configured by', image.configured_by],
    ['Architecture', image.arch], ['Boot modes', firmware(image)], ['Kernel', mono(f.kernel)],
    ['Missing drivers', f.lacks?.length && h('span.warn', null, f.lacks.join(', '))], ['Drivers not checked', f.unchecked],
    ['Missing firmware', image.lacks_firmware && h('span.warn', null, image.lacks_firmware.join(', '))], ['Required CPU', image.processor],
    ['Built for', image.sector_bytes && `disks with ${image.sector_bytes}-byte sectors`], ['Not resizable', f.fixed], ['No first-boot config', f.no_seed],
    ['Encryption', image.encrypts && 'installs encrypted (LUKS2), and requires a TPM 2.0'],
    ['Mirror support', image.mirror], ['Data disk tools', f.tools?.join(', ')], ['Fast boot', image.fast_boot],
  ];
}

/** @param {{options?: string[], script?: string, script_sha256?: string}[]} runs */
function prepared(runs) {
  /** @type {[string, any][]} */
  const rows = [];
  for (const [i, run] of runs.entries()) {
    const flags = [...run.options ?? []];
    if (run.script) flags.push(`--run ${run.script}`);
    rows.push([runs.length > 1 ? `Run ${i + 1}` : 'Flags', h('div', null, ...flags.map((flag) => h('div.mono', null, flag)))]);
    rows.push(['Script SHA-256', run.script_sha256 && command(run.script_sha256)]);
  }
  return card({ title: 'Preparation', says: ['Changes made with lpmos image prepare. ', manual('images#golden-images')] }, facts(rows));
}

/** @param {API.ImageFacts} f the facts of an image */
function partitions(f) {
  return wideTable(['Partition', 'Size', 'Type', 'Mount point'], f.partitions.map((p) => {
    const grows = p.number === f.root || p.number === f.var;
    const mounts = (f.mounts ?? []).filter((m) => m.partition === p.number).map((m) => m.path);
    return [[p.number, ' ', h('span.soft', null, p.fs_label || p.label)], [bytes(p.size_bytes), grows && h('span.soft', null, ', grows to fill the disk')],
      p.filesystem || p.type, mono(mounts.join(', '))];
  }));
}

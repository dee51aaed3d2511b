// @ts-check
// The images people can install, and how one gets here: from this computer with
// a bar, or fetched by the node.

import { api, Refused } from './api.js';
import { Catalog, source } from './catalog.js';
import { errorNote, show } from './dialogs.js';
import { h, keep } from './html.js';
import { imageUsers } from './settings_users.js';
import { imageName } from './imagename.js';
import { stacking } from './sheet.js';
import { bytes, plural, stamp, text } from './text.js';

/** The largest file that can be an image, in bytes; the node refuses others, too. */
const largest = 64 * 2 ** 30;

export class Page {
  title = 'Images';

  constructor(root, app) {
    this.app = app;
    /** @type {any} */ this.sending = null;
    this.list = h('div.wide', { tabIndex: 0, role: 'region', aria: { label: 'Images' } });
    this.imports = h('div');
    this.wrong = h('div');
    this.fields = {};
    this.guessed = '';
    /** @type {Map<string, any>} */ this.running = new Map();
    this.catalog = new Catalog(app, this.running, () => this.paint());
    root.replaceChildren(h('article.sheet', null, h('header', null, h('h1', null, 'Images')),
      h('section.card', null, this.list, this.imports), this.catalog.el, h('section.card', null, h('h2', null, 'Add an image'), this.form())));
    this.onframe = (/** @type {any} */ e) => {
      const i = e.detail.type === 'import' ? e.detail.import : null;
      if (!i) return;
      if (i.done && !i.error) this.running.delete(i.name); else this.running.set(i.name, i);
    };
    app.store.addEventListener('frame', this.onframe);
  }

  leave() { this.app.store.removeEventListener('frame', this.onframe); }

  form() {
    const field = (/** @type {string} */ name, /** @type {string} */ label, /** @type {any} */ props, hint = '') => {
      const input = h('input', { id: `i-${name}`, autocomplete: 'off', spellcheck: false, ...props });
      const wrong = h('span.wrong', { id: `iw-${name}` });
      input.setAttribute('aria-describedby', `iw-${name} ih-${name}`);
      this.fields[name] = { input, wrong };
      return h('div.field', null, h('label', { htmlFor: input.id }, label), input, h('span.hint', { id: `ih-${name}` }, hint), wrong);
    };
    const rows = [
      h('div.pair', null, field('file', 'File on this computer', { type: 'file', onchange: () => this.guess() }, 'A disk image, as its publisher ships it'), field('url', 'Or download from a URL', { type: 'url', placeholder: 'https://…', onchange: () => this.guess() })),
      h('div.pair', null, field('name', 'Name', { type: 'text', placeholder: 'debian-12', oninput: () => this.sayReplaced() }, 'Use a–z, digits and . - _ only.'), field('digest', 'SHA-256 or SHA-512', { type: 'text', className: 'mono' }, 'Optional. Checked after the upload.')),
      field('sums', 'Checksum list (for a URL)', { type: 'text', placeholder: 'auto, or https://…' }, 'auto uses the list next to the image. It shows that the download is intact, not that the server can be trusted.'),
    ];
    this.bar = h('i');
    this.track = h('div.track', { hidden: true, role: 'progressbar', aria: { label: 'Upload', valuemin: '0', valuemax: '100' } }, this.bar);
    this.replaces = h('p.soft', { role: 'status' });
    this.whyNot = h('span.soft');
    this.add = h('button.primary', { type: 'submit' }, 'Add image');
    this.stop = h('button', { type: 'button', hidden: true, onclick: () => this.sending?.abort() }, 'Stop');
    return h('form.inside-more', { onsubmit: (/** @type {Event} */ e) => { e.preventDefault(); this.send(); } }, rows, this.replaces, this.wrong, h('div.actions', { data: { phase: 'installing' } }, this.add, this.stop, this.track, this.whyNot));
  }

  /** A name from the file's, unless one was typed. */
  guess() {
    const name = this.fields.name.input;
    if (name.value === this.guessed) name.value = this.guessed = imageName(this.fields.file.input.files[0]?.name ?? this.fields.url.input.value.trim());
    this.sayReplaced();
  }

  sayReplaced() {
    const name = this.fields.name.input.value.trim();
    this.replaces.textContent = this.app.store.images.has(name) ? `This replaces the existing image ${name}.` : '';
  }

  async send() {
    const v = (/** @type {string} */ n) => this.fields[n].input.value.trim();
    const file = this.fields.file.input.files[0];
    for (const { input, wrong } of Object.values(this.fields)) { input.removeAttribute('aria-invalid'); wrong.textContent = ''; }
    this.wrong.replaceChildren();
    if (!file && !v('url')) return this.fail(new Refused(400, { errors: [{ location: 'file', message: 'Choose a file or enter a URL.' }] }));
    if (file && file.size > largest) return this.fail(new Refused(400, { errors: [{ location: 'file', message: `This file is ${bytes(file.size)}. The limit is ${bytes(largest)}.` }] }));
    if (file && v('sums')) return this.fail(new Refused(400, { errors: [{ location: 'sums', message: 'A checksum list only works with a URL. For a file, enter its SHA-256 or SHA-512.' }] }));
    if (!v('name')) return this.fail(new Refused(400, { errors: [{ location: 'name', message: 'Enter a name for the image.' }] }));
    this.sending = new AbortController();
    this.add.disabled = true;
    this.stop.hidden = this.track.hidden = !file;
    const more = Object.fromEntries([['name', v('name')], [v('digest').length > 64 ? 'sha512' : 'sha256', v('digest').toLowerCase()]].filter(([, x]) => x));
    try {
      if (file) await api.upload(file, more, (share) => this.share(share), this.sending.signal);
      else await api.fetchImage({ ...more, url: v('url'), sums: v('sums') || undefined });
      for (const n in this.fields) this.fields[n].input.value = '';
      this.guessed = this.replaces.textContent = '';
    } catch (e) {
      this.fail(e);
    }
    this.sending = null;
    this.add.disabled = false;
    this.stop.hidden = this.track.hidden = true;
    this.share(0);
  }

  /** @param {number} share */
  share(share) {
    this.bar.style.transform = `scaleX(${share.toFixed(4)})`;
    this.track.setAttribute('aria-valuenow', String(Math.round(share * 100)));
  }

  fail(e) {
    let placed = false;
    for (const f of e instanceof Refused ? e.fields : []) {
      const field = this.fields[f.location.replace(/^(body|query)\.?/, '').replace(/^sha(256|512)$/, 'digest')];
      if (!field) continue;
      field.input.setAttribute('aria-invalid', 'true');
      field.wrong.textContent = f.message;
      placed = true;
    }
    if (!placed) this.wrong.replaceChildren(errorNote(e));
  }

  paint() {
    const images = [...this.app.store.images.values()].sort((a, b) => a.name.localeCompare(b.name));
    const why = this.app.why('admin');
    const nodes = (this.app.store.cluster?.members ?? []).map((/** @type {any} */ m) => [m.name, m.described?.images ?? {}, m.reachable]);
    this.add.disabled = Boolean(why) || this.sending !== null;
    this.add.title = why;
    keep(this.whyNot, why, () => why);
    keep(this.list, [images, nodes, why, this.app.store.known], () => images.length
      ? stacking(h('table.plain', null, h('thead', null, h('tr', null, ['Name', 'System', 'Size', 'Stored', 'Digest', 'Source', 'Added', 'Used by', 'Nodes', ''].map((x) => h(x ? 'th' : 'td', x ? { scope: 'col' } : null, x)))),
        h('tbody', null, images.map((i) => h('tr', null, h('td', null, h('b', null, i.name)), h('td', null, system(i), setup(i)), h('td', null, bytes(i.size_bytes)), h('td', null, bytes(i.stored_bytes)), h('td.mono', { title: i.digest }, i.digest.slice(0, 12)), h('td', null, source(i)), h('td', null, stamp(i.created_at, this.app.store.now())), h('td', null, i.used_by ? plural(i.used_by, 'task', 'tasks') : ''), h('td', null, holders(i.digest, nodes)),
          h('td.right', null, h('button.small', { type: 'button', disabled: Boolean(why), title: why, aria: { label: `Delete ${i.name}` }, onclick: () => this.remove(i) }, 'Delete')))))))
      : this.app.store.known && [h('p', null, text.empty.images), h('p.soft', null, text.empty.imagesHow)]);
    this.catalog.paint();
    const running = [...this.running.values()].filter((r) => !(r.error && this.catalog.failed.has(r.name))); // its row says why
    keep(this.imports, running, () => running.map((r) => h(r.error ? 'div.note.bad' : 'div.note', { data: { phase: 'installing' } }, r.error ? `${r.name}: ${r.error}` : `${r.name}: ${bytes(r.bytes_read)}${r.bytes_total ? ` of ${bytes(r.bytes_total)}` : ''} read`, !r.error && r.bytes_total > 0 && track(r))));
  }

  remove(image) {
    const wrong = h('div');
    const yes = h('button.danger', { type: 'button', onclick: async () => {
      try { await api.removeImage(image.name); d.close(); } catch (e) { wrong.replaceChildren(errorNote(e)); }
    } }, `Delete ${image.name}`);
    const d = show({ title: `Delete image ${image.name}?`, narrow: true, body: [h('p', null, 'Machines installed from it are not affected. To install it later, add it again.'), imageUsers(this.app.store, image.name), wrong], buttons: [yes] });
  }
}

/** What an image installs, on which machines. @param {any} image */
function system(image) {
  const f = image.facts;
  const parts = [image.os_type, image.os_version].filter(Boolean);
  const name = f?.os || (parts.join('-') === image.name ? '' : parts.join(' '));
  return [name, image.arch, f && ([f.bios && 'BIOS', f.uefi && 'UEFI'].filter(Boolean).join(' and ') || 'not bootable')].filter(Boolean).join(', ');
}

/** How far an import is. @param {any} r */
function track(r) {
  const share = Math.min(1, r.bytes_read / r.bytes_total);
  const bar = h('i');
  bar.style.transform = `scaleX(${share.toFixed(4)})`;
  return h('div.track', { role: 'progressbar', aria: { label: `Import of ${r.name}`, valuemin: '0', valuemax: '100', valuenow: String(Math.round(share * 100)) } }, bar);
}

/** Who holds an image: names, and how much of it where that is not all. @param {string} digest @param {any[]} nodes */
function holders(digest, nodes) {
  const on = nodes.filter(([, images]) => images[digest]?.have > 0);
  const names = on.map(([name, images, answers]) => {
    const { have, total } = images[digest];
    return (have >= total ? name : `${name} (${text.cluster.chunks(have, total)})`) + (answers ? '' : ' is silent');
  }).join(', ');
  if (!nodes.length || on.some(([, images, answers]) => answers && images[digest].have >= images[digest].total)) return names;
  const silent = nodes.filter(([, , answers]) => !answers).map(([name]) => name).join(' and ');
  return [names, h('p.note.bad', null, `Installs are waiting: no reachable node has the whole image. ${silent ? `Start ${silent}, or add` : 'Add'} the same file again.`)];
}

/** How an image's system is configured, and as whom one logs in. @param {any} image */
function setup(image) {
  if (!image.configured_by) return null;
  const { unchecked, tools } = image.facts;
  return [`Configured by: ${image.configured_by}`, `Log in as: ${image.login}`, image.mirror && `Mirror: ${image.mirror}`, tools && `Data tools: ${tools.join(', ')}`,
    unchecked && `Drivers not checked: ${unchecked}`].filter(Boolean).map((line) => h('div.soft', null, line));
}

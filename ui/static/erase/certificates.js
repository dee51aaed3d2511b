// @ts-check
// The certificates of erases: a page for all, also of forgotten machines, and a card for one machine.

import { call } from '../client/api.js';
import { auditHead } from '../audit/head.js';
import { errorNote } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h, keep, state } from '../lib/html.js';
import { showHowTo } from '../lib/howto.js';
import { manual } from '../lib/manual.js';
import { empty } from '../lib/page.js';
import { reloadOn } from '../client/reload.js';
import { wideTable } from '../lib/sheet.js';
import { plural, stamp } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** The sign and the words of each result. @type {Record<string, [string, string]>} */
const looks = { sanitized: ['erased', 'sanitized'], partial: ['waiting', 'partially sanitized'], quick: ['discovered', 'not sanitized'], none: ['failed', 'not erased'] };

/** @param {string} of @returns {Promise<API.CertificateList>} */
const fetchList = (of) => call('GET', `/certificates?${new URLSearchParams(of ? { of } : {})}`);

const causes = ['task.certified', 'task.started', 'boot.started', 'boot.every_time_set', 'machine.forgotten', 'cluster.epoch_started'];

/** Whether a frame may bring a certificate, or a warning about one. Disks move, so it can be of any machine. @param {API.Frame} frame */
const tellsOfOne = (frame) => frame.type === 'hardware' || causes.includes(frame.audit?.kind ?? '');

/** @param {API.CertificateSummary} c */
function cells(c) {
  const link = (/** @type {string} */ path, /** @type {string} */ label) =>
    h('a.button.small', { href: `/api/v1/certificates/${c.number}${path}`, download: '', aria: { label: `${label}, number ${c.number}` } }, label);
  return [h('div', null, state(...looks[c.result]), h('p.soft', null, c.statement), c.warning && h('p.warn', null, `This certificate may be out of date: ${c.warning}.`)),
    h('div.actions', null, link('/page', 'Printable page'), link('', 'JSON'))];
}

export class CertificateCard {
  el = h('div', { hidden: true });
  /** @type {API.CertificateSummary[]} */ #all = [];

  /** @param {App} app @param {string} id of the machine */
  constructor(app, id) {
    this.app = app;
    const concerns = (/** @type {API.Frame} */ frame) => tellsOfOne(frame) && (this.#all.length > 0 || frame.audit?.machine === id);
    this.stop = reloadOn(app.store, concerns, async () => {
      this.#all = await fetchList(id).then((list) => list.certificates, () => this.#all); // the page says when the node does not answer
      app.dirty();
    }).stop;
  }

  paint() {
    this.el.hidden = !this.#all.length;
    keep(this.el, this.#all, () => this.#all.length && h('section.card', null, h('h2', null, 'Erase certificates'),
      wideTable(['Finished', 'Result', ''], this.#all.map((c) => [stamp(c.ended_at, this.app.store.now()), ...cells(c)]))));
  }
}

function showVerify() {
  showHowTo('Verify a certificate', [
    [['Download the certificate as JSON, then run this command to verify its signature offline. ', manual('erase#verify-a-certificate')], 'lpmos machine certificate verify web-1.json']]);
}

function showExport() {
  showHowTo('Export all certificates', [['This command saves all certificates to a directory as HTML and JSON.', 'lpmos machine certificate export certificates']]);
}

export class Page {
  title = 'Certificates';

  /** @param {HTMLElement} root @param {App} app @param {string} word what to search for */
  constructor(root, app, word) {
    this.app = app;
    this.search = textInput({ type: 'search', value: word, maxLength: 300, oninput: () => this.loader.reload() });
    this.list = h('div', { aria: { live: 'polite' } });
    root.replaceChildren(h('article.sheet', null,
      auditHead('certificates', ['Each erase produces a certificate signed by the cluster. Certificates are kept even after a machine is removed. ', manual('erase#erase-certificates')], [
        h('button', { type: 'button', onclick: showVerify }, 'Verify…'), h('button', { type: 'button', onclick: showExport }, 'Export all…')]),
      h('section.card', null,
        h('div.certificate-search', { role: 'search' }, field('of', 'Machine or disk', this.search, 'Exact name, serial number, asset tag or MAC')), this.list)));
    this.loader = reloadOn(app.store, tellsOfOne, () => this.load());
    this.leave = this.loader.stop;
  }

  async load() {
    const word = this.search.value.trim();
    try {
      const list = await fetchList(word);
      keep(this.list, [list, word], () => this.#table(list, word));
    } catch (e) {
      keep(this.list, String(e), () => errorNote(e));
    }
  }

  /** @param {API.CertificateList} list @param {string} word */
  #table({ certificates, next_before: more, dropped, limit }, word) {
    const machine = (/** @type {API.CertificateSummary} */ { machine: m, forgotten }) => h('div', null,
      forgotten ? [h('b', null, m.name), h('span.soft', null, ' removed')] : h('a', { href: `#/m/${m.id}` }, m.name), h('p.mono.soft', null, m.serial));
    const rows = certificates.map((c) => [machine(c), stamp(c.ended_at, this.app.store.now()), ...cells(c)]);
    const none = word ? h('p.soft', null, `No certificates match “${word}”.`)
      : empty('No erase certificates yet', 'On a machine’s page, choose More > Erase disks. The certificate appears here when the erase finishes.');
    return [
      rows.length ? wideTable(['Machine', 'Finished', 'Result', ''], rows) : none,
      more && h('p.soft', null, `Showing the latest ${rows.length}. Search to find older certificates.`),
      dropped && h('p.note', null, `${plural(dropped, 'certificate was', 'certificates were')} deleted because the cluster keeps at most ${limit.toLocaleString('en')}.`)];
  }

  /** It paints itself when it has loaded. */
  paint() {}
}

// The overview: what needs a person, the fleet in numbers, recent batches and the nodes. It is drawn from the store alone.

import { batchSign, signsByBatch } from '../lib/condition.js';
import { h, keep, state } from '../lib/html.js';
import { linked } from '../lib/manual.js';
import { card, pageHead } from '../lib/page.js';
import { styles } from '../lib/styles.js';
import { batchText, bytes, plural, stamp, when } from '../lib/text.js';
import { groupBy } from '../list/lines.js';
import { Checklist } from './checklist.js';
import { count } from './counts.js';
import { listOf, problemGroups } from './problems.js';

/** @import * as API from '../types.js' */

await styles('overview/overview.css');

/** @typedef {import('../main.js').App} App */
/** @typedef {import('./counts.js').Share} Share */

/** The most lines that a card has of batches. */
const mostLines = 5;

export class Page {
  title = 'Overview';
  #counted = -1;
  #counts = count([]);
  #signs = signsByBatch([]);

  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    this.app = app;
    this.checklist = new Checklist(app);
    this.install = h('a.button', { href: '#/' }, 'Select machines to install');
    /** @type {Record<string, HTMLElement>} */
    const parts = this.parts = Object.fromEntries(['states', 'needs', 'notices', 'batches', 'nodes', 'images', 'power', 'health'].map((name) => [name, h('div', { data: { part: name } })]));
    this.notices = card({ title: 'Notices' }, parts.notices);
    this.fleet = h('div.overview', null,
      h('section.card.states', { aria: { label: 'Machines by state' } }, parts.states),
      h('div.stack', null,
        card({ title: 'Needs attention' }, parts.needs),
        this.notices,
        card({ title: 'Recent batches' }, parts.batches),
        card({ title: 'Nodes', actions: h('a', { href: '#/c' }, 'Cluster') }, parts.nodes)),
      h('div.stack.kinds', null, card({ title: 'Images' }, parts.images), card({ title: 'Power' }, parts.power), card({ title: 'Hardware health' }, parts.health)));
    root.replaceChildren(h('article.sheet', null, pageHead({ title: 'Overview', actions: this.install }), this.checklist.el, this.fleet));
  }

  /** The banner need not repeat the problems of the nodes, unless the checklist pushes them out of sight. */
  get listsProblems() { return !this.fleet.hidden && !this.checklist.shown; }

  leave() { this.checklist.leave(); }

  /** @param {boolean} tick a second has passed */
  paint(tick) {
    const { store } = this.app;
    // Counting visits every row, so a busy fleet is counted once a second.
    const due = tick || this.#counted < 0;
    if (store.known && due && this.#counted !== store.shape) {
      this.#counted = store.shape;
      this.#counts = count(store.rows.values());
      this.#signs = signsByBatch(store.rows.values());
    }
    this.checklist.paint(this.#counted);
    const none = this.#counts.total === 0;
    this.install.hidden = this.checklist.shown || Boolean(this.app.why());
    this.fleet.hidden = !store.known || (none && this.checklist.shown);
    if (!this.fleet.hidden) this.#paintFleet();
  }

  #paintFleet() {
    const { app, parts } = this, { store } = app, counts = this.#counts;
    keep(parts.states, [counts.states, counts.signs], () => states(counts.total, counts.states, counts.signs));
    keep(parts.images, counts.images, () => shares(counts.images));
    keep(parts.power, counts.power, () => shares(counts.power));
    keep(parts.health, [counts.health, counts.degraded, counts.unexpected], () => [shares(counts.health),
      counts.unexpected > 0 && h('p.note', null, plural(counts.unexpected, 'machine does', 'machines do'), ' not meet hardware expectations and cannot be installed'),
      counts.degraded > 0 && h('p.note.bad', null, h('a', { href: listOf('is:degraded') }, plural(counts.degraded, 'machine has', 'machines have'), ' lost a disk or an array'))]);
    const groups = problemGroups(store, app.socket.who?.role === 'admin');
    const notices = groups.filter(({ tone }) => tone === 'idle'), problems = groups.filter((group) => !notices.includes(group));
    keep(parts.needs, [problems, app.why(), app.nodeLost], () => needs(app, problems));
    keep(parts.notices, notices, () => groupList(app, notices));
    this.notices.hidden = notices.length === 0;
    const recent = [...store.batches.values()].sort((a, b) => when(b.created_at) - when(a.created_at)).slice(0, mostLines);
    const signs = recent.map((b) => batchSign(b, this.#signs.get(b.id) ?? []));
    keep(parts.batches, [recent, signs], () => batches(recent, signs, store.now()));
    const members = (store.cluster?.members ?? []).map((member) => nodeLine(member, app.nodeLost));
    keep(parts.nodes, members, () => nodes(members));
  }
}

/** @param {number} n */
const number = (n) => n.toLocaleString('en');

/** One bar, parted as the shares are. The legend beside it has the figures. @param {Share[]} all */
function bar(all) {
  return h('div.shares', { aria: { hidden: 'true' } }, all.filter((s) => s.count > 0).map((s) => {
    const part = h('i', { data: { phase: s.tone } });
    part.style.flexGrow = String(s.count);
    return part;
  }));
}

/** @param {number} total @param {Share[]} all by phase @param {Share[]} signs */
function states(total, all, signs) {
  return [
    h('div.figures', null,
      h('a.total', { href: '#/' }, h('b', null, number(total)), h('span', null, total === 1 ? 'machine' : 'machines')),
      all.map((s) => h('a', { href: listOf(s.filter ?? '') }, h('b', null, number(s.count)), state(s.tone, s.label)))),
    bar(signs)];
}

/** @param {Share[]} all */
function shares(all) {
  return [bar(all), h('ul.legend', null, all.map((s) => h('li', { data: { phase: s.tone } },
    h(s.filter && s.count ? 'a' : 'span', { href: s.filter && s.count ? listOf(s.filter) : null }, h('span', null, s.label), h('b', null, number(s.count))))))];
}

/** @typedef {ReturnType<typeof problemGroups>[number]} Group */

/** @param {App} app @param {Group[]} groups */
function needs(app, groups) {
  if (groups.length) return groupList(app, groups);
  if (app.nodeLost) return h('p.calm', null, state('idle', 'Unknown.'), ' The node is unreachable.');
  return h('p.calm', null, state('installed', 'All clear.'), ' No pending approvals or failures.');
}

/** @param {App} app @param {Group[]} groups */
function groupList(app, groups) {
  return h('ul.entries.problem-groups', null, groups.map((group) => problemGroup(app, group)));
}

/** @param {App} app @param {Group} group */
function problemGroup(app, { kind, title, count: total, tone, href, lines }) {
  const more = total - lines.length;
  return h('li', { data: { kind } },
    state(tone, `${title} (${number(total)})`),
    h('div', null,
      [...groupBy(lines, (line) => JSON.stringify([line.text, line.fix, line.action])).values()].map((alike) => problemLine(app, alike, href)),
      more > 0 && h('p.more', null, link(href, `${number(more)} more`))));
}

/** One sentence for all who have the same problem. @param {App} app @param {Group['lines']} lines @param {string} groupHref */
function problemLine(app, lines, groupHref) {
  const [{ text, fix, href }] = lines;
  const names = lines.map((line, i) => [i > 0 && ', ', link(line.href, line.name)]);
  const isOnePage = lines.every((line) => line.href === href);
  return h('div.problem', null,
    h('p', null, h('span', null, names), ' ', h('span.soft', null, linked(text), fix && [h('br'), 'Fix: ', linked(fix)])),
    nextStep(app, lines, isOnePage ? href : groupHref));
}

/** @type {Record<string, string>} */
const actionLabels = { cancel: 'Cancel task…', cancel_boot: 'Cancel boot…', approve: 'Review…', retry: 'Retry…' };

/** The obvious action, and the page that has the advice. @param {App} app @param {Group['lines']} lines @param {string} href */
function nextStep(app, lines, href) {
  const [{ id = '', action = '', label }] = lines;
  const rows = lines.map((line) => app.store.find(line.id ?? ''));
  const open = href && h('a.button.small', { href }, label || 'Open');
  if (!actionLabels[action] || rows.some((row) => !row || app.whyNotUse(row.machine))) return open;
  let onclick = () => app.act(action, app.store.find(id));
  if (lines.length > 1) {
    const batch = rows[0]?.task?.batch_id;
    if (action === 'approve' && batch && rows.every((row) => row?.task?.batch_id === batch)) {
      onclick = () => app.dialog('batch/review', (m) => m.open(app, { batch }));
    } else if (action === 'retry' || action === 'cancel') {
      onclick = () => app.dialog('batch/actions', (m) => m.run(app, action, lines.map((line) => line.id)));
    } else {
      return open;
    }
  }
  return h('div.actions', null, h('button.small', { type: 'button', data: { act: action }, onclick }, actionLabels[action]), open);
}

/** @param {string} href empty if there is no page to open @param {string} label */
const link = (href, label) => (href ? h('a', { href }, label) : h('b', null, label));

/** @param {API.Batch[]} recent @param {string[]} signs @param {number} now */
function batches(recent, signs, now) {
  if (!recent.length) return h('p.soft', null, 'No batches yet. Select several machines in ', h('a', { href: '#/' }, 'the machine list'), ' to install them with one approval.');
  return h('ul.entries.batches', null, recent.map((b, i) => h('li', { data: { phase: signs[i] } },
    h('i.sign', { aria: { hidden: 'true' } }), h('a', { href: `#/b/${encodeURIComponent(b.id)}` }, `${b.title} · ${batchText(b)}`),
    h('span.soft', null, `${b.erase ? `erase, ${b.erase}` : b.image} · ${b.by} · ${stamp(b.created_at, now)}`))));
}

/** @param {API.Member} member @param {boolean} isStale the dashboard has lost its node */
function nodeLine(member, isStale) {
  const role = member.leader ? 'leader' : member.voter ? 'voter' : 'standby';
  const free = member.reachable && member.described?.free_bytes;
  const about = [role, member.region, member.described?.no_network && 'no network configured', free && `${bytes(free)} free`].filter(Boolean).join(' · ');
  if (isStale) return { name: member.name, phase: 'idle', word: 'unknown', about };
  if (!member.reachable) return { name: member.name, phase: 'failed', word: 'unreachable', about };
  if (member.described?.problems?.some((p) => p.kind === 'alarm')) return { name: member.name, phase: 'failed', word: 'alarm', about };
  if (member.warnings?.length) return { name: member.name, phase: 'warning', word: 'warning', about };
  return { name: member.name, phase: 'installed', word: 'running', about };
}

/** @param {ReturnType<typeof nodeLine>[]} lines */
function nodes(lines) {
  return h('ul.entries.needy', null, lines.map((n) => h('li', null, h('b', null, n.name), state(n.phase, n.word), h('span.soft', null, n.about))));
}

// @ts-check
// The nodes: who leads, who has a vote, who is unreachable, who has which image; and how
// that is changed. Rows are updated in place, so that the
// focus stays where it is.

import { api, call } from '../client/api.js';
import { clusterHead } from './head.js';
import { addNode } from './join.js';
import { ask } from '../lib/dialogs.js';
import { h, keep, state } from '../lib/html.js';
import { holds } from '../images/progress.js';
import { copyOn } from '../images/words.js';
import { showHowTo } from '../lib/howto.js';
import { manual } from '../lib/manual.js';
import { menu, rule } from '../lib/menu.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { bytes, plural, stamp, text, when } from '../lib/text.js';

const words = text.cluster;
const heads = ['Node', 'Region', 'Role', 'Connection', 'Lag', 'Round trip', 'Clock offset', 'Version', 'Free space', ''];
const hints = {
  promote: 'Counts toward quorum', demote: 'Keeps serving but does not vote', transfer: 'Transfer leadership to this node', away: 'Transfer leadership to another voter',
};

/** @param {HTMLElement} el @param {string} value */
const setText = (el, value) => keep(el, value, () => value);

/** @param {any} m */
const roleOf = (m) => m.leader ? 'leader' : m.voter ? 'voter' : 'standby';

/** A role as shape, word and colour. @param {string} role */
const roleSign = (role) => h('span.state', { data: { role } }, h('i.sign', { aria: { hidden: 'true' } }), words.role[role]);

export class Page {
  title = 'Cluster';

  constructor(root, app) {
    this.app = app;
    /** @type {Map<string, any>} */ this.rows = new Map();
    this.says = h('span.cluster-summary');
    this.sites = h('p.soft.cluster-sites');
    this.add = h('button.primary', { type: 'button', onclick: () => addNode(app) }, 'Add a node');
    this.body = h('tbody', { role: 'rowgroup' });
    this.held = h('div.wide', { tabIndex: 0, role: 'region', aria: { label: 'Image replication' } });
    this.expiry = h('div');
    // Explicit roles: on a narrow screen they are not laid out as a table.
    const head = h('tr', { role: 'row' }, heads.map((x) => h('th', { role: 'columnheader', scope: 'col' }, x || h('span.vh', null, 'Actions'))));
    root.replaceChildren(h('article.sheet.cluster', null,
      clusterHead('nodes', [menu('More', clusterItems), this.add]),
      card({ title: 'Nodes', says: this.says },
        this.sites,
        h('div.wide', { tabIndex: 0, role: 'region', aria: { label: 'Nodes' } }, h('table.plain.nodes.cards', { role: 'table' }, h('thead', { role: 'rowgroup' }, head), this.body)),
        h('dl.roles', null, Object.keys(words.role).map((r) => h('div', null, h('dt', null, roleSign(r)), h('dd', null, words.roleMeans[r]))))),
      h('div.two', null,
        card({ title: 'Image replication', says: 'Every image is replicated to every node.' }, this.held),
        card({ title: 'Certificates', says: 'Each node renews its certificate 30 days before it expires.' }, this.expiry))));
  }

  get view() { return this.app.store.cluster; }

  paint() {
    const v = this.view;
    const why = this.app.why('admin');
    this.add.disabled = Boolean(why) || !v;
    this.add.title = why;
    setText(this.says, v ? v.summary : this.app.store.known ? words.noCluster : '');
    setText(this.sites, v?.sites ?? '');
    const members = v?.members ?? [];
    for (const [id, row] of this.rows) {
      if (members.some((/** @type {any} */ m) => m.id === id)) continue;
      row.tr.remove();
      this.rows.delete(id);
    }
    members.forEach((/** @type {any} */ m, /** @type {number} */ i) => {
      const row = this.row(m.id);
      if (this.body.children[i] !== row.tr) this.body.insertBefore(row.tr, this.body.children[i] ?? null);
      this.fill(row, m);
    });
    this.images(members);
    this.certificates(members);
  }

  row(id) {
    let row = this.rows.get(id);
    if (!row) {
      const cells = heads.map((x) => h('td', { role: 'cell', data: x ? { head: x } : {} }));
      row = { tr: h('tr', { role: 'row', data: { node: id } }, cells), cells };
      this.rows.set(id, row);
    }
    return row;
  }

  fill(row, m) {
    const [name, region, role, reached, behind, trip, clock, version, free, act] = row.cells;
    const now = this.app.store.now();
    const here = m.id === this.view.node;
    const silent = !here && !m.reachable;
    const since = Number.isNaN(when(m.seen_at)) ? words.never : words.silent(stamp(m.seen_at, now));
    const link = /^https?:/.test(m.dashboard ?? '') && !here;
    const hasAlarm = m.described?.problems?.some((/** @type {{kind: string}} */ p) => p.kind === 'alarm');
    keep(name, [m.name, m.id, link && m.dashboard, m.address, hasAlarm], () => [
      h('b', { title: m.id }, link ? h('a', { href: m.dashboard }, m.name) : m.name), h('div.soft.mono', null, m.address),
      hasAlarm && h('a.warn', { href: '#/overview' }, 'Service alarm')]);
    setText(region, m.region);
    keep(role, [roleOf(m), m.promoted], () => [roleSign(roleOf(m)), m.promoted && h('div.soft', null, 'promoted')]);
    const trouble = (silent && since) || (m.lagging && 'lagging') || (m.no_leader && 'disconnected');
    keep(reached, [here, trouble, m.warnings], () => [
      trouble ? state('lost', trouble) : state('installed', here ? words.here : words.reached),
      m.warnings.map((/** @type {string} */ w) => h('div.warn', null, w))]);
    setText(behind, plural(m.lag, 'entry', 'entries'));
    setText(trip, here || silent ? '' : `${m.round_trip_ms.toFixed(1)} ms`);
    setText(clock, here || silent && !m.clock_off_seconds ? '' : `${m.clock_off_seconds < 0 ? '−' : '+'}${Math.abs(m.clock_off_seconds).toFixed(2)} s`);
    setText(version, m.version ?? '');
    setText(free, bytes(m.described?.free_bytes));
    row.member = m;
    keep(act, m.name, () => h('div.actions', null, menu('More', () => this.items(row.member), { small: true, name: `More actions for ${m.name}` })));
  }

  /** What can be done with a node now. @param {any} m */
  items(m) {
    const why = this.app.why('admin');
    const changes = m.actions.filter((/** @type {string} */ act) => act !== 'remove').map((/** @type {string} */ act) => {
      const word = act === 'transfer' && m.leader ? 'away' : act;
      return { label: `${words.action[word] ?? act}…`, hint: hints[word], act, why, run: () => this.ask(act, m) };
    });
    return [...changes,
      m.voter && !m.promoted && { label: 'Keep as voter…', hint: 'Also prefers it as the leader', act: 'promote', why, run: () => this.ask('promote', m) },
      m.promoted && { label: 'Clear promotion…', hint: 'The cluster decides whether it votes', act: 'clear', why, run: () => this.ask('clear', m) },
      { label: 'Renew certificate…', hint: 'Before the automatic renewal', act: 'renew', why, run: () => this.ask('renew', m) },
      rule,
      m.actions.includes('remove') && { label: words.action.remove, hint: 'Permanently remove it from the cluster', act: 'remove', risky: true, why, run: () => this.ask('remove', m) }];
  }

  /** Which node holds how much of which image. @param {any[]} members */
  images(members) {
    const images = [...this.app.store.images.values()].sort((a, b) => a.name.localeCompare(b.name));
    keep(this.held, images.map((i) => [i.name, members.map((m) => [m.name, copyOn(m, i)])]), () => images.length && members.length
      ? h('table.plain', null, h('thead', null, h('tr', null, h('th', { scope: 'col' }, 'Image'), members.map((m) => h('th', { scope: 'col' }, m.name)))),
        h('tbody', null, images.map((i) => h('tr', null, h('th', { scope: 'row' }, i.name), members.map((m) => h('td', null, holds(copyOn(m, i))))))))
      : h('p.soft', null, 'No images yet. ', h('a', { href: '#/images' }, 'Browse the image catalog'), '.'));
  }

  /** When each node's certificate expires, and the authority's. @param {any[]} members */
  certificates(members) {
    const ends = members.map((m) => [m.name, m.described?.certificate_expires]);
    ends.push(['Cluster CA', members.map((m) => m.described?.authority_expires).find(Boolean)]);
    keep(this.expiry, ends, () => facts(ends.map(([name, end]) => [name, end ? `valid until ${stamp(end, this.app.store.now())}` : 'not reported'])));
  }

  /** Asks before it acts, and says what it means. @param {string} action @param {any} m */
  ask(action, m) {
    const here = m.id === this.view.node;
    const q = {
      promote: { title: `Promote ${m.name}?`, button: `Promote ${m.name}`, run: () => api.promote(m.id), says: [
        'The node counts toward quorum, keeps its vote when other nodes join, and is preferred as the leader. If you made it a standby, this only undoes that.', words.odd] },
      clear: { title: `Clear the promotion of ${m.name}?`, button: 'Clear promotion', says: ['The node may lose its vote to a node in another region.'],
        run: () => call('DELETE', `/cluster/nodes/${encodeURIComponent(m.id)}/promote`) },
      demote: { title: `Make ${m.name} a standby?`, button: 'Make standby', says: ['The node keeps all its data and still serves machines and users, but no longer votes.', words.odd], run: () => api.demote(m.id) },
      transfer: m.leader
        ? { title: `Transfer leadership away from ${m.name}?`, button: 'Step down', says: ['Another voter becomes the leader. No data is lost. Requests pause briefly during the handover.'], run: () => api.transfer('') }
        : { title: `Make ${m.name} the leader?`, button: `Make ${m.name} the leader`, says: ['The node will coordinate all writes to the cluster. No data is lost. Requests pause briefly during the handover.'], run: () => api.transfer(m.id) },
      renew: { title: `Renew the certificate for ${m.name}?`, button: 'Renew', says: ['The node keeps its key and its connections.'], run: () => call('POST', `/cluster/nodes/${encodeURIComponent(m.id)}/renew`) },
      remove: { title: `Remove ${m.name} from the cluster?`, button: `Remove ${m.name}`, danger: true, run: () => api.removeNode(m.id), says: [
        here && 'You are connected to this node. After removing it, open the dashboard on another node.',
        `The node stops receiving cluster data. Machines on networks that only ${m.name} serves cannot PXE boot, and their running installs continue only if they can reach another node.`,
        'To add the node back, join it again with an empty data directory.',
        h('span', null, 'Its disk still holds the cluster’s secrets. ', manual('runbook#a-retired-or-stolen-node', 'Retired or stolen nodes')),
        m.voter && words.odd] },
    }[action];
    if (q) ask(action, q);
  }
}

function clusterItems() {
  const introduce = () => showHowTo('Reconnect the nodes', [
    ['Nodes reconnect automatically if they share an IPv4 network, or if at least one kept its IP address.'],
    [['Otherwise, pick one node and run this command on all the others. Replace 10.0.0.1 with the new IP address of the node you picked. ', manual('cluster#new-addresses')],
      'sudo lpmos node introduce 10.0.0.1:4747']]);
  return [
    { label: 'Back up the cluster', hint: 'Opens Settings', href: '#/settings/backup' },
    { label: 'Get the CA certificate', hint: 'Lets other hosts and tools trust the cluster', href: '#/settings/trust' },
    { label: 'Reconnect the nodes…', hint: 'After all node IP addresses changed', run: introduce },
  ];
}

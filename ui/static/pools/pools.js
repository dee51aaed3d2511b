// The user's own machines, and the free, held and returning ones of each pool.

import { call } from '../client/api.js';
import { signOf } from '../lib/condition.js';
import { h, state } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, empty, pageHead } from '../lib/page.js';
import { mono, stackingTable, wideTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { hardware, powerSign } from '../list/columns.js';
import { holds } from '../list/row.js';
import { View } from '../settings/view.js';
import { edit, remove, review } from './edit.js';
import { allocate, extend, handBack } from './hold.js';
import { expiryText, heldText, holderName } from './words.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @typedef {API.PoolMachine & {says?: string, shown?: unknown}} Member with its state in the machine list */
/** @typedef {Omit<API.MachinePool, 'machines'> & {machines: Member[]}} Pool */

/** @type {Record<string, string>} */
const badges = { free: 'span.badge.good', held: 'span.badge', returning: 'span.badge.warn', unavailable: 'span.badge.warn' };

/** @extends {View<Pool[]>} */
export class Page extends View {
  /** @param {HTMLElement} root @param {App} app */
  constructor(root, app) {
    const fetch = async () => {
      /** @type {{pools: Pool[]}} */
      const { pools } = await call('GET', '/pools');
      // What a machine is doing belongs to the data, so that the page is drawn again when that changes.
      for (const m of pools.flatMap((pool) => pool.machines)) {
        const row = app.store.find(m.id);
        m.says = row?.withApproval(row.detail, app.store.now());
        const brief = row?.machine?.pool?.problem; // it names no commands
        if (brief) m.problem = row.withApproval(brief, app.store.now());
        m.shown = row && [row.ip, signOf(row), row.state, row.image, row.machine?.power?.state];
      }
      return pools;
    };
    const sheet = h('article.sheet');
    root.replaceChildren(sheet);
    super(sheet, app, { role: 'holder', subjects: ['allocation', 'policy'], every: 3000, fetch, draw });
  }
}

/** @param {View<Pool[]>} view */
function draw(view) {
  const pools = view.data, { app } = view;
  const add = isAdmin(view) && view.button(pools.length ? 'button' : 'button.primary', 'Add a pool', () => edit(view));
  const head = { title: 'Pools', says: ['Allocate machines for temporary use. They are erased when you return them. ', manual('pools')] };
  if (pools.length === 0) {
    return [pageHead(head), h('section.card', null, empty('No pools yet', 'An admin adds machines to a pool and approves it once. Users can then allocate, install and erase those machines.', add))];
  }
  const hasFree = pools.some((pool) => pool.machines.some((m) => m.state === 'free'));
  const take = view.button(hasFree ? 'button.primary' : 'button', 'Allocate machines…', () => allocate(app, pools));
  const mine = pools.flatMap((pool) => pool.machines).filter((m) => holds(app.socket.who, m));
  return [pageHead({ ...head, actions: [take, add] }), myMachines(view, mine), pools.map((pool) => poolCard(view, pool))];
}

/** @param {View<Pool[]>} view */
const isAdmin = (view) => view.app.socket.who?.role === 'admin';
/** @param {Member} m */
const link = (m) => h('a', { href: `#/m/${m.id}` }, h('b', null, m.name));

/** @param {View<Pool[]>} view @param {Member[]} mine */
function myMachines(view, mine) {
  const rows = mine.map((m) => {
    const allocation = /** @type {API.Allocation} */ (m.allocation);
    const { holder, purpose, ending } = allocation;
    const end = expiryText(allocation, view.app.store.now());
    return [link(m), ...liveCells(view.app.store.find(m.id)), holder.user_id ? purpose : `${purpose} (${holderName(holder)})`, ending ? h('span.badge.warn', null, `will be erased at ${end}`) : end,
      h('div.actions', null, view.button('button.small', 'Extend…', () => extend(m, view.app.store), m.name), view.button('button.small', 'Return…', () => handBack(m), m.name))];
  });
  const heads = ['Machine', 'Address', 'Power', 'State', 'Image', 'Purpose', 'Expires', ''];
  const none = h('p.soft', null, 'No machines are allocated to you. Choose Allocate machines to get started.');
  return card({ title: 'My machines' }, rows.length ? wideTable(heads, rows) : none);
}

/** Address, power, state and image. @param {import('../list/row.js').Row|null} row null while the fleet is loading */
function liveCells(row) {
  if (!row) return ['', '', '', ''];
  return [mono(row.ip) || h('span.soft', null, 'None yet'), powerSign(row),
    [state(signOf(row), row.state), h('p.soft', null, row.withApproval(row.detail, Date.now()))], row.image || h('span.soft', null, 'None')];
}

/** @param {View<Pool[]>} view @param {Pool} pool */
function poolCard(view, pool) {
  const { store } = view.app;
  const counts = Object.keys(badges).map((word) => `${pool.machines.filter((m) => m.state === word).length} ${word}`);
  const longest = pool.longest_hours ? `. Maximum allocation: ${plural(pool.longest_hours, 'hour', 'hours')}` : '';
  const unapproved = pool.machines.some((m) => m.unapproved || (m.state === 'returning' && m.problem));
  const actions = isAdmin(view) && [unapproved && view.button('button', 'Review disks…', () => review(view, pool.name), pool.name), view.menu(pool.name, [
    { label: 'Edit…', hint: 'Change the pool’s machines and settings', run: () => edit(view, pool) },
    { label: 'Delete…', hint: 'Delete the pool and keep its machines', risky: true, run: () => remove(view, pool) }])];
  const rows = pool.machines.map((m) => {
    const row = store.find(m.id);
    const hasProblem = row && row.problems.length > 0;
    const status = hasProblem ? state(signOf(row), m.state) : h(badges[m.state], null, m.state);
    const says = detail(m, store.now()) ?? '';
    return [link(m), status, h('span.soft', null, row && hardware(row)), row ? row.withWorstProblem(says) : says];
  });
  return card({ title: `Pool ${pool.name}`, says: `${counts.join(', ')}. Erase method: ${pool.erase}${longest}.`, actions },
    stackingTable(['Machine', 'State', 'Hardware', 'Details'], rows));
}

/** @param {Member} m @param {number} now */
function detail(m, now) {
  if (m.state === 'held' && m.allocation) return heldText(m.allocation, now);
  if (m.unapproved) return 'Waiting for an admin to approve the disks';
  return m.problem || (m.state === 'returning' ? m.says : '');
}

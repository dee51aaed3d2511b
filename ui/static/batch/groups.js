// @ts-check
// The machines of a review, grouped by plan. Each machine keeps its own checkbox, which approves its own disks.

import { h, keep } from '../lib/html.js';
import { bytes, plural } from '../lib/text.js';
import { drawGroup, drawMachine } from '../review/picture.js';
import { changesOf, countAtRisk, groupsOf, losses } from '../review/plans.js';
import { canTick, hasConcern, isSafe } from './ticks.js';

/** @import * as API from '../types.js' */

/**
 * @typedef {import('../review/plans.js').Group} Group
 * @typedef {(which: (row: API.ReviewRow) => boolean, on: boolean) => void} Select
 */

/** A review of up to this many machines starts with the serial numbers shown. */
const fewMachines = 3;

/** How many names of a length fit in seven lines on a laptop. The rest are folded. @param {number} length */
const roomFor = (length) => 7 * Math.max(1, Math.floor(125 / (length + 4)));

/** @param {API.ReviewRow} row */
const losesData = (row) => losses([row]).data > 0;

/** @param {API.ReviewRow} row */
const mayLoseData = (row) => !losesData(row) && losses([row]).unseen > 0;

/** @param {API.ReviewRow} row */
const losesOnlyOS = (row) => row.has_data && !losesData(row) && !mayLoseData(row) && losses([row]).os > 0;

export class ReviewGroups {
  /** @type {Map<string, GroupCard>} */ cards = new Map();
  counts = h('h3');
  el = h('div.review-rows', { hidden: true });

  /** @param {import('./ticks.js').Ticks} ticks @param {boolean} isOneMachine @param {() => void} onchange */
  constructor(ticks, isOneMachine, onchange) {
    this.isOneMachine = isOneMachine;
    this.ticks = ticks;
    this.onchange = onchange;
    /** @type {Select} */
    this.select = (which, on) => {
      ticks.set(which, on);
      onchange();
    };
    const bulk = (/** @type {(row: API.ReviewRow) => boolean} */ loses) => h('button.small',
      { type: 'button', onclick: () => this.select((row) => loses(row) && !hasConcern(row), true) });
    // There is no "select all", so that disks with data are never included by accident.
    this.bulk = [
      { loses: isSafe, what: 'no known data', button: bulk(isSafe) },
      { loses: losesOnlyOS, what: 'an OS', button: bulk(losesOnlyOS) },
      { loses: mayLoseData, what: 'disks that may hold data', button: bulk(mayLoseData) },
      { loses: losesData, what: 'data', button: bulk(losesData) },
    ];
    this.summary = h('div.review-summary', { hidden: true }, this.counts, h('div.actions', null, this.bulk.map(({ button }) => button)));
  }

  /** @param {boolean} isRollout whether the order of the machines matters */
  paint(isRollout) {
    const rows = this.ticks.rows(() => true), selected = this.ticks.rows((line) => line.ticked);
    const groups = groupsOf(rows);
    const largest = Math.max(1, ...groups.map(({ changes }) => Math.max(...changes.map((change) => change.size))));
    const turns = new Map(isRollout ? selected.map((row, i) => [row.machine_id, i + 1]) : []);
    this.cards = new Map(groups.map((group) => {
      const card = this.cards.get(group.key) ?? new GroupCard(this, rows.length <= fewMachines && !this.isOneMachine);
      card.paint(group, largest, turns);
      return [group.key, card];
    }));
    setChildren(this.el, [...this.cards.values()].map((card) => card.el));
    this.el.hidden = !groups.length;
    this.summary.hidden = !groups.length || this.isOneMachine;
    this.#paintSummary(rows, selected);
  }

  /** @param {API.ReviewRow[]} rows @param {API.ReviewRow[]} selected */
  #paintSummary(rows, selected) {
    this.counts.textContent = `${selected.length} of ${plural(rows.length, 'machine', 'machines')} selected`;
    for (const { loses, what, button } of this.bulk) {
      const left = this.ticks.rows(({ row, ticked }) => !ticked && loses(row) && !hasConcern(row)).length;
      button.hidden = left < 2;
      button.textContent = `Select ${left} machines with ${what}`;
    }
  }
}

class GroupCard {
  /** By machine id. @type {Map<string, {el: HTMLElement, box: HTMLInputElement, name: HTMLElement, more: HTMLElement}>} */
  members = new Map();
  showsAll = false;
  title = h('span');
  picture = h('div.plan-picture');
  list = h('ul.plan-machines');

  /** @param {ReviewGroups} owner @param {boolean} showsSerials */
  constructor(owner, showsSerials) {
    this.owner = owner;
    this.showsSerials = showsSerials;
    /** @type {HTMLInputElement} */
    this.box = h('input', { type: 'checkbox', onchange: () => this.#selectAll(this.box.checked) });
    this.rest = h('button.small.quiet', { type: 'button', data: { do: 'all-machines' }, onclick: () => this.#toggleAll() });
    const toggle = () => {
      this.showsSerials = !this.showsSerials;
      owner.onchange();
    };
    this.fold = h('button.small.quiet', { type: 'button', data: { do: 'serials' }, onclick: toggle }, 'Serial numbers');
    const head = h('div.plan-head', null, h('label.check', null, this.box, this.title), this.fold);
    this.el = h('section.plan', null, owner.isOneMachine ? [this.list, this.picture] : [head, this.picture, this.list, this.rest]);
  }

  /** Machines that are likely to fail are only selected one by one. @param {boolean} on */
  #selectAll(on) {
    this.owner.select((row) => this.members.has(row.machine_id) && !(on && hasConcern(row)), on);
  }

  #toggleAll() {
    this.showsAll = !this.showsAll;
    this.owner.onchange();
  }

  /** @param {Group} group @param {number} largest the size that sets the scale @param {Map<string, number>} turns */
  paint({ rows, changes }, largest, turns) {
    const [first] = rows;
    this.#paintList(rows, turns);
    const isSelected = (/** @type {API.ReviewRow} */ row) => this.owner.ticks.lines.get(row.machine_id)?.ticked;
    const advised = rows.filter((row) => !hasConcern(row)), doubtful = rows.length - advised.length;
    this.box.checked = advised.length > 0 && advised.every(isSelected);
    this.box.indeterminate = rows.some(isSelected) && !rows.every(isSelected);
    this.box.hidden = !advised.length || rows.length === 1;
    this.box.disabled = this.box.hidden;
    this.fold.hidden = !changes.length;
    this.fold.setAttribute('aria-expanded', String(this.showsSerials));
    this.el.classList.toggle('has-data', losesData(first) || mayLoseData(first) || countAtRisk(rows) > 0);
    keep(this.title, [rows.length, doubtful, Boolean(first.used), first.image, Boolean(first.plan_hash)], () => [h('b', null, plural(rows.length, 'machine', 'machines')), ' ',
      first.used && h('span.soft', null, first.image), ' ',
      doubtful > 0 && h('span.badge.bad', null, `${doubtful} not recommended`), ' ',
      !first.plan_hash && h('span.soft', null, 'This only creates tasks. Approve each plan after the machine boots from the network.')]);
    keep(this.picture, [changes, largest, changesOf(first)], () => (this.owner.isOneMachine ? drawMachine(first) : drawGroup(changes, largest)));
  }

  /** @param {API.ReviewRow[]} rows @param {Map<string, number>} turns */
  #paintList(rows, turns) {
    const longest = Math.max(...rows.map((row) => nameOf(row).length)) + (turns.size ? 4 : 0);
    const room = this.showsSerials ? Infinity : roomFor(longest);
    this.members = new Map([...rows.filter(hasConcern), ...rows.filter((row) => !hasConcern(row))].map((row, i) => {
      const member = this.#paintMember(row, turns.get(row.machine_id));
      const standsOut = hasConcern(row) || this.owner.ticks.lines.get(row.machine_id)?.changed;
      member.el.hidden = i >= room && !this.showsAll && !standsOut && !member.el.contains(document.activeElement);
      return [row.machine_id, member];
    }));
    setChildren(this.list, [...this.members.values()].map(({ el }) => el));
    this.list.style.setProperty('--name', `${longest}ch`);
    this.list.classList.toggle('with-serials', this.showsSerials);
    this.rest.hidden = rows.length <= room;
    this.rest.textContent = this.showsAll ? 'Show fewer' : `Show all ${rows.length} machines`;
  }

  /** @param {API.ReviewRow} row @param {number} [turn] its position in a rollout */
  #paintMember(row, turn) {
    const member = this.members.get(row.machine_id) ?? this.#newMember(row.machine_id);
    const line = this.owner.ticks.lines.get(row.machine_id);
    member.box.checked = Boolean(line?.ticked);
    member.box.disabled = !canTick(row);
    member.el.classList.toggle('not-advised', hasConcern(row));
    keep(member.name, [nameOf(row), turn, line?.changed, hasConcern(row)], () => [nameOf(row),
      hasConcern(row) && h('span', { role: 'img', aria: { label: 'not recommended' } }, '\u00a0!'),
      turn && h('span.soft', { title: 'Position in the rollout' }, ` #${turn}`), line?.changed && h('b.warn', null, ' changed')]);
    const disks = this.showsSerials ? changesOf(row) : [];
    keep(member.more, disks, () => disks.map((d) =>
      h(d.loss ? 'p' : 'p.soft', null, h('span.mono', null, d.ids), ` · ${bytes(d.size)} · ${d.before} → ${d.after}`)));
    return member;
  }

  /** @param {string} id */
  #newMember(id) {
    /** @type {HTMLInputElement} */
    const box = h('input', { type: 'checkbox', onchange: () => this.owner.select((row) => row.machine_id === id, box.checked) });
    const name = h('span'), more = h('div.plan-serials');
    return { box, name, more, el: h('li', { data: { machine: id } }, h('label.check', null, box, name), more) };
  }
}

/** @param {API.ReviewRow} row */
const nameOf = ({ name, hostname }) => (hostname && hostname !== name ? `${name} → ${hostname}` : name);

/** Replaces the children only if they differ, and keeps the focus. @param {HTMLElement} parent @param {HTMLElement[]} children */
function setChildren(parent, children) {
  if (parent.children.length === children.length && children.every((child, i) => parent.children[i] === child)) return;
  const focused = document.activeElement;
  parent.replaceChildren(...children);
  if (focused instanceof HTMLElement && parent.contains(focused)) focused.focus({ preventScroll: true });
}

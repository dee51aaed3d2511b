// Why nodes have dropped requests, and how to fix each cause.

import { h } from '../lib/html.js';
import { linked, manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { clock, plural, when } from '../lib/text.js';
import { addSubnet, editSubnet } from './subnet_form.js';
import { actionButton, pageOf } from './subnet_parts.js';

/** @import * as API from '../types.js' */

const mostUnfolded = 5;

export class Dropped {
  #problems = h('ul.drops');
  #more = fold();
  #routine = fold();

  /** @param {import('./subnet_parts.js').App} app @param {import('./subnets.js').Subnets} subnets */
  constructor(app, subnets) {
    this.app = app;
    this.subnets = subnets;
    this.problemsCard = card({
      title: 'Dropped requests', says: ['These requests got no response. ', manual('troubleshooting#dropped-requests')],
    }, this.#problems, this.#more.el);
    this.problemsCard.hidden = true;
    this.routineCard = this.#routine.el;
    this.routineCard.classList.add('card');
  }

  /** @param {API.DroppedRequests[]} drops */
  paint(drops) {
    const problems = byCause(drops.filter((drop) => drop.problem));
    const routine = byCause(drops.filter((drop) => !drop.problem));
    const more = problems.slice(mostUnfolded);
    this.problemsCard.hidden = problems.length === 0;
    this.#paintList(this.#problems, problems.slice(0, mostUnfolded));
    this.#paintFold(this.#more, plural(more.length, 'more problem', 'more problems'), more);
    this.#paintFold(this.#routine, `Requests dropped in normal operation (${plural(routine.length, 'reason', 'reasons')})`, routine);
  }

  /** @param {ReturnType<fold>} parts @param {string} title @param {API.DroppedRequests[][]} causes */
  #paintFold({ el, summary, list }, title, causes) {
    el.hidden = causes.length === 0;
    summary.textContent = title;
    this.#paintList(list, causes);
  }

  /** @param {HTMLElement} list @param {API.DroppedRequests[][]} causes */
  #paintList(list, causes) {
    const why = this.app.why('admin');
    // Counts change with every request. They are drawn separately, so that a fix stays selected while it is copied.
    const stable = causes.map((drops) => [drops[0].text, drops[0].fix, drops[0].suggested_relays, drops.length]);
    redraw(list, [stable, why], () => causes.map((drops) => this.#item(drops, why)));
    /** @type {NodeListOf<HTMLElement>} */
    const counts = list.querySelectorAll('.drop-count');
    counts.forEach((el, i) => redraw(el, causes[i], () => this.#count(causes[i])));
  }

  /** @param {API.DroppedRequests[]} drops of one cause @param {string} why nothing can be changed */
  #item(drops, why) {
    const [{ kind, problem, text, fix }] = drops;
    const action = this.#action(drops, why), isFixedByButton = action && ['unknown-relay', 'relay-not-listed'].includes(kind);
    return h(problem ? 'li.note' : 'li', { data: { kind } },
      h('div', null, h('p.sentence', null, h('b', null, text)), fix && !isFixedByButton && h('p', null, 'Fix: ', linked(fix)), h('p.soft.drop-count')),
      action);
  }

  /** @param {API.DroppedRequests[]} drops of one cause */
  #count(drops) {
    const { nodes, cluster } = this.app.store;
    const here = nodes.find((node) => node.id === cluster?.node)?.name ?? 'this node';
    const counts = drops.map((drop) => `${plural(drop.count, 'request', 'requests')} on ${drop.node ?? here}`);
    const { last, mac } = drops.reduce((a, b) => (when(b.last) > when(a.last) ? b : a));
    return [`${counts.join(', ')}. Last at ${clock(last)}`, mac && [' from ', h('a.mono', { href: `#/w/${mac}` }, mac)], '.'];
  }

  /** @param {API.DroppedRequests[]} drops of one cause @param {string} why nothing can be changed */
  #action(drops, why) {
    const [drop] = drops;
    const { network } = drop;
    const { changed } = this.subnets;
    const relays = drop.suggested_relays?.join(',') ?? '';
    if (drop.kind === 'unknown-relay') {
      const suggested = {
        network: drop.suggested_network,
        via: [...new Set(drops.flatMap((d) => d.interface_network ?? d.interface ?? []))],
        values: { router: drop.suggested_router ?? '', relays },
      };
      const add = () => addSubnet(this.subnets.all, suggested, changed);
      return actionButton('button', 'Add network…', why, add, `Add network for relay ${drop.relay}`);
    }
    if (!network) return null;
    if (drop.kind === 'relay-not-listed') {
      return actionButton('button', 'Allow relay…', why, () => editSubnet(network, { relays }, changed), `Allow relay ${drop.relay}`);
    }
    return drop.fix && h('a.button', { href: pageOf(network) }, `Open ${network}`);
  }
}

/** @returns {{el: HTMLElement, summary: HTMLElement, list: HTMLElement}} */
function fold() {
  const summary = h('summary');
  const list = h('ul.drops');
  return { el: h('details', { hidden: true }, summary, list), summary, list };
}

/**
 * Merges the reports of several nodes about one cause. Causes are ordered by when they began, newest first,
 * so that a client's retries do not move the buttons.
 * @param {API.DroppedRequests[]} drops @returns {API.DroppedRequests[][]}
 */
function byCause(drops) {
  /** @type {Map<string, API.DroppedRequests[]>} */
  const causes = new Map();
  for (const drop of drops.toSorted((a, b) => when(a.first) - when(b.first))) {
    const subject = drop.kind === 'unknown-relay' ? [drop.relay, drop.suggested_network] : [drop.network, drop.text, drop.fix];
    const key = JSON.stringify([drop.kind, subject]);
    causes.set(key, [...causes.get(key) ?? [], drop]);
  }
  return [...causes.values()].reverse();
}

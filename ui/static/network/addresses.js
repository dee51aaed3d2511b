// Who has which address: what all nodes know, and what this one has leased.

import { call } from '../client/api.js';
import { ask, errorNote } from '../lib/dialogs.js';
import { textInput } from '../lib/fields.js';
import { follow } from '../client/follow.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, empty } from '../lib/page.js';
import { redraw } from '../lib/redraw.js';
import { mono, wideTable } from '../lib/sheet.js';
import { plural, stamp } from '../lib/text.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

const mostRows = 200;
/** @type {Record<string, string>} */
const states = { kept: 'assigned', lent: 'leased', ended: 'expired', resting: 'on hold' };

export class Addresses {
  /** @type {API.Lease[]|null} */ leases = null;
  /** Counts the answers, so that a paint need not compare thousands of leases. */
  loads = 0;
  /** What the table was last drawn from. */
  painted = '';
  problem = h('div');
  rows = h('div');

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.search = textInput({ type: 'search', placeholder: 'IP address, name or MAC', aria: { label: 'Search IP addresses' }, oninput: () => this.paint() });
    this.expired = h('input', { type: 'checkbox', onchange: () => this.follower.again() });
    this.el = card({
      title: 'IP addresses in use', says: 'Assigned addresses are shared across the cluster. Leases are stored only on the node that issued them.',
      actions: manual('network#list-and-release-leases', 'How to export'),
    }, h('div.actions.address-filter', null, this.search, h('label.check', null, this.expired, 'Show expired leases')), this.problem, this.rows);
    this.follower = follow(app.store, (frame) => frame.type === 'sighting' || frame.type.startsWith('machine'), () => this.load());
    this.stop = this.follower.stop;
  }

  async load() {
    try {
      this.leases = (await call('GET', `/leases?all=${this.expired.checked}`)).leases ?? [];
      this.loads++;
      this.problem.replaceChildren();
    } catch (e) {
      this.problem.replaceChildren(errorNote(e));
    }
    this.app.dirty();
  }

  paint() {
    const word = this.search.value.trim().toLowerCase(), why = this.app.why();
    const state = JSON.stringify([this.loads, word, why]);
    if (!this.leases || state === this.painted) return;
    this.painted = state;
    const found = this.leases.filter((l) => `${l.address} ${l.machine ?? ''} ${l.mac ?? ''}`.toLowerCase().includes(word));
    const shown = found.slice(0, mostRows);
    redraw(this.rows, [shown, found.length, word, why], () => {
      if (found.length === 0 && word) return h('p.soft', null, 'No matching IP addresses.');
      if (found.length === 0) return empty('No IP addresses in use', 'Addresses appear here when you assign a static IP or this node issues a DHCP lease.');
      return [wideTable(['IP address', 'State', 'Machine', 'MAC', 'Expires', ''], shown.map((lease) => this.cells(lease, why))),
        found.length > shown.length && h('p.soft', null, `Showing the first ${mostRows} of ${plural(found.length, 'address', 'addresses')}. Search to narrow the list.`)];
    });
  }

  /** @param {API.Lease} lease @param {string} why nothing can be changed */
  cells(lease, why) {
    const releasable = lease.state === 'lent' || lease.state === 'resting';
    return [mono(lease.address),
      [h(lease.state === 'resting' ? 'span.badge.warn' : 'span.badge', null, states[lease.state] ?? lease.state), lease.why && [' ', h('span.soft', null, lease.why)]],
      lease.machine_id && h('a', { href: `#/m/${lease.machine_id}` }, lease.machine), mono(lease.mac), stamp(lease.until, this.app.store.now()),
      releasable && h('div.actions', null,
        h('button.small', { type: 'button', disabled: Boolean(why), title: why, aria: { label: `Release ${lease.address}` }, onclick: () => this.release(lease) }, 'Release…'))];
  }

  /** @param {API.Lease} lease */
  release({ address }) {
    ask('release', {
      title: `Release ${address}?`, button: 'Release', danger: true,
      says: 'The IP address becomes available to other machines. The current client is not notified and may keep using it, so release it only if it is no longer in use.',
      run: () => call('POST', `/leases/${encodeURIComponent(address)}/release`), done: () => this.follower.again(),
    });
  }
}

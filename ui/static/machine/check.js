// The condition of many machines in one table: health, cables, differences, and a test that writes nothing.

import { api, call, Refused } from '../client/api.js';
import { download } from '../client/download.js';
import { errorNote, show } from '../lib/dialogs.js';
import { follow } from '../client/follow.js';
import { h, keep, state } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { wideTable } from '../lib/sheet.js';
import { plural, stamp } from '../lib/text.js';
import { askWithEffects } from '../power/effects.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** The shape and colour of each result, worst first. @type {Record<string, string>} */
const signs = { bad: 'failed', unexpected: 'waiting', differs: 'waiting', unknown: 'discovered', good: 'installed' };
/** No frame tells when the node gives up on a machine. */
const lookAgain = 5000;

/** @param {API.Checkup} c */
export const result = (c) => state(signs[c.result] ?? 'discovered', c.cells.result);

/** @param {App} app @param {string[]} ids */
export function open(app, ids) {
  if (!document.querySelector('dialog[open]')) new CheckDialog(app, ids);
}

/** Starts the machines that are not in the agent, and then tests all. @param {App} app @param {string[]} ids @param {string[]} away */
function askToPowerOn(app, ids, away) {
  const request = { action: 'boot_for_check', machines: away, restart: true };
  askWithEffects('boot_for_check', {
    title: `Power on and check ${plural(away.length, 'machine', 'machines')}?`, button: 'Power on and check',
    says: 'Each machine boots the agent and runs the hardware check. Nothing is written to disk, and machines with an OS boot back into it afterward. Under Secure Boot, booting the agent revokes an outdated GRUB or shim.',
    preview: () => api.actOnMachines({ ...request, dry_run: true }),
    run: (consent) => api.actOnMachines({ ...request, ...consent, machines: Object.keys(consent.shown) }),
    done: (answer) => {
      const dialog = new CheckDialog(app, ids);
      dialog.attempt(() => dialog.startAfterPowerOn(answer.machines));
    },
  });
}

class CheckDialog {
  /** @type {API.CheckTable|undefined} */ table;
  /** The tests that were started here. @type {string[]|undefined} */ tests;
  busy = false;

  /** @param {App} app @param {string[]} ids */
  constructor(app, ids) {
    this.app = app;
    this.ids = new Set(ids);
    this.summary = h('p.note.info', { role: 'status' }, 'Loading machines…');
    this.unread = h('div');
    this.refusal = h('div');
    this.rows = h('div');
    this.go = h('button.primary', { type: 'button', disabled: true, data: { do: 'test' }, onclick: () => this.attempt(() => this.start()) }, 'Run test');
    this.power = h('button', { type: 'button', hidden: true, data: { do: 'power-on' }, onclick: () => this.powerOn() }, 'Power on and check…');
    const csv = h('button', { type: 'button', data: { do: 'csv' }, onclick: () => this.attempt(() => download('/checks/csv', { body: this.query() })) }, 'Download CSV');
    const follower = follow(app.store, (frame) => this.ids.has(frame.machine_id ?? '') || frame.type === 'audit', () => this.load());
    const timer = setInterval(() => { if (this.testing()) follower.again(); }, lookAgain);
    this.follower = follower;
    this.dialog = show({
      title: `Check ${plural(ids.length, 'machine', 'machines')}`, cancel: 'Close', buttons: [csv, this.power, this.go],
      body: [h('p.soft', null, 'Tests memory, disks and the network link to the node on machines that are running the agent. Takes up to one minute and writes nothing to disk. ', manual('checks')),
        this.summary, this.unread, this.refusal, this.rows],
      closed: () => {
        follower.stop();
        clearInterval(timer);
      },
    });
    this.dialog.classList.add('checkup');
  }

  query() { return { machines: [...this.ids].filter((id) => this.app.store.machines.has(id)), tests: this.tests }; }

  testing() { return this.table?.machines.filter((c) => c.testing).length ?? 0; }

  async load() {
    try {
      this.table = await call('POST', '/checks/table', this.query());
      this.unread.replaceChildren();
    } catch (e) {
      this.unread.replaceChildren(errorNote(e));
    }
    this.paint();
  }

  async start() {
    this.table = await call('POST', '/checks', { machines: this.query().machines });
    this.tests = this.table?.tests;
    this.follower.again();
  }

  /** The machines that have to be started before they can be tested. */
  away() { return this.table?.machines.filter((c) => c.needs_boot).map((c) => c.machine_id) ?? []; }

  powerOn() {
    this.dialog.close();
    askToPowerOn(this.app, [...this.ids], this.away());
  }

  /** @param {API.Outcome[]} outcomes */
  async startAfterPowerOn(outcomes) {
    await this.start();
    const refused = outcomes.filter((o) => o.problem || o.left_out).map((o) => `${o.name}: ${o.problem || o.left_out}`);
    if (refused.length) throw new Refused(0, { detail: 'Some machines could not be booted.', changed: refused });
  }

  /** @param {() => Promise<unknown>} request */
  async attempt(request) {
    this.busy = true;
    this.refusal.replaceChildren();
    this.paint();
    await request().catch((e) => this.refusal.replaceChildren(errorNote(e)));
    this.busy = false;
    this.paint();
  }

  paint() {
    const { table } = this, testing = this.testing(), why = this.app.why();
    Object.assign(this.go, { disabled: Boolean(why) || this.busy || !table || table.machines.some((c) => c.testing === 'running'), title: why });
    if (!table) return;
    const away = this.away().length, allAway = away > 0 && away === table.machines.length;
    Object.assign(this.power, { hidden: !away, disabled: Boolean(why) || this.busy, title: why, className: allAway ? 'primary' : '' });
    this.go.hidden = allAway;
    keep(this.summary, [table.summary, testing], () => [h('b', null, table.summary), testing > 0 && ` · waiting for test results from ${plural(testing, 'machine', 'machines')}…`]);
    const unfit = table.machines.some((c) => c.result === 'bad'), fit = table.machines.every((c) => c.result === 'good');
    this.summary.className = `note ${unfit ? 'bad' : fit ? 'good' : 'info'}`;
    const rank = (/** @type {API.Checkup} */ c) => Object.keys(signs).indexOf(c.result);
    keep(this.rows, table.machines, () => wideTable(['Machine', 'Result', 'Memory', 'Disks', 'Cables', 'Node link', 'Updated', 'Findings'],
      [...table.machines].sort((a, b) => rank(a) - rank(b)).map((c) => cells(c, this.app.store.now()))));
  }
}

/** @param {API.Checkup} c @param {number} now */
function cells(c, now) {
  const waits = c.testing === 'running' ? 'Testing…' : 'Will be tested at the next network boot.';
  return [h('b', null, c.name), result(c), c.cells.memory, c.cells.disks, c.cells.cables.split(', ').map((cable) => h('p', null, cable)), c.cells.node_link,
    [h('p', null, stamp(c.read_at, now) || 'never'), c.tested_at && h('p.soft', null, `tested ${stamp(c.tested_at, now)}`)],
    [c.cells.findings?.map((finding) => h('p', null, finding)), c.testing && h('p.soft', null, waits), c.not_tested && h('p.warn', null, `Not tested: ${c.not_tested}`)]];
}

// The first-run checklist. Each step ticks itself from what the node says, and the first open one is unfolded.

import { api } from '../client/api.js';
import { follow } from '../client/follow.js';
import { loadInstallers } from '../install/installers.js';
import { h, keep } from '../lib/html.js';
import { command } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { plural } from '../lib/text.js';
import { FirstImage } from './first_image.js';
import { FirstKey } from './first_key.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../main.js').App} App */
/** @typedef {import('../list/row.js').Row} Row */

/** The addresses that only a node of lpmos lab up --fleet gives out (fleetRange in appliance/lab). */
const rackRange = /^10\.(77|10[1-5])\.64\.0-10\.(77|10[1-5])\.127\.255$/;

export class Checklist {
  /** @type {{name: string, mode: string, range?: string}[]} of this node */ #interfaces = [];
  /** @type {API.Preset[]|null} */ #presets = null;
  /** @type {string[]} */ #installers = [];
  #fleet = firstMachines([]);
  #looked = -1;
  /** Once it has been on the screen it stays, so that the last tick is seen. */
  #shown = false;
  #next = '';

  /** @param {App} app */
  constructor(app) {
    this.app = app;
    this.image = new FirstImage(app);
    this.key = new FirstKey(app);
    this.rack = h('div');
    this.boot = h('div.todo');
    this.install = h('div.todo');
    this.steps = {
      network: step('network', 'Configure a network', networkHelp()),
      image: step('image', 'Choose an OS to install', this.image.el),
      key: step('key', 'Add your SSH key', this.key.el),
      boot: step('boot', 'Boot a machine from the network', this.boot),
      install: step('install', 'Install the OS', this.install),
    };
    this.says = h('p', { role: 'status' });
    const hide = () => {
      localStorage.setItem('checklist', 'hidden');
      document.getElementById('main')?.focus();
      app.dirty();
    };
    /** @type {HTMLElement} */
    this.el = h('section.card.checklist', { id: 'checklist', hidden: true },
      h('div.card-head', null, h('div', null, h('h2', null, 'Install your first machine'), this.says),
        h('div.actions', null, manual('tutorial', 'Tutorial'), h('button.small.quiet', { type: 'button', onclick: hide }, 'Hide'))),
      this.rack, h('ol', null, Object.values(this.steps).map((s) => s.el)));
    /** @type {ReturnType<typeof follow>|null} */ this.following = null;
  }

  /** It is on the screen, or will be as soon as the node has answered. */
  get shown() { return this.#shown; }

  leave() {
    this.following?.stop();
    this.image.leave();
  }

  async #load() {
    try {
      /** @type {[API.PresetList, API.Network, string[]]} */
      const [presets, network, installers] = await Promise.all([api.presets(), api.network(), loadInstallers()]);
      this.#installers = installers;
      this.#presets = presets.presets;
      this.#interfaces = network.interfaces;
    } catch {
      this.#presets ??= []; // the light in the side bar tells of a lost node, and it is asked again when it is back
    }
    this.app.dirty();
  }

  /** @param {number} shape the rows are looked at again when it changes */
  paint(shape) {
    const { store, why, servesNothing } = this.app;
    if (!store.known) return;
    if (shape !== this.#looked) this.#fleet = firstMachines(store.rows.values());
    this.#looked = shape;
    const { reported, installed } = this.#fleet;
    this.#shown = (this.#shown || !installed) && localStorage.getItem('checklist') !== 'hidden';
    this.el.hidden = !this.#shown || !this.#presets;
    if (this.#shown) this.following ??= follow(store, (frame) => frame.type.startsWith('preset'), () => this.#load());
    if (!this.#presets || this.el.hidden) return;

    const keyed = this.#presets.find((p) => p.default && p.ssh_keys?.length) ?? this.#presets.find((p) => p.ssh_keys?.length);
    /** What has been achieved in each step, or "". */
    const done = {
      network: servesNothing ? '' : served(this.#interfaces),
      image: [...store.images.keys(), ...this.#installers].slice(0, 3).join(', '),
      key: keyed ? `${plural(keyed.ssh_keys?.length ?? 0, 'key', 'keys')} in preset ${keyed.name}` : '',
      boot: reported ? `${reported.name} discovered` : '',
      install: installed ? `${installed.name} is running ${installed.image}` : '',
    };
    const names = /** @type {(keyof typeof done)[]} */ (Object.keys(done));
    const open = names.filter((name) => !done[name]), next = installed ? 'install' : open[0];
    for (const name of names) this.steps[name].paint(done[name]);
    // Only when the next step changes, so that what a person has unfolded stays open.
    if (next !== this.#next) for (const name of names) this.steps[name].unfold(name === next);
    this.#next = next;
    keep(this.says, open.length, () => (open.length ? `${plural(open.length, 'step', 'steps')} left.` : 'All done.'));
    this.image.paint();
    this.key.paint();
    const virtual = this.#interfaces.some((i) => rackRange.test(i.range ?? ''));
    const helped = Boolean(virtual ? done.image : done.boot);
    keep(this.rack, [virtual, helped], () => (helped ? '' : rackHelp(virtual)));
    keep(this.boot, [virtual, why()], () => (virtual ? simulateHelp() : bootHelp(why())));
    const row = this.#fleet.candidate;
    keep(this.install, [row?.key, row?.button, row?.status(store.now()), Boolean(done.image), why()], () => installHelp(this.app, row, Boolean(done.image)));
  }
}

/** @param {string} name @param {string} title @param {HTMLElement} body */
function step(name, title, body) {
  const result = h('span.soft'), word = h('span.vh');
  const summary = h('summary', null, h('i.tick', { aria: { hidden: 'true' } }), h('b', null, title), word, result);
  const details = h('details', null, summary, body);
  const el = h('li', { data: { step: name } }, details);
  return {
    el,
    /** @param {string} done */
    paint(done) {
      el.classList.toggle('done', Boolean(done));
      keep(word, Boolean(done), () => (done ? ', done: ' : ', to do'));
      keep(result, done, () => done);
    },
    /** @param {boolean} open */
    unfold(open) {
      const focus = document.activeElement;
      const typing = body.contains(focus) && focus?.matches('textarea') && !el.classList.contains('done');
      if (typing) return;
      if (!open && body.contains(focus)) summary.focus();
      details.open = open;
    },
  };
}

/** The machines that tick the last two steps, and the one to offer for the install. @param {Iterable<Row>} rows */
function firstMachines(rows) {
  /** @type {Row|undefined} */ let reported, installed, begun, fresh;
  for (const row of rows) {
    if (row.machine && row.phase !== 'expected') reported ??= row;
    if (row.machine?.installed && !row.written) installed ??= row;
    if (row.task && !row.task.erase && row.phase !== 'discovered') begun ??= row;
    if (row.button === 'install' && row.phase !== 'expected') fresh ??= row;
  }
  return { reported, installed, candidate: installed ?? begun ?? fresh ?? reported };
}

/** @param {{name: string, mode: string, range?: string}[]} interfaces */
function served(interfaces) {
  const lines = interfaces.map(({ name, mode }) => ({
    dhcp: `DHCP is running on ${name}`, proxy: `${name}, alongside your DHCP server`, ipv6: `${name}, over IPv6`, direct: `${name}, without network boot`,
  })[mode]).filter(Boolean);
  return [...new Set(lines)].join('; ') || 'configured on another node';
}

function networkHelp() {
  return h('div.todo', null,
    h('p', null, 'LPMOS does not serve DHCP or PXE until you configure a network. Run this command on the node to select the machines’ network and specify whether it already has a DHCP server:'),
    command('sudo lpmos setup'),
    h('p', null, 'If you started the node with ', h('code', null, 'lpmos up'), ', restart it in a terminal to get the same prompts. ', manual('network', 'Network setup guide')));
}

/** It stands before the steps, because what is done on this node does not count on the rack's. @param {boolean} virtual */
function rackHelp(virtual) {
  if (virtual) {
    return h('div.todo.rack-help', null,
      h('p', null, 'This is a virtual rack, so a sample image is enough. Build one with this command (no internet access required), then drop ', h('code', null, 'sample.raw'), ' on this page.'),
      command('lpmos image build sample'));
  }
  return h('div.todo.rack-help', null,
    h('p', null, 'No hardware yet? Start a virtual rack, open the dashboard link that it prints, and follow these steps there.'),
    command('sudo lpmos lab up --fleet --listen 127.0.0.1:8081'));
}

function simulateHelp() {
  return [
    h('p', null, 'This command starts three simulated machines, which appear here. Run it in the directory where you started the rack, and leave it running.'),
    command('sudo lpmos lab sim --machines 3 --bmc')];
}

/** @param {string} why the user cannot add machines, or "" */
function bootHelp(why) {
  const importList = () => document.getElementById('file')?.click();
  return [
    h('p', null, 'Connect a machine to that network, choose network boot (PXE or HTTP, IPv4) in its firmware, and power it on. The machine boots a small in-memory agent and appears here. Its disks are not modified.'),
    h('div.actions', null,
      h('a.button', { href: '#/network' }, 'View network activity'),
      h('button', { type: 'button', disabled: Boolean(why), title: why, onclick: importList }, 'Import a host list…'),
      manual('troubleshooting#why-a-machine-does-not-boot', 'Troubleshoot network boot'))];
}

/** @param {App} app @param {Row|undefined} row @param {boolean} hasImage */
function installHelp(app, row, hasImage) {
  const promise = h('p', null, 'You will see which disk will be erased. Nothing is written until you approve the plan.');
  if (!row) return [promise, h('p', null, 'Boot a machine from the network first.')];
  const link = h('a', { href: `#/${row.key}` }, row.name);
  if (row.machine?.installed && !row.written) {
    return [h('p', null, 'The machine’s page shows how to log in. To install a whole rack, select its machines in the list and approve once.'),
      h('div.actions', null, h('a.button.primary', { href: `#/${row.key}` }, `Open ${row.name}`), h('a', { href: '#/settings/users' }, 'Add users'), manual('installing', 'Install a rack'))];
  }
  if (row.button !== 'install') return h('p', null, link, `: ${row.status(app.store.now())}`);
  const why = app.why() || (hasImage ? '' : 'Choose an OS first.');
  return [promise, h('div.actions', null,
    h('button.primary', { type: 'button', disabled: Boolean(why), onclick: () => app.act('install', row) }, `Install ${row.name}…`),
    why ? h('span.soft', null, why) : h('a', { href: '#/' }, 'Choose other machines'))];
}

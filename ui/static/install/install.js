// @ts-check
// One dialog from a machine to an install: choose an image, read which disk
// is erased, approve exactly that. It also reviews a task that waits, and makes tasks
// for machines that have not been seen.

import { api, Refused } from '../client/api.js';
import { changedNote, Proof, SecondPerson, takenText } from '../review/approval.js';
import { erasedDisks, planDisks, planHeadline } from '../review/disks.js';
import { show } from '../lib/dialogs.js';
import { sentence } from '../erase/words.js';
import { field, options, showError, textInput } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { allowsRestart, powerConsent, startLabel, startNote } from '../review/start.js';
import { drawLayout } from '../review/layout.js';
import { Notices } from '../review/notices.js';
import { noticesFrom, topicsOf } from '../review/topics.js';
import { withCommand } from '../lib/prepare_command.js';
import { heldText } from '../pools/words.js';
import { askForImage, split } from '../review/split.js';
import { hasOwnSettings, ownChoice, ownSettingsNote } from './own_settings.js';
import { SettingsForm } from './settings_form.js';
import { settingsFacts } from '../review/settings.js';
import { facts, openWith } from '../lib/sheet.js';
import { bytes, diskName, plural } from '../lib/text.js';

const macLike = /^([0-9a-f]{2}[:. -]?){5}[0-9a-f]{2}$/i;

/** Completes a MAC address as macOS prints it, by the rule of the node's withLeadingZeros. @param {string} word */
function withLeadingZeros(word) {
  if (!/^([0-9a-f]{1,2}:){5}[0-9a-f]{1,2}$/i.test(word)) return word;
  const lostADigit = word.length === 16 && /\b0\w/.test(word);
  return lostADigit ? word : word.replace(/\b\w\b/g, '0$&');
}

/** Normalises a MAC address; lowercases anything else. @param {string} word */
const asMAC = (word) => (macLike.test(word) ? word.match(/[0-9a-f]{2}/gi).join(':') : withLeadingZeros(word)).toLowerCase();

/** @param {any} app @param {"install"|"approve"|"create"} action @param {any} row */
export function open(app, action, row) {
  if (action !== 'approve' && !app.store.images.size) return askForImage();
  const needs = [row?.machine && api.machine(row.machine.id), row?.task && api.task(row.task.id), action !== 'approve' && api.presets(),
    action === 'install' && hasOwnSettings(row?.machine) && api.ownSettings([row.machine.id])];
  return openWith(needs, ([machine, task, list, own]) => new InstallDialog(app, action, row, { machine, task, presets: list?.presets ?? [], own }));
}

export class InstallDialog {
  constructor(app, action, row, { machine, task, presets, own }) {
    this.app = app;
    this.action = action;
    this.full = machine;
    /** The task to approve, or else the machine's previous one. */
    this.task = task;
    this.presets = presets;
    this.machineID = machine?.id;
    /** The machine's own settings, if it has any. @type {import('./own_settings.js').OwnSettings|undefined} */
    this.own = own || undefined;
    /** The machine for which they were looked up. */
    this.ownOf = this.machineID;
    this.ownNote = h('div');
    /** The node's preview, or the task to approve. @type {any} */ this.offer = {};
    /** @type {string[]} */ this.changed = [];
    this.busy = false;
    this.stale = false;
    /** What somebody else has done that leaves nothing to do here. */
    this.moved = '';
    this.followed = this.watched();
    this.inputs = {};
    /** The preset that the form was last filled from. */
    this.preset = {};
    this.wrong = h('div');
    this.notice = h('div');
    this.notices = new Notices();
    this.headline = h('div');
    this.place = h('div', { aria: { live: 'polite' } });
    this.shown = h('div.split-shown');
    this.second = new SecondPerson(() => app.store.now(), () => this.paint());
    this.proof = new Proof('To erase the disk', () => this.buttons(), () => this.go.click());
    this.later = h('button', { type: 'button', onclick: () => this.send(false) });
    this.go = h('button.danger', { type: 'button', data: { confirm: 'erase' }, onclick: () => this.send(true) });
    this.form = action === 'approve' ? null : this.makeForm();
    this.onframe = ({ detail: frame }) => {
      this.follow();
      if (frame?.type === 'resumed' || (frame?.type === 'machine' && frame.machine_id === this.machineID)) this.refreshWarnings();
    };
    app.store.addEventListener('frame', this.onframe);
    app.socket.addEventListener('link', this.onframe);
    this.dialog = show({
      title: this.title(row?.name), cancel: 'Close', buttons: [action === 'approve' ? null : this.later, this.go].filter(Boolean),
      body: split([this.target, machine?.pool?.state === 'held' && h('p.note.info', null, `${heldText(machine.pool.allocation, app.store.now())}.`),
        this.notice, this.notices.problems, this.headline, this.notices.warnings, this.place, this.notices.routine, this.proof.element, this.wrong], [this.form, this.shown]),
      closed: () => {
        app.store.removeEventListener('frame', this.onframe);
        app.socket.removeEventListener('link', this.onframe);
        this.asking?.abort();
        clearTimeout(this.timer);
      },
    });
    if (action === 'approve') {
      this.set(task);
      (this.proof.element.hidden ? this.go : this.proof.input).focus();
    } else {
      this.usePreset();
      this.dialog.querySelector('#f-target_mac, .split-side :is(select, input:checked)')?.focus({ preventScroll: true });
      this.refresh();
    }
  }

  title(name) { return { install: `Install ${name}`, approve: `Approve the install of ${name}?`, create: 'New install' }[this.action]; }

  /** The plan shown is out of date until the node answers. */
  edited() {
    clearTimeout(this.timer);
    this.asking?.abort();
    this.stale = true;
    this.machineID = this.machine()?.id;
    this.buttons();
    this.timer = setTimeout(() => this.refresh(), 250);
  }

  /** Whether the form says enough for a task. */
  get complete() { return Boolean(this.settings?.image.value); }

  makeForm() {
    const images = [...this.app.store.images.values()];
    const m = this.full, before = this.task;
    const entry = (/** @type {string} */ name, /** @type {string} */ label, /** @type {any} */ input, hint = '') => {
      this.inputs[name] = input;
      return field(name, label, input, hint);
    };
    const target = this.action === 'create' && entry('target_mac', 'Machine', textInput({ placeholder: '52:54:00:12:34:56', list: 'known' }), 'Any MAC address, or the name or serial number of a known machine.');
    const preset = this.presets.length > 0 && entry('preset', 'Preset', h('select', { oninput: () => this.usePreset() }));
    this.listPresets();
    const disks = m?.inventory && (m.summary?.disks ?? []).filter((/** @type {any} */ d) => d.external !== 'virtual_media').map((/** @type {any} */ d) => [d.id, [bytes(d.size_bytes), d.model, d.id, d.contents_text && `(${d.contents_text})`].filter(Boolean).join(' ')]);
    const form = this.settings = new SettingsForm(images.map((i) => [i.name, `${i.name}  (${bytes(i.size_bytes)})`]), disks);
    form.write({ image: this.app.store.images.has(before?.image) ? before.image : undefined });
    form.image.addEventListener('input', () => { this.chosenImage = form.image.value; });
    if (!preset) form.keysField.append(h('span.hint', null, 'To reuse your keys, ', h('a', { href: '#/presets', onclick: () => this.dialog.close() }, 'create a preset'), '.'));
    // A finished install has named the machine, which may have been renamed since.
    const host = entry('network_config.hostname', 'Hostname', textInput({ value: before?.status === 'completed' ? '' : before?.network_config?.hostname, placeholder: m?.name ?? 'the machine’s name' }));
    const more = h('details', null, h('summary', null, 'More settings', h('span.soft', null, 'Fast boot, mirror, other disks, network, user data')),
      h('div.inside-more', null, form.switchFields, form.secondField, form.data.el, form.othersField, form.firstBootFields));
    const known = this.action === 'create' && h('datalist', { id: 'known' }, [...this.app.store.machines.values()].slice(0, 200).map((x) => h('option', { value: x.ids?.macs?.[0] ?? x.name }, x.name)));
    // An installed machine's only disk has to be named if something else has been put on it since.
    form.diskField.hidden = disks?.length === 1 && !m.installed;
    const parts = [preset, this.ownNote, form.imageField, form.keysField, host, form.diskField, more].filter(Boolean);
    // The machine stands above its disks.
    this.target = target;
    for (const part of [target, ...parts].filter(Boolean)) part.addEventListener('input', () => this.edited());
    return [known, parts];
  }

  value(name) { return this.inputs[name]?.value.trim() ?? ''; }

  listPresets() {
    const choice = this.inputs.preset;
    if (!choice) return;
    choice.replaceChildren(...options([this.own ? ownChoice : ['', 'None'], ...this.presets.map((p) => [p.name, p.name])]));
    choice.value = this.own ? '' : this.presets.find((p) => p.default)?.name ?? '';
  }

  /** Fills the form from the chosen preset, or else from the machine's own settings. What the reader has typed stays. */
  usePreset() {
    const form = this.settings, typed = form.differenceFrom(this.preset), machine = this.machine();
    const named = this.presets.find((x) => x.name === this.value('preset'));
    const earlierKeys = this.task?.network_config?.ssh_keys;
    if (String(typed.ssh_keys) === String(earlierKeys)) delete typed.ssh_keys;
    if (typed.network) typed.network_config = '';
    form.reinstalls = Boolean(machine?.installed);
    this.ownNote.replaceChildren();
    if (this.own && !named) {
      const { disk, ...settings } = this.own.settings;
      this.preset = form.writeOwn({ settings }, { ...typed, image: this.chosenImage });
      form.fallBackTo({ disk: this.full?.disk || (form.reinstalls ? undefined : disk) });
      this.ownNote.append(ownSettingsNote(this.own, [machine]));
      return;
    }
    // With own_settings, data disks are erased only if this request says so.
    const p = { ...named, ...this.own && { old_data: undefined } };
    const image = this.app.store.images.has(p.image) ? p.image : form.image.value;
    form.write({ ssh_keys: earlierKeys, ...p, ...typed, image, disk: typed.disk });
    form.fallBackTo({ ...p, disk: this.full?.disk || p.disk });
    this.preset = { ...p, disk: undefined }; // the machine's own disk comes before the preset's, so a chosen one is always sent
  }

  /** In "New install", starts from the settings of the machine whose name has been typed. @param {AbortSignal} signal */
  async followTarget(signal) {
    const id = this.machineID;
    if (this.action !== 'create' || id === this.ownOf) return;
    const own = hasOwnSettings(this.machine()) ? await api.ownSettings([id]) : undefined;
    if (signal.aborted) return;
    const changes = Boolean(own || this.own);
    this.own = own;
    this.ownOf = id;
    if (!changes) return;
    this.listPresets();
    this.usePreset();
  }

  /** The machine that is meant, if this node knows it. */
  machine() {
    if (this.full) return this.full;
    const v = this.value('target_mac').toLowerCase();
    if (!v) return null;
    for (const m of this.app.store.machines.values()) {
      if (m.ids?.macs?.includes(asMAC(v)) || m.name.toLowerCase() === v || m.ids?.serial?.toLowerCase() === v) return m;
    }
    return null;
  }

  /** What is asked for, as POST /tasks and POST /plan take it. */
  spec() {
    return {
      preset: this.value('preset') || undefined,
      own_settings: this.own && true,
      ...(this.machineID ? { machine_id: this.machineID } : { target_mac: asMAC(this.value('target_mac')) }),
      settings: { ...this.settings.differenceFrom(this.preset), image: this.settings.image.value },
      without: this.settings.switchedOff(this.preset),
      network_config: { hostname: this.value('network_config.hostname') || undefined },
    };
  }

  /** Asks the node what would be erased and written. It changes nothing. */
  async refresh(changed = []) {
    this.asking?.abort();
    const { signal } = this.asking = new AbortController();
    this.stale = true;
    this.buttons();
    try {
      await this.followTarget(signal);
      const spec = this.form && this.spec();
      const incomplete = spec && (!this.complete || (!spec.machine_id && !macLike.test(spec.target_mac)));
      const offer = incomplete ? {} : await (spec ? api.plan({ ...spec, restart: true }, signal) : api.task(this.task.id));
      if (signal.aborted) return;
      showError(this.dialog, this.wrong);
      this.set(offer, changed);
    } catch (e) {
      if (signal.aborted) return;
      this.set({});
      this.fail(e);
    }
  }

  /** Readings come after the plan, and change only what is said beside it. */
  async refreshWarnings() {
    const shown = this.offer, asked = this.askedForWarnings = {};
    if (this.stale) this.warningsMayLag = true;
    if (!shown.plan || this.stale || this.busy || this.moved) return;
    const now = await (this.form ? api.plan({ ...this.spec(), restart: true }) : api.task(this.task.id)).catch(() => null);
    if (asked !== this.askedForWarnings || shown !== this.offer || now?.plan_hash !== shown.plan_hash) return;
    shown.warnings = now.warnings;
    shown.notices = now.notices;
    this.paint();
  }

  set(offer, changed = []) {
    if (offer.plan_hash !== this.offer.plan_hash) this.proof.input.value = '';
    this.stale = false;
    this.offer = offer;
    this.offered = this.machineID;
    this.changed = changed;
    const hostname = offer.plan?.first_boot?.hostname;
    if (this.form && hostname && !this.value('network_config.hostname')) this.inputs['network_config.hostname'].placeholder = hostname;
    this.settings?.network.preview(offer.settings?.network_config);
    this.follow();
    if (this.warningsMayLag) {
      this.warningsMayLag = false;
      this.refreshWarnings();
    }
  }

  /** What the offer depends on, as far as the socket tells. */
  watched() {
    const { machines, tasks } = this.app.store;
    const m = machines.get(this.machineID), t = tasks.get(this.task?.id);
    return JSON.stringify(this.action === 'approve' ? [t?.plan_hash, t?.first_word?.by] : [m?.reported_at, m?.actions]);
  }

  /** Handles changes that arrive while the dialog is open. */
  follow() {
    if (this.busy) return;
    const t = this.app.store.tasks.get(this.task?.id);
    if (this.form) this.moved = takenText(this.app.store, this.machineID);
    else if (!t) this.moved = 'This task was deleted.';
    else this.moved = t.actions?.includes('approve') ? '' : `This task can no longer be approved: ${t.phase_text}.`;
    if (!this.moved && this.followed !== this.watched()) {
      this.followed = this.watched();
      if (!this.form) this.refresh(t.plan_hash === this.offer.plan_hash ? this.changed : ['the machine sent a new inventory, which changed the plan']);
      else if (!this.plan) this.refresh(); // a plan on the screen is not swapped under the reader
    }
    this.paint();
  }

  /** The plan, if it can be approved now. */
  get plan() { return this.form && this.offer.restart ? null : this.offer.plan; }

  /** Why this user's approval would be refused, or "". */
  get barred() { return this.second.refusal(this.offer.second); }

  paint() {
    const o = this.offer;
    const notices = this.moved ? [] : this.allNotices();
    this.notices.paint(topicsOf([{ name: '', notices }]), false, this.app.store.now());
    const erases = Boolean(this.plan) && !this.moved;
    keep(this.headline, [erases, o.plan_hash], () => erases && planHeadline(o));
    keep(this.notice, [this.moved, this.changed], () => [this.moved && h('p.note.bad', { role: 'alert' }, this.moved), changedNote(this.changed)]);
    this.place.hidden = Boolean(this.moved);
    keep(this.place, [o.plan_hash, o.problem, o.restart, o.start, o.second, this.second.askedToLift, this.machineID], () => {
      const notes = [
        this.plan && this.second.note(o.second),
        o.problem && h('p.note', null, withCommand(o.problem)),
        o.start && startNote(this.machine()?.name ?? 'The machine', o.start, this.app.store.now()),
        o.plan && !this.plan && !o.start && restartSteps(this.machine()),
        !o.plan && !o.problem && !o.start && h('p.soft', null, this.withoutPlan())];
      if (!this.plan) return notes;
      const disks = planDisks(o);
      // A long list of disks would push these notes out of sight.
      return disks.children.length > 2 ? [notes, disks, this.drawPlan()] : [disks, notes, this.drawPlan()];
    });
    keep(this.shown, [Boolean(this.plan), o.plan_hash, o.settings?.hash], () => this.plan && this.drawSettings());
    this.proof.ask(this.plan && !this.barred && !this.moved ? o : null);
    this.buttons();
  }

  /** Stands where the disks will be. @returns {string} */
  withoutPlan() {
    return this.machineID ? 'Complete the settings to see which disk will be erased.'
      : 'For an undiscovered machine, this only creates a task. After the machine boots from the network, review which disk will be erased and approve the plan.';
  }

  /** @returns {import('../review/topics.js').Notice[]} */
  allNotices() {
    const { notices, warnings = [], copies } = this.offer;
    const wait = copies?.wait || (copies?.problem && `The install will wait, because ${copies.problem}`);
    const notes = this.plan?.notes?.filter((/** @type {string} */ note) => note !== fastBootNote(this.plan));
    // A user who may not see a task's settings gets no notices.
    const untitled = [...warnings, ...this.full?.troubles ?? [], ...this.plan?.warnings ?? []];
    return [...noticesFrom('warning', '', [wait]), ...notices ?? noticesFrom('warning', '', untitled),
      // Those of an erase say whether data can be recovered, so they are not folded.
      ...noticesFrom('routine', this.plan?.erasure ? '' : 'Install details', notes)];
  }

  /** What follows the disks and the warnings. */
  drawPlan() {
    const layout = this.offer.storage_layout, fastBoot = fastBootNote(this.plan);
    return [fastBoot && h(this.plan.fast_boot ? 'p.note.info' : 'p.note', { id: 'fast-boot' }, `${sentence(fastBoot)}.`),
      layout && [h('h3', null, 'Layout'), drawLayout(layout)]];
  }

  /** What the settings come to. */
  drawSettings() {
    const p = this.plan, m = this.full;
    return [
      this.action === 'approve' && facts([
        ['Image', `${p.image.name}, ${bytes(p.image.size_bytes)}, ${p.image.digest.slice(0, 12)}`],
        ['Hostname', p.first_boot?.hostname],
        ['Pairing code', m?.pairing_code && `${m.pairing_code} (should match the machine’s console)`],
        ['Root partition', p.notes?.length ? '' : p.layout?.grow_root ? 'grows to fill the disk' : 'same size as in the image'],
      ]),
      this.offer.settings && settingsFacts(this.offer.settings),
    ];
  }

  buttons() {
    const why = this.app.why('holder') || this.moved || this.barred;
    const p = this.plan, first = this.offer.second?.after === 0 && !this.offer.second.first && !this.second.isLifted(this.offer.second);
    this.go.hidden = !p;
    const disks = p && (p.also_erase ? plural(erasedDisks(p).length, 'disk', 'disks') : diskName(p.erase));
    const label = p && (first ? `Give first approval to erase ${disks}` : startLabel(this.offer.start, `Erase ${disks}${p.image.name ? ` and install ${p.image.name}` : ''}`));
    keep(this.go, label, () => label);
    this.go.title = why || this.proof.missing;
    this.go.disabled = Boolean(this.go.title) || this.busy || this.stale;
    // Until the machine's own settings have come, the form may show those of another.
    const waitsForSettings = this.action === 'create' && this.machineID !== this.ownOf && Boolean(this.own || hasOwnSettings(this.machine()));
    this.later.disabled = Boolean(why) || this.busy || waitsForSettings || !this.complete || !(this.machineID || this.value('target_mac'));
    this.later.title = why;
    const { start } = this.offer, later = p ? 'Create task, approve later' : startLabel(start?.later && start, 'Create task');
    keep(this.later, later, () => later);
    this.later.className = p ? '' : 'primary';
  }

  /** @param {boolean} approve */
  async send(approve) {
    if (this.busy) return;
    this.busy = true;
    this.buttons();
    const hash = this.offer.plan_hash, confirm_serial = this.proof.typed;
    const over_cap = this.second.isLifted(this.offer.second) || undefined;
    const disks = (this.plan?.erasure || this.plan?.storage) && erasedDisks(this.plan).length;
    // Only a restart that the dialog has announced for this machine is asked for.
    const start = this.offered === this.machineID ? this.offer.start : undefined;
    const restart = allowsRestart(start) || undefined;
    // A plan that is left for later switches nothing now.
    const consent = powerConsent(approve || !this.plan ? start : undefined);
    try {
      if (this.action === 'approve') await api.decide(this.task.id, { approved: true, plan_hash: hash, confirm_serial, disks, over_cap, ...consent });
      else await api.create({ ...this.spec(), restart, ...consent, ...(approve ? { approve: { plan_hash: hash, confirm_serial, disks, over_cap } } : {}) });
      this.dialog.close();
    } catch (e) {
      this.busy = false;
      if (e instanceof Refused && e.status === 412) await this.refresh(e.changed.length ? e.changed : [e.message]);
      else this.fail(e);
    }
  }

  fail(e) {
    this.follow();
    if (!this.moved) showError(this.dialog, this.wrong, e);
  }
}

/** How to install a machine that is not running the agent, while the cluster has nodes that cannot restart it. @param {any} m */
function restartSteps(m) {
  return h('div.note.steps', null, h('p', null, h('b', null, `${m?.name ?? 'The machine'} ${m?.installed ? 'is running its installed OS' : 'is not running the agent'}.`), ' Nothing is erased yet.'),
    h('ol', null, ['Create the task.', 'Reboot the machine from the network so that it reports its disks.', 'Review which disk will be erased and approve the plan.'].map((step) => h('li', null, step))));
}

/** @param {{findings?: {kind: string, text: string}[]}} plan */
const fastBootNote = ({ findings }) => findings?.find((f) => f.kind === 'fast_boot' || f.kind === 'no_fast_boot')?.text;

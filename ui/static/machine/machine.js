// @ts-check
// One machine, or one task whose machine has not been seen. What it is and what needs a person stand
// at the top; the rest is in tabs.

import { api } from '../client/api.js';
import { furtherFields } from '../client/record_fields.js';
import { AuditList } from '../audit/list.js';
import { erasedDisks } from '../review/contents.js';
import { CertificateCard } from '../erase/certificates.js';
import { EraseProgress } from '../erase/progress.js';
import { signOf } from '../lib/condition.js';
import { h, keep } from '../lib/html.js';
import { drawLayout } from '../review/layout.js';
import { card, empty, pageHead, tabs } from '../lib/page.js';
import { mayHaveRedfish } from '../list/row.js';
import { Actions } from './actions.js';
import { headline, situation, strip } from './head.js';
import { notes } from './notes.js';
import { Progress } from './progress.js';
import { detailsCard, earlierTasks, rawData, taskCard, taskLog } from './summary.js';
import { historyCard } from './history.js';
import { addressingCard, biosCard, firmwareCard, hardwareCard, memoryCard } from './hardware.js';
import { disksCard } from './disks.js';
import { encryptionCard } from './encryption.js';
import { nicsCard } from './nics.js';
import { healthCard } from './health.js';
import { PowerCards } from './power.js';
import { reloadOn } from '../client/reload.js';
import { sources } from '../install/sources.js';
import { timeline } from './timeline.js';

const beforeErasing = ['pending_approval', 'needs_review', 'approved'];
const tabNames = { summary: 'Summary', disks: 'Disks', hardware: 'Hardware', network: 'Network', power: 'Power', timeline: 'Timeline', history: 'History', console: 'Console' };
const tabsOfTasks = ['summary', 'timeline', 'history'];

export class Page {
  constructor(root, app, id, place) {
    this.app = app;
    this.id = id;
    this.place = place;
    /** @type {any} */ this.full = null;
    /** @type {any} */ this.task = null;
    /** Boot events of a machine that has not reported yet. @type {any} */ this.activity = null;
    /** @type {any[]} */ this.earlier = [];
    /** Only admins get it. @type {import('../bmc/bmc.js').BMC|null} */ this.bmc = null;
    /** Once an admin has loaded the settings. @type {import('../bmc/bios.js').BIOSView|undefined} */ this.bios = undefined;
    this.problem = '';
    this.part = {};
    this.actions = new Actions(this);
    this.history = new AuditList(app, place === 't' ? { q: id } : { machine: id }, { pageSize: 10, named: false });
    this.power = new PowerCards(this);
    this.progress = new Progress();
    this.erase = new EraseProgress();
    this.certificates = new CertificateCard(app, id);
    root.replaceChildren(this.build());
    this.details = reloadOn(app.store, (f) => this.concerns(f), () => this.load());
    // No frame has all the byte counts, or tells when the need for a second approval lapses.
    this.timer = setInterval(() => { if (app.socket.live && (this.row?.working || this.task?.first_word)) this.details.reload(); }, 2000);
    // A paused dashboard paints nothing, but its tabs still have to open.
    this.ontab = () => { if (app.page === this && app.paused) this.paint(); };
    addEventListener('hashchange', this.ontab);
  }

  build() {
    const part = (/** @type {string} */ name, tag = 'div') => (this.part[name] = h(tag, { hidden: true }));
    this.log = h('details.card', null, h('summary', null, 'Task log'), part('log'));
    const panels = {
      summary: [h('div.two', null, part('task'), part('record')), part('encryption'), this.certificates.el],
      disks: [part('disks'), part('layout')],
      hardware: [h('div.two', null, part('hardware'), h('div.stack', null, part('health', 'div.health'), part('changes'), part('memory'))), part('noHardware'),
        part('raid'), part('firmware'), part('bios')],
      network: [part('nics'), part('addressing')],
      power: this.power.el,
      timeline: [part('timeline'), this.log],
      history: [card({ title: 'Audit log' }, this.history.element), part('earlier'), rawData(() => ({ machine: this.full ?? undefined, task: this.task ?? undefined }))],
      console: [],
    };
    this.panels = Object.fromEntries(Object.entries(panels).map(([name, parts]) => [name, h('div.stack', { hidden: true, data: { panel: name } }, parts)]));
    const entries = Object.entries(tabNames).filter(([tab]) => this.place !== 't' || tabsOfTasks.includes(tab));
    this.tabs = tabs('Machine details', entries.map(([id, label]) => ({ id, label, href: this.href(id) })));
    this.body = h('div.stack', { hidden: true }, part('strip'), part('notes', 'div.notes'), this.progress.el, this.erase.el, this.tabs.el, Object.values(this.panels));
    const crumb = h('a.crumb', { href: this.app.listHash }, '← Machines');
    return h('article.sheet.machine', null,
      pageHead({ crumb, title: part('headline', 'span.headline'), says: part('says', 'span'), actions: this.actions.buttons }), this.body);
  }

  leave() {
    this.details.stop();
    this.history.stop();
    this.certificates.stop();
    this.console?.leave();
    this.raid?.follower.stop();
    clearInterval(this.timer);
    removeEventListener('hashchange', this.ontab);
  }

  get row() { return this.app.store.find(this.id); }

  get title() { return this.row?.name ?? 'Machine'; }

  /** The address of a tab. @param {string} tab */
  href(tab) { return `#/${this.place}/${encodeURIComponent(this.id)}${tab === 'summary' ? '' : `/${tab}`}`; }

  /** Whether a frame may have changed the details that the socket leaves out. */
  concerns(f) {
    const row = this.row;
    if (f.audit?.kind?.startsWith('expectation.')) return true;
    if (f.type === 'sighting') return f.mac === row?.mac || Boolean(row?.machine?.ids?.macs?.includes(f.mac));
    return [f.machine_id, f.machine?.id, f.task?.machine_id, f.task?.id].includes(this.id);
  }

  async load() {
    const first = this.body.hidden;
    try {
      const row = this.row;
      if (row && !row.machine) [this.task, this.activity] = await Promise.all([api.task(row.task.id), api.bootEvents(row.mac).catch(() => null)]);
      else {
        const full = await api.machine(this.id);
        [this.task, this.earlier, this.bmc] = await Promise.all([
          full.task_id ? api.task(full.task_id).catch(() => null) : null,
          api.tasksOf(full.id).then((r) => r.tasks, () => []),
          this.app.socket.who?.role === 'admin' ? api.bmc(full.id) : null,
        ]);
        this.full = full;
      }
      this.problem = '';
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    if (first) this.ontab();
    this.app.dirty();
  }

  paint() {
    const { store, router } = this.app;
    const row = this.row, m = this.full, t = this.task;
    // A task that has found its machine leads to it, as does a name, MAC or serial in the address.
    const id = store.tasks.get(this.id)?.machine_id || m?.id;
    if (!row && id && id !== this.id) return location.replace(`#/m/${id}${router.tab && `/${router.tab}`}`);
    this.body.hidden = !row || !(m || t || this.problem);
    this.actions.paint();
    if (!row) return this.paintMissing();
    const now = store.now(), says = situation(this, now);
    this.show('headline', [row.name, signOf(row), row.state, row.unseen && row.status(now), row.machine?.protected], () => headline(row, now));
    this.show('says', says, () => says);
    this.show('strip', [row.ip, row.staticIP, row.mac, row.machine?.power, m && [m.login, m.rescue, m.installed, m.erased, m.unfinished, m.every_boot, m.summary, m.assigned], t?.came_up, t?.image, t?.started_at, m?.reported_at], () => strip(this, now));
    this.show('notes', [row.problems, row.stall, m?.first_boot_text, row.phase, row.machine?.power, row.machine?.approved_install, row.actions, t?.problem && row.says, row.machine?.pool, row.machine?.drift, this.problem, this.bmc, this.app.why(),
      m && [m.unfinished, m.silent, m.next_boot, m.every_boot, m.not_booted, m.held, m.troubles, m.out_of_service, m.unseen_since, m.checkup?.result, m.checkup?.cells.findings, m.storage,
        m.fast_boot_text, m.hung_model, m.old_image, m.missing_disks, m.bmc_job, m.verdict],
      t && [t.error, t.held, t.review, t.first_word, t.second, t.problem, t.status, t.plan_hash]], () => notes(this, now));
    this.progress.paint(row, t, now);
    this.erase.paint(t);
    this.paintPanels(row, now);
    this.openTab();
    this.revealFoundDisk();
  }

  /** Scrolls to the disk of a search, but only once. */
  revealFoundDisk() {
    if (this.revealed) return;
    const row = this.part.disks.querySelector('.found');
    row?.scrollIntoView({ block: 'nearest' });
    this.revealed = Boolean(row);
  }

  paintMissing() {
    const known = this.app.store.known && Boolean(this.problem || this.full || this.task); // a name has to be looked up first
    this.show('headline', known, () => (known ? 'Not found' : 'Machine'));
    this.show('says', ['missing', this.problem, known], () => known && [this.problem || 'This machine was removed, or the link is invalid.', h('br'),
      h('a', { href: `#/certificates/${encodeURIComponent(this.id)}` }, 'Search erase certificates')]);
    this.closeConsole();
  }

  paintPanels(row, now) {
    const m = this.full, t = this.task, inv = m?.inventory, why = this.app.why();
    const dies = beforeErasing.includes(row.task?.status) && row.task.id === t?.id && t.plan ? erasedDisks(t.plan) : null;
    const planned = (dies || t?.status === 'installing') && t.storage_layout;
    const batch = this.app.store.batches.get(t?.batch_id);
    const moments = (m ?? this.activity)?.timeline ?? [];
    this.show('task', [t?.id, t?.status, t?.updated_at, sources(t?.progress?.details), m?.installed, batch?.total, t?.phase, signOf(row)], () => taskCard(this, batch, now));
    this.show('record', m && [m.labels, m.note, m.disk, m.preset, furtherFields.map(({ key }) => m[key]), m.ids, m.last_boot, m.pairing_code, m.first_seen, why], () => m && detailsCard(this, now));
    const isAdmin = this.app.socket.who?.role === 'admin';
    this.show('encryption', m && [m.encrypted, m.recovery_keys, m.verdict?.no_key, m.installed?.task_id, isAdmin], () => m && encryptionCard(m, isAdmin));
    this.certificates.paint();
    this.show('layout', [m?.storage_layout, planned], () => [m?.storage_layout && card({ title: 'Layout' }, drawLayout(m.storage_layout)),
      planned && card({ title: 'Planned layout' }, drawLayout(planned))]);
    const found = this.app.router.params.getAll('disk');
    this.show('disks', [inv?.disks, dies, found, m?.summary, m?.checkup?.disks, m?.checkup?.read_at, m?.storage?.lost],
      () => (inv ? disksCard(m, { erased: dies ?? [], found, now }) : notReported('disks')));
    this.show('hardware', [m?.reported_at, m?.ids, m?.disk_warnings], () => inv && hardwareCard(m, now));
    this.show('changes', [Boolean(inv), m?.history], () => inv && historyCard(m.history, now));
    this.show('noHardware', Boolean(inv), () => !inv && notReported('CPUs and memory'));
    this.show('bios', [m?.id, this.bmc?.address], () => m && this.bmc?.address && biosCard(this));
    this.bios?.paint(m?.bmc_job);
    const readsFirmware = mayHaveRedfish(m) && ['operator', 'admin'].includes(this.app.socket.who?.role);
    this.show('firmware', readsFirmware, () => readsFirmware && firmwareCard(m.id));
    this.part.raid.hidden = !this.raid || !mayHaveRedfish(m);
    this.raid?.paint();
    this.show('health', [m?.checkup, why], () => m?.checkup && healthCard(this, m.checkup));
    this.show('memory', m?.memory_modules, () => m?.memory_modules?.length && memoryCard(m.memory_modules));
    this.show('nics', [inv?.nics, m?.checkup?.cables, m?.boot_mac, m?.card_places, m?.assigned, m?.addresses, m?.current_address, t?.came_up], () => (inv?.nics?.length ? nicsCard(m, t) : notReported('NICs')));
    this.show('addressing', m && [m.name, m.address, m.gateway, m.dns, m.dhcp, m.other_addresses, m.waiting_addresses, m.installed_with, m.ids, why], () => m && addressingCard(m, this.actions.button('edit', { small: true })));
    this.power.paint(row);
    this.show('timeline', moments, () => card({ title: 'Latest boot' }, timeline(moments)));
    this.log.hidden = !t;
    this.show('log', t?.logs, () => t && taskLog(t.logs));
    this.show('earlier', [row.task?.phase_text, this.earlier.map((e) => [e.id, e.phase_text])],
      () => this.earlier.length > 1 && earlierTasks(this.earlier.map((e) => (e.id === row.task?.id ? row.task : e)), now));
  }

  openTab() {
    const asked = this.app.router.tab;
    const known = this.place === 't' ? tabsOfTasks : Object.keys(tabNames);
    const tab = known.includes(asked) ? asked : 'summary';
    this.tabs.mark(tab);
    for (const [name, panel] of Object.entries(this.panels)) panel.hidden = name !== tab;
    if (tab === 'hardware' && !this.raid && mayHaveRedfish(this.full)) this.openRAID();
    // A console holds a session at the BMC, so it is connected only while it is looked at.
    if (tab !== 'console') this.closeConsole();
    else if (this.console) this.console.paint();
    else this.openConsole();
  }

  async openRAID() {
    const module = await this.app.load('bmc/raid');
    if (!module || this.raid || this.app.page !== this) return;
    this.raid = new module.RAIDCard(this);
    this.part.raid.replaceChildren(this.raid.card);
    this.app.dirty();
  }

  async openConsole() {
    const module = await this.app.load('console/console');
    if (!module || this.console || this.app.page !== this || this.panels.console.hidden) return;
    this.console = new module.Console(this);
    this.panels.console.replaceChildren(this.console.el);
  }

  closeConsole() {
    this.console?.leave();
    this.console?.el.remove();
    this.console = undefined;
  }

  /** Draws a part anew if its data has changed, and hides it while it is empty. @param {string} name @param {any} data @param {() => any} make */
  show(name, data, make) {
    const el = this.part[name];
    keep(el, data, () => {
      const parts = [make()].flat(Infinity).filter(Boolean);
      el.hidden = !parts.length;
      return parts;
    });
  }
}

/** @param {string} what */
function notReported(what) {
  return h('section.card', null, empty('Not reported yet', `The ${what} appear here after the machine boots the agent from the network.`));
}

// @ts-check
// One machine, or one task whose machine has not been seen: what it is, what
// is on its disks, what is planned, and what happened so far.

import { api } from './api.js';
import { AuditList } from './audit_list.js';
import { labelFilter } from './columns.js';
import { disks, erasedDisks } from './disks.js';
import { CertificateCard } from './erase_certificates.js';
import { EraseProgress } from './erase_progress.js';
import { h, keep, state } from './html.js';
import { byPurpose, drawLayout, purposeOf } from './layout.js';
import { addressText, hardwareCard, memoryCard, networkCard } from './machine_hardware.js';
import { healthCard, healthNote } from './machine_health.js';
import { PowerCard, powerActions, problemNote } from './machine_power.js';
import { storageNote } from './machine_storage.js';
import { withCommand } from './prepare_command.js';
import { reloadOn } from './reload.js';
import { facts, mono, wideTable } from './sheet.js';
import { sources } from './sources.js';
import { consoleLink, stallNote, timeline } from './timeline.js';
import { bytes, clock, diskID, diskName, duration, localTimes, plural, rate, stamp, text, when } from './text.js';

const stages = { partitioning: 'erasing', downloading: 'writing', installing: 'verifying', configuring: 'making bootable' };
/** Buttons that take something away come last, in this order. */
const lastActions = ['erase', 'reject', 'cancel', 'delete', 'forget'];
const beforeErasing = ['pending_approval', 'needs_review', 'approved'];

/** The disks of a one-time boot. @param {{disk: string, disks?: string[]}} boot */
const bootDisks = ({ disk, disks = [] }) => (disks.length > 1 ? `disks ${disks.join(', ')}` : `disk ${disk}`);

export class Page {
  constructor(root, app, id, place) {
    this.app = app;
    this.id = id;
    /** @type {any} */ this.full = null;
    /** @type {any} */ this.task = null;
    /** Boot events of a machine that has not reported yet. @type {any} */ this.activity = null;
    /** @type {any[]} */ this.earlier = [];
    this.problem = '';
    this.part = {};
    const part = (/** @type {string} */ name, /** @type {string} */ tag = 'section.card') => (this.part[name] = h(tag, { hidden: true }));
    this.history = new AuditList(app, place === 't' ? { q: id } : { machine: id }, { pageSize: 10, named: false });
    this.timeline = h('details.card', null, h('summary', null, h('h2', null, text.timeline.title)), part('timeline', 'div'));
    this.power = new PowerCard(app);
    this.erase = new EraseProgress();
    this.certificates = new CertificateCard(app, id);
    this.body = h('div.stack', { hidden: true }, this.erase.el, this.certificates.el,
      part('layout'), h('div.two', null, part('record'), part('plan')), this.power.el, part('disks'), part('health', 'section.card.health'), this.timeline,
      h('div.columns', null, part('hardware'), part('nics'), part('memory'), part('log')),
      h('section.card', null, h('h2', null, 'History'), this.history.element), part('earlier'), part('raw', 'div'));
    root.replaceChildren(h('article.sheet.machine', null,
      h('header', null, h('a.crumb', { href: app.listHash }, '← Machines'), part('head', 'div'), part('notes', 'div.notes'), part('actions', 'div.actions'), part('way', 'div.way')), this.body));
    this.details = reloadOn(app.store, (f) => this.concerns(f), () => this.load());
    // No frame has all the byte counts, or tells when the need for a second approval lapses.
    this.timer = setInterval(() => { if (app.socket.live && (this.row?.working || this.task?.first_word)) this.details.reload(); }, 2000);
  }

  leave() {
    this.details.stop();
    this.history.stop();
    this.certificates.stop();
    clearInterval(this.timer);
  }

  get row() { return this.app.store.find(this.id); }

  get title() { return this.row?.name ?? 'Machine'; }

  /** Whether a frame may have changed the details that the socket leaves out. */
  concerns(f) {
    const row = this.row;
    if (f.audit?.kind?.startsWith('expectation.')) return true;
    if (f.type === 'sighting') return f.mac === row?.mac || Boolean(row?.machine?.ids?.macs?.includes(f.mac));
    return [f.machine_id, f.machine?.id, f.task?.machine_id, f.task?.id].includes(this.id);
  }

  async load() {
    try {
      const row = this.row;
      if (row && !row.machine) [this.task, this.activity] = await Promise.all([api.task(row.task.id), api.bootEvents(row.mac).catch(() => null)]);
      else {
        const full = await api.machine(this.id);
        [this.task, this.earlier] = await Promise.all([
          full.task_id ? api.task(full.task_id).catch(() => null) : null,
          api.tasksOf(full.id).then((r) => r.tasks, () => []),
          this.power.load(full.id),
        ]);
        this.full = full;
      }
      this.problem = '';
    } catch (e) {
      this.problem = e instanceof Error ? e.message : String(e);
    }
    this.app.dirty();
  }

  paint() {
    const { store } = this.app;
    const row = this.row, m = this.full, t = this.task;
    // A task that has found its machine leads to it, as does a name, MAC or serial in the address.
    const id = store.tasks.get(this.id)?.machine_id || m?.id;
    if (!row && id && id !== this.id) return location.replace(`#/m/${id}`);
    this.body.hidden = !row || !(m ?? t);
    if (!row) {
      this.show('head', [this.problem, store.known], () => store.known && [h('h1', null, 'Not found'), h('p', null, this.problem || 'This machine was removed, or the link is wrong.'),
        h('p', null, h('a', { href: `#/certificates/${encodeURIComponent(this.id)}` }, 'Look for certificates of its erases'))]);
      for (const name of ['notes', 'actions']) this.show(name, null, () => null);
      this.part.way.hidden = true;
      return;
    }
    this.head(row);
    this.show('notes', [row.stall, row.phase, row.machine?.power, row.machine?.approved_install, row.actions, row.says === t?.problem, this.problem,
      m && [m.unfinished, m.next_boot, m.every_boot, m.last_boot, m.not_booted, m.protected, m.held, m.troubles, m.out_of_service, m.unseen_since, m.checkup?.result, m.checkup?.cells.findings, m.storage, this.app.why()],
      t && [t.error, t.held, t.review, t.first_word, t.came_up, t.problem]], () => this.notes(row));
    this.actions(row);
    this.power.paint(row);
    this.way(row);
    this.erase.paint(t);
    this.certificates.paint();
    const inv = m?.inventory ?? t?.hardware;
    const dies = beforeErasing.includes(row.task?.status) && row.task.id === t?.id && t.plan ? erasedDisks(t.plan) : null;
    const batch = store.batches.get(t?.batch_id);
    const moments = (m ?? this.activity)?.timeline ?? [];
    const eventful = row.phase !== 'installed' || Boolean(row.stall);
    if (eventful !== this.eventful) this.timeline.open = this.eventful = eventful;
    this.timeline.hidden = row.phase === 'expected' && !moments.length;
    this.show('record', m && [m.labels, m.note, m.address, m.assigned, m.addresses, m.gateway, m.dns, m.disk, m.ids, m.reported_at, m.login, t?.came_up], () => m && this.record(m));
    this.show('disks', [inv?.disks, dies, m?.installed], () => inv?.disks && [h('h2', null, 'Disks'), inv.disks.length ? disks(inv.disks, dies, m?.installed) : h('p.soft', null, 'The agent found no disk.')]);
    const planned = (dies || t?.status === 'installing') && t.storage_layout;
    this.show('layout', [m?.storage_layout, planned], () => [m?.storage_layout && [h('h2', null, 'Layout'), drawLayout(m.storage_layout)],
      planned && [h('h2', null, 'Planned layout'), drawLayout(planned)]]);
    this.show('health', [m?.checkup, this.app.why()], () => m?.checkup && healthCard(this.app, m.checkup));
    this.show('plan', [t?.id, t?.status, t?.updated_at, sources(t?.progress?.details), m?.installed, batch?.text], () => this.plan(batch));
    this.show('log', t?.logs, () => t && this.log(t.logs));
    this.show('timeline', moments, () => timeline(moments, false));
    this.show('hardware', [m?.reported_at, m?.ids], () => m?.inventory && hardwareCard(m, store.now()));
    this.show('memory', inv?.memory, () => inv?.memory?.dimms?.length && memoryCard(inv.memory));
    this.show('nics', [inv?.nics, m?.assigned, m?.addresses, t?.came_up], () => m?.inventory?.nics?.length && networkCard(m, t));
    this.show('earlier', this.earlier.map((e) => [e.id, e.phase_text]), () => this.earlier.length > 1 && this.others());
    this.show('raw', true, () => this.raw());
  }

  head(row) {
    const now = this.app.store.now();
    const [phase, word] = row.state === 'not seen' ? ['lost', row.status(now)] : [row.state === 'degraded' ? 'failed' : row.phase, row.state];
    const inNote = row.phase === 'installed' && row.task?.came_up || row.says === `out of service: ${row.machine?.out_of_service}`;
    const problem = row.machine?.power?.problem;
    const says = inNote || (problem && row.says.includes(problem)) ? '' : row.says;
    this.show('head', [row.name, phase, word, says], () => [h('div.headline', null, h('h1', null, row.name), state(phase, word)), says && h('p', null, says)]);
  }

  actions(row) {
    const why = this.app.why();
    const barred = this.task?.second?.refusal;
    const names = [...row.actions.filter((a) => !powerActions.includes(a) && (a !== 'approve' || !barred)), ...(row.machine ? ['edit'] : [])];
    if (names.includes('install')) names.push('erase'); // the same rules allow both
    names.sort((a, b) => lastActions.indexOf(a) - lastActions.indexOf(b));
    const act = async (a) => (a === 'edit' ? (await import('./record.js')).open(this.app, row.machine) : this.app.act(a, row));
    this.show('actions', [names, row.button, why, barred], () => [
      names.map((a) => h(a === row.button ? 'button.primary' : 'button', { type: 'button', disabled: Boolean(why), title: why, data: { act: a }, onclick: () => act(a) }, text.action[a] ?? a)),
      (why || barred) && h('span.soft', null, why || barred)]);
  }

  /** What people have said about the machine. Each label leads to the machines that share it. */
  record(m) {
    const labels = Object.entries(m.labels ?? {}).map(([key, value]) => h('a', { href: `#/?q=${encodeURIComponent(labelFilter(key, value))}` }, `${key}=${value}`));
    return [h('h2', null, 'Details'), facts([
      ['Labels', labels.length ? h('span.label-links', null, labels) : h('span.soft', null, 'none')], ['Note', m.note && h('span.typed', null, m.note)],
      ['Address', m.ids.macs.map((mac) => addressText(m, this.task, mac)).filter(Boolean).join('; ')],
      ['Log in', m.login && (m.login.user ? mono(m.login.text) : m.login.text)],
      ['Fixed address', !Object.values(m.assigned ?? {}).includes(m.address) && m.address],
      ['Gateway', m.gateway], ['DNS', m.dns?.join(', ')], ['Install disk', m.disk],
      ['Serial', mono(m.ids.serial)], ['MAC', mono(m.inventory ? this.row.mac : m.ids.macs.join(', '))],
    ])];
  }

  /** @param {string} name @param {any} data @param {() => any} make */
  show(name, data, make) {
    const el = this.part[name];
    keep(el, data, () => { const got = make(); el.hidden = !got || (Array.isArray(got) && !got.flat(Infinity).some(Boolean)); return got || []; });
  }

  notes(row) {
    const m = this.full, t = this.task;
    const s = row.stall, power = row.machine?.power, approved = row.stillApproved(this.app.store.now());
    return [
      power?.problem && problemNote(power),
      approved && h('p.note', null, `The ${row.work} is ${approved}: when this machine starts, it erases ${row.machine.approved_install.disks.join(', ')}.`),
      m?.storage && storageNote(this.app, m),
      m?.checkup && healthNote(m.checkup, m.storage?.text),
      s && stallNote(s, this.app.store.now(), consoleLink(this.app, row.machine)),
      m?.out_of_service && h('p.note', null, h('b', null, 'Out of service: '), m.out_of_service, h('br'), 'New installs are refused. To put it back in service, choose Edit.'),
      row.phase === 'expected' && h('p.note', null, power ? 'Boot it from the network with the power buttons below, or start an install. ' : 'Switch it on and let it boot from the network. ', 'Its hardware and disks appear here when it has reported.'),
      m?.unseen_since && power?.state !== 'off' && h('p.note.bad', null, `Its system last answered on the network at ${stamp(m.unseen_since, this.app.store.now())}. Check its power, its cable and its console.`),
      t?.error && h('div.note.bad', null, h('p', null, h('b', null, t.error.message)), t.error.details && h('p.mono', null, t.error.details), h('p.soft', null, t.error.code)),
      (m?.held ?? t?.held) && h('div.note.bad', { role: 'alert' }, h('p', null, h('b', null, 'Held: '), `${(m?.held ?? t?.held).reason}.`), h('p', null, `It has been waiting since ${stamp((m?.held ?? t?.held).since, this.app.store.now())}, as its screen shows. Check its console, then release it.`)),
      t?.review && t.status === 'needs_review' && h('p.note.bad', null, h('b', null, 'Nothing is written until you review it: '), t.review),
      t?.first_word && h('p.note', null, `${t.first_word.by || 'Somebody'} approved this plan at ${stamp(t.first_word.at, this.app.store.now())}. A second person has to approve it too.`),
      m?.next_boot && h('p.note', null, h('b', null, `Boots ${m.next_boot.profile} once: `), `requested by ${m.next_boot.by || 'somebody'}; ${m.next_boot.waits}. Until ${stamp(m.next_boot.expires, this.app.store.now())}.`, m.next_boot.erases && ` It may erase ${bootDisks(m.next_boot)}.`),
      m?.every_boot && h('p.note', null, h('b', null, `Boots ${m.every_boot.profile} every time: `), `set by ${m.every_boot.by || 'somebody'} at ${stamp(m.every_boot.at, this.app.store.now())}. A one-time boot goes first, and an install ends it.`),
      m?.not_booted && h('p.note', null, `${m.not_booted.reason[0].toUpperCase()}${m.not_booted.reason.slice(1)}.`),
      m?.last_boot && h('p.note', null, `Booted ${m.last_boot.profile} at ${stamp(m.last_boot.at, this.app.store.now())}, as requested by ${m.last_boot.by || 'somebody'}${m.last_boot.disk ? `. It was allowed to erase ${bootDisks(m.last_boot)}` : ''}.`),
      m?.protected && h('p.note.good', null, 'Protected: nothing can be installed on this machine.'),
      m?.unfinished && !row.working && h('p.note.bad', null, t?.erase ? 'Its erase did not finish: it does not boot, and may still hold data.' : 'Its disk holds an unfinished install and does not boot.'),
      m?.troubles?.map((/** @type {string} */ s) => h('p.note', null, localTimes(s, this.app.store.now()))),
      t?.problem && t.problem !== row.says && h('p.note', null, withCommand(t.problem)),
      t?.came_up && row.phase === 'installed' && !m?.unseen_since && h('p.note.good', null, ['Came up from its own disk', `at ${stamp(t.came_up.at, this.app.store.now())}`, t.came_up.hostname && `as ${t.came_up.hostname}`, t.came_up.ip && `with ${t.came_up.ip}`].filter(Boolean).join(' ') + '.'),
      this.problem && h('p.note.bad', null, this.problem),
    ];
  }

  /** The bar moves by itself; the words under it name the four stages. */
  way(row) {
    const el = this.part.way;
    el.hidden = row.bar === null;
    if (el.hidden) return;
    el.dataset.phase = row.phase;
    const p = row.task?.progress ?? {};
    const { details: d = {}, message } = this.task?.progress?.stage === p.stage && this.task?.progress || {};
    if (!this.fill) {
      this.fill = h('i');
      this.track = h('div.track', { role: 'progressbar', aria: { valuemin: '0', valuemax: '100' } }, this.fill);
      this.steps = h('ol');
      this.figures = h('p.soft');
      el.append(this.track, this.steps, this.figures);
    }
    const pc = row.bar;
    this.fill.style.transform = `scaleX(${(pc / 100).toFixed(4)})`;
    this.track.setAttribute('aria-valuenow', String(Math.round(pc)));
    this.track.setAttribute('aria-valuetext', row.says);
    this.track.setAttribute('aria-label', row.task?.erase ? 'Erase' : 'Install');
    this.steps.hidden = this.figures.hidden = Boolean(row.task?.erase); // each disk has a line of its own
    keep(this.steps, p.stage ?? '', () => Object.entries(stages).map(([s, word]) => h('li', { aria: s === p.stage ? { current: 'step' } : {} }, word)));
    const started = when(this.task?.started_at);
    const left = pc > 5 && pc < 100 && started && !p.details?.queue ? (this.app.store.now() - started) * (100 - pc) / pc : 0;
    const says = [`${pc.toFixed(1)} %`, row.working ? message !== p.stage && message : 'written', d.bytes_total ? `${bytes(d.bytes_downloaded)} of ${bytes(d.bytes_total)} fetched` : '', d.bytes_written && `${bytes(d.bytes_written)} written`, rate(row.speed), left > 0 && `about ${duration(left)} left`].filter(Boolean).join(' · ');
    if (this.figures.textContent !== says) this.figures.textContent = says;
  }

  plan(batch) {
    const t = this.task, m = this.full;
    if (!t && !m?.installed) return null;
    const now = this.app.store.now();
    const took = t && when(t.finished_at) - when(t.started_at);
    const layout = t?.storage_layout, kept = t?.plan?.untouched?.filter((/** @type {any} */ d) => purposeOf(layout, d)) ?? [];
    const untouched = t?.plan?.untouched?.filter((/** @type {any} */ d) => !kept.includes(d)) ?? [];
    const fb = t?.plan?.first_boot ?? t?.network_config ?? {};
    return [h('h2', null, t ? 'Task' : 'Installed'), facts([
      ['Image', t?.image ?? m.installed.image], ['Disk', !t?.erase && !layout && (t?.plan ? diskName(t.plan.erase) : t?.disk_layout?.disk)],
      ['Erases', layout && byPurpose(layout, erasedDisks(t.plan))], ['Keeps', kept.length > 0 && byPurpose(layout, kept)],
      ['Erase', t?.erase && `${t.plan ? plural(erasedDisks(t.plan).length, 'disk', 'disks') : t.erase_disks?.join(', ') ?? 'all disks'} by method ${t.erase}`],
      ['Other disks', t?.erase_others && `erased by method ${t.erase_others}`],
      ['Not reached', t?.plan?.erasure?.not_reached?.map((/** @type {string} */ place) => h('p', null, place))],
      ['Relabelled', t?.plan?.relabel?.map((/** @type {any} */ d) => `old first-boot data on ${diskID(d)}`).join(', ')],
      ['Not touched', untouched.length > 3 ? `${untouched.length} other disks` : untouched.map((/** @type {any} */ d) => `${bytes(d.size_bytes)} ${diskID(d)}`).join(', ')],
      ['Sources', sources(t?.progress?.details)],
      ['Batch', batch && h('a', { href: `#/b/${batch.id}` }, batch.text)],
      ['Host name', fb.hostname], ['SSH keys', fb.ssh_keys?.length ? plural(fb.ssh_keys.length, 'key', 'keys') : ''],
      ['Approved', t?.approval ? `${t.approval.approved ? 'by' : 'rejected by'} ${[t.approval.first, t.approval.by || 'operator'].filter(Boolean).join(' and ')} at ${stamp(t.approval.at, now)}${t.approval.notes ? `: ${t.approval.notes}` : ''}` : ''],
      ['Created', t && stamp(t.created_at, now)], [t?.erase ? 'Started erasing' : 'Started writing', t && stamp(t.started_at, now)], ['Ended', t && stamp(t.finished_at, now) + (took > 0 ? `, after ${duration(took)}` : '')],
      ['On this machine', m?.installed && `${m.installed.image} since ${stamp(m.installed.at, now)}`], ['Task', t && h('span.mono', null, `${t.id}, generation ${t.generation}`)],
    ])];
  }

  log(logs) {
    return [h('h2', null, 'Log'), logs?.length
      ? h('ol.lines', { tabIndex: 0, aria: { label: 'Log of the task' } }, [...logs].reverse().map((/** @type {any} */ l) => h('li', null, h('time', { title: l.at }, clock(l.at)), h('span', null, stages[l.text] ?? l.text))))
      : h('p.soft', null, text.empty.log)];
  }

  others() {
    return [h('h2', null, 'Task history'), wideTable(['State', 'Image', 'Created', 'What happened'], this.earlier.map((t) => [state(t.phase, t.status.replaceAll('_', ' ')), t.erase ? `none (erase, ${t.erase})` : t.image, stamp(t.created_at, this.app.store.now()), t.phase_text]))];
  }

  raw() {
    const pre = h('pre', { tabIndex: 0 });
    return h('details', { ontoggle: (/** @type {any} */ e) => { if (e.target.open) pre.textContent = JSON.stringify({ machine: this.full ?? undefined, task: this.task ?? undefined }, null, 2); } }, h('summary', null, 'Raw data (JSON)'), pre);
  }
}

// RAID controllers, volumes and drives: the card of one machine, and the table of a selection.

import { call } from '../client/api.js';
import { follow } from '../client/follow.js';
import { sentence } from '../erase/words.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h, keep, state } from '../lib/html.js';
import { card } from '../lib/page.js';
import { wideTable } from '../lib/sheet.js';
import { bytes, plural, stamp } from '../lib/text.js';
import { detail, deviceTable } from '../machine/table.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @type {Record<string, string>} */
const signs = { ok: 'installed', warning: 'warning', failing: 'failed', degraded: 'failed', failed: 'failed' };

/** @param {string} [health] */
const healthOf = (health = 'unknown') => state(signs[health] ?? 'discovered', health === 'ok' ? 'Healthy' : sentence(health));

/** @param {{health?: string}} part */
const isFaulty = ({ health = '' }) => signs[health] === 'failed';

/** @param {API.Controller} c */
const titleOf = (c) => [c.model || c.id, c.location].filter(Boolean).join(' in ');

/** @param {API.Volume} v */
const levelOf = (v) => `RAID ${v.level ?? ''}`.trim();

/** Follows the stored readings of some machines, and has a button that reads their BMCs. */
class Readings {
  el = h('div.stack.raid');
  #error = h('div');
  #body = h('div.stack');
  /** @type {API.RAID[]|undefined} */ #stored;
  /** The last answer of each BMC, which says whether it could be read. @type {Map<string, API.RAID>} */
  #answers = new Map();
  #isReading = false;

  /** @param {App} app @param {string[]} ids @param {(readings: API.RAID[]) => unknown} draw */
  constructor(app, ids, draw) {
    this.app = app;
    this.ids = ids;
    this.draw = draw;
    this.el.append(this.#error, this.#body);
    this.button = h('button.small', { type: 'button', data: { do: 'read-raid' }, onclick: () => this.#readBMCs() });
    this.follower = follow(app.store, (frame) => ids.includes(frame.machine?.id ?? ''), () => this.#load());
    this.paint();
  }

  /** @param {boolean} stored @returns {Promise<API.RAID[]|undefined>} */
  async #request(stored) {
    try {
      const answer = await call('POST', '/raid-readings', { machines: this.ids, stored });
      if (!stored || !this.#stored) this.#error.replaceChildren();
      return answer.machines;
    } catch (e) {
      this.#error.replaceChildren(errorNote(e));
      return undefined;
    }
  }

  async #load() {
    this.#stored = await this.#request(true) ?? this.#stored;
    this.paint();
  }

  async #readBMCs() {
    this.#isReading = true;
    this.paint();
    const readings = await this.#request(false);
    this.#answers = new Map(readings?.map((r) => [r.machine_id, r]));
    this.#stored = readings ?? this.#stored;
    this.#isReading = false;
    this.paint();
  }

  paint() {
    const why = this.app.why();
    const textContent = this.#isReading ? 'Reading…' : `Read from ${this.ids.length > 1 ? 'BMCs' : 'BMC'}`;
    Object.assign(this.button, { textContent, disabled: this.#isReading || Boolean(why), title: why });
    const readings = this.#stored?.map((r) => {
      const answer = this.#answers.get(r.machine_id);
      return { ...r, fresh: Boolean(answer?.fresh), problem: answer?.problem };
    });
    keep(this.#body, [readings, this.app.why('admin')], () => readings && this.draw(readings));
  }
}

/** The card of the Hardware tab. */
export class RAIDCard extends Readings {
  /** @param {API.MachinePage} page */
  constructor(page) {
    super(page.app, [page.id], ([reading]) => reading && [status(reading, page.app.store.now()),
      reading.controllers?.map((c) => controller(page, reading, c))]);
    this.card = card({ title: 'RAID', actions: [this.button, page.actions.button('create_volume', { small: true })] }, this.el);
  }
}

/** @param {App} app @param {string[]} ids */
export function showSelected(app, ids) {
  const readings = new Readings(app, ids, (all) => wideTable(['Machine', 'Controllers', 'Volumes', 'Drives', 'Status'],
    all.toSorted((a, b) => Number(Boolean(b.faults)) - Number(Boolean(a.faults))).map((r) => summary(r, app.store.now()))));
  readings.button.classList.remove('small');
  const title = `RAID of ${plural(ids.length, 'machine', 'machines')}`;
  show({ title, cancel: 'Close', body: readings.el, buttons: [readings.button], closed: () => readings.follower.stop() })
    .classList.add('checkup');
}

/** @param {API.RAID} r @param {number} now */
function summary(r, now) {
  const controllers = r.controllers ?? [];
  const drives = controllers.flatMap((c) => c.drives ?? []), unused = drives.filter((d) => d.use === 'unused');
  const volumes = controllers.flatMap((c) => c.volumes ?? [])
    .map((v) => h('p', null, `${levelOf(v)} · ${bytes(v.size_bytes)} `, healthOf(v.health)));
  return [h('a', { href: `#/m/${encodeURIComponent(r.machine_id)}/hardware` }, r.name),
    controllers.map((c) => h('p', null, titleOf(c))), controllers.length > 0 && !volumes.length ? 'None' : volumes,
    controllers.length > 0 && `${drives.length} (${unused.length} unused)`, status(r, now)];
}

/** The faults, and how current the reading is. @param {API.RAID} r @param {number} now */
function status(r, now) {
  let age = 'No reading is stored.';
  if (r.changed_at) age = `Stored reading${r.incomplete ? ', which lacks parts' : ''}, last changed ${stamp(r.changed_at, now)}.`;
  if (r.fresh) age = r.controllers ? 'Read from the BMC.' : 'The BMC lists no storage controller.';
  return [r.faults?.map((fault) => h('p.note.bad', null, `${sentence(fault)}.`)),
    r.problem && h('p.note', { role: 'alert' }, h('b', null, 'Failed to read the BMC: '), r.problem), h('p.soft', null, age)];
}

/** @param {API.MachinePage} page @param {API.RAID} r @param {API.Controller} c */
function controller(page, r, c) {
  const lost = r.lost?.filter((l) => l.controller === c.id) ?? [];
  const listed = c.drives ?? [];
  /** A pulled drive is no longer listed by the BMC. @type {API.Drive[]} */
  const pulled = lost.filter((l) => !listed.some((d) => d.id === l.id)).map(({ id }) => ({ id }));
  const drives = [...pulled, ...listed];
  const lastSeen = (/** @type {string} */ id) => lost.find((l) => l.id === id);
  const bay = (/** @type {string} */ id) => listed.find((d) => d.id === id)?.bay || lastSeen(id)?.bay || `drive ${id}`;
  const volumeRows = c.volumes?.map((v) => ({
    marks: { failing: isFaulty(v) },
    cells: [[h('b', null, `Volume ${v.id}`), detail(v.name, r.disks?.find((d) => d.controller === c.id && d.volume === v.id)?.name)],
      levelOf(v), bytes(v.size_bytes), healthOf(v.health), v.drives?.map(bay).join(', '), deleteButton(page, `${c.id}/${v.id}`)],
  }));
  const driveRows = drives.map((d) => {
    const volume = c.volumes?.find((v) => v.drives?.includes(d.id)), isPulled = pulled.includes(d);
    const kind = [d.protocol, d.media].join(' ').trim().toUpperCase().replace('NVME', 'NVMe');
    return {
      marks: { failing: isPulled || isFaulty(d) },
      cells: [h('b', null, sentence(bay(d.id))),
        [h('span.mono', null, d.serial || lastSeen(d.id)?.serial), detail(lastSeen(d.id) && 'last seen', d.model)],
        [bytes(d.size_bytes || undefined), detail(kind)], isPulled ? state('failed', 'Missing') : healthOf(d.health),
        volume ? `volume ${volume.id}` : d.use?.replace('non_raid', 'non-RAID')],
    };
  });
  return h('section', null,
    h('h3', null, titleOf(c), ' ', c.health && c.health !== 'ok' && healthOf(c.health)),
    h('p.soft', null, [c.id, c.firmware && `firmware ${c.firmware}`, !volumeRows && 'no volumes'].filter(Boolean).join(' · ')),
    volumeRows && deviceTable(['Volume', 'Level', 'Size', 'Health', 'Drives', ''], volumeRows),
    drives.length > 0 && deviceTable(['Drive', 'Serial', 'Size', 'Health', 'Use'], driveRows));
}

/** @param {API.MachinePage} page @param {string} volume */
function deleteButton({ app, id }, volume) {
  const raid = { action: 'delete', volume };
  const onclick = () => app.dialog('batch/review', (m) => m.open(app, { machines: [id], raid }));
  return !app.why('admin') && h('button.small', { type: 'button', data: { do: 'delete-volume' }, onclick }, 'Delete…');
}

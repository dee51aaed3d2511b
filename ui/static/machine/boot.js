// @ts-check
// A dialog to boot a machine into a profile, once or every time. Where the profile may erase, it
// shows which disk would be erased, and asks for the serial as for an install.

import { api, Refused } from '../client/api.js';
import { changedNote, SecondPerson, takenText } from '../review/approval.js';
import { Confirmation } from '../review/confirmation.js';
import { erasedDisks } from '../review/contents.js';
import { drawMachine } from '../review/picture.js';
import { errorNote, show } from '../lib/dialogs.js';
import { field } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { allowsRestart, powerConsent, startLabel, startNote } from '../review/start.js';
import { split } from '../review/split.js';
import { openWith } from '../lib/sheet.js';
import { diskID, diskName } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @param {any} app */
const onlyRescue = (app) => app.emergency || app.socket.who?.role === 'holder';

/** @param {any} app @param {string} _action @param {any} row @param {string} [chosen] the profile to begin with */
export function open(app, _action, row, chosen) {
  return openWith([api.machine(row.machine.id), api.profiles()], ([machine, { profiles }]) => {
    const offered = onlyRescue(app) ? profiles.filter((/** @type {any} */ p) => p.kind === 'rescue') : profiles;
    return new BootDialog(app, machine, offered, chosen);
  });
}

/** A profile has few notices, so none is folded. @param {API.Notice[]} notices */
function drawNotices(notices) {
  const isGrave = (/** @type {API.Notice} */ n) => n.level === 'blocker' || n.level === 'danger';
  const others = notices.filter((n) => !isGrave(n));
  return [notices.filter(isGrave).map((n) => h('p.note.bad', null, n.text)),
    others.length > 0 && h('div.note', null, others.map((n) => h('p', null, n.text)))];
}

class BootDialog {
  constructor(app, machine, profiles, chosen) {
    this.app = app;
    this.machine = machine;
    /** The node's preview. @type {any} */ this.offer = null;
    /** @type {string[]} */ this.changed = [];
    this.busy = true;
    this.wrong = h('div');
    this.place = h('div', { aria: { live: 'polite' } });
    this.choice = h('select', { id: 'f-profile', oninput: () => this.startOver() },
      profiles.filter((/** @type {any} */ p) => p.kind !== 'loader').map((/** @type {any} */ p) => h('option', { value: p.name, selected: p.name === chosen }, [p.name, p.text].filter(Boolean).join(': '))));
    this.disk = h('select', { id: 'f-disk', oninput: () => this.startOver() }, h('option', { value: '' }, machine.disk ? `From the machine’s record: ${machine.disk}` : 'Chosen automatically'), this.diskOptions());
    this.furtherDisks = h('div.pair', { hidden: true, oninput: () => this.look() });
    this.diskField = h('div.field', { hidden: true }, h('label', { htmlFor: 'f-disk' }, 'Disk that may be erased'), this.disk);
    this.restart = h('input', { type: 'checkbox', checked: true, onchange: () => this.paint() });
    this.restartField = h('div', { hidden: true }, h('label.check', null, this.restart, 'Reboot now'));
    this.everyTime = h('input', { type: 'checkbox', id: 'f-every-time', onchange: () => this.paint() });
    this.everyTimeField = h('div', { hidden: true }, h('label.check', null, this.everyTime, 'Use on every boot (persistent), for machines that run from memory'));
    this.when = h('p.soft');
    this.notice = h('div');
    this.second = new SecondPerson(() => app.store.now(), () => {
      this.paint();
      this.choice.focus();
    });
    this.proof = new Confirmation(() => this.buttons(), () => this.go.click());
    this.go = h('button.primary', { type: 'button', disabled: true, data: { confirm: 'boot' }, onclick: () => this.send() }, 'Boot once');
    const follow = () => this.buttons();
    app.socket.addEventListener('link', follow);
    app.store.addEventListener('frame', follow);
    this.dialog = show({
      title: `Boot ${machine.name} into…`, cancel: 'Close', buttons: [this.proof.el, this.go],
      body: split([this.notice, this.place, this.wrong],
        [h('div.field', null, h('label', { htmlFor: 'f-profile' }, 'Boot profile'), this.choice), this.diskField, this.furtherDisks, this.everyTimeField, this.restartField, this.when]),
      closed: () => {
        app.socket.removeEventListener('link', follow);
        app.store.removeEventListener('frame', follow);
      },
    });
    this.choice.focus({ preventScroll: true });
    this.look();
  }

  diskOptions(chosen = '') {
    const disks = (this.machine.summary?.disks ?? []).filter((/** @type {any} */ d) => d.external !== 'virtual_media');
    return disks.map((/** @type {any} */ d) => h('option', { value: d.id, selected: d.id === chosen }, [d.id, d.model].filter(Boolean).join(' ')));
  }

  get alsoDisks() { return [...this.furtherDisks.querySelectorAll('select')].map((select) => select.value); }

  /** With another profile or first disk, the node proposes the further disks anew. */
  startOver() {
    this.furtherDisks.replaceChildren();
    this.look();
  }

  /** Offers a choice for each further disk that the profile takes. @param {any[]} disks */
  offerFurtherDisks(disks) {
    if (!this.alsoDisks.length) {
      this.furtherDisks.append(...disks.map((d, i) => field(`disk${i + 2}`, `Disk ${i + 2} that may be erased`, h('select', null, this.diskOptions(diskID(d))))));
    }
    this.furtherDisks.hidden = !this.alsoDisks.length;
  }

  /** Fetches the preview of the choice. */
  async look(changed = []) {
    const asked = this.asked = {};
    this.offer = null;
    this.changed = changed;
    this.proof.clear();
    this.busy = false;
    this.wrong.replaceChildren();
    this.paint();
    try {
      const offer = await api.bootOffer(this.machine.id, this.choice.value, this.disk.value, this.alsoDisks);
      if (this.asked === asked) this.offer = offer;
    } catch (e) {
      if (this.asked === asked) this.wrong.replaceChildren(errorNote(e));
    }
    if (this.asked === asked) this.paint();
  }

  get mayRepeat() {
    const profile = this.offer?.profile;
    return Boolean(profile) && !profile.erases && profile.kind !== 'agent' && !onlyRescue(this.app);
  }

  get repeats() { return this.mayRepeat && this.everyTime.checked; }

  /** Says which boots the click applies to. */
  get whenText() {
    if (this.repeats) return 'Applies to every network boot until you stop the persistent boot or install the machine.';
    const standing = this.machine.every_boot?.profile;
    const after = standing && !this.offer?.profile.erases ? `profile ${standing} again` : 'from its local disk';
    return `Applies to the next network boot within one hour, or until the approval expires if the profile erases disks. Afterward, the machine boots ${after}.`;
  }

  /** What the click does to the machine's power, unless the reader has declined it. */
  get start() {
    if (this.repeats) return undefined;
    const start = this.offer?.start;
    return start?.how === 'restart' && !this.restart.checked ? undefined : start;
  }

  paint() {
    const o = this.offer, { start } = this, row = o?.review_row;
    this.when.textContent = this.whenText;
    this.everyTimeField.hidden = !this.mayRepeat;
    this.restartField.hidden = this.repeats || o?.start?.how !== 'restart';
    this.diskField.hidden = !o?.profile.erases;
    this.offerFurtherDisks(o?.plan ? erasedDisks(o.plan).slice(1, o.chosen_disks) : []);
    keep(this.place, [o, this.changed, start, this.second.askedToLift], () => [
      changedNote(this.changed),
      row && !row.problem && [h('div.review-rows', null, h('div.plan.plan-picture', null, drawMachine(row))), this.second.note(o.second)],
      o?.profile.text && !o.plan && h('p', null, h('b', null, `${o.profile.name}: `), o.profile.text),
      o && !o.profile.erases && h('p.note.info', null, 'This profile does not erase disks, but anyone with console access has full control of the machine.'),
      o?.problem && h('p.note', null, o.problem),
      start ? startNote(this.machine.name, start, this.app.store.now()) : o && h('p', null, 'If the machine is running an OS, reboot it manually.'),
      drawNotices(row?.notices ?? []),
    ]);
    if (!row || !this.proof.askForSerials(row, 'allow the profile to erase data')) this.proof.say('');
    const erased = o?.plan ? erasedDisks(o.plan) : [];
    const disks = erased.length > 2 ? `${erased.length} disks` : erased.map(diskName).join(' and ');
    this.go.textContent = startLabel(start, o?.plan ? `Allow ${o.profile.name} to erase ${disks}` : 'Boot once');
    if (this.repeats) this.go.textContent = 'Boot every time';
    this.go.className = o?.plan ? 'danger' : 'primary';
    this.buttons();
  }

  buttons() {
    const o = this.offer, { emergency } = this.app;
    const taken = emergency ? '' : takenText(this.app.store, this.machine.id);
    const ready = o && (o.plan || !o.profile.erases) && !o.review_row?.problem;
    keep(this.notice, taken, () => taken && h('p.note.bad', { role: 'alert' }, taken));
    this.go.title = (emergency ? '' : this.app.whyNotUse(this.machine)) || taken || this.second.refusal(o?.second);
    this.go.disabled = Boolean(this.go.title) || this.busy || !ready || !this.proof.isGiven;
  }

  async send() {
    const o = this.offer;
    if (this.busy || !o) return;
    this.busy = true;
    this.buttons();
    try {
      if (this.repeats) {
        await api.setEveryBoot(this.machine.id, { profile: o.profile.name, digest: o.profile.digest });
      } else {
        const restart = allowsRestart(this.start);
        await api.boot(this.machine.id, { restart, ...powerConsent(this.start), profile: o.profile.name, digest: o.profile.digest, disk: this.disk.value || undefined, also_disks: this.alsoDisks, plan_hash: o.plan_hash || undefined, confirm_serial: this.proof.serials,
          over_cap: this.second.isLifted(o.second) || undefined });
      }
      this.dialog.close();
    } catch (e) {
      if (e instanceof Refused && e.status === 412) return this.look(e.changed.length ? e.changed : [e.message]);
      this.busy = false;
      this.wrong.replaceChildren(errorNote(e));
      this.buttons();
    }
  }
}

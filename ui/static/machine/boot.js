// @ts-check
// A dialog to boot a machine into a profile, once or every time. A profile that erases is an installer, for which the
// dialog leads to the review of an install.

import { api, Refused } from '../client/api.js';
import { takenText } from '../review/approval.js';
import { errorNote, show } from '../lib/dialogs.js';
import { field } from '../lib/fields.js';
import { h, keep } from '../lib/html.js';
import { allowsRestart, powerConsent, startLabel } from '../review/start.js';
import { openWith } from '../lib/sheet.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app */
const onlyRescue = (app) => app.emergency || app.socket.who?.role === 'holder';

/** @param {App} app @param {string} _action @param {API.MachineRow} row @param {string} [chosen] the profile to begin with */
export function open(app, _action, row, chosen) {
  const isOffered = (/** @type {API.Profile} */ p) => (onlyRescue(app) ? p.kind === 'rescue' : p.kind !== 'loader');
  return openWith([api.machine(row.machine.id), api.profiles()],
    ([machine, { profiles }]) => new BootDialog(app, machine, profiles.filter(isOffered), chosen));
}

class BootDialog {
  /** The node's preview. @type {API.BootPreview|undefined} */ offer;
  busy = false;
  notice = h('div');
  place = h('div', { aria: { live: 'polite' } });
  wrong = h('div');
  when = h('p.soft');

  /** @param {App} app @param {API.Machine} machine @param {API.Profile[]} profiles @param {string} [chosen] */
  constructor(app, machine, profiles, chosen) {
    this.app = app;
    this.machine = machine;
    this.profiles = profiles;
    this.choice = h('select', { oninput: () => this.look() },
      profiles.map((p) => h('option', { value: p.name, selected: p.name === chosen }, [p.name, p.text].filter(Boolean).join(': '))));
    this.restart = h('input', { type: 'checkbox', checked: true, onchange: () => this.paint() });
    this.restartField = h('div', null, h('label.check', null, this.restart, 'Reboot now'));
    this.everyTime = h('input', { type: 'checkbox', id: 'f-every-time', onchange: () => this.paint() });
    this.everyTimeField = h('div', null, h('label.check', null, this.everyTime, 'Use on every boot (persistent), for machines that run from memory'));
    this.go = h('button.primary', { type: 'button', data: { confirm: 'boot' }, onclick: () => (this.profile.erases ? this.install() : this.send()) });
    const follow = () => this.paintButton();
    app.socket.addEventListener('link', follow);
    app.store.addEventListener('frame', follow);
    this.dialog = show({
      title: `Boot ${machine.name} into…`, cancel: 'Close', buttons: [this.go],
      body: [this.notice, field('profile', 'Boot profile', this.choice), this.place, this.everyTimeField, this.restartField, this.when, this.wrong],
      closed: () => {
        app.socket.removeEventListener('link', follow);
        app.store.removeEventListener('frame', follow);
      },
    });
    this.choice.focus({ preventScroll: true });
    this.look();
  }

  get profile() { return this.profiles[this.choice.selectedIndex]; }

  /** Fetches the preview of the choice. @param {unknown} [refusal] of the last click, which stays visible */
  async look(refusal) {
    const asked = {};
    this.asked = asked;
    this.offer = undefined;
    this.busy = false;
    this.wrong.replaceChildren(refusal ? errorNote(refusal) : '');
    this.paint();
    if (this.profile.erases) return;
    try {
      const offer = await api.bootOffer(this.machine.id, this.profile.name);
      if (this.asked === asked) this.offer = offer;
    } catch (e) {
      if (this.asked === asked) this.wrong.replaceChildren(errorNote(e));
    }
    if (this.asked !== asked) return;
    if (this.offer?.profile.erases) this.profile.erases = true; // it was replaced while the dialog was open
    this.paint();
  }

  get mayRepeat() { return !this.profile.erases && this.profile.kind !== 'agent' && !onlyRescue(this.app); }

  get repeats() { return this.mayRepeat && this.everyTime.checked; }

  /** Says which boots the click applies to. */
  get whenText() {
    if (this.repeats) return 'Applies to every network boot until you stop the persistent boot or install the machine.';
    const standing = this.machine.every_boot?.profile;
    return `Applies to the next network boot within one hour. Afterward, the machine boots ${standing ? `profile ${standing} again` : 'from its local disk'}.`;
  }

  /** What the click does to the machine's power, unless the reader has declined it. */
  get start() {
    if (this.repeats) return undefined;
    const start = this.offer?.start;
    return start?.how === 'restart' && !this.restart.checked ? undefined : start;
  }

  paint() {
    const { offer, start, profile: { erases } } = this;
    this.when.textContent = this.whenText;
    this.when.hidden = erases;
    this.everyTimeField.hidden = !this.mayRepeat;
    this.restartField.hidden = erases || this.repeats || offer?.start?.how !== 'restart';
    keep(this.place, [erases, offer, start], () => {
      if (erases) return h('p.note', null, 'This profile erases disks, so it runs as an install. You review the disks and settings next.');
      return offer && [
        offer.profile.text && h('p', null, h('b', null, `${offer.profile.name}: `), offer.profile.text),
        h('p.note.info', null, 'This profile does not erase disks, but anyone with console access has full control of the machine.'),
        start ? h('p.note.start', null, h('b', null, `${this.machine.name} ${start.text}.`)) : h('p', null, 'If the machine is running an OS, reboot it manually.')];
    });
    if (erases) this.go.textContent = 'Review install…';
    else this.go.textContent = this.repeats ? 'Boot every time' : startLabel(start, 'Boot once');
    this.paintButton();
  }

  paintButton() {
    const { emergency } = this.app;
    const endsInstaller = this.profile.kind === 'agent' && this.app.store.find(this.machine.id)?.runsInstaller;
    const taken = emergency || endsInstaller ? '' : takenText(this.app.store, this.machine.id);
    keep(this.notice, taken, () => taken && h('p.note.bad', { role: 'alert' }, taken));
    this.go.title = (emergency ? '' : this.app.whyNotUse(this.machine)) || taken;
    this.go.disabled = Boolean(this.go.title) || this.busy || !(this.offer || this.profile.erases);
  }

  install() {
    const { app, machine: { id } } = this;
    const what = { machines: [id], profile: this.profile.name, stays: app.router.here === `#/m/${id}` };
    this.dialog.close();
    app.dialog('batch/review', (review) => review.open(app, what));
  }

  async send() {
    if (this.busy || !this.offer) return;
    const { name: profile, digest } = this.offer.profile;
    this.busy = true;
    this.paintButton();
    try {
      if (this.repeats) await api.setEveryBoot(this.machine.id, { profile, digest });
      else await api.boot(this.machine.id, { profile, digest, restart: allowsRestart(this.start), ...powerConsent(this.start) });
      this.dialog.close();
    } catch (e) {
      if (e instanceof Refused && e.status === 412) return this.look(e);
      this.busy = false;
      this.wrong.replaceChildren(errorNote(e));
      this.paintButton();
    }
  }
}

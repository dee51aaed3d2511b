// @ts-check
// One review of a BIOS change for any number of machines. The node judges each machine, as it does for the CLI.

import { machines, showRefusals, someOf } from '../batch/actions.js';
import { call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { mono, wideTable } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { Confirmation } from '../review/confirmation.js';

/** @import * as API from '../types.js' */
/** @typedef {{id: string, name: string}} Target */
/** @typedef {Target & {result?: API.BIOSResult, problem?: string, losesData?: boolean}} Outcome */

await styles('review/review.css');

/** Each request keeps a BMC busy, and a browser has six connections. */
const atOnce = 4;

/** @param {string|undefined} value */
export const shown = (value) => (value === '' ? '(empty)' : value);

/** @template {Target} T @param {T[]} targets @param {(target: T) => API.BIOSRequest} requestOf @returns {Promise<Outcome[]>} */
async function sendToEach(targets, requestOf) {
  /** @type {Outcome[]} */
  const outcomes = [];
  const queue = targets.entries();
  const work = async () => {
    for (const [i, target] of queue) {
      const { id, name } = target;
      outcomes[i] = await call('POST', `/machines/${encodeURIComponent(id)}/bios`, requestOf(target))
        .then((result) => ({ id, name, result }), (e) => ({ id, name, problem: e.reason ?? e.message, losesData: e.problem?.kind === 'bios_loses_data' }));
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return outcomes;
}

/** @param {Target[]} targets @param {Record<string, string>} settings @param {boolean} [eraseData] */
export const dryRun = (targets, settings, eraseData) =>
  sendToEach(targets, () => ({ settings, restart: true, dry_run: true, skip_missing: targets.length > 1, erase_data: eraseData }));

/** Each distinct text with the names of its machines. @param {Outcome[]} outcomes @param {(o: Outcome) => string[]} textsOf */
function grouped(outcomes, textsOf) {
  /** @type {Map<string, string[]>} */
  const names = new Map();
  for (const o of outcomes) for (const text of textsOf(o)) names.set(text, [...names.get(text) ?? [], o.name]);
  return [...names];
}

/** @param {Outcome[]} accepted @param {boolean} isOneMachine */
function changesTable(accepted, isOneMachine) {
  const rows = grouped(accepted, (o) => (o.result?.changes ?? []).map((c) => JSON.stringify([c.name, c.old, c.new, c.replaces ?? null]))).map(([change, names]) => {
    const [name, old, next, replaces] = JSON.parse(change);
    const before = [shown(old), replaces !== null && h('div.soft', null, `${shown(replaces)} is pending`)];
    const after = old === next ? h('span.soft', null, `stays ${shown(old)}`) : h('b', null, shown(next));
    return [mono(name), before, after, ...isOneMachine ? [] : [someOf(names)]];
  });
  return wideTable(['Setting', 'Old value', 'New value', ...isOneMachine ? [] : ['Machines']], rows);
}

/** @param {number} reboots @param {number} starts @param {boolean} isOneMachine */
function restartLabel(reboots, starts, isOneMachine) {
  if (isOneMachine) return reboots ? 'Reboot now to apply the changes. All workloads on this machine will stop.' : 'Power on now to apply the changes.';
  const actions = [reboots && `reboot ${machines(reboots)}`, starts && `power on ${machines(starts)}`].filter(Boolean).join(' and ');
  return `Apply the changes now: ${actions}.${reboots ? ' Their workloads will stop.' : ''}`;
}

/** The request that carries out a review. @param {API.BIOSResult} review @param {boolean} restarts @returns {API.BIOSRequest} */
function requestFor({ changes, power_action: action }, restarts) {
  const values = (/** @type {'old'|'new'} */ which) => Object.fromEntries(changes.map((c) => [c.name, c[which]]));
  const isReboot = action === 'cycle';
  /** @type {Partial<API.BIOSRequest>} */
  const restart = { restart: true, power: isReboot ? 'restart' : 'power_on', shutdowns: Number(isReboot) };
  return { settings: values('new'), old: values('old'), ...restarts && action && restart };
}

/** @param {Outcome[]} reviews @param {boolean} eraseData @param {(results: Outcome[]) => void} done called unless all have failed */
export function confirmChanges(reviews, eraseData, done) {
  const isOneMachine = reviews.length === 1;
  const accepted = reviews.flatMap(({ id, name, result }) => (result ? [{ id, name, result }] : []));
  const count = (/** @type {string} */ action) => accepted.filter((o) => o.result.power_action === action).length;
  const reboots = count('cycle'), starts = count('on');
  const button = h('button.danger', { type: 'submit', data: { confirm: 'bios' } }, 'Change settings');
  let isBusy = false;
  const paint = () => {
    if (now.checked && reboots > 0 && !isOneMachine) confirmation.askForCount(reboots, `reboot ${machines(reboots)}`);
    else confirmation.say('');
    button.disabled = isBusy || !confirmation.isGiven;
  };
  const confirmation = new Confirmation(paint, () => button.click());
  const now = h('input', { type: 'checkbox', name: 'restart', onchange: paint });
  const notes = (/** @type {string} */ tag, /** @type {[string, string[]][]} */ texts) =>
    texts.map(([text, names]) => h(tag, null, !isOneMachine && h('b', null, `${someOf(names)}: `), isOneMachine ? sentence(text) : text));
  const wrong = h('div');
  const dialog = show({
    title: `Change the BIOS settings of ${isOneMachine ? reviews[0].name : machines(accepted.length)}?`, buttons: [confirmation.el, button],
    body: [changesTable(accepted, isOneMachine), notes('p.note', grouped(accepted, (o) => o.result?.warnings ?? [])),
      notes('p.note.bad', grouped(reviews, (o) => (o.problem ? [`left out: ${o.problem}`] : []))),
      h('p', null, 'The changes take effect at the next boot.'),
      reboots + starts > 0 && h('label.check', null, now, restartLabel(reboots, starts, isOneMachine)), wrong],
  });
  dialog.addEventListener('submit', async () => {
    if (button.disabled) return;
    isBusy = true;
    paint();
    const restarts = now.checked;
    const results = await sendToEach(accepted, (o) => ({ ...requestFor(o.result, restarts), erase_data: eraseData }));
    isBusy = false;
    if (results.every((o) => o.problem)) {
      wrong.replaceChildren(...results.map((o) => errorNote(o.problem)));
      paint();
      return;
    }
    dialog.close();
    done(results);
    showRefusals(results);
  });
  paint();
  button.focus();
}

// @ts-check
// Dialogs: plain questions with a button that says what it does, and the help.

import { api, Refused } from '../client/api.js';
import { h, state } from './html.js';
import { linked, manual } from './manual.js';
import { phases } from '../list/row.js';
import { phaseWord } from './text.js';
import { hasUnsaved } from './typed.js';

let serial = 0;

/**
 * Opens a dialog. Escape or its first button closes it, after a question if typed text would be lost. A click outside it
 * does nothing.
 * @param {{title: string, body: any, buttons?: any[], narrow?: boolean, closed?: () => void, cancel?: string}} o
 * @returns {HTMLDialogElement}
 */
export function show(o) {
  const id = `dialog-${++serial}`;
  /** @type {HTMLDialogElement} */
  const d = h(`dialog${o.narrow ? '.narrow' : ''}`, { aria: { labelledby: id } },
    h('form', { method: 'dialog', onsubmit: (/** @type {Event} */ e) => e.preventDefault() },
      h('header', null, h('h2', { id }, o.title)),
      h('div.inside', null, o.body),
      h('footer', null, h('button', { type: 'button', onclick: () => dismiss(d) }, o.cancel ?? 'Cancel'), o.buttons)));
  // A dialog belongs to the page that it was opened on. hashchange comes late, and may be for that very page.
  const page = location.hash, leave = () => location.hash !== page && dismiss(d);
  addEventListener('hashchange', leave);
  d.addEventListener('close', () => {
    removeEventListener('hashchange', leave);
    d.remove();
    o.closed?.();
  });
  guardTypedText(d);
  document.body.append(d);
  d.showModal();
  return d;
}

/** @param {HTMLDialogElement} dialog */
function guardTypedText(dialog) {
  const closed = new AbortController();
  let isAsking = false;
  dialog.addEventListener('close', () => closed.abort());
  dialog.addEventListener('cancel', async (e) => {
    if (e.target !== dialog || !hasUnsaved(dialog)) return; // a file picker has a cancel event too
    e.preventDefault();
    if (isAsking) return;
    isAsking = true;
    if (await askToDiscard()) dialog.close();
    isAsking = false;
  });
  // Browsers do not let a cancel listener object to a repeated Escape, so the key itself is handled.
  addEventListener('keydown', (e) => {
    if (e.key !== 'Escape' || e.defaultPrevented || !dialog.open || !hasUnsaved(dialog)) return;
    e.preventDefault();
    dismiss([...document.querySelectorAll('dialog')].findLast((other) => other.open) ?? dialog);
  }, { signal: closed.signal });
}

/** @returns {Promise<boolean>} whether the user agrees */
export function askToDiscard() {
  return new Promise((resolve) => {
    const dialog = show({
      title: 'Discard your changes?', narrow: true, cancel: 'Keep editing',
      body: h('p', null, 'What you typed has not been saved.'),
      buttons: [h('button.danger', { type: 'button', data: { do: 'discard' }, onclick: () => dialog.close('discard') }, 'Discard changes')],
      closed: () => resolve(dialog.returnValue === 'discard'),
    });
  });
}

/** Shows what the node has said about something that was saved. @param {string} name @param {string[]} [warnings] */
export function showWarnings(name, warnings = []) {
  if (warnings.length) show({ title: `Saved ${name}, with warnings`, narrow: true, cancel: 'Close', body: warnings.map((text) => h('p.note', null, text)) });
}

/** Closes a dialog, unless a listener of its cancel event objects. @param {HTMLDialogElement} dialog */
export function dismiss(dialog) {
  if (dialog.dispatchEvent(new Event('cancel', { cancelable: true }))) dialog.close();
}

/** What went wrong, why, and what now. @param {unknown} e */
export function errorNote(e) {
  const r = e instanceof Refused ? e : new Refused(0, { detail: String(e) });
  return h('div.note.bad', { role: 'alert' }, h('p', null, linked(r.message)),
    r.changed.length > 0 && h('ul', null, r.changed.map((c) => h('li', null, c))));
}

/**
 * Warns of the erases that follow once these machines are unprotected or back in service.
 * @param {{pool?: {pending_erase?: string}}[]} machines
 */
export function pendingErases(machines) {
  return machines.map((m) => m?.pool?.pending_erase).filter(Boolean).map((erase) => h('p.note.bad', null, `Warning: ${erase}.`));
}

/** @typedef {{title: string, says?: any, body?: any[], cancel?: string, button: string, danger?: boolean, wide?: boolean, second?: string, run: (second: boolean) => Promise<any>, done?: (answer: any) => void}} Question */

/** @type {Record<string, (row: any) => Question>} */
const questions = {
  reject: (r) => ({
    title: `Reject the ${r.work} of ${r.name}?`, button: 'Reject',
    says: ['The plan is not carried out. The rejection is recorded in the audit log. You can retry the task later.',
      r.machine?.unfinished && 'An earlier install or erase left the disk incomplete, so the machine will not boot until it is installed again.'],
    run: () => api.decide(r.task.id, { approved: false, plan_hash: r.task.plan_hash || undefined }),
  }),
  retry: (r) => ({ // of a task whose machine has not been seen
    title: `Retry the task for ${r.name}?`, button: 'Retry', says: [r.task.phase_text && `Last attempt: ${r.task.phase_text}.`, 'Nothing is erased until you approve the new plan.'],
    run: () => api.retry(r.task.id),
  }),
  delete: (r) => ({
    title: `Delete the task for ${r.name}?`, button: 'Delete task', says: 'The task and its log are permanently deleted, so you cannot retry the task. The machine, its disks and the audit log are not affected.', run: () => api.remove(r.task.id),
  }),
  release: (r) => ({
    title: `Allow ${r.name} to boot from the network again?`, button: 'Release', says: ['The machine tried to boot the agent several times, but the agent never connected. Check the console first. If the agent fails again, the machine goes back on hold.'],
    run: () => (r.machine?.actions.includes('release') ? api.release(r.machine.id) : api.releaseTask(r.task.id)),
  }),
  cancel_boot: (r) => ({
    title: `Cancel the one-time boot of ${r.name}?`, button: 'Cancel one-time boot', cancel: 'Go back', says: 'The request and its approval are removed. The machine returns to its normal boot behavior.',
    run: () => api.cancelBoot(r.machine.id),
  }),
  end_every_boot: (r) => ({
    title: `Stop the persistent boot of ${r.name}?`, button: 'Stop', cancel: 'Go back', says: 'The machine keeps running. At the next boot, it skips the boot profile and boots from its local disk, or boots the agent if its disks are blank.',
    run: () => api.endEveryBoot(r.machine.id),
  }),
  protect: (r) => ({
    title: `Protect ${r.name}?`, button: 'Protect', says: 'The machine cannot be installed, erased or removed until an admin unprotects it. Any pending approval is canceled.',
    run: () => api.protect(r.machine.id),
  }),
  unprotect: (r) => ({
    title: `Unprotect ${r.name}?`, button: 'Unprotect', danger: true, says: 'Approved installs will be able to erase this machine’s disks again.',
    body: pendingErases([r.machine]),
    run: () => api.unprotect(r.machine.id),
  }),
};

/** Asks before it acts. @param {any} app @param {string} action @param {any} row */
export function open(app, action, row) {
  const q = questions[action]?.(row);
  if (q) ask(action, q);
}

/** Opens a dialog that does one thing once it is confirmed, and stays open if that fails. @param {string} action @param {Question} q */
export function ask(action, q) {
  if (document.querySelector('dialog[open]')) return;
  const wrong = h('div');
  const say = [q.says].flat().filter(Boolean).map((s) => h('p', null, s));
  const run = async (/** @type {boolean} */ second) => {
    buttons.forEach((b) => { b.disabled = true; });
    try {
      const answer = await q.run(second);
      d.close();
      q.done?.(answer);
    } catch (e) {
      wrong.replaceChildren(errorNote(e));
      buttons.forEach((b) => { b.disabled = false; });
    }
  };
  const buttons = [q.second && h('button', { type: 'button', onclick: () => run(true) }, q.second),
    h(q.danger ? 'button.danger' : 'button.primary', { type: 'submit', data: { confirm: action } }, q.button)].filter(Boolean);
  const d = show({ title: q.title, narrow: !q.wide, cancel: q.cancel, body: [say, q.body, wrong], buttons });
  d.addEventListener('submit', () => run(false));
  (d.querySelector('input, select') ?? buttons.at(-1)).focus();
}

/** Not in text.js, since the first view does not need it. */
const helpText = {
  phaseMeans: {
    expected: 'added, but not seen yet',
    discovered: 'hardware reported, no task',
    waiting: 'waiting for your action',
    queued: 'waiting for the machine',
    erasing: 'disks are being erased',
    installing: 'the disk is being written',
    installed: 'boots from its local disk or a persistent boot profile',
    erased: 'disks erased, no OS',
    failed: 'stopped with an error',
    lost: 'the agent is not responding',
  },
  keys: [
    ['/', 'search'], ['j  k', 'next, previous row'], ['Enter', 'open the machine'], ['a', 'review, approve or install'],
    ['x', 'select; hold Shift for a range'], ['*', 'select all matches'], ['i', 'install selected machines'], ['v', 'toggle list and rack view'],
    ['r', 'retry'], ['n', 'new install'], ['p', 'pause or resume updates'], ['g then o  m  i  p  n  c  a  s  u', 'go to overview, machines, images, presets, network, cluster, audit, settings, your account'],
    ['?', 'this help'], ['Esc', 'back'],
  ],
  filterHelp: 'Search by name, label, serial, MAC, IP address or image. Narrow the results with filters such as role=worker, rack=r7,r8, name=web-*, state:waiting, power=off, disk:S4EV, memory>128G, health:bad, switch=leaf-7 and is:stalled. Prefix a term with a minus sign to exclude matches.',
};

/** Draws "g then m  i" as g, then m or i. @param {string} keys */
function keyCaps(keys) {
  return keys.split(' then ').map((step, i) => [i > 0 && ', then ',
    step.split(/\s+/).map((key, n, all) => [n > 0 && (n < all.length - 1 ? ', ' : ' or '), h('kbd', null, key)])]);
}

/** The keys, and what the signs mean. */
export function help() {
  if (document.querySelector('dialog[open]')) return;
  const signs = [...phases.map((p) => [p, phaseWord(p), helpText.phaseMeans[p]]),
    ['failed', 'any state', 'has a critical problem'], ['warning', 'any state', 'has a warning'], ['idle', 'any state', 'no problem, but not known to be running']];
  const dialog = show({
    title: 'Shortcuts and states', cancel: 'Close',
    body: [
      h('div.two', { tabIndex: 0, role: 'group', aria: { label: 'Shortcuts and states' } },
        h('table.plain', null, h('caption.vh', null, 'Shortcuts'), h('tbody', null, helpText.keys.map(([k, what]) => h('tr', null, h('td', null, keyCaps(k)), h('td', null, what))))),
        h('table.plain', null, h('caption.vh', null, 'States'), h('tbody', null, signs.map(([sign, word, means]) => h('tr', null, h('td', null, state(sign, word)), h('td', null, means)))))),
      h('p.soft', null, helpText.filterHelp, ' ', manual('command-line#filters')),
    ],
  });
  dialog.classList.add('shortcuts');
}

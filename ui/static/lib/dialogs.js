// @ts-check
// Dialogs: plain questions with a button that says what it does, and the help.

import { api, Refused } from '../client/api.js';
import { h, state } from './html.js';
import { linked, manual } from './manual.js';
import { phases } from '../list/row.js';
import { phaseWord } from './text.js';

let serial = 0;

/**
 * Opens a dialog. Escape or its first button closes it; a click outside it
 * does nothing, because typed text would be lost.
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
      h('footer', null, h('button', { type: 'button', onclick: () => d.close() }, o.cancel ?? 'Cancel'), o.buttons)));
  d.addEventListener('close', () => { d.remove(); o.closed?.(); });
  document.body.append(d);
  d.showModal();
  return d;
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
    title: `Reject the ${r.work} of ${r.name}?`, button: 'Reject', says: 'You say no to this plan, and the audit log records that. Nothing is written, and the machine boots its own disk. The task is kept, and can be retried.',
    run: () => api.decide(r.task.id, { approved: false, plan_hash: r.task.plan_hash || undefined }),
  }),
  retry: (r) => ({ // of a task whose machine has not been seen
    title: `Try ${r.name} again?`, button: 'Retry', says: [r.task.phase_text && `Last time: ${r.task.phase_text}.`, 'Nothing is erased before you approve the new plan.'],
    run: () => api.retry(r.task.id),
  }),
  cancel: (r) => (r.working ? {
    title: `Cancel the ${r.work} of ${r.name} halfway?`, button: `Cancel and leave it half ${r.task.erase ? 'erased' : 'written'}`, cancel: 'Go back', danger: true,
    says: r.task.erase ? 'Its disks are being erased now. One that is stopped half way may still hold data, and gets no certificate. A sanitize that has begun goes on by itself.'
      : 'Its disk is being written now. If you stop, the disk will not boot until the task is retried.',
    run: () => api.cancel(r.task.id),
  } : {
    title: `Cancel the task for ${r.name}?`, button: 'Cancel task', cancel: 'Go back', says: 'The task stops, and its approval ends if it has one. Nothing has been written. The task is kept, and can be retried.', run: () => api.cancel(r.task.id),
  }),
  delete: (r) => ({
    title: `Delete the task for ${r.name}?`, button: 'Delete task', says: 'The task and its log are removed for good, so it cannot be retried. The machine, its disks and the audit log are not touched.', run: () => api.remove(r.task.id),
  }),
  forget: (r) => ({
    title: `Forget ${r.name}?`, button: 'Forget machine', says: 'Its record and its reserved address are deleted. Its disks are not touched, and certificates of its erases are kept. If it netboots again, it appears as a new machine.',
    run: () => api.forget(r.machine.id),
  }),
  release: (r) => ({
    title: `Let ${r.name} netboot again?`, button: 'Release', says: ['It was sent the agent several times but never reported. Check its console first: if the agent fails again, the machine is held again.'],
    run: () => (r.machine?.actions.includes('release') ? api.release(r.machine.id) : api.releaseTask(r.task.id)),
  }),
  cancel_boot: (r) => ({
    title: `Cancel the one-time boot of ${r.name}?`, button: 'Cancel one-time boot', cancel: 'Go back', says: 'The request and its approval are removed. At its next netboot the machine boots as it did before.',
    run: () => api.cancelBoot(r.machine.id),
  }),
  end_every_boot: (r) => ({
    title: `Stop using a boot profile every time on ${r.name}?`, button: 'Stop', cancel: 'Go back', says: 'It keeps running. At its next netboot it boots its own disk, or the agent if its disks are empty.',
    run: () => api.endEveryBoot(r.machine.id),
  }),
  protect: (r) => ({
    title: `Protect ${r.name}?`, button: 'Protect', says: 'Nobody can install, erase or remove it until an admin unprotects it. A waiting approval is cancelled.',
    run: () => api.protect(r.machine.id),
  }),
  unprotect: (r) => ({
    title: `Unprotect ${r.name}?`, button: 'Unprotect', danger: true, says: 'An approved install can then erase its disk, as on any other machine.',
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
    discovered: 'it has reported, and has no task',
    waiting: 'waiting for you',
    queued: 'waiting for the machine',
    erasing: 'disks are being erased',
    installing: 'the disk is being written',
    installed: 'runs from its own disk, or from a boot profile that it boots every time',
    erased: 'an erase has left it without a system',
    failed: 'stopped with an error',
    lost: 'its agent is not responding',
  },
  keys: [
    ['/', 'search'], ['j  k', 'next, previous row'], ['Enter', 'open the machine'], ['a', 'review, approve or install'],
    ['x', 'select; with Shift, a range'], ['*', 'select all that match'], ['i', 'install the selection'], ['v', 'list or racks'],
    ['r', 'retry'], ['n', 'new install'], ['p', 'pause or resume updates'], ['g then o  m  i  p  n  c  a  s  u', 'go to overview, machines, images, presets, network, cluster, audit, settings, your account'],
    ['?', 'this help'], ['Esc', 'back'],
  ],
  filterHelp: 'Words match names, labels, serials, MACs, addresses and images. role=worker, rack=r7,r8, name=web-*, state:waiting, power=off, disk:S4EV, memory>128G, health:bad, switch=leaf-7 and is:stalled narrow it; a leading minus excludes.',
};

/** Draws "g then m  i" as g, then m or i. @param {string} keys */
function keyCaps(keys) {
  return keys.split(' then ').map((step, i) => [i > 0 && ', then ',
    step.split(/\s+/).map((key, n, all) => [n > 0 && (n < all.length - 1 ? ', ' : ' or '), h('kbd', null, key)])]);
}

/** The keys, and what the signs mean. */
export function help() {
  if (document.querySelector('dialog[open]')) return;
  const dialog = show({
    title: 'Shortcuts and states', cancel: 'Close',
    body: [
      h('div.two', { tabIndex: 0, role: 'group', aria: { label: 'Keys and states' } },
        h('table.plain', null, h('caption.vh', null, 'Keys'), h('tbody', null, helpText.keys.map(([k, what]) => h('tr', null, h('td', null, keyCaps(k)), h('td', null, what))))),
        h('table.plain', null, h('caption.vh', null, 'States'), h('tbody', null, phases.map((p) => h('tr', null, h('td', null, state(p, phaseWord(p))), h('td', null, helpText.phaseMeans[p])))))),
      h('p.soft', null, helpText.filterHelp, ' ', manual('command-line#filters')),
    ],
  });
  dialog.classList.add('shortcuts');
}

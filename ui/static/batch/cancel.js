// Cancels a task, a batch or the tasks of a selection. The node says what that leaves behind, and interrupts only the
// writes that the dialog showed. If others have begun since, the dialog asks again.

import { machines, showRefusals, someOf } from './actions.js';
import { api, Refused } from '../client/api.js';
import { ask, errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { plural } from '../lib/text.js';

/** @import { Row } from '../list/row.js' */
/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/**
 * @typedef {object} Subject
 * @property {string} title
 * @property {string} button its text unless a write is interrupted
 * @property {any} [says]
 * @property {() => Promise<API.Cancellation[]>} look
 * @property {(writing: string[]) => Promise<API.Cancellation[]>} cancel returns the tasks that are still open
 * @property {() => void} [done]
 * @property {() => void} [declined] replaces done if the user lets the writes finish
 */

/** @param {{cancellation?: API.Cancellation}[]} items */
const cancellationsOf = (items) => items.flatMap((item) => item.cancellation ?? []);

/** One paragraph for all machines that fare alike, the interrupted ones first. @param {API.Cancellation[]} open */
function consequences(open) {
  const sorted = open.toSorted((a, b) => Number(Boolean(b.writing)) - Number(Boolean(a.writing)));
  return [...new Set(sorted.map((c) => c.leaves))].map((leaves) => {
    const alike = sorted.filter((c) => c.leaves === leaves);
    return h(alike[0].writing ? 'p.note.bad' : 'p', null, h('b', null, `${someOf(alike.map((c) => c.name))}: `), `${leaves}.`);
  });
}

/** @param {Subject} subject @param {API.Cancellation[]} open @param {boolean} isRepeated */
function askAbout(subject, open, isRepeated) {
  const writing = open.filter((c) => c.writing), accepted = writing.map((c) => c.task_id);
  const interrupt = `Cancel and leave partially ${writing.every((c) => c.erase) ? 'erased' : 'written'}`;
  const question = isRepeated ? {
    title: `Interrupt ${plural(open.length, 'task', 'tasks')}?`, cancel: open.length > 1 ? 'Let them finish' : 'Let it finish',
    says: 'Writing began after the dialog opened, so it was not interrupted. Any other tasks were cancelled.',
  } : {
    title: subject.title, cancel: 'Go back', says: [subject.says, 'Cancelling revokes any approval. You can retry later.'],
  };
  ask('cancel', {
    ...question, body: consequences(open), button: writing.length ? interrupt : subject.button, danger: writing.length > 0 || open.length > 1,
    run: () => subject.cancel(accepted),
    done(/** @type {API.Cancellation[]} */ left) {
      const begun = left.filter((c) => c.writing && !accepted.includes(c.task_id));
      if (begun.length) askAbout(subject, begun, true);
      else subject.done?.();
    },
  });
  if (!isRepeated) return;
  const dialog = document.querySelector('dialog[open]');
  dialog?.addEventListener('cancel', () => dialog.addEventListener('close', () => subject.declined?.()));
  // A second Enter or a double click that was meant for the first dialog must not interrupt a write.
  const footer = /** @type {HTMLElement|null} */ (document.querySelector('dialog[open] footer'));
  footer?.querySelector('button')?.focus();
  footer?.addEventListener('click', (e) => e.detail > 1 && e.preventDefault());
}

/** @param {Subject} subject */
async function askToCancel(subject) {
  try {
    askAbout(subject, await subject.look(), false);
  } catch (e) {
    show({ title: 'Action failed', narrow: true, cancel: 'Close', body: errorNote(e) });
  }
}

/** Cancels the task of one row. @param {App} _app @param {string} _action @param {Row} row */
export function open(_app, _action, row) {
  const id = row.task?.id ?? '';
  const look = async () => cancellationsOf([await api.task(id)]);
  return askToCancel({
    title: `Cancel the task for ${row.name}?`, button: 'Cancel task', look,
    async cancel(writing) {
      try {
        await api.cancel(id, { writing });
        return [];
      } catch (e) {
        const left = e instanceof Refused && e.status === 412 && !writing.length ? await look() : [];
        if (!left.some((c) => c.writing)) throw e;
        return left;
      }
    },
  });
}

/** @param {string} id @param {string} tasks such as "installs" */
export function cancelBatch(id, tasks) {
  return askToCancel({
    title: `Cancel the unfinished ${tasks} in this batch?`, button: `Cancel ${tasks}`,
    look: async () => cancellationsOf((await api.batch(id)).machines),
    cancel: async (writing) => cancellationsOf((await api.cancelBatch(id, { writing })).machines),
  });
}

/** @param {Row[]} rows @param {string[]} ids of machines */
export function cancelSelected(rows, ids) {
  const tasks = rows.some((r) => r.task?.erase) ? 'tasks' : 'installs';
  /** The latest outcome of each machine. @type {Map<string|undefined, API.Outcome>} */
  const outcomes = new Map();
  let rest = ids;
  return askToCancel({
    title: `Cancel the ${tasks} on ${machines(ids.length)}?`, button: `Cancel ${tasks}`, says: h('b', null, someOf(rows.map((r) => r.name))),
    look: async () => cancellationsOf((await api.actOnMachines({ action: 'cancel', machines: ids, dry_run: true })).machines),
    async cancel(writing) {
      /** @type {API.Outcomes} */
      const answer = await api.actOnMachines({ action: 'cancel', machines: rest, writing });
      for (const o of answer.machines) outcomes.set(o.machine_id, o);
      const refused = answer.machines.filter((o) => o.problem && o.cancellation);
      rest = refused.map((o) => o.machine_id ?? '');
      return cancellationsOf(refused);
    },
    done: () => showRefusals([...outcomes.values()]),
    declined() {
      const all = [...outcomes.values()];
      if (all.some((o) => o.problem && !o.cancellation?.writing)) showRefusals(all);
    },
  });
}

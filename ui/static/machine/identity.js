// The question that follows a report with some, but not all, of a machine's IDs.

import { api } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { mono, openWith, stackingTable } from '../lib/sheet.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} _app @param {string} _action @param {{machine: {id: string}}} row */
export function open(_app, _action, row) {
  return openWith([api.machine(row.machine.id)], (/** @type {API.Machine[]} */ [m]) => {
    const sameCard = m.rival?.macs.some((/** @type {string} */ mac) => m.ids.macs.includes(mac));
    const problem = h('div');
    /** @param {boolean} same @param {string} label @param {string} outcome */
    const answer = (same, label, outcome) => h('button.answer', { type: 'button', data: { confirm: same ? 'same' : 'two' },
      onclick: () => api.settle(m.id, same).then(() => dialog.close(), (e) => problem.replaceChildren(errorNote(e))),
    }, h('b', null, label), h('span.soft', null, outcome));
    // The focus begins on the text, so that a stray Enter answers nothing.
    const question = h('p', { tabIndex: -1, autofocus: true }, m.question ? m.question[0].toUpperCase() + m.question.slice(1) : 'This conflict is already resolved.');
    const warning = m.same_machine_warning && h('p.note', null, `If this is the same machine: ${m.same_machine_warning}.`);
    const dialog = show({
      title: `Identity conflict: ${m.name}`, cancel: 'Decide later',
      body: [question, m.rival && comparison(m.ids, m.rival), warning, m.question && h('div.pair', null,
        answer(true, m.inventory ? 'Same machine, parts replaced' : 'Same machine, incorrect record', `${m.name} gets the new IDs and keeps its name, labels and history.`),
        answer(false, 'Two machines', `${m.name} is unchanged, and a separate machine is added${sameCard ? ' when it boots from a NIC that the two do not share' : ''}.`)), problem],
    });
  });
}

/** @param {API.IDs} known @param {API.IDs} reported */
function comparison(known, reported) {
  /** @type {[string, keyof API.IDs][]} */
  const fields = [['UUID', 'uuid'], ['Serial', 'serial'], ['MACs', 'macs']];
  return stackingTable(['ID', 'On record', 'Reported'], fields.map(([label, key]) => {
    const [was, is] = [known, reported].map((ids) => [ids[key]].flat().join(', ') || 'none');
    return [label, mono(was), was === is ? h('span.soft', null, 'unchanged') : h('b', null, mono(is))];
  }));
}

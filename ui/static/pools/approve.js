// The one approval of a pool: its machines with their disks, and the number of those, typed.

import { contentsOf } from '../review/contents.js';
import { call } from '../client/api.js';
import { ask, show } from '../lib/dialogs.js';
import { textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { openWith, stackingTable } from '../lib/sheet.js';
import { diskName, plural } from '../lib/text.js';
import { policyText } from '../review/approval.js';
import { option } from '../settings/parts.js';

/** @import * as API from '../types.js' */

/** @param {{reload: () => void}} view @param {string} name */
export function review(view, name) {
  const path = `/pools/${encodeURIComponent(name)}`;
  return openWith([call('GET', `${path}/review`)], (/** @type {API.Review[]} */ [shown]) => {
    /** @type {{row: API.ReviewRow, box: HTMLInputElement}[]} */
    const lines = shown.machines.map((row) => ({ row, box: h('input', { type: 'checkbox', disabled: Boolean(row.problem), checked: !row.problem && !row.has_data }) }));
    const ticked = () => lines.filter(({ box }) => box.checked).map(({ row }) => row);
    const typed = textInput({ id: 'count', inputMode: 'numeric' }), prompt = h('label', { htmlFor: 'count' }), alone = h('input', { type: 'checkbox' });
    const selectable = lines.map(({ box }) => box).filter((box) => !box.disabled);
    const all = h('input', { type: 'checkbox', oninput: () => selectable.forEach((box) => { box.checked = all.checked; }) });
    const withData = lines.filter(({ row }) => row.has_data && !row.problem).length;
    const selectAll = selectable.length > 1 && h('label.check', null, all, `Select all ${selectable.length}`,
      withData > 0 && h('b.warn', null, `including ${plural(withData, 'machine', 'machines')} that will be erased now`));
    const recount = () => {
      all.checked = selectable.every((box) => box.checked);
      all.indeterminate = !all.checked && selectable.some((box) => box.checked);
      typed.value = '';
      prompt.textContent = promptFor(ticked());
    };
    recount();
    ask('pool', {
      title: `Approve the disks in pool ${name}?`, button: 'Approve', danger: true, wide: true,
      says: `Holders will be able to install and erase their machines without further approval. Returned machines are shut down and erased with the ${shown.erase} method.`,
      body: [secondNote(shown.second, alone), shown.warnings?.map((/** @type {string} */ warning) => h('p.note', null, `All machines: ${warning}`)),
        h('div', { oninput: recount }, selectAll, stackingTable(['Machine', 'Disks', 'On approval'], lines.map(cells))), h('div.field', null, prompt, typed)],
      run: () => call('POST', `${path}/approve`, {
        plans: ticked().map(({ machine_id, plan_hash, has_data, disks }) => ({ machine_id, plan_hash, has_data, disks })),
        confirm: Number(typed.value) || 0, shutdowns: ticked().filter((row) => row.start?.how === 'restart').length, over_cap: alone.checked,
      }),
      done: (/** @type {API.MachinePool} */ pool) => {
        view.reload();
        const waits = pool.machines.some((m) => m.unapproved && ticked().some((row) => row.machine_id === m.id));
        if (waits) show({ title: 'First approval recorded', narrow: true, cancel: 'Close', body: h('p', null, 'A second admin must also approve the disks in this pool.') });
      },
    });
  });
}

/** @param {API.ReviewRow[]} rows */
function promptFor(rows) {
  const disks = rows.reduce((sum, row) => sum + (row.disks ?? 0), 0), atOnce = rows.filter((row) => row.has_data).length;
  if (disks === 0) return 'No machines selected.';
  return `Type ${disks} to approve ${plural(disks, 'disk', 'disks')}${atOnce ? ` and erase ${plural(atOnce, 'machine', 'machines')} now` : ''}`;
}

/** @param {{reason?: string, first?: string, refusal?: string, may_lift?: boolean}} second @param {HTMLInputElement} alone */
function secondNote({ reason, first, refusal, may_lift: mayLift }, alone) {
  const says = first ? refusal ?? `${first} approved this. You are giving the second approval.` : ['Two approvals are required. ', reason && policyText(reason)];
  return reason && h('div.note', null, h('p', null, says), mayLift && option(alone, 'Override the cap for this approval only', 'The policy is unchanged.'));
}

/** @param {{row: API.ReviewRow, box: HTMLInputElement}} line */
function cells({ row, box }) {
  const disks = row.emptied?.map((d) => h('p', null, diskName(d), ' ', contentsOf(row, d).role === 'data' && h('b.warn', null, 'Data: '), h('span.soft', null, d.contents_text)));
  const cautions = [...row.untouched?.map((d) => `${d.id} is never erased`) ?? [], ...row.erasure?.not_reached ?? [], ...row.warnings ?? []];
  const now = row.has_data ? h('b.warn', null, `Erased immediately${row.start ? `. The machine ${row.start.text}` : ''}`) : 'Nothing is erased';
  return [h('label.check', null, box, h('b', null, row.name)), h('div', null, disks, cautions.map((caution) => h('p.warn', null, caution))), row.problem ?? now];
}

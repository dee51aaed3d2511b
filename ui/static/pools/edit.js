// Adding, changing and deleting a pool. None of that approves anything.

import { call, callIf } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { previewSelection } from '../list/set_aside.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { openForm, refusal } from '../settings/parts.js';

/** @import * as API from '../types.js' */
/** @typedef {import('../settings/view.js').View<any>} View */

/** The machines that a filter selects. @param {string} filter @returns {Promise<API.Machine[]>} */
async function matching(filter) {
  if (!filter) return [];
  /** @type {API.MachineList} */
  const found = await call('GET', `/machines?${new URLSearchParams({ select: filter, limit: '1000' })}`);
  if (found.next_cursor) throw refusal('select', 'A pool can have at most 1,000 machines.');
  if (found.machines.length === 0) throw refusal('select', found.why_none ?? 'No machines match this filter.');
  return found.machines;
}

/** The form fields for a pool's name and settings. @param {API.MachinePool} [old] */
export function poolFields(old) {
  const name = textInput({ value: old?.name, required: true, disabled: Boolean(old), autocapitalize: 'none', maxLength: 64 });
  const erase = h('select', null, options([['clear', 'Clear: works with every disk'], ['purge', 'Purge: requires disks that support sanitize']]));
  const longest = textInput({ type: 'number', min: 1, max: 87600, value: old?.longest_hours });
  erase.value = old?.erase ?? 'clear';
  return {
    name: field('name', 'Name', name, 'Use a–z, digits, dots and dashes.'),
    settings: [field('erase', 'Erase method on return', erase),
      field('longest_hours', 'Maximum allocation (hours)', longest, 'Leave empty for no limit.')],
    read: () => ({ name: name.value.trim(), erase: erase.value, longest_hours: Number(longest.value) }),
  };
}

/** @param {View} view @param {API.MachinePool} [old] */
export function edit(view, old) {
  const fields = poolFields(old);
  const names = textArea(3), select = textInput({ maxLength: 2000, placeholder: 'rack=r7' });
  names.value = old?.machines.map((m) => m.name).join(' ') ?? '';
  const fieldsOf = (/** @type {API.MachinePool} */ pool) => ({ ...pool, machines: pool.machines.map((m) => m.name), selected: undefined });
  const save = saving({ noun: 'pool', opened: old, read: storedIn('pools'), fieldsOf });
  let announced = '';
  /** Stops once to say which machines the filter leaves out. @param {string[]} named */
  const addedByFilter = async (named) => {
    const found = (await matching(select.value.trim())).filter((m) => !named.includes(m.id) && !named.includes(m.name));
    const { rest, skipped } = await previewSelection('add_to_pool', found);
    if (skipped && skipped !== announced) {
      announced = skipped;
      throw refusal('select', `The filter skips ${skipped}. Save again to continue without them, or add them by name.`);
    }
    return rest.map((m) => m.id);
  };
  openForm({
    title: old ? `Edit pool ${old.name}` : 'Add a pool', button: 'Save pool', wide: true,
    body: [fields.name, field('machines', 'Machines', names, 'Machine names, separated by spaces. You can also select machines in the list and choose Add to pool.'),
      field('select', 'Add by filter', select, 'Machines that match later are not added. Use * for all machines.'),
      fields.settings],
    save: async () => {
      const { name: chosenName, ...settings } = fields.read();
      const named = names.value.split(/[\s,]+/).filter(Boolean);
      const idOf = (/** @type {string} */ word) => old?.machines.find((m) => m.name === word)?.id ?? word;
      const selected = await addedByFilter(named.map(idOf));
      const path = `/pools/${encodeURIComponent(chosenName)}`;
      return save(chosenName, { machines: named, selected, ...settings },
        (version, merged) => callIf(version, 'PUT', path, { ...merged, machines: merged.machines.map(idOf) }));
    },
    done: (/** @type {API.MachinePool} */ pool) => pool.machines.some((m) => m.unapproved) && review(view, pool.name),
  });
}

/** @param {View} view @param {string} pool its name */
export const review = ({ app }, pool) => app.dialog('batch/review', (m) => m.open(app, { pool }));

/** @param {View} view @param {API.MachinePool} pool */
export function remove(view, pool) {
  ask('settings', {
    title: `Delete pool ${pool.name}?`, button: 'Delete pool', danger: true, says: 'The pool’s approval is revoked, and its machines become available to operators again.',
    run: () => call('DELETE', `/pools/${encodeURIComponent(pool.name)}`), done: view.reload,
  });
}

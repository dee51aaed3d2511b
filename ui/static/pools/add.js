// Adds the selected machines to a pool, and opens the review of their disks.

import { machines, someOf } from '../batch/actions.js';
import { open as review } from '../batch/review.js';
import { call } from '../client/api.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { previewSelection, showAllSkipped, showFailedPreview } from '../list/set_aside.js';
import { openWith } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { openForm, refusal, replacing } from '../settings/parts.js';
import { poolFields } from './edit.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('settings/settings.css');

const maxMembers = 1000;

/** @param {App} app @param {string[]} ids @param {boolean} [isNamed] the user chose the machine on its own page */
export async function addToPool(app, ids, isNamed = false) {
  const selected = ids.flatMap((id) => app.store.machines.get(id) ?? []);
  const outside = selected.filter((m) => !m.pool);
  const preview = await previewSelection('add_to_pool', outside).catch(showFailedPreview);
  if (!preview) return undefined;
  const { rest, note } = preview;
  const added = isNamed ? outside : rest;
  if (!added.length && note) return showAllSkipped(note);
  const skipped = selected.filter((m) => m.pool).map((m) => `${m.name} (${m.pool?.pool})`);
  return openWith([call('GET', '/pools')], (/** @type {API.PoolList[]} */ [{ pools }]) => {
    const fields = poolFields();
    const newPool = h('fieldset.field-group', null, fields.name, fields.settings);
    const existing = pools.map((pool) => [pool.name, `${pool.name} (${machines(pool.machines.length)})`]);
    const showNewPool = () => {
      newPool.hidden = choice.value !== '';
      newPool.disabled = newPool.hidden;
    };
    const choice = h('select', { oninput: showNewPool }, options([...existing, ['', 'New pool']]));
    showNewPool();
    openForm({
      title: `Add ${machines(added.length)} to a pool`,
      button: 'Add and review disks',
      body: [
        h('p', null, h('b', null, someOf(added.map((m) => m.name)))),
        skipped.length > 0 && h('p.note', null, `Skipped, already in a pool: ${someOf(skipped)}.`),
        !isNamed && note,
        isNamed && note && h('p.note', null, 'This machine cannot be allocated while it is protected or out of service.'),
        field('pool', 'Pool', choice, 'Nothing is erased until you approve the disks in the next step.'),
        newPool,
      ],
      async save() {
        // PUT replaces the pool, so read its members now: they may have changed since the dialog opened.
        /** @type {API.MachinePool} */
        const pool = await (choice.value ? call('GET', pathOf(choice.value)) : emptyPool(fields.read()));
        const members = [...new Set([...pool.machines, ...added].map((m) => m.id))];
        if (members.length > maxMembers) throw refusal('pool', `A pool can have at most ${machines(maxMembers)}.`);
        const change = isNamed ? { machines: members } : { machines: pool.machines.map((m) => m.id), selected: added.map((m) => m.id) };
        return call('PUT', pathOf(pool.name), { ...change, erase: pool.erase, longest_hours: pool.longest_hours });
      },
      done: (/** @type {API.MachinePool} */ pool) => review(app, { pool: pool.name }),
    });
  });
}

/** @param {string} name */
const pathOf = (name) => `/pools/${encodeURIComponent(name)}`;

/** Refuses a name that is taken. @param {Omit<API.MachinePool, 'machines'>} settings @returns {Promise<API.MachinePool>} */
async function emptyPool(settings) {
  /** @type {{pools: API.MachinePool[]}} */
  /** @type {API.PoolList} */
  const { pools } = await call('GET', '/pools');
  const checkName = replacing('pool', undefined);
  checkName(settings.name, pools.find((pool) => pool.name === settings.name));
  return { ...settings, machines: [] };
}

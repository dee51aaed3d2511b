// Adds the selected machines to a pool, and opens the review of their disks.

import { machines, showRefusals, someOf } from '../batch/actions.js';
import { open as review } from '../batch/review.js';
import { call, callIf } from '../client/api.js';
import { retryEdit } from '../client/versions.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { previewSelection, showAllSkipped, showFailedPreview } from '../list/set_aside.js';
import { openWith } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { openForm, refusal } from '../settings/parts.js';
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
      save() {
        if (choice.value) return retryEdit(async () => putWith(await call('GET', pathOf(choice.value)), added, isNamed));
        const pool = { ...fields.read(), machines: [] };
        return saving({ noun: 'pool', read: storedIn('pools') })(pool.name, {}, () => putWith(pool, added, isNamed));
      },
      done: (/** @type {API.MachinePool} */ pool) => reviewAdded(app, pool, added),
    });
  });
}

/**
 * Opens the review, after naming the machines that the node has left out.
 * @param {App} app @param {API.MachinePool} pool @param {API.Machine[]} added
 */
function reviewAdded(app, pool, added) {
  const members = new Set(pool.machines.map((m) => m.id));
  const problem = 'the machine was protected or taken out of service while the dialog was open';
  const outcomes = added.map(({ id, name }) => ({ name, problem: members.has(id) ? '' : problem }));
  const openReview = () => outcomes.some((o) => !o.problem) && review(app, { pool: pool.name });
  if (outcomes.some((o) => o.problem)) showRefusals(outcomes, openReview);
  else openReview();
}

/** @param {string} name */
const pathOf = (name) => `/pools/${encodeURIComponent(name)}`;

/** Saves a pool with more machines. @param {API.MachinePool} pool @param {{id: string}[]} added @param {boolean} isNamed */
function putWith(pool, added, isNamed) {
  const members = [...new Set([...pool.machines, ...added].map((m) => m.id))];
  if (members.length > maxMembers) throw refusal('pool', `A pool can have at most ${machines(maxMembers)}.`);
  const change = isNamed ? { machines: members } : { machines: pool.machines.map((m) => m.id), selected: added.map((m) => m.id) };
  return callIf(pool.version, 'PUT', pathOf(pool.name), { ...change, erase: pool.erase, longest_hours: pool.longest_hours });
}

// Taking machines from a pool, keeping them for longer, and handing them back.

import { someOf } from '../batch/actions.js';
import { api, call } from '../client/api.js';
import { ask, show } from '../lib/dialogs.js';
import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { keyField } from '../lib/key_field.js';
import { openWith } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { plural, stamp } from '../lib/text.js';
import { openForm, option } from '../settings/parts.js';
import { durations } from './durations.js';
import { expiryText, heldText } from './words.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

await styles('settings/settings.css');

/** @param {string} label @param {string} chosen hours, or "" for the longest @param {number} [limit] the pool's, in hours */
function timeField(label, chosen, limit) {
  const choice = h('select');
  /** @param {number|undefined} hours @param {string} wanted */
  const setLimit = (hours, wanted = choice.value) => {
    const offered = durations(hours);
    choice.replaceChildren(...options(offered));
    choice.value = offered.some(([value]) => value === wanted) ? wanted : '';
  };
  setLimit(limit, chosen);
  return {
    el: field('until', label, choice, 'When the allocation expires, the machine is shut down and erased. You get a warning first.'),
    seconds: () => Number(choice.value) * 3600,
    setLimit,
  };
}

/** @param {App} app @param {API.Preset[]} presets */
function installFields(app, presets) {
  /** @type {{label: string, preset?: string, image?: string}[]} */
  const ways = [{ label: 'Install later' }, ...presets.map(({ name }) => ({ label: `Preset ${name}`, preset: name })),
    ...[...app.store.images.keys()].map((name) => ({ label: `Image ${name}`, image: name }))];
  const keys = textArea(2), keysField = keyField('ssh_keys', 'SSH keys', keys, 'One public key per line. Leave empty to use the preset’s keys.');
  const allowLockout = h('input', { type: 'checkbox' });
  const lockoutField = option(allowLockout, 'Install even if it is known to fail (not recommended)',
    'The OS may not boot, may discard the user data, or may have no login.');
  const showFields = () => {
    keysField.hidden = choice.selectedIndex === 0;
    lockoutField.hidden = choice.selectedIndex === 0;
  };
  const choice = h('select', { oninput: showFields }, options(ways.map(({ label }) => [label, label])));
  showFields();
  const read = () => {
    const { preset, image } = ways[choice.selectedIndex];
    const lines = keys.value.split('\n').map((/** @type {string} */ line) => line.trim()).filter(Boolean);
    const settings = { image, ssh_keys: lines.length ? lines : undefined };
    return preset || image ? { preset, settings, allow_lockout: allowLockout.checked || undefined } : undefined;
  };
  return { els: [field('preset', 'Install', choice), keysField, lockoutField], read };
}

/** @param {App} app @param {API.MachinePool[]} pools */
export function allocate(app, pools) {
  return openWith([api.presets()], (/** @type {API.PresetList[]} */ [{ presets }]) => {
    const pool = h('select', null, options(pools.map((p) => [p.name, `${p.name} (${p.machines.filter((m) => m.state === 'free').length} free)`])));
    const count = textInput({ type: 'number', value: 1, min: 1, max: 1000, required: true }), select = textInput({ maxLength: 2000, placeholder: 'memory>=256G' });
    const purpose = textInput({ required: true, maxLength: 256 }), time = timeField('Duration', '', pools[0].longest_hours);
    const install = installFields(app, presets);
    pool.addEventListener('input', () => time.setLimit(pools[pool.selectedIndex].longest_hours));
    /** @type {API.Holder[]} */
    const groups = app.socket.who?.holders?.slice(1) ?? [];
    const group = h('select', null, options([['', 'Only me'], ...groups.map(({ name }) => [name, `Group ${name}`])]));
    const key = crypto.getRandomValues(new Uint32Array(4)).join('-'); // so that a second click allocates nothing more
    openForm({
      title: 'Allocate machines', button: 'Allocate', done: showRemarks,
      body: [field('pool', 'Pool', pool), field('count', 'Number of machines', count), field('select', 'Filter', select, 'Same syntax as the machine list. Leave empty for any machine.'),
        field('purpose', 'Purpose', purpose, 'Visible to other users.'), time.el, groups.length > 0 && field('group', 'Holder', group), install.els],
      save: () => call('POST', `/pools/${encodeURIComponent(pool.value)}/allocate`, {
        count: Number(count.value), select: select.value.trim(), purpose: purpose.value, seconds: time.seconds(), group: group.value, install: install.read(), key,
      }),
    });
  });
}

/**
 * A plain success needs no dialog, since the machines appear under "My machines".
 * @param {{machines: {name: string}[], earlier?: number, warnings?: string[], problem?: string}} got
 */
function showRemarks({ machines, earlier = 0, warnings = [], problem }) {
  if (!earlier && !problem && warnings.length === 0) return;
  show({
    title: `${plural(machines.length, 'machine', 'machines')} allocated`, narrow: true, cancel: 'Close',
    body: [
      h('p', null, h('b', null, someOf(machines.map((m) => m.name)))),
      earlier > 0 && h('p', null, `Your earlier attempt had already allocated ${plural(earlier, 'machine', 'machines')}.`),
      problem && h('p.note.bad', null, `Some installs did not start: ${problem}`),
      warnings.length > 0 && h('details.note', { open: warnings.length <= 3 },
        h('summary', null, plural(warnings.length, 'warning', 'warnings')),
        h('ul', null, warnings.map((warning) => h('li', null, warning)))),
    ],
  });
}

/** @param {API.PoolMachine} m @param {{now: () => number}} clock */
export function extend(m, clock) {
  /** @type {Promise<API.MachinePool>} */
  const request = call('GET', `/pools/${encodeURIComponent(m.pool)}`);
  return openWith([request], (/** @type {API.MachinePool[]} */ [pool]) => extendForm(m, clock, pool.longest_hours));
}

/** @param {API.PoolMachine} m @param {{now: () => number}} clock @param {number} [limit] the pool's, in hours */
function extendForm(m, clock, limit) {
  const allocation = /** @type {API.Allocation} */ (m.allocation);
  const { until, suspended_until: suspended } = allocation;
  const time = timeField('Duration from now', '72', limit), agreed = h('input', { type: 'checkbox' });
  const warning = h('div.note', null, option(agreed, 'Shorten the allocation', 'The machine will be erased earlier than currently scheduled.'));
  const check = () => {
    const current = until ? Date.parse(until) : Infinity;
    const shortens = !suspended && time.seconds() > 0 && clock.now() + time.seconds() * 1000 < current;
    warning.hidden = !shortens;
    agreed.required = shortens;
    agreed.checked = false;
  };
  time.el.addEventListener('input', check);
  check();
  openForm({
    title: `Extend the allocation of ${m.name}`, button: 'Set expiry',
    body: [h('p', null, 'Current expiry: ', h('b', null, expiryText(allocation, clock.now()))), time.el, warning],
    // The node checks too, since a colleague may extend the allocation while this dialog is open.
    save: () => call('POST', `/machines/${m.id}/extend?only_later=${!agreed.checked && !suspended}`, { seconds: time.seconds() }),
    done: (/** @type {{pool: API.PoolMachine}} */ { pool }) => {
      if (pool.allocation?.until !== until || pool.allocation?.suspended_until !== suspended) return;
      const why = suspended ? 'Choose a duration to set a new expiry.' : 'The pool does not allow a later expiry.';
      show({ title: 'Expiry unchanged', narrow: true, cancel: 'Close', body: h('p', null, why) });
    },
  });
}

/** @param {API.PoolMachine} m @param {number} now */
const standing = (m, now) => (m.state === 'held' && m.allocation ? `${heldText(m.allocation, now)}.` : `This machine is not allocated (${m.state}).`);

/** @param {API.PoolMachine} m @param {{now: () => number}} clock */
export function reassign(m, clock) {
  return openWith([call('GET', `/pools/${encodeURIComponent(m.pool)}`)], (/** @type {API.MachinePool[]} */ [pool]) => {
    const kind = h('select', null, options([['user', 'User'], ['group', 'Group or API token']]));
    const name = textInput({ required: true, maxLength: 256, autocapitalize: 'none' });
    const purpose = textInput({ required: true, maxLength: 256 }), time = timeField('Duration', '', pool.longest_hours), expiry = h('b');
    const showExpiry = () => {
      const seconds = time.seconds() || (pool.longest_hours ?? 0) * 3600;
      expiry.textContent = seconds ? stamp(new Date(clock.now() + seconds * 1000).toISOString(), clock.now()) : 'never';
    };
    time.el.addEventListener('input', showExpiry);
    showExpiry();
    openForm({
      title: `Reassign ${m.name}`, button: 'Reassign without erasing',
      body: [h('p', null, standing(m, clock.now())),
        h('div.note', null,
          h('p', null, h('b', null, 'All data and login credentials stay on the disks.'), ' The new holder can read all data, and anyone who could log in before still can.'),
          h('p', null, 'The previous holder’s stored settings are deleted, and pending tasks and boots are canceled.')),
        field('kind', 'New holder', kind), field('user', 'Name', name), field('purpose', 'Purpose', purpose, 'Visible to other users.'),
        time.el, h('p', null, 'New expiry: ', expiry)],
      save: () => call('POST', `/machines/${m.id}/reassign`, { [kind.value]: name.value, purpose: purpose.value, seconds: time.seconds() }),
    });
  });
}

/** @param {API.PoolMachine} m */
export function handBack(m) {
  const typed = textInput({ autocapitalize: 'none' });
  ask('return', {
    title: `Return ${m.name} to pool ${m.pool}?`, button: 'Return and erase', danger: true,
    says: [standing(m, Date.now()), 'The machine will be shut down and all of its disks erased. This cannot be undone.'],
    body: [h('div', { data: { transient: '' } }, field('name', `Type ${m.name} to confirm`, typed))],
    run: () => {
      if (typed.value.trim() !== m.name) throw new Error(`The name does not match. Type ${m.name} to confirm.`);
      return call('POST', `/machines/${m.id}/return`, { allocation_id: m.state === 'held' ? m.allocation?.id : undefined });
    },
  });
}

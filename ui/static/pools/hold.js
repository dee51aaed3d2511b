// Taking machines from a pool, keeping them for longer, and handing them back.

import { api, call } from '../client/api.js';
import { ask, show } from '../lib/dialogs.js';
import { field, options, textArea, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { openWith } from '../lib/sheet.js';
import { styles } from '../lib/styles.js';
import { plural } from '../lib/text.js';
import { openForm } from '../settings/parts.js';

await styles('settings/settings.css');

/** @typedef {import('./words.js').Member} Member */

/** @param {string} label @param {string} chosen hours, or "" */
function timeField(label, chosen) {
  const choice = h('select', null, options([['', 'As long as the pool allows'], ['4', '4 hours'], ['24', '1 day'], ['72', '3 days'], ['168', '1 week'], ['720', '30 days']]));
  choice.value = chosen;
  return { el: field('until', label, choice, 'At the end of that time, a machine is shut down and erased. You are warned first.'), seconds: () => Number(choice.value) * 3600 };
}

/** @param {any} app @param {{name: string}[]} presets */
function installFields(app, presets) {
  /** @type {{label: string, preset?: string, image?: string}[]} */
  const ways = [{ label: 'Nothing yet' }, ...presets.map(({ name }) => ({ label: `Preset ${name}`, preset: name })),
    ...[...app.store.images.keys()].map((name) => ({ label: `Image ${name}`, image: name }))];
  const keys = textArea(2), keysField = field('ssh_keys', 'SSH keys', keys, 'One public key on each line. Without any, those of the preset are used.');
  const choice = h('select', { oninput: () => { keysField.hidden = choice.selectedIndex === 0; } }, options(ways.map(({ label }) => [label, label])));
  keysField.hidden = true;
  const read = () => {
    const { preset, image } = ways[choice.selectedIndex];
    const lines = keys.value.split('\n').map((/** @type {string} */ line) => line.trim()).filter(Boolean);
    return preset || image ? { preset, settings: { image, ssh_keys: lines.length ? lines : undefined } } : undefined;
  };
  return { els: [field('preset', 'Install', choice), keysField], read };
}

/** @param {any} app @param {import('./words.js').Pool[]} pools */
export function allocate(app, pools) {
  return openWith([api.presets()], (/** @type {any[]} */ [{ presets }]) => {
    const pool = h('select', null, options(pools.map((p) => [p.name, `${p.name} (${p.machines.filter((m) => m.state === 'free').length} free)`])));
    const count = textInput({ type: 'number', value: 1, min: 1, max: 1000, required: true }), select = textInput({ maxLength: 2000, placeholder: 'memory>=256G' });
    const purpose = textInput({ required: true, maxLength: 256 }), time = timeField('Keep them for', ''), install = installFields(app, presets);
    /** @type {import('./words.js').Holder[]} */
    const groups = app.socket.who.holders.slice(1);
    const group = h('select', null, options([['', 'Only me'], ...groups.map(({ name }) => [name, `Group ${name}`])]));
    openForm({
      title: 'Allocate machines', button: 'Allocate', done: showRemarks,
      body: [field('pool', 'Pool', pool), field('count', 'How many', count), field('select', 'With', select, 'A filter, as in the list of machines. Leave it empty for any.'),
        field('purpose', 'What for', purpose, 'Others see this.'), time.el, groups.length > 0 && field('group', 'Holder', group), install.els],
      save: () => call('POST', `/pools/${encodeURIComponent(pool.value)}/allocate`, {
        count: Number(count.value), select: select.value.trim(), purpose: purpose.value, seconds: time.seconds(), group: group.value, install: install.read(),
      }),
    });
  });
}

/** @param {{machines: unknown[], earlier?: number, warnings?: string[], problem?: string}} got */
function showRemarks({ machines, earlier, warnings = [], problem }) {
  const remarks = [earlier && `You already had ${plural(earlier, 'machine', 'machines')} for this purpose. For more, ask for a higher number.`,
    problem && `Not all are being installed: ${problem}`, ...warnings].filter(Boolean);
  if (remarks.length) show({ title: `You hold ${plural(machines.length, 'machine', 'machines')} for this`, narrow: true, cancel: 'Close', body: remarks.map((remark) => h('p.note', null, remark)) });
}

/** @param {Member} m */
export function extend(m) {
  const time = timeField('From now, keep it for', '72');
  openForm({ title: `Keep ${m.name}`, button: 'Extend', body: [time.el], save: () => call('POST', `/machines/${m.id}/extend`, { seconds: time.seconds() }) });
}

/** @param {Member} m */
export function handBack(m) {
  const typed = textInput({ autocapitalize: 'none' });
  ask('return', {
    title: `Return ${m.name} to pool ${m.pool}?`, button: 'Return and erase', danger: true,
    says: 'It is shut down, and all of its disks are erased. That cannot be undone.', body: [field('name', `Type ${m.name} to confirm`, typed)],
    run: () => {
      if (typed.value.trim() !== m.name) throw new Error(`That is not ${m.name}. Nothing was changed.`);
      return call('POST', `/machines/${m.id}/return`, { allocation_id: m.state === 'held' ? m.allocation.id : undefined });
    },
  });
}

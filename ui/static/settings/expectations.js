// What hardware the site expects of its machines, and which of them fall short.

import { call, callIf } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card, empty } from '../lib/page.js';
import { mono, stackingTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { named, openForm } from './parts.js';
import { View } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

const shownNames = 8;
/** @param {string} name */
const pathOf = (name) => `/expectations/${encodeURIComponent(name)}`;
/** @param {string} filter @param {any} words */
const listLink = (filter, words) => h('a', { href: `#/?${new URLSearchParams({ q: filter })}` }, words);

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  return new View(root, app, { role: 'operator', subjects: ['expectation'], every: 15000, fetch: () => call('GET', '/expectations'), draw });
}

/** @param {View<API.ExpectationList>} view */
function draw(view) {
  /** @type {API.Expectation[]} */
  const all = view.data.expectations;
  const head = { title: 'Expectations', says: ['Installs are blocked on machines that do not have the expected hardware, until you accept the difference. ', manual('checks#expectations')] };
  const add = view.button('button.primary', 'Add an expectation', () => edit(view));
  if (all.length === 0) {
    return card(head, empty('No expectations yet', 'Describe the hardware you ordered to catch missing disks or memory modules before an install.', add));
  }
  const rows = all.map((one) => [
    named(one.name), listLink(one.select, mono(one.select)), mono(one.expect), verdict(one),
    h('div.actions', null, view.menu(one.name, [
      { label: 'Edit…', hint: 'Change the filter and conditions', run: () => edit(view, one) },
      { label: 'Delete…', hint: 'Stop checking these conditions', risky: true, run: () => remove(view, one) }]))]);
  return card({ ...head, actions: add }, stackingTable(['Name', 'Machines', 'Conditions', 'Result', ''], rows));
}

/** @param {API.Expectation} expectation */
function verdict({ machines = 0, unmet_by: unmet = [] }) {
  if (machines === 0) return h('span.soft', null, 'No matching machines discovered yet');
  if (unmet.length === 0) return h('span.badge.good', null, plural(machines, 'machine passes', 'machines pass'));
  const names = unmet.slice(0, shownNames).map((name) => listLink(`name=${name}`, name));
  return [h('span.badge.bad', null, `${unmet.length} of ${machines} ${unmet.length === 1 ? 'fails' : 'fail'}`),
    h('p.words', null, names, unmet.length > shownNames && h('span.soft', null, `and ${unmet.length - shownNames} more`))];
}

/** @param {View<API.ExpectationList>} view @param {API.Expectation} [old] */
function edit(view, old) {
  const name = textInput({ value: old?.name, required: true, disabled: Boolean(old), autocapitalize: 'none', maxLength: 64 });
  const select = textInput({ value: old?.select, required: true, maxLength: 2000, placeholder: 'rack=r7 role=web' });
  const expect = textInput({ value: old?.expect, required: true, maxLength: 2000, placeholder: 'nvme=2 memory=256G links=2x25G' });
  const save = saving({ noun: 'expectation', opened: old, read: storedIn('expectations') });
  openForm({
    title: old ? `Edit expectation ${old.name}` : 'Add an expectation', button: 'Save expectation', wide: true, done: view.reload,
    body: [field('name', 'Name', name, 'Use a–z, digits, dots and dashes.'),
      field('select', 'Machines', select, 'A machine filter. Use a stable attribute such as a label, or * for all machines.'),
      field('expect', 'Conditions', expect, 'For example, memory=256G, dimms=16x16G, cores>=32, nvme=2x3.84T, hdd=0, links=2x25G or health:good.'),
      h('p', null, manual('reference/filters#hardware', 'Hardware field reference'))],
    save: () => {
      const chosenName = name.value.trim(), filters = { select: select.value, expect: expect.value };
      return save(chosenName, filters, (version, fields) => callIf(version, 'PUT', pathOf(chosenName), fields));
    },
  });
}

/** @param {View<API.ExpectationList>} view @param {API.Expectation} one */
function remove(view, one) {
  ask('settings', {
    title: `Delete expectation ${one.name}?`, button: 'Delete expectation', danger: true,
    says: 'This expectation will no longer block installs.', run: () => call('DELETE', pathOf(one.name)), done: view.reload,
  });
}

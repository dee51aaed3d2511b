// The card of the machine page that shows its readings, its last test, and how it differs.

import { call } from '../client/api.js';
import { open as openCheck, result } from './check.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** The findings for the top of the page: faults and unmet expectations, which the node lists first. @param {API.Checkup} c */
function alarms(c) {
  if (c.result !== 'bad' && c.result !== 'unexpected') return [];
  return c.cells.findings?.slice(0, (c.faults?.length ?? 0) + (c.unmet?.length ?? 0)) ?? [];
}

/** @param {API.MachinePage} page @param {API.Checkup} c */
export function healthCard(page, c) {
  const { app } = page;
  const now = app.store.now(), why = app.why();
  const dates = [c.read_at ? `updated ${stamp(c.read_at, now)}` : 'no health data reported', c.tested_at && `tested ${stamp(c.tested_at, now)}`, c.testing && 'test pending'];
  /** @type {[string, any][]} */
  const parts = (c.lines ?? []).filter((line) => !line.disk && !line.nic)
    .map(({ part, text, bad }) => [part[0].toUpperCase() + part.slice(1), bad ? h('b.warn', null, text) : text]);
  parts.push(['Disks', c.cells.disks && h('a', { href: page.href('disks') }, c.cells.disks)]);
  parts.push(['NICs', c.cells.cables && h('a', { href: page.href('network') }, 'Links and switch ports')]);
  const remarks = c.cells.findings?.slice(alarms(c).length) ?? [];
  const unaccepted = (c.unmet && !c.accepted) || (c.faults && !c.faults_accepted);
  const actions = [h('button.small', { type: 'button', data: { do: 'check' }, onclick: () => openCheck(app, [c.machine_id]) }, 'Check…'),
    unaccepted && h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept' }, onclick: () => askToAccept(c) }, 'Accept as is…'),
    (c.accepted || c.faults_accepted) && h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'end-acceptance' }, onclick: () => askToEndAcceptance(c) }, 'Revoke acceptance…')];
  return card({ title: 'Health', actions },
    h('div.actions', null, result(c), h('span.soft', null, dates.filter(Boolean).join(', '))),
    remarks.length > 0 && h('div.note', null, remarks.map((finding) => h('p', null, finding))),
    facts(parts));
}

/**
 * What speaks against an install, for the top of the page.
 * @param {API.MachinePage} page @param {API.Checkup} c @param {string} said what another note says already
 */
export function healthNote(page, c, said = '') {
  const findings = alarms(c).filter((finding) => !said.includes(finding));
  if (findings.length === 0) return null;
  const failing = c.lines?.find((line) => line.bad);
  let tab = 'hardware';
  if (failing?.disk) tab = 'disks';
  if (failing?.nic) tab = 'network';
  return h('div.note.bad.findings', null,
    h('p', null, h('b', null, c.result === 'bad' ? 'Health: ' : 'Hardware mismatch: '),
      findings.length === 1 && `${findings[0]}. `, h('a', { href: page.href(tab) }, 'Show details')),
    findings.length > 1 && h('ul', null, findings.map((finding) => h('li', null, finding))));
}

/** @param {API.Checkup} c */
function askToAccept({ machine_id: id, name, unmet = [], faults = [] }) {
  ask('accept', {
    title: `Accept ${name} as is?`, button: 'Accept', says: [...faults, ...unmet, 'The machine can then be installed normally, unless a new problem is found.'],
    run: () => call('POST', `/machines/${encodeURIComponent(id)}/accept`, { unmet, faults }),
  });
}

/** @param {API.Checkup} c */
function askToEndAcceptance({ machine_id: id, name }) {
  ask('end-acceptance', {
    title: `Revoke the acceptance of ${name}?`, button: 'Revoke', says: 'New installs are blocked while the machine does not meet a hardware expectation. Failing hardware is listed under Needs attention again.',
    run: () => call('DELETE', `/machines/${encodeURIComponent(id)}/accept`),
  });
}

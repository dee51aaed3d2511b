// The card of the machine page that shows its readings, its last test, and how it differs.

import { call } from '../client/api.js';
import { open as openCheck, result } from './check.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { stamp } from '../lib/text.js';

/** @typedef {import('./check.js').Checkup} Checkup */

/** @param {any} app @param {Checkup} c */
export function healthCard(app, c) {
  const now = app.store.now(), why = app.why();
  const dates = [c.read_at ? `read ${stamp(c.read_at, now)}` : 'Its agent has sent no health data.', c.tested_at && `tested ${stamp(c.tested_at, now)}`, c.testing && 'a test is awaited'];
  /** @type {[string, any][]} */
  const parts = (c.lines ?? []).map(({ part, text, bad }) => [part[0].toUpperCase() + part.slice(1), bad ? h('b.warn', null, text) : text]);
  const unaccepted = (c.unmet && !c.accepted) || (c.faults && !c.faults_accepted);
  const actions = [h('button.small', { type: 'button', data: { do: 'check' }, onclick: () => openCheck(app, [c.machine_id]) }, 'Check…'),
    unaccepted && h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'accept' }, onclick: () => askToAccept(c) }, 'Accept as it is…'),
    (c.accepted || c.faults_accepted) && h('button.small', { type: 'button', disabled: Boolean(why), title: why, data: { do: 'end-acceptance' }, onclick: () => askToEndAcceptance(c) }, 'Take acceptance back…')];
  return card({ title: 'Health and cables', actions },
    h('div.actions', null, result(c), h('span.soft', null, dates.filter(Boolean).join(', '))),
    c.cells.findings && h(c.result === 'bad' ? 'div.note.bad' : 'div.note', null, c.cells.findings.map((finding) => h('p', null, finding))),
    parts.length > 0 && facts(parts));
}

/**
 * The card is in a tab, so what speaks against an install is also said at the top.
 * @param {Checkup} c @param {string} href of that tab @param {string} said what another note says already
 */
export function healthNote(c, href, said = '') {
  if (c.result !== 'bad' && c.result !== 'unexpected') return null;
  if (!c.unmet && c.faults?.every((fault) => said.includes(fault))) return null;
  const title = c.result === 'bad' ? 'Health: ' : 'Not as expected: ';
  const [first, ...more] = c.cells.findings?.filter((finding) => !said.includes(finding)) ?? [];
  return h('p.note.bad', null, h('b', null, title), first && `${first}. `, h('a', { href }, more.length > 0 ? `See this and ${more.length} more` : 'See its health'));
}

/** @param {Checkup} c */
function askToAccept({ machine_id: id, name, unmet = [], faults = [] }) {
  ask('accept', {
    title: `Accept ${name} as it is?`, button: 'Accept', says: [...faults, ...unmet, 'It can then be installed like any other machine, until something else is wrong with it.'],
    run: () => call('POST', `/machines/${encodeURIComponent(id)}/accept`, { unmet, faults }),
  });
}

/** @param {Checkup} c */
function askToEndAcceptance({ machine_id: id, name }) {
  ask('end-acceptance', {
    title: `No longer accept ${name} as it is?`, button: 'Take it back', says: 'No new install is approved for it while it falls short of an expectation, and it needs attention while it is bad.',
    run: () => call('DELETE', `/machines/${encodeURIComponent(id)}/accept`),
  });
}

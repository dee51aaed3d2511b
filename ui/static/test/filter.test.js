import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from '../filter/filter.js';
import { explain } from '../filter/explain.js';

const { rows, cases } = JSON.parse(readFileSync(new URL('../../filter/testdata/cases.json', import.meta.url), 'utf8'));

test('the page filters like the node', () => {
  for (const want of cases) {
    const { match, problem } = parse(want.query, rows);
    const matches = rows.filter((r) => match(r.machine, r.task)).map((r) => r.machine.name).join(' ');
    const why = explain(want.query, rows);
    assert.deepEqual({ query: want.query, matches, problem, why }, { matches: '', problem: '', why: '', ...want });
  }
});

test('a task is found before its machine is seen', () => {
  const task = { id: 't-1', phase: 'queued', target_mac: '52:54:00:00:00:09', stall: {}, problems: [{ kind: 'stalled' }], network_config: { hostname: 'new-9' } };
  assert.ok(parse('new-9 525400000009 state:queued needs:you is:stalled').match(null, task));
  assert.ok(!parse('role=*').match(null, task));
});

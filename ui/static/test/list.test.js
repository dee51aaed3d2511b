import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';
import { labelFilter } from '../list/columns.js';
import { Lines } from '../list/lines.js';
import { News } from '../shell/news.js';
import { layOutRack, units } from '../rack/layout.js';
import { phases, Row } from '../list/row.js';

function row(name, machine = {}, task = null) {
  const r = Object.assign(new Row(`m/${name}`), { machine: machine && { id: name, name, phase: 'discovered', ...machine }, task });
  r.derive();
  return r;
}
function change(r, machine) {
  r.machine = { ...r.machine, ...machine };
  r.derive();
}
const fleet = (...rows) => new Map(rows.map((r) => [r.key, r]));
const read = (lines) => lines.items.map((item) => item.title ?? item.name);
const listed = (all, look = {}) => read(new Lines(look).update(all));
const seeded = (seed) => (n) => (seed = seed * 48271 % 2147483647) % n;

test('what needs a person comes first, also under a label, and numbers sort as numbers', () => {
  const labels = { rack: 'r10' };
  const all = fleet(row('w10', { labels }), row('W9', { labels: { rack: 'r9' } }), row('w011'), row('x', { problems: [{ rank: 10 }], labels }), row('y', { problems: [{ rank: 2 }] }));
  assert.deepEqual(listed(all), ['Needs attention', 'y', 'x', 'Discovered', 'W9', 'w10', 'w011']);
  assert.deepEqual(listed(all, { group: 'rack' }), ['rack r9', 'W9', 'rack r10', 'x', 'w10', 'No rack label', 'y', 'w011']);
  assert.deepEqual(listed(all, { sort: '-name' }), ['y', 'x', 'w011', 'w10', 'W9']);
  assert.equal(listed(all, { group: 'constructor' })[0], 'No constructor label');
});

test('updating gives the same lines as starting over', () => {
  const random = seeded(1);
  for (const look of [{}, { sort: '-state' }, { group: 'rack' }, { q: 'rack=1,2' }]) {
    const all = fleet(), lines = new Lines(look);
    for (let i = 0; i < 200; i++) {
      const r = row(`n${random(20)}`);
      if (!all.has(r.key)) all.set(r.key, r);
      change(all.get(r.key), { phase: phases[random(phases.length)], labels: { rack: `${random(4)}` } });
      all.delete(`m/n${random(60)}`);
      if (random(2)) assert.deepEqual(read(lines.update(all)), listed(all, look));
    }
  }
});

test('only changed rows are matched again', (t) => {
  const a = row('a'), all = fleet(a, row('b')), lines = new Lines({ q: 'a' }).update(all);
  const match = t.mock.method(lines.filter, 'match');
  change(a, { phase: 'failed' });
  lines.update(all);
  assert.equal(match.mock.callCount(), 1);
});

test('a misspelled exclusion is caught once the fleet has arrived', () => {
  const all = fleet(row('a', { labels: { role: 'db' } })), lines = new Lines({ q: '-rolle=db' });
  assert.equal(lines.update(all, false).filter.problem, '');
  assert.deepEqual(lines.update(all).rows, []);
});

test('a click on a label finds that value only', () => {
  const values = ['a', 'a b', 'a,b', 'a*', 'a=b', '19" Bob\'s', 'a\\b', '机架'];
  const all = fleet(...values.map((v) => row(v, { labels: { k: v } })));
  for (const v of values) assert.deepEqual(listed(all, { q: labelFilter('k', v), sort: 'name' }), [v]);
  for (const key of ['state', 'name', 'Is', 'label']) {
    const labelled = fleet(row('prod'), row('b', { labels: { [key]: 'prod' } }));
    assert.deepEqual(listed(labelled, { q: labelFilter(key, 'prod'), sort: 'name' }), ['b']);
  }
});

test('an installed system has no Install button, even while it waits for a one-time boot', () => {
  assert.equal(row('a', { phase: 'queued', actions: ['install'], installed: {} }).button, '');
  assert.equal(row('a', { phase: 'waiting', installed: {} }, { actions: ['approve'] }).button, 'approve');
  assert.equal(row('a', { actions: ['install'] }).button, 'install');
  assert.equal(row('a', { actions: ['install'] }, { status: 'cancelled', actions: ['retry'] }).button, 'install');
  for (const [failures, button] of [[0, 'retry'], [1, 'install']]) {
    const failed = new Row('m/a', { batches: new Map([['b-1', { failed_user_data: failures }]]) });
    Object.assign(failed, { machine: { phase: 'failed', actions: ['install'] }, task: { batch_id: 'b-1', actions: ['retry'] } }).derive();
    assert.equal(failed.button, button);
  }
});

test('a task without a machine is named by the end of its MAC', () => {
  assert.match(row('t', null, { target_mac: '52:54:00:77:00:09' }).name, /^…:77:00:09/);
});

test('a row shows the node’s facts, and adds only what depends on the clock', () => {
  const r = row('a', { phase: 'installed', state: 'written', boot_mac: 'b', ids: { macs: ['a', 'b'] }, detail: 'x · y' });
  assert.deepEqual([r.state, r.mac, r.status(0)], ['written', 'b', 'x · y']);
  const unseen = row('a', { phase: 'installed', state: 'not seen', unseen_since: '2026-01-01T10:00:00Z' });
  assert.equal(unseen.status(Date.parse('2026-01-01T10:12:30Z')), 'not seen for 12 min');
});

test('units are read as people write them', () => {
  for (const [unit, height] of [['7', '2'], ['U07', '2U'], ['7-8', ''], ['u8 – u7', '4']]) assert.deepEqual(units(unit, height), { low: 7, high: 8 });
  for (const height of ['', '0', '-3', 'tall']) assert.deepEqual(units('7', height), { low: 7, high: 7 });
  for (const unit of ['', 'top', '-1', '7.5', '61', '1-999999999999']) assert.equal(units(unit, ''), null);
});

test('whatever the labels say, a rack loses no machine and draws none over another', () => {
  const random = seeded(2), junk = () => Array.from({ length: random(4) }, () => '0112345U- '[random(10)]).join('');
  for (let round = 0; round < 100; round++) {
    const { slots, loose } = layOutRack(Array.from({ length: 30 }, (_, i) => row(`n${i}`, { labels: { unit: junk(), height: junk() } })));
    assert.equal(slots.length + loose.length, 30);
    for (const a of slots) {
      assert.ok(a.low <= a.high && a.lane < a.lanes && a.lanes <= 4);
      assert.ok(slots.every((b) => a === b || a.low > b.high || b.low > a.high || (a.lanes === b.lanes && a.lane !== b.lane)));
    }
  }
});

test('news is told once, and a waiting batch speaks for its machines', () => {
  const rows = ['a', 'b', 'c'].map((name) => row(name, { phase: 'waiting', problems: [{ kind: 'waiting' }] }, { batch_id: 'b-1' }));
  const store = { rows: fleet(...rows), batches: new Map([['b-1', { id: 'b-1', state: 'waiting', summary: '3 wait' }]]), now: Date.now };
  const news = new News(), told = () => news.read(store).map((n) => n.says);
  assert.deepEqual(told(), ['Batch needs review: 3 wait.']);
  for (const r of rows) change(r, { phase: 'failed', problems: [{ kind: 'failed' }] });
  assert.deepEqual(told(), ['a and 2 other machines need attention.']);
  assert.deepEqual(told(), []);
});

test('the page preloads exactly the modules that it starts with', () => {
  const named = (file, pattern) => [...readFileSync(new URL(`../${file}`, import.meta.url), 'utf8').matchAll(pattern)].map((m) => m[1]);
  const needed = new Set(['main.js']);
  for (const file of needed) for (const next of named(file, /^(?:import|export) .* from '(.*)'/gm)) needed.add(posix.join(file, '..', next));
  assert.deepEqual(named('index.html', /"([\w/]+\.js)"/g).sort(), [...needed].sort());
});

test('a machine does not show the image of a cancelled task', () => {
  assert.equal(row('a', { phase: 'erased' }, { status: 'cancelled', image: 'os' }).image, '');
  assert.equal(row('a', { phase: 'queued' }, { status: 'approved', image: 'os' }).image, 'os');
});

test('a failed machine says once that it is still approved', () => {
  const machine = { phase: 'failed', phase_text: 'the BMC is not responding', approved_install: { until: '2026-07-01T22:30:00Z' } };
  assert.equal(row('a', machine).status(0).match(/still approved/g).length, 1);
});

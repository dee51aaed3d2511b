import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Ticks } from '../batch/ticks.js';

const row = (id, more) => ({ machine_id: id, name: id, hostname: id, plan_hash: 'first', erase: { serial: id }, has_data: false, ...more });
const noPlan = { plan_hash: undefined, erase: undefined, problem: 'no disk fits' };
const ticked = (ticks) => ticks.approval().plans.map((plan) => plan.machine_id).sort().join(' ');

function review(...rows) {
  const ticks = new Ticks();
  ticks.take(rows, true);
  return ticks;
}

test('disks with data start unticked, and a task without a plan counts as no disk', () => {
  const ticks = review(row('blank'), row('broken', noPlan), row('data', { has_data: true }), row('off', { ...noPlan, restart: true }));
  assert.deepEqual([...ticks.lines.keys()], ['data', 'broken', 'off', 'blank']);
  assert.equal(ticked(ticks), 'blank off');
  ticks.set(() => true, true);
  assert.equal(ticked(ticks), 'blank data off');
  assert.equal(ticks.approval().confirm, 2);
});

test('the only machine starts selected despite its data, but not with a concern or after a change', () => {
  const [data, worn] = [new Ticks(true), new Ticks(true)];
  data.take([row('db', { has_data: true })], true);
  worn.take([row('db', { concerns: ['worn'] })], true);
  assert.deepEqual([ticked(data), ticked(worn)], ['db', '']);
  data.take([row('db', { has_data: true, plan_hash: 'second' })], false);
  assert.equal(ticked(data), '');
});

test('selecting an install that is known to fail overrides nothing, and a fix selects it again', () => {
  const failing = row('db', { will_fail: ['no SSH key'] });
  const ticks = review(row('web'), failing);
  assert.deepEqual([ticked(ticks), ticks.approval().allow_lockout], ['web', undefined]);
  ticks.take([row('web'), row('db', { plan_hash: 'with a key' })], true);
  assert.deepEqual([ticked(ticks), ticks.approval().allow_lockout], ['db web', undefined]);
  ticks.take([row('web'), failing], true);
  assert.equal(ticked(ticks), 'web');
  ticks.set((one) => one.machine_id === 'db', true);
  assert.deepEqual([ticked(ticks), ticks.approval().allow_lockout], ['db web', undefined]);
});

test('a selected machine that boots stays selected, unless it has something to lose', () => {
  const off = { ...noPlan, restart: true };
  const ticks = review(row('blank', off), row('data', off));
  assert.equal(ticks.take([row('blank'), row('data', { has_data: true })], false), true);
  assert.equal(ticked(ticks), 'blank');
  const waiting = review(row('off', off));
  waiting.take([row('off', { ...off, settings_hash: 'of a colleague' })], false);
  assert.equal(ticked(waiting), '');
});

test('what changes, goes or arrives while the table is read is not ticked', () => {
  const ticks = review(row('same'), row('changed'), row('gone'), row('mended', noPlan));
  const next = [row('same'), row('changed', { plan_hash: 'second' }), row('mended'), row('new')];
  assert.equal(ticks.take(next, false), true);
  assert.equal(ticked(ticks), 'same');
  assert.equal(ticks.take(next, false), false);
});

test('each plan says what was shown of its power, and a shutdown that was not shown is not ticked', () => {
  const off = { start: { how: 'power_on' } }, running = { start: { how: 'restart' } };
  const ticks = review(row('agent'), row('off', off), row('running', running), row('started', off));
  ticks.take([row('agent'), row('off', off), row('running', running), row('started', running)], true);
  const { plans, shutdowns } = ticks.approval();
  assert.deepEqual(plans.map((plan) => plan.power), ['none', 'power_on', 'restart']);
  assert.equal(shutdowns, 1);
});

test('new settings keep a choice for the same disk, and never tick another disk with data', () => {
  const data = { has_data: true }, other = { erase: { serial: 'other' } };
  const ticks = review(row('same', data), row('moved', data), row('declined'), row('blank'));
  ticks.set((r) => r.has_data, true);
  ticks.set((r) => r.name === 'declined', false);
  const next = [row('same', data), row('moved', { ...data, ...other }), row('declined', other), row('blank', other)];
  ticks.take(next.map((r) => ({ ...r, plan_hash: 'second' })), true);
  assert.equal(ticked(ticks), 'blank same');
  assert.ok(ticks.approval().plans.every((plan) => plan.plan_hash === 'second'));
});

test('a machine with a concern starts unticked, and a new concern takes its tick away', () => {
  const worn = { concerns: ['its disk is worn out'] };
  const ticks = review(row('good'), row('bad', worn));
  assert.equal(ticked(ticks), 'good');
  ticks.set(() => true, true);
  ticks.take([row('good', worn), row('bad', worn)], false);
  assert.equal(ticked(ticks), 'bad');
});

test('an edit that gives a running machine a plan is not reported as a change', () => {
  const ticks = review(row('running', noPlan));
  ticks.take([row('running', { start: { how: 'restart' }, has_data: true })], true);
  assert.deepEqual(ticks.rows((line) => line.changed || line.ticked), []);
});

test('a reinstall over its own OS is selected, unless the review also has new machines', () => {
  const own = row('own', { has_data: true, only_old_os: true, old_system: [{ serial: 'own' }] });
  const other = row('other', { has_data: true, other_data: [{ serial: 'other' }] });
  const selected = (...rows) => review(...rows).rows((line) => line.ticked).map(({ name }) => name);
  assert.deepEqual(selected(own, other), ['own']);
  assert.deepEqual(selected(own, row('blank')), ['blank']);
  assert.deepEqual(selected(own, row('new', { plan_hash: undefined, problem: 'no image yet' })), []);
});

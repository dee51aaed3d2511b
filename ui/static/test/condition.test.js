import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batchSign, signOf } from '../lib/condition.js';
import { Row } from '../list/row.js';
import { problemGroups } from '../overview/problems.js';

function row(machine) {
  const r = Object.assign(new Row('m/a'), { machine: { id: 'a', name: 'a', phase: 'installed', phase_text: 'booted as a', ...machine } });
  r.derive();
  return r;
}
const critical = { kind: 'from_a_newer_node', severity: 'critical', text: 'it is down' };
const warning = { kind: 'bmc', severity: 'warning', text: 'the BMC does not respond' };

test('a sign comes from the worst problem, and green needs a running OS', () => {
  for (const [machine, want] of [
    [{}, 'installed'],
    [{ phase: 'queued' }, 'queued'],
    [{ phase: 'queued', problems: [critical, warning] }, 'failed'],
    [{ problems: [warning], power: { state: 'off' } }, 'warning'],
    [{ power: { state: 'off' } }, 'idle'],
    [{ state: 'written' }, 'idle'],
    [{ unseen_since: '2026-01-01T10:00:00Z' }, 'idle'],
    [{ out_of_service: 'spare' }, 'idle'],
  ]) assert.equal(signOf(row(machine)), want, JSON.stringify(machine));
});

test('a row names its worst problem first, and each problem once', () => {
  assert.equal(row({ problems: [critical, warning] }).detail, 'it is down; the BMC does not respond');
  assert.equal(row({ phase: 'queued', phase_text: 'waiting for its turn', problems: [critical] }).detail, 'it is down; waiting for its turn');
  assert.deepEqual(['held by ann', '', 'boot: it is down'].map((says) => row({ problems: [critical] }).withWorstProblem(says)),
    ['it is down; held by ann', 'it is down', 'boot: it is down']);
  const problems = [{ kind: 'failed', severity: 'critical', text: 'outdated by a later frame' }, warning];
  assert.equal(row({ phase: 'failed', phase_text: `cannot boot: ${warning.text}`, problems }).detail, 'cannot boot: the BMC does not respond');
});

test('a batch is green only if all of its machines are', () => {
  for (const [batch, signs, want] of [
    [{}, ['installed', 'installed'], 'installed'],
    [{}, ['installed', 'warning'], 'warning'],
    [{}, ['installed', 'idle'], 'idle'],
    [{}, ['installed'], 'idle'], // the other machine has a newer task
    [{ failed: 1 }, ['installed'], 'failed'],
    [{ failed: 1, cancelled: 1 }, ['installed', 'installed'], 'idle'],
    [{ state: 'running' }, ['installing', 'failed'], 'failed'],
  ]) assert.equal(batchSign({ state: 'done', total: 2, failed: 0, ...batch }, signs), want, JSON.stringify([batch, signs]));
});

test('an unknown machine that needs shim comes with the command that adds it', () => {
  const fix = 'run lpmos machine add NAME --mac 52:54:00:00:00:01 --bootloader shim';
  const problems = [{ kind: 'not_added', severity: 'notice', count: 1, examples: [{ name: '52:54:00:00:00:01', text: 'Secure Boot', fix }] }];
  assert.equal(problemGroups({ stats: { problems }, find: () => null, batches: new Map() }, false)[0].lines[0].fix, fix);
});

test('a power-off notice is gray', () => {
  const problems = [{ kind: 'powered_off', severity: 'notice', count: 1, examples: [{ name: 'a', text: 'powered off' }] }];
  assert.equal(problemGroups({ stats: { problems }, find: () => null, batches: new Map() }, true)[0].tone, 'idle');
});

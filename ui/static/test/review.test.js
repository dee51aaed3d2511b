import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesOf, groupsOf, losses, serialsToType } from '../review/plans.js';
import { isSafe } from '../batch/ticks.js';
import { noticesOfRow, topicsOf } from '../review/topics.js';

const row = (name, more) => ({ name, plan_hash: name, image: 'debian', disks: 1, erase: { serial: name, size_bytes: 1e9 }, contents: 'blank', ...more });
const withData = (name, contents) => row(name, { contents, has_data: true, erase: { serial: name, size_bytes: 1e9, contents: { table: 'gpt' } } });
const other = (contents_text) => [{ id: 'other', size_bytes: 2e9, contents_text }];
const grouped = (...rows) => groupsOf(rows).map((group) => group.rows.map(({ name }) => name).join(''));

test('machines that lose different things never share a group, and data comes first', () => {
  assert.deepEqual(grouped(row('a'), row('b'), withData('c', 'xfs "db"'), withData('d', 'xfs "db"'), withData('e', 'xfs "mail"')), ['e', 'cd', 'ab']);
  assert.deepEqual(grouped(row('c'), row('a', { at_risk: other('db') }), row('b', { at_risk: other('mail') })), ['a', 'b', 'c']);
  assert.deepEqual(grouped(row('a'), row('b', { image: 'rocky' }), row('c', { concerns: ['worn'] })), ['ac', 'b']);
});

test('untouched disks may differ within a group, which says so', () => {
  const groups = groupsOf([row('a', { untouched: other('db') }), row('b', { untouched: other('mail') })]);
  assert.deepEqual(groups.map(({ changes }) => changes.map(({ before }) => before)), [['blank', 'contents vary']]);
});

test('virtual media is not drawn as a disk, but a USB stick is', () => {
  const untouched = [{ id: 'CD', external: 'virtual_media' }, { id: 'STICK', external: 'removable' }];
  assert.deepEqual(changesOf(row('a', { untouched })).flatMap(({ ids }) => ids), ['a', 'STICK']);
});

test('each used disk with data is confirmed by its serial number, and one emptied disk stands for all', () => {
  const disk = (serial) => ({ serial, becomes: 'a mirror', contents: { table: 'gpt' } });
  const asked = (more) => serialsToType(row('a', more)).serials;
  assert.deepEqual(asked({}), []);
  assert.deepEqual(asked({ used: [disk('A'), disk('B')], emptied: [disk('C')], disks: 3 }), ['A', 'B']);
  assert.deepEqual(asked({ emptied: [disk('C'), disk('D')], disks: 2 }), ['C']);
});

test('a disk that may hold data is counted and not preselected, but the node asks for no serial number', () => {
  const disk = { serial: 'CEPH', size_bytes: 1e9 };
  const unseen = row('a', { emptied: [disk], disks: 2, disk_contents: [{ ...disk, role: 'data', unseen: true }] });
  assert.deepEqual(losses([unseen]), { data: 0, unseen: 1, os: 0, blank: 1 });
  assert.deepEqual([isSafe(row('a')), isSafe(unseen), serialsToType(unseen).serials], [true, false, []]);
});

test('a title appears once and keeps every detail, after the problems', () => {
  const noLink = (name) => row(name, { notices: [{ level: 'warning', title: 'No link', text: `NIC of ${name}` }] });
  const rows = [noLink('a'), noLink('b'), row('c', { notices: [{ level: 'warning', title: '', text: 'untitled' }] }), row('d', { problem: 'no disk fits' })];
  const topics = topicsOf(rows.map((each) => ({ name: each.name, notices: noticesOfRow(each, [], 'Refused') })));
  assert.deepEqual(topics.map(({ title, details }) => [title, ...details.map(({ text }) => text)]),
    [['Refused', 'no disk fits'], ['', 'untitled'], ['No link', 'NIC of a', 'NIC of b']]);
});

test('a protected machine is known by the kind of its problem, and other problems keep their text', () => {
  const problem = 'reworded: lpmos machine unprotect db';
  const textOf = (more) => noticesOfRow(row('db', { problem, ...more }), [], 'Refused')[0].text;
  assert.equal(textOf({ kind: 'machine_protected' }), 'machine db is protected; an admin can unprotect it on its page');
  assert.equal(textOf({}), problem);
});

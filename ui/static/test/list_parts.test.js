import assert from 'node:assert/strict';
import { File } from 'node:buffer';
import { test } from 'node:test';
import { findColumn } from '../list/columns.js';
import { parse } from '../filter/filter.js';
import { Lines, tally } from '../list/lines.js';
import { choices, fieldFacets, labelFacet, ticked, toggled } from '../list/facets.js';
import { kindOf } from '../list/file_kind.js';
import { Row } from '../list/row.js';

function row(name, machine = {}, task = null) {
  const r = Object.assign(new Row(`m/${name}`), { machine: { id: name, name, phase: 'discovered', ...machine }, task });
  r.derive();
  return r;
}
const fleet = (...rows) => new Map(rows.map((r) => [r.key, r]));

test('a tick changes only its own word of the filter', () => {
  const [state] = fieldFacets, site = labelFacet('site');
  assert.equal(toggled('web -state:lost', state, 'failed'), 'web -state:lost state:failed');
  assert.equal(toggled('STATE=Failed,lost web', state, 'failed'), 'state:lost web');
  assert.equal(toggled('a site="Hall 2, east" b', site, 'x'), 'a site="Hall 2, east",x b');
  assert.equal(toggled('a site="Hall 2, east" b', site, 'Hall 2, east'), 'a b');
});

test('whatever the labels say, a tick finds as many machines as the menu has counted', () => {
  let seed = 3;
  const random = (n) => (seed = seed * 48271 % 2147483647) % n;
  const junk = () => `a${Array.from({ length: random(4) }, () => 'Aa ,"\'*=:-机'[random(11)]).join('')}`;
  const rows = Array.from({ length: 200 }, (_, i) => row(`n${i}`, {
    labels: { k: junk(), state: junk() }, protected: i % 3 === 0, installed: { image: `tiny-${i % 11}` }, power: { state: ['on', 'off'][i % 3] },
    summary: { product: junk(), firmware: 'uefi', bios_version: `2.${i % 12}`, bmc_version: `7.1 build ${i % 11}` },
    hardware: { memory_bytes: (1 + i % 4) * 2 ** 29, cores: i % 5, switches: ['leaf-1', 'leaf-1'], arch: ['amd64', 'arm64'][i % 2],
      gpus: [{ count: 8, maker: 'NVIDIA', id: '10de:2330' }, { count: 1, id: '1d95:0600' }].slice(i % 3) },
  }));
  for (const facet of [...fieldFacets, labelFacet('k'), labelFacet('state')]) {
    const offered = choices(rows, 'n1', facet);
    assert.ok(offered.length > 0, facet.title);
    for (const { value, count } of offered) {
      const query = toggled('n1', facet, value), { match, problem } = parse(query, rows);
      assert.equal(rows.filter((r) => match(r.machine, r.task)).length, count, `${query} ${problem}`);
      assert.deepEqual(ticked(query, facet), [value.toLowerCase()]);
      assert.equal(toggled(query, facet, value), 'n1');
    }
  }
});

test('a file is told by its ending, its size or its first bytes', async () => {
  const iso = [new Uint8Array(32769), 'CD001'];
  for (const [name, parts, kind] of [
    ['hosts.CSV', [new Uint8Array(9 << 20)], 'list'], ['hosts', ['10.0.0.1 a\n'], 'list'], ['sheet', ['PK\x03\x04\0'], 'list'],
    ['export', [Uint8Array.of(0xff, 0xfe, 97, 0)], 'list'], ['empty', [], 'list'],
    ['a.qcow2', ['x'], 'image'], ['a.raw.xz', ['x'], 'image'], ['disk', ['QFI\0'], 'image'], ['large', ['x'.repeat(9 << 20)], 'image'],
    ['a.iso', ['x'], 'iso'], ['a.img', iso, 'iso'],
  ]) assert.equal(await kindOf(new File(parts, name)), kind, name);
});

test('only those who can do something are told that they are needed', () => {
  const problems = [{ rank: 1 }];
  const seenBy = (name, role) => {
    const all = fleet(row('a', { phase: 'waiting', problems }, { first_word: { by: 'otto' } }), row('b', { phase: 'failed', problems })), who = { name, role };
    return [tally(all).counts.needs, ...new Lines({}).update(all, true, who).items.map((item) => item.title ?? item.name)];
  };
  assert.deepEqual(seenBy('anna', 'admin'), [2, 'Needs attention', 'a', 'b']);
  assert.deepEqual(seenBy('otto', 'admin'), [2, 'Needs attention', 'b', 'Needs attention from someone else', 'a']);
  assert.deepEqual(seenBy('vera', 'viewer'), [2, 'Needs attention from someone else', 'a', 'b']);
  assert.equal(row('a', { phase: 'waiting', phase_text: 'waiting for approval' }).status(0), 'waiting for approval');
});

test('"Last seen" counts only for a machine that is silent', () => {
  const seen = (machine) => findColumn('seen').text(row('a', { phase: 'installed', contact_at: '2026-01-01T10:00:00Z', ...machine }), { now: Date.parse('2026-01-01T10:11:00Z') });
  assert.equal(seen({ power: { state: 'on' } }), '');
  assert.equal(seen({ power: { state: 'off' } }), '11 min ago');
  assert.equal(seen({ unseen_since: '2026-01-01T10:08:00Z' }), '3 min ago');
});

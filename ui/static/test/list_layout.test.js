import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diskSearch } from '../list/disk_search.js';
import { layout } from '../list/layout.js';

test('the default columns fit every window, and include power and address', () => {
  for (let room = 670; room < 2000; room += 10) {
    const { columns, width } = layout(room, undefined, '');
    assert.ok(width <= room, `${width} px in ${room}`);
    assert.equal(columns.filter((c) => c.id === 'power' || c.id === 'ip').length, 2);
  }
});

test('the GPU column takes room only if a machine has a GPU', () => {
  const shown = (/** @type {any} */ machine) => layout(1320, undefined, '', (c) => c.id === 'gpu' && !c.text(/** @type {any} */ ({ machine }))).columns;
  const machine = { hardware: { gpus: [{ count: 8, maker: 'NVIDIA', id: '10de:2330' }, { count: 1, id: '1d95:0600' }] } };
  assert.equal(shown(machine).find((c) => c.id === 'gpu').text(/** @type {any} */ ({ machine })), '8 × NVIDIA 10de:2330, 1 × 1d95:0600');
  assert.deepEqual(shown({}).slice(-4).map((c) => c.id), ['model', 'serial', 'mac', 'act']);
});

test('a column stands alone without its partner, and unknown columns are ignored', () => {
  const { columns } = layout(1000, ['mac', 'nonsense', 'label:constructor'], '');
  assert.deepEqual(columns.map((c) => `${c.track} ${c.id}`),
    ['1 pick', '2 name', '3 state', '3 doing', '4 label:constructor', '5 mac', '6 act']);
});

test('a search highlights only the disks that made the machine match', () => {
  const disks = [{ id: 'WEB-1-A', model: 'Samsung PM893', wwn: 'naa.5002538e00000100' }, { id: 'ZL2K9', model: 'Exos' }];
  const machine = { name: 'web-1', labels: { rack: 'r1' }, summary: { disks }, storage: { lost: [{ id: 'GONE7' }] } };
  const cases = {
    'zl2k': ['ZL2K9'], 'rack=r1 disk:exos': ['ZL2K9'], 'disk=web*,zl*': ['WEB-1-A', 'ZL2K9'], 'gone7': ['GONE7'],
    '0x5002538e00000100': ['WEB-1-A'], 'web-1': [], '-disk:other': [], '': [], 'disk:"': [],
  };
  for (const [query, want] of Object.entries(cases)) assert.deepEqual(diskSearch(query)({ machine }), want, query);
});

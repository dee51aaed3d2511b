// The bulk edit shows the node's assignment of addresses, and applies only what it has shown.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const browser = await launch();
after(() => browser.close());

test('the bulk edit assigns addresses from a pattern', async (t) => {
  const node = await startNode({ machines: 4, phase: 'discovered' });
  await node.api('machines/m-2', { address: '10.0.9.9' }, 'PUT');
  await node.api('machines/actions', { action: 'protect', machines: ['m-3'] });
  const machines = () => Promise.all([1, 2, 3, 4].map((n) => node.api(`machines/m-${n}`)));
  const addresses = async () => (await machines()).map((m) => m.address);

  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  t.after(() => page.close());
  const sees = (/** @type {string} */ text) => page.waitForSelector(`dialog[open]:has-text("${text}")`);
  const closed = () => page.waitForSelector('dialog', { state: 'detached' });
  const save = async (/** @type {string} */ labels, /** @type {string} */ address) => {
    await page.fill('#f-labels', labels);
    await page.fill('#f-address', address);
    await page.click('[data-confirm=label]');
  };
  await page.goto(node.url);
  await page.waitForSelector('[data-key="m/m-4"]');
  await page.keyboard.press('*');

  await actOnSelection(page, 'label');
  await save('', '10.0.7.{11..12}/24');
  await sees('too few free addresses');
  await save('san=10.0.30.{11..50}', '10.0.7.{11..50}/24');
  await sees('Replaces 10.0.9.9');
  await sees('Left out: the machine is protected');
  await node.api('machines/m-3', { labels: { vip: '10.0.7.11' } }, 'PUT');
  await page.click('[data-confirm=assign]');
  await sees('the assignment has changed');
  await sees('10.0.7.14');
  assert.deepEqual(await addresses(), [undefined, '10.0.9.9', undefined, undefined]);
  await page.click('[data-confirm=assign]');
  await closed();
  assert.deepEqual(await addresses(), ['10.0.7.12/24', '10.0.7.13/24', undefined, '10.0.7.14/24']);
  assert.deepEqual((await machines()).map((m) => m.labels?.san), ['10.0.30.11', '10.0.30.12', undefined, '10.0.30.13']);

  // Other labels are saved in one step, also on protected machines.
  await actOnSelection(page, 'label');
  await save('note={1..4}', '');
  await closed();
  assert.deepEqual((await machines()).map((m) => m.labels?.note), Array(4).fill('{1..4}'));
});

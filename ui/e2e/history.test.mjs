// A disk that leaves its machine, against a node in memory. LPMOS_SHOTS names a directory for a picture.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

test('the serial of a disk that is gone leads to its machine, where it is accounted for', async (t) => {
  const node = await startNode({ machines: 3, phase: 'discovered' });
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1280, height: 1200 } });
  const errors = [], sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  page.on('pageerror', (e) => errors.push(String(e)));
  await page.goto(node.url);
  await node.step('pull-disk', ['m-2']);
  await sees('#chips [data-filter="needs:attention"]', '1');

  await page.fill('#q', 'LAB-2-D2');
  await page.getByText('Disk LAB-2-D2 was last seen in').getByRole('link').click();
  await sees('[data-panel=hardware] tr', /disk LAB-2-D2 was removed.*may contain data/);
  if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/history.png` });
  await page.getByRole('button', { name: 'Acknowledge…' }).click();
  await page.click('dialog [data-confirm]');
  await page.locator('.notes .note.bad').waitFor({ state: 'detached' });
  assert.deepEqual(errors, []);
});

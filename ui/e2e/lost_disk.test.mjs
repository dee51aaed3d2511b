// A mirror that loses a disk, against a node in memory. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

/** A report of the array root with these disks, by slot. */
function arrays(...serials) {
  const members = serials.map((serial, slot) => ({ slot, serial, state: 'in_sync' })).filter((m) => m.serial);
  return { storage: { arrays: [{ name: 'root', level: 'raid1', disks: 2, running: true, members }], mounts: [{ path: '/', array: 'root' }] } };
}

test('the list and the page name the lost disk', async () => {
  const node = await startNode({ machines: 3, phase: 'discovered' });
  await node.step('mirrored', ['m-2']);
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const errors = [], sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  const shoot = (name) => process.env.LPMOS_SHOTS && page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}.png` });
  page.on('pageerror', (e) => errors.push(String(e)));
  await page.goto(node.url);
  await sees('tr[data-key="m/m-2"]', 'has not reported disk status');

  await node.step('storage', ['m-2'], arrays('HALF-1', ''));
  await sees('tr[data-state=degraded]', 'disk HALF-2 is missing or has failed: root is running on one disk');
  await sees('#chips [data-filter="needs:attention"]', '1');
  await shoot('lost-disk-list');
  await page.click('#chips [data-filter="is:degraded"]');
  await page.locator('tr[data-key="m/m-1"]').waitFor({ state: 'detached' });
  await page.click('tr[data-state=degraded] .c-name a');
  await sees('.notes [role=alert]', /Disk HALF-2 is missing or has failed.*lpmos-disks replace/);
  assert.equal(await page.locator('.notes .note.bad').count(), 1);
  await shoot('lost-disk-page');
  await page.evaluate(axe);
  assert.deepEqual(await page.locator('.notes').evaluate(async (el) => (await window.axe.run(el)).violations.map((v) => v.id)), []);

  await node.step('storage', ['m-2'], arrays('HALF-1', '<b>new</b>'));
  await page.locator('.note.storage').waitFor({ state: 'detached' });
  await node.step('storage', ['m-2'], arrays('HALF-1', ''));
  await sees('.note.storage', 'Disk <b>new</b> is missing or has failed');

  await node.step('storage', ['m-2'], { storage: {} });
  await page.click('[data-do=accept-storage]');
  await sees('dialog', 'is missing');
  await page.click('dialog footer button:has-text("Accept")');
  await page.locator('.note.storage').waitFor({ state: 'detached' });
  assert.deepEqual(errors, []);
});

// Systems are imported by name on the Images page, against a node in memory.
// LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

test('a click imports a system, says what was verified, and replaces it only after a question', async (t) => {
  const node = await startNode({ machines: 1, phase: 'installed' });
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${node.url}#/images`);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.waitForSelector('#catalog li');
  assert.equal(await node.run('publishers-asked'), 0);

  await page.click('[aria-label="Import talos"]');
  await page.waitForSelector('#catalog [role=status] :text("no signature and no digest were checked")');
  await page.click('a[href="#/images/talos"]');
  await page.waitForSelector('dd:has-text("only that it came over HTTPS")');
  await page.click('.crumb');
  await page.click('#catalog button:text-is("arm64")');

  // The socket tells of the failure, and so does the answer, which is held back here. It is shown once.
  await page.route('**/catalog/import', async (route) => {
    const response = await route.fetch();
    await page.waitForSelector('.note.bad:has-text("signature")');
    await route.fulfill({ response });
  }, { times: 1 });
  await page.click('[aria-label="Import flatcar-arm64"]');
  await page.waitForSelector('#catalog [role=alert]:has-text("the signature of the image is wrong")');
  assert.equal(await page.locator('.note.bad:has-text("signature")').count(), 1);

  await node.run('publish');
  await page.click('#catalog button:text-is("amd64")');
  await page.click('#page .page-head .opens-menu');
  await page.click('text=Check for updates');
  await page.waitForSelector('text=Updates are available for talos.');
  await page.evaluate(axe);
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 1100 });
    await page.locator('#catalog').scrollIntoViewIfNeeded();
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/catalog-${width}.png` });
    assert.deepEqual(await page.evaluate('axe.run("#catalog").then((found) => found.violations.map((v) => v.id))'), []);
  }

  await page.click('[aria-label="Update talos"]');
  await page.click('dialog [data-confirm]');
  await page.waitForSelector('#catalog [data-entry=talos]:has-text("v1.1 (latest)")');
  const { images } = await node.api('images');
  assert.deepEqual(images.filter((/** @type {any} */ i) => i.origin).map((/** @type {any} */ i) => [i.name, i.origin.build]), [['talos', 'v1.1']]);
});

// New certificates are trusted for the selected rows, against a node in memory.
// LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

test('one table of certificates is trusted with one click, and a swap is left out', async (t) => {
  const node = await startNode({ machines: 5, phase: 'installed' });
  const ids = ['m-1', 'm-2', 'm-3', 'm-4', 'm-5'];
  const bmcs = () => Promise.all(ids.map((id) => node.api(`machines/${id}/bmc`)));
  for (const [i, id] of ids.entries()) await node.api(`machines/${id}/bmc`, { address: `10.77.1.${i + 1}` }, 'PUT');
  await node.step('bmc-pinned', ids);

  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(node.url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.check('th.c-pick input');
  await page.waitForSelector('#selection [data-do=install]');
  await page.click('#selection .opens-menu');
  await page.waitForSelector('.menu [data-act=label]');
  assert.ok(await page.isHidden('[data-act=trust_certificates]'));
  await page.keyboard.press('Escape');

  await node.step('bmc-new-certificate', ['m-2', 'm-3']);
  await node.step('bmc-is-that-of-m-1', ['m-4']);
  const [first, second, third, swapped, fifth] = await bmcs();
  await actOnSelection(page, 'trust_certificates');
  await page.waitForSelector('dialog [data-confirm]:text-is("Trust 2 certificates")');
  assert.deepEqual(await page.locator('dialog td .mono').allTextContents(), [second, third].flatMap((b) => [b.address, b.pin, b.seen_pin]));
  const { name } = await node.api('machines/m-4');
  assert.match(await page.innerText('dialog .note'), new RegExp(`^${name} skipped: .*swapped`));

  await page.evaluate(axe);
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/certificates-${width}.png` });
    assert.ok(await page.$eval('.certificate-rows', (el) => el.scrollWidth <= el.clientWidth + 1), `the table fits into ${width} px`);
    assert.deepEqual(await page.evaluate('axe.run("dialog").then((found) => found.violations.map((v) => v.id))'), []);
  }

  await node.step('bmc-new-certificate', ['m-5']); // after the table was made
  await page.click('dialog [data-confirm]');
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.deepEqual((await bmcs()).map((b) => b.pin), [first.pin, second.seen_pin, third.seen_pin, swapped.pin, fifth.pin]);
});

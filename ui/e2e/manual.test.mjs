// The manual that the node serves. Its links are tested in ui/manual.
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

test('a stall leads to its heading in the manual, and the manual back to the dashboard', async () => {
  const node = await startNode({ machines: 8 });
  await node.stallTwo();
  const { stall } = await node.api('machines/m-4');
  const page = await browser.newPage();
  await page.goto(`${node.url}#/m/m-4`);
  const [manual] = await Promise.all([page.waitForEvent('popup'), page.click('.stall a:text("Read more")')]);
  await manual.waitForSelector(`h3:target:has-text("${stall.id}")`);
  await manual.click('.manual-back');
  await manual.waitForSelector('body[data-link=live]', { state: 'attached' });
});

test('a question leads to its section', async () => {
  const node = await startNode({ noImages: true });
  const page = await browser.newPage();
  await page.goto(`${node.url}manual/`);
  await page.fill('[role=search] input', 'How do I run without internet?');
  await page.keyboard.press('Enter');
  await page.click('.manual-results a');
  await page.waitForSelector('h2:target:text("Run without internet")');
});

test('pages take the stored theme, fit a phone, break no rule of the policy and pass axe', async () => {
  const node = await startNode({ noImages: true });
  const page = await browser.newPage();
  const complaints = [];
  page.on('console', (message) => complaints.push(message.text()));
  await page.goto(`${node.url}manual/`);
  for (const [name, width, theme] of [['', 1440, 'dark'], ['tutorial', 390, 'light'], ['concepts', 390, 'dark'], ['before-you-deploy', 1920, 'light'], ['search?q=lease', 390, 'light'], ['search?q=lease', 1440, 'dark']]) {
    await page.evaluate((chosen) => localStorage.setItem('theme', chosen), theme);
    await page.setViewportSize({ width, height: 900 });
    await page.goto(`${node.url}manual/${name}`);
    assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), theme);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
    assert.ok(await page.evaluate(() => [...document.images].every((image) => image.naturalWidth > 0)), `${name} lacks a picture`);
    assert.deepEqual(complaints, []);
    await page.evaluate(axe);
    assert.deepEqual(await page.evaluate('axe.run({ preload: false }).then((found) => found.violations.map((v) => v.id))'), [], name);
  }
});

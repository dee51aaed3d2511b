// The console's page, with the test at the other end of its socket. LPMOS_SHOTS=DIR saves screenshots.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

test('the console shows a menu, takes keys, lets go of them, and reconnects', async (t) => {
  const [browser, node] = await Promise.all([launch(), startNode({ machines: 1, phase: 'discovered' })]);
  t.after(() => browser.close());
  const page = await browser.newPage({ permissions: ['clipboard-read', 'clipboard-write'] });
  const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  const sees = (hasText) => page.locator('.console', { hasText }).waitFor();

  let socket, typed = '';
  await page.routeWebSocket(/\/console/, (ws) => {
    const source = ws.url().endsWith('agent=true') ? 'agent' : 'serial';
    const print = (output) => ws.send(JSON.stringify({ source, state: 'live', text: `Showing ${source}.`, output }));
    socket = ws;
    ws.onMessage((keys) => { if ((typed += keys).endsWith('!')) print('\r\nheard'); });
    print('<b>POST</b>\x1b[44m\x1b[2J\x1b[H┌──────┐\r\n│\x1b[7m Boot \x1b[27m│\r\n│\x1b[30m Exit \x1b[37m│\r\n└──────┘');
  });
  await page.goto(`${node.url}#/console/m-1`);
  await sees('Boot');
  await page.getByRole('button', { name: 'Copy all' }).click();
  await sees('Copied');
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), '<b>POST</b>\n┌──────┐\n│ Boot │\n│ Exit │\n└──────┘');

  await page.evaluate(() => navigator.clipboard.writeText('ü\n'));
  await page.getByLabel('Function keys').selectOption('VT100+');
  await page.click('.output');
  for (const key of ['a', 'Escape', 'ArrowDown', 'F2', 'Tab', 'Control+c', 'Control+v']) await page.keyboard.press(key);
  for (const [out, back] of [['Shift+Tab', 'Enter'], ['Control+]', '!']]) {
    await page.keyboard.press(out);
    await page.waitForSelector('.output:focus');
    await page.keyboard.press(back);
  }
  await sees('heard');
  assert.equal(typed, 'a\x1b\x1b[B\x1b2\t\x03ü\r\r!');

  await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  for (const [colorScheme, width] of [['dark', 390], ['light', 1280]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ['violations'] }));
    assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/console-${colorScheme}.png` });
  }

  await socket.close({ code: 1001 });
  await page.locator('.output', { hasText: 'Boot', hasNotText: 'heard' }).waitFor();
  await page.locator('.console').getByLabel('Show').selectOption({ index: 1 });
  await sees('Showing agent');
  assert.ok(await page.isDisabled('.terminal textarea'));
  assert.deepEqual(errors, []);
});

// The columns of a host list are mapped, and its renames shown, in the preview, against a node in memory.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

test('a refused list is mapped column by column, and says whom it renames', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.api('machines/db-1', { macs: ['52:54:00:07:ff:01'] }, 'PUT');
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(node.url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(axe);
  const sees = (/** @type {string} */ selector, /** @type {string} */ words) => page.locator(selector, { hasText: words }).first().waitFor();
  const inspect = async () => {
    assert.deepEqual(await page.evaluate('axe.run("dialog").then((found) => found.violations.map((v) => v.id))'), []);
    await page.setViewportSize({ width: 320, height: 640 });
    assert.equal(await page.$eval('dialog .inside', (el) => el.scrollWidth > el.clientWidth), false);
    await page.setViewportSize({ width: 1280, height: 720 });
  };

  const list = "Box,Bob's tag,Where\nweb-07,SN-1,r7\nweb-08,SN-2,r7\n";
  await node.api('machines/db-1', { serial: 'SN-1' }, 'PUT');
  await page.setInputFiles('#file', { name: 'rack 7.csv', mimeType: 'text/csv', buffer: Buffer.from(list) });
  await sees('.host-fields', 'SN-1');
  await sees('dialog', 'no column was recognized as a name, MAC address or serial number; map the columns above');
  assert.ok(await page.isDisabled('[data-confirm=import]'));
  await inspect();

  await page.getByLabel("Bob's tag").selectOption('serial');
  await sees('[data-confirm=import]', 'Import 1 machine');
  const box = page.getByLabel('Box', { exact: true });
  await box.focus();
  await box.selectOption('name');
  await sees('[data-confirm=import]', 'Import 2 machines, renaming 1');
  await sees('.host-rows', 'renames db-1 to web-07 (matched by serial');
  assert.ok(await box.evaluate((el) => el.matches(':focus')));
  assert.equal(await page.textContent('.host-command code'), "lpmos machine import 'rack 7.csv' --column 'Bob'\\''s tag=serial' --column Box=name");
  await inspect();

  await page.click('[data-confirm=import]');
  await page.click('dialog:has-text("Import complete") footer button');
  await page.waitForSelector('dialog[open]', { state: 'detached' });
  assert.equal((await node.api('machines/SN-1')).name, 'web-07');

  await node.api('machines/web-07', { address: '10.0.0.7' }, 'PUT');
  await page.setInputFiles('#file', { name: 'new.csv', mimeType: 'text/csv', buffer: Buffer.from('name,ip\nweb-07,10.0.0.8\n') });
  await sees('dialog', 'replaces or removes the IP address');
  await sees('[data-confirm=import]', 'Import 1 machine, renumbering 1');
  assert.ok(await page.$eval('[data-confirm=import]', (el) => !el.matches(':focus')));
  await page.click('[data-confirm=import]');
  await sees('dialog', 'Import complete: 0 added, 1 changed');
});

test("a DHCP server's hosts are adopted, and the preview lists the options that will differ", async (t) => {
  const node = await startNode({ machines: 0 });
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(node.url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(axe);
  const file = `option ntp-servers 10.77.0.123; option root-path "<b>x</b>"; use-host-decl-names on;
    host web-1 { hardware ethernet 52:54:00:07:ff:01; fixed-address 10.77.0.21; option routers 10.77.0.254; }`;
  await page.setInputFiles('#file', { name: 'dhcpd.conf', mimeType: 'text/plain', buffer: Buffer.from(file) });
  await page.locator('.host-differences', { hasText: /<b>x<\/b>.*ntp-servers \(42\)10.77.0.123not sentweb-1/ }).waitFor();
  await page.locator('.host-rows', { hasText: 'hostname=web-1 router=10.77.0.254' }).waitFor();
  assert.deepEqual(await page.evaluate('axe.run("dialog").then((found) => found.violations.map((v) => v.id))'), []);
  await page.setViewportSize({ width: 320, height: 640 });
  assert.equal(await page.$eval('dialog .inside', (el) => el.scrollWidth > el.clientWidth), false);

  await page.getByLabel('Adopt running servers').check();
  await page.click('[data-confirm=import]');
  await page.click('dialog:has-text("Import complete") footer button');
  await page.waitForSelector('dialog[open]', { state: 'detached' });
  assert.ok((await node.api('machines/web-1')).protected);
});

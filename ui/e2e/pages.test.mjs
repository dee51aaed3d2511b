// Images, presets, the network, adding a node, the audit's folds and the preview of a host list, against nodes in memory.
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

/** @param changes by the path of a request to the API, what to change in its answer */
async function visit(t, node, hash, changes = {}) {
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.stack));
  t.after(async () => {
    await page.unrouteAll({ behavior: 'wait' });
    await page.close();
    assert.deepEqual(errors, []);
  });
  for (const [path, change] of Object.entries(changes)) {
    await page.route((url) => url.pathname === `/api/v1/${path}`, async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: change(await response.json()) });
    });
  }
  await page.goto(node.url + hash);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(axe);
  return page;
}

const sees = (page, selector, words) => page.locator(selector, { hasText: words }).first().waitFor();

/** Nothing is inaccessible, and at 320 pixels nothing runs off the side. */
async function inspect(page, root) {
  const { violations } = await page.evaluate((selector) => globalThis.axe.run(selector, { resultTypes: ['violations'] }), root);
  assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
  await page.setViewportSize({ width: 320, height: 640 });
  assert.deepEqual(await page.$$eval('html, .inside', (all) => all.filter((el) => el.scrollWidth > el.clientWidth).map((el) => el.tagName)), []);
  await page.setViewportSize({ width: 1280, height: 720 });
}

test('what uses an image is counted live, and its deletion names the preset', async (t) => {
  const node = await startNode({ machines: 2, phase: 'installing' });
  const page = await visit(t, node, '#/images');
  await sees(page, '.image-use', /^2 active installs/);
  await page.focus('[aria-label="More actions for debian-12"]');
  await node.step('finish', ['m-1']);
  await node.api('presets/web', { image: 'debian-12' }, 'PUT');
  await sees(page, '.image-use', '1 machine, 1 active install preset web');
  assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), 'More actions for debian-12');

  await node.step('finish', ['m-2']);
  await page.click('.image-name:text-is("debian-12")');
  await sees(page, 'dd', '2 machines');
  await sees(page, 'dd code', (await node.api('images')).images[0].digest);
  await inspect(page, 'main');
  await page.click('#page .page-head .opens-menu');
  await page.click('.menu [data-act=delete]');
  await sees(page, 'dialog .note', 'These presets use this image and must be updated: web.');
  await page.click('[data-confirm=delete]');
  await page.waitForURL('**/#/images');
  await page.click('.places a[href="#/presets"]');
  await sees(page, '[data-preset=web]', 'debian-12 is missing');
});

test('without a way to the publisher, a file takes the name of the system', async (t) => {
  const node = await startNode({ noImages: true });
  const page = await visit(t, node, '#/images');
  await node.run('publishers-unreachable');
  await page.click('[aria-label="Import debian-13"]');
  await sees(page, '#catalog [role=alert]', 'download Debian 13 on another computer');
  assert.doesNotMatch(await page.innerText('main'), /Your images|lpmos image/);
  await inspect(page, 'main');

  await page.click('text=Upload a file as debian-13…');
  await page.click('[data-confirm=image]');
  await sees(page, 'dialog .wrong', 'Choose a file or enter a URL.');
  await inspect(page, 'dialog');
  await page.setInputFiles('#image-file', { name: 'generic-amd64.qcow2', mimeType: 'application/octet-stream', buffer: Buffer.from('disk') });
  await page.click('dialog summary');
  await page.fill('#f-digest', 'abc');
  await page.keyboard.press('Enter');
  await page.fill('#f-digest[aria-invalid=true]', '');
  await page.keyboard.press('Enter');
  await sees(page, 'dialog [role=status]', 'Imported debian-13.');
  await page.waitForSelector('#catalog [role=alert]', { state: 'detached' });
  assert.deepEqual((await node.api('images')).images.map((i) => i.name), ['debian-13']);
});

test('a preset becomes the default, and its DNS field says where servers come from', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.api('presets/db', { image: 'tiny', default: true }, 'PUT');
  const web = await node.api('presets/web', { image: 'debian-12', network: { static: true } }, 'PUT');
  const page = await visit(t, node, '#/presets');
  await page.click('[aria-label="More actions for web"]');
  await page.click('.menu [data-act=default]');
  await page.click('[data-confirm=default]');
  await page.waitForSelector('[data-preset=web] .badge');
  assert.deepEqual((await node.api('presets/web')).network, web.network);
  await page.click('[aria-label="Edit web"]');
  await page.waitForSelector('[id="f-network.dns"][placeholder="automatic"]');
  await page.selectOption('[id="f-network.static"]', '');
  await page.waitForSelector('[id="f-network.dns"][placeholder="from DHCP"]');
});

test('a node that only listens says how to serve its network, and a lease is released', async (t) => {
  const node = await startNode({ machines: 1, phase: 'installed' });
  const page = await visit(t, node, '#/network', { network: (n) => ({ ...n, interfaces: [{ name: 'lan;1', mode: 'observe' }] }) });
  await sees(page, '.unserved code', "sudo lpmos up --interface 'lan;1,mode=proxy'");
  await inspect(page, 'main');
  await page.click('.tabs >> text=Addresses');
  await page.fill('[aria-label="Search IP addresses"]', '10.77.0.50');
  await page.click('[aria-label="Release 10.77.0.50"]');
  await page.click('[data-confirm=release]');
  await sees(page, 'main p', 'No matching IP addresses.');
  await page.click('.tabs >> text=BMC networks');
  await sees(page, '.bmc-networks', 'No BMC networks yet');
  await inspect(page, 'main');
  await page.click('text=Discover BMCs…');
  await inspect(page, 'dialog');
});

test('a node on loopback says how to mend that before it shows a command', async (t) => {
  const node = await startNode({ machines: 0 });
  const page = await visit(t, node, '#/c', { 'cluster/tokens': (token) => ({ ...token, address: '127.0.0.1:4747' }) });
  await page.click('text=Add a node');
  await sees(page, 'dialog .note', 'No other host can join yet.');
  assert.doesNotMatch(await page.innerText('dialog'), /--join/);
  await page.click('dialog summary');
  await sees(page, 'dialog code', 'lpmos up --join lpmos-join-0001 127.0.0.1:4747 --config= --data-dir');
  await inspect(page, 'dialog');
});

test('the audit folds power steps, but not one that failed', async (t) => {
  const node = await startNode({ machines: 1, phase: 'installed' });
  const entries = [['power.failed', 'stopped while powering on'], ['power.switched', 'powering on'], ['power.switched', 'shutting down'], ['power.asked', 'anna asked to restart', 'anna']];
  const audit = entries.map(([kind, what, by], i) => ({ seq: 9 - i, at: '2026-03-14T12:00:00Z', kind, by, machine: 'm-1', what: `${what} (machine web-1)` }));
  const page = await visit(t, node, '#/a', { audit: () => ({ audit }) });
  const deeds = () => page.locator('.deeds td.what').allTextContents();
  await page.waitForSelector('.deeds td.subject a[href="#/m/m-1"]');
  assert.deepEqual(await deeds(), ['stopped while powering on', '2 power actions, latest: powering on', 'asked to restart']);
  await page.click('.unfold');
  assert.deepEqual((await deeds()).slice(2, 4), ['powering on', 'shutting down']);
  await inspect(page, 'main');
});

test('a long list shows problems first, marks what changes, and says a shared warning once', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.api('machines/old', { name: 'old', macs: ['52:54:00:07:ff:01'], labels: { rack: 'r1' } }, 'PUT');
  const hosts = Array.from({ length: 150 }, (_, i) => `web-${i},52:54:00:07:00:${i.toString(16).padStart(2, '0')},r7,/dev/sda`);
  const list = ['name,mac,rack,disk', ...hosts, 'old,52:54:00:07:ff:01,r2,', 'bad,52:54,r7,'].join('\n');
  const page = await visit(t, node, '#/');
  await page.setInputFiles('#file', { name: 'hosts.csv', mimeType: 'text/csv', buffer: Buffer.from(list) });
  await sees(page, 'dialog .note', '150 hosts: disk /dev/sda was ignored');
  const names = () => page.locator('.host-rows tbody th').allTextContents();
  assert.deepEqual((await names()).slice(0, 3), ['bad', 'old', 'web-0']);
  assert.deepEqual(await page.locator('.host-rows :is(del, ins, p.warn)').allTextContents(), ['was r1', 'becomes r2']);
  await page.click('dialog button:text-is("Next")');
  assert.equal((await names()).length, 52);
  await page.click('dialog button:has-text("1 changed")');
  assert.deepEqual(await names(), ['old']);
  await inspect(page, 'dialog');
  await page.click('dialog button:has-text("total")');
  await page.fill('[aria-label="Search the list"]', 'web-149');
  await page.keyboard.press('Enter');
  assert.deepEqual(await names(), ['web-149']);
  assert.equal((await node.api('machines')).machines.length, 1, 'Enter in the search does not import');
});

// The list's columns, its filter menu, the racks' panel and dropped files, in Chromium against nodes in memory.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { edit, furnish } from './furnish.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const errors = [];
let browser, page, node;
before(async () => {
  browser = await launch();
  page = await browser.newPage();
  page.on('pageerror', (e) => errors.push(e.stack));
  node = await startNode({ machines: 24 });
  await furnish(node);
  await edit(node, 'm-1', { labels: { 'asset-tag': 'AT-2026-000000002' } });
  await edit(node, 'm-2', { labels: { 'asset-tag': 'AT-2026-000000010' } });
});
after(async () => {
  await browser.close();
  assert.deepEqual(errors, []);
});

async function visit(hash, at = node) {
  await page.mouse.move(0, 0);
  await page.setViewportSize({ width: 1440, height: 1400 });
  await page.goto(at.url + hash);
  await see('body[data-link=live]');
  await painted();
}
const see = (selector) => page.locator(selector).first().waitFor();
const painted = () => page.evaluate(async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); });
const titles = () => page.locator('#table th button').allTextContents();
const unit = (n) => `.unit[data-key="m/m-${n}"]`;
const scrollsSideways = () => page.evaluate(() => document.documentElement.scrollWidth > innerWidth);

/** The values in the table that are cut. */
const cramped = () => page.$$eval('tr[data-key] td:not(.c-doing, .c-pick)', (cells) => cells
  .filter((td) => td.scrollWidth > td.clientWidth + 1).map((td) => td.textContent));

async function accessible(selector) {
  if (await page.evaluate(() => !window.axe)) await page.evaluate(axe);
  for (const colorScheme of ['dark', 'light']) {
    await page.evaluate((theme) => { document.documentElement.dataset.theme = theme; }, colorScheme);
    const { violations } = await page.evaluate((s) => window.axe.run(s, { resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }), selector);
    assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`), [], `${selector} ${colorScheme}`);
  }
}

test('empty columns are hidden, others stay where they are when the data changes, and long values are not cut', async () => {
  const own = await startNode({ machines: 12, phase: 'discovered' });
  const positions = () => page.$$eval('#table th', (all) => all.map((th) => [th.textContent, th.offsetLeft, th.offsetWidth]));
  await visit('#/', own);
  assert.deepEqual(await titles(), ['Machine', 'Address', 'Power', 'State', 'Hardware', 'Model']);
  await own.run('add', { machine: 13, phase: 'installing' });
  await own.api('pools/continuous-integration', { machines: ['m-2'] }, 'PUT');
  await edit(own, 'm-1', { labels: { rack: 'r1', role: 'db' } });
  await see('#table th:has-text("Role")');
  assert.deepEqual(await titles(), ['Machine', 'Address', 'Power', 'State', 'Image', 'Pool', 'Rack', 'Role', 'Hardware', 'Model']);
  const initial = await positions();
  await edit(own, 'm-7', { name: 'www-mmm-frankfurt-hall-2-compute-0007', note: 'new fans', labels: { role: 'WORKER-机架-WWW' } });
  await see('#table :text("compute-0007")');
  assert.deepEqual(await positions(), initial);
  for (const width of [1920, 1440, 1240, 1000]) {
    await page.setViewportSize({ width, height: 1400 });
    await painted();
    assert.deepEqual(await cramped(), [], `${width} px`);
    assert.ok(!await scrollsSideways(), `${width} px`);
  }
});

test('images that differ only in their last characters can be told apart', async (t) => {
  const first = page;
  page = await browser.newPage();
  t.after(async () => {
    await page.close();
    page = first;
  });
  await page.routeWebSocket(/\/ws/, (ws) => {
    ws.connectToServer().onMessage((frame) => ws.send(frame.replaceAll('debian-12', 'ubuntu-24.04-minimal-cloudimg-2026.12')));
  });
  await visit('#/');
  await see('td.c-image:text-is("ubuntu-24.04-minimal-cloudimg-2026.12")');
  assert.deepEqual(await cramped(), []);
});

test('the menu at the top opens each way of adding machines', async () => {
  await visit('#/');
  for (const [action, title] of [['add', 'Add a machine'], ['discover', 'Discover BMCs']]) {
    await page.click('#more');
    await page.click(`.menu [data-act=${action}]`);
    await see(`dialog h2:has-text("${title}")`);
    await page.keyboard.press('Escape');
  }
  await page.click('#more');
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.click('.menu [data-act=import]')]);
  await chooser.setFiles({ name: 'huge.csv', mimeType: 'text/csv', buffer: Buffer.alloc((8 << 20) + 1, 'a') });
  await see('dialog :text("8 MiB")');
  await page.keyboard.press('Escape');
});

test('chosen columns are kept, a label sorts, and there is a way back', async () => {
  await visit('#/');
  const usual = await titles();
  await page.click('#columns');
  await page.uncheck('.column-chooser [value=image]');
  for (const id of ['label:asset-tag', 'holder', 'pool', 'power', 'health', 'model', 'mac']) await page.check(`.column-chooser [value="${id}"]`);
  await accessible('.column-chooser');
  await page.reload();
  await page.click('th[data-sort="label:asset-tag"] button');
  await see('[data-key="m/m-1"]:first-child + [data-key="m/m-2"]');
  await see('th[aria-sort=ascending]:has-text("asset-tag")');
  assert.deepEqual(await titles(), ['Machine', 'Address', 'Power', 'State', 'Holder', 'Pool', 'Rack', 'Role', 'asset-tag', 'Health', 'Hardware', 'Model', 'MAC']);
  assert.ok(await scrollsSideways());
  assert.deepEqual(await cramped(), []);
  await visit('#/');
  await page.click('#columns');
  await page.click('.column-chooser [data-do=reset]');
  await page.reload();
  await see('th[data-sort=image]');
  await see('body[data-link=live]');
  assert.deepEqual(await titles(), usual);
});

test('the filter menu counts, and writes into the search box', async () => {
  await visit('#/?q=web');
  await page.click('#filter');
  await page.check('.values [value=installed]');
  await page.check('.values [value=lost]');
  await page.click('.facets label:has-text("role")');
  assert.deepEqual(await page.locator('.values label').allTextContents(), ['db4', 'web6']);
  await page.check('.values [value=web]');
  assert.equal(await page.inputValue('#q'), 'web state:installed,lost role=web');
  await see('#shown:has-text("6 of 25")');
  await accessible('.filter-menu');
  await page.keyboard.press('Escape');
  await see('#filter:focus');
  assert.equal(await page.inputValue('#q'), 'web state:installed,lost role=web', 'Escape closes only the menu');
});

test('two racks fill the window, and the panel follows pointer, click and keys', async () => {
  await visit('#/?view=racks');
  await see('.rack-panel h2:text-is("lab-9")');
  const [first, second, panel] = await Promise.all(['[data-rack=r1]', '[data-rack=r2]', '.rack-panel'].map((s) => page.locator(s).boundingBox()));
  assert.ok(first.width + second.width + panel.width > 1100 && panel.x > second.x + second.width);
  await page.click(unit(4));
  await page.hover(unit(1));
  await see('.rack-panel:has(h2:text-is("web-1")):has-text("10.77.0.101"):has-text("debian-12"):has-text("64 GiB")');
  await page.hover('.rack-panel');
  await see('.rack-panel h2:text-is("lab-4")');
  assert.ok(await page.isHidden('#selection'));
  await page.click('.rack-panel [data-act=approve]');
  await see('dialog :text("lab-4")');
  await page.keyboard.press('Escape');
  await page.click(unit(4), { modifiers: ['Control'] });
  await see('.rack-panel input:checked');
  await page.keyboard.press('ArrowDown');
  await see('.rack-panel h2:text-is("lab-3")');
  await page.keyboard.press('Escape');
  await page.setViewportSize({ width: 320, height: 700 });
  await accessible('.rack-panel');
  await page.click('.rack-panel :text("Close")');
  await page.locator('.rack-panel').waitFor({ state: 'hidden' });
});

test('a selection goes out of service and comes back, and other reasons stay', async () => {
  const reasons = () => Promise.all(['m-8', 'm-13'].map(async (id) => (await node.api(`machines/${id}`)).out_of_service));
  await visit('#/?q=name=web-8,web-13');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'out_of_service');
  await page.fill('dialog input', 'moving to hall 2');
  await page.click('dialog [data-confirm]');
  await see('#table :text("out of service: moving to hall 2")');
  assert.deepEqual(await reasons(), ['bad DIMM', 'moving to hall 2']);
  await actOnSelection(page, 'in_service');
  await page.click('dialog [data-confirm]');
  await page.locator('dialog').waitFor({ state: 'detached' });
  assert.deepEqual(await reasons(), [undefined, undefined]);
  await page.click('#selection [data-do=clear]');
});

test('a dropped image is imported as an image on any page, and an ISO gets advice', async () => {
  const drop = (name) => page.evaluate((fileName) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(['QFI\xfb\0\0\0\x03'], fileName));
    document.querySelector('.bar').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true, cancelable: true }));
  }, name);
  await visit('#/a');
  await drop('rocky-9.qcow2');
  await page.waitForFunction(() => [...document.querySelectorAll('dialog input')].some((input) => input.value === 'rocky-9'));
  await page.keyboard.press('Escape');
  await drop('my installer.iso');
  await see('dialog code:has-text("--from-iso \'my installer.iso\'")');
  await accessible('dialog');
  await page.keyboard.press('Escape');
});

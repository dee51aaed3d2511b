// A mirror and data disks, from the form to a lost disk, against a node in memory. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { approveReview, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
after(() => browser.close());

const go = 'dialog [data-confirm]';

/** Opens a node whose machines from m-2 on have two SSDs and six hard disks. @param {import('node:test').TestContext} t @param {number} last @param {string} place */
async function visit(t, last, place) {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.run('file-servers', { machine: last });
  const page = await browser.newPage();
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  t.after(() => assert.deepEqual(errors, []));
  await page.goto(node.url + place);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return { node, page };
}

/** Checks a part with axe and on a phone. @param {import('playwright-core').Page} page @param {string} part @param {string} name */
async function inspect(page, part, name) {
  await page.evaluate(axe);
  assert.deepEqual(await page.evaluate(`axe.run("${part}").then((found) => found.violations.map((v) => v.id))`), []);
  for (const [width, colorScheme] of /** @type {const} */ ([[390, 'dark'], [1280, 'light']])) {
    await page.setViewportSize({ width, height: 1700 });
    await page.emulateMedia({ colorScheme });
    assert.deepEqual(await page.$$eval('.layout, .layout-box, .data-set', (all) => all.filter((el) => el.scrollWidth > el.clientWidth).map((el) => el.textContent)), []);
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/storage-${name}-${width}.png`, animations: 'disabled' });
  }
}

test('a machine gets a mirror and data disks, loses a disk, and keeps its data', async (t) => {
  const { node, page } = await visit(t, 2, '#/m/m-2');
  await page.click('[data-act=install]');
  await page.selectOption('#f-image', 'tiny');
  await page.click('dialog summary:has-text("More settings")');
  await page.check('#f-mirror');
  await page.waitForSelector('#prepare code:text-matches("^sudo lpmos install .* --image tiny .*--mirror .*--prepare")');
  await inspect(page, 'dialog', 'refused');
  await page.selectOption('#f-image', 'debian-13');
  await page.selectOption('#f-disk', 'SSD-2-2');
  await page.selectOption('#f-second_disk', 'SSD-2-1');
  await page.check('#f-fast_boot');
  await page.click('text=Add data disks');
  await page.getByLabel('Disk count').fill('4');
  await page.getByLabel('RAID level').selectOption('raid10');
  await page.click('text=Split into LVM volumes');
  await page.click('text=Add a volume');
  await page.getByLabel('Volume 2 mount point').fill('/var/lib/docker');
  await page.getByRole('group', { name: 'Volume 2' }).getByLabel('Size').fill('500GB');
  await page.waitForSelector('dialog .layout-mount:has-text("/var/lib/docker ext4 · 500 GB")');
  assert.equal(await page.locator('dialog .plan-disk.dies').count(), 6);
  assert.match(await page.textContent('dialog #routine'), /Fast boot: .*reboot it manually/);
  await inspect(page, 'dialog', 'install');
  assert.match(await page.innerText('dialog .split-main'), /^No SSH key/, 'six disks do not push the warnings down');
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).plan.erase.serial, 'SSD-2-2');

  await openTab(page, 'disks');
  await node.step('finish', ['m-2']);
  await node.step('silent', ['m-2']);
  await page.waitForSelector('#fast-boot.bad:has-text("has not responded since its fast boot")');
  await inspect(page, 'main', 'silent');
  await node.step('up', ['m-2']);
  await page.waitForSelector('#fast-boot:has-text("has not done a full reboot")');
  await node.step('members', ['m-2'], { members: { 'SSD-2-1': 'missing', 'HDD-2-3': 'rebuilding' } });
  await page.waitForSelector('.layout-disk:has-text("SSD-2-1 lost")');
  await page.waitForSelector('.layout-disk:has-text("HDD-2-3 rebuilding")');
  await inspect(page, 'main', 'machine');
  await node.step('through-firmware', ['m-2']);
  await page.waitForSelector('#fast-boot', { state: 'detached' });

  const asked = page.waitForRequest('**/api/v1/batches/plan');
  await page.click('[data-act=install]');
  await page.waitForSelector('dialog .verdict:has-text("Kept as part of LVM on RAID 10")');
  // Data disks that a request names may be erased, so the form must not send back what it only shows.
  assert.deepEqual((await asked).postDataJSON().settings, {});
  await page.check('.not-advised input'); // it has lost a disk
  await page.waitForSelector('.review-count:has-text("erase 2 disks")');
  assert.equal(await page.locator('dialog [data-loss=data]').count(), 0);
  await inspect(page, 'dialog', 'reinstall');
  await page.click('dialog summary:has-text("More settings")');
  assert.ok(await page.isChecked('#f-mirror'));
  await page.selectOption('#f-old_data', 'erase');
  await page.waitForSelector('dialog :text("Kept as")', { state: 'detached' });
  assert.equal(await page.locator('dialog [data-loss=data]').count(), 4);
});

test('a preset keeps its disks through the editor, and a batch draws them once', async (t) => {
  const { node, page } = await visit(t, 11, '#/presets');
  const data = [{ disks: 'hdd', count: 5, raid: 'raid6', filesystem: 'ext4', volumes: [{ mount: '/srv', size: '80%', filesystem: 'xfs' }, { mount: '/home' }] }, { mount: '/scratch/{n}' }];
  const before = await node.api('presets/files', { default: true, image: 'debian-13', mirror: true, data, old_data: 'keep', fast_boot: true }, 'PUT');
  await page.getByLabel('Edit files').click();
  await page.fill('#f-names', 'files-{01..20}');
  await inspect(page, 'dialog', 'preset');
  await page.click('text=Save preset');
  await page.waitForSelector('dialog', { state: 'detached' });
  const saved = await node.api('presets/files');
  assert.deepEqual(saved, { ...before, names: 'files-{01..20}', version: saved.version });

  await page.goto(`${node.url}#/`);
  await page.waitForSelector('tr[data-key="m/m-11"]');
  await page.check('th.c-pick input');
  await page.click('#selection [data-do=install]');
  await page.waitForSelector('dialog label:has-text("Type 80 to erase")');
  assert.equal(await page.locator('dialog .layout').count(), 1);
  assert.match(await page.innerText('dialog #problems'), /requires 5 disks/);
  assert.equal(await page.locator('dialog li:has-text("Fast boot: ")').count(), 1);
  await page.click('dialog [data-do=serials]');
  assert.match(await page.innerText('dialog [data-machine=m-11]'), /HDD-11-6/);
  await inspect(page, 'dialog', 'batch');
  await page.fill('#count', '80');
  await page.click(go);
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.equal((await node.taskOf('m-11')).status, 'approved');
});

test('one install does without the mirror and the data disks of its preset', async (t) => {
  const { node, page } = await visit(t, 2, '#/m/m-2');
  await node.api('presets/files', { image: 'debian-13', mirror: true, data: [{ mount: '/data/{n}' }], default: true }, 'PUT');
  await page.click('[data-act=install]');
  await page.waitForSelector('.review-count:has-text("erase 8 disks")');
  await page.click('dialog summary:has-text("More settings")');
  await page.uncheck('#f-mirror');
  await page.click('.data-set button:text-is("Remove")');
  await page.waitForSelector('dialog .layout', { state: 'detached' });
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).plan.also_erase, undefined);
});

test('an image’s page says on which machines it will come back', async (t) => {
  const { page } = await visit(t, 3, '#/images/debian-13');
  await page.waitForSelector('.image-fits tr:has-text("boot not verified") a[href="#/m/m-3"]');
  await inspect(page, '.image-fits', 'fits');
  await page.getByLabel('Machines to check').fill('disks<3');
  await page.keyboard.press('Enter');
  await page.waitForSelector('.image-fits a[href="#/m/m-3"]', { state: 'detached' });
  await page.waitForSelector('.image-fits a[href="#/m/m-1"]');
});

test('an image’s page says how it was prepared', async (t) => {
  const { page } = await visit(t, 2, '#/images/debian-13');
  await page.waitForSelector('dd:has-text("--mirror"):has-text("--run <b>setup.sh")');
  await page.waitForSelector(`dd:has-text("${'7'.padStart(64, '0')}")`);
  await inspect(page, '.two', 'prepared');
});

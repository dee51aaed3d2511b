// An admin makes a pool, and a holder takes two machines, rolls them, is warned, extends and returns.
// appliance/e2e/journey/pool_test.go runs it against a real node with three simulated machines:
//
//   node pools.mjs SCREENSHOT_DIR ADMINS_LINK HOLDERS_LINK
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { launch } from './browser.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [shots, adminsLink, holdersLink] = process.argv.slice(2);
const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
/** @type {string[]} */
const faults = [];

/** @param {string} link */
async function signIn(link) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(90_000);
  page.on('pageerror', (e) => faults.push(String(e)));
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.click('.places [data-place=pools]');
  return page;
}

/** @param {Page} page @param {string|RegExp} name */
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
/** @param {Page} page @param {string|RegExp} text */
const sees = (page, text) => page.getByText(text).locator('visible=true').first().waitFor();
/** @param {Page} page @param {string} field @param {string} text */
const fill = (page, field, text) => page.fill(`dialog [data-field="${field}"] input`, text);

/** @param {Page} page @param {string} name */
async function look(page, name) {
  await page.screenshot({ path: `${shots}/pools-${name}.png`, animations: 'disabled' });
  await page.evaluate(axe);
  faults.push(...await page.evaluate(`axe.run().then((found) => found.violations.map((v) => "${name}: " + v.id + v.nodes[0].html))`));
}

const admin = await signIn(adminsLink), holder = await signIn(holdersLink);

/** A request that bypasses the dashboard. @param {Page} page @param {string} path @param {object} body */
async function post(page, path, body) {
  const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  assert.equal(await page.evaluate(async (r) => (await fetch(`/api/v1${r.path}`, r.request)).status, { path, request }), 200);
}

/** @param {string} menu @param {string} action */
async function choose(menu, action) {
  await press(admin, menu);
  await admin.click(`[role=menu] [data-act=${action}]`);
  await admin.waitForSelector('dialog[open]');
}

// The machine changes hands while the admin's dialog is open, and the dashboard has heard of that before the click.
async function changesInBetween() {
  await admin.getByRole('link', { name: 'sim00002' }).click();
  await choose('More actions', 'return');
  await post(holder, '/pools/lab/allocate', { count: 1, select: 'name=sim00002', purpose: 'in between' });
  await sees(admin, 'Allocated to hana for “in between”');
  await fill(admin, 'name', 'sim00002');
  await press(admin, 'Return and erase');
  await sees(admin, 'was allocated to hana');
  await look(admin, 'late');
  await press(admin, 'Cancel');

  await choose('Power', 'power_off');
  await admin.waitForSelector('dialog [data-confirm]:enabled');
  await post(admin, '/machines/sim00002/reassign', { group: 'ci', purpose: 'builds' });
  await sees(admin, 'Allocated to group ci');
  await admin.locator('dialog form').dispatchEvent('submit');
  await sees(admin, 'was allocated to group ci');
  await admin.keyboard.press('Escape');

  await post(admin, '/machines/actions', { action: 'edit', machines: ['sim00002'], record: { out_of_service: 'fan' } });
  await post(admin, '/machines/sim00002/return', {});
  await sees(admin, /Returning/);
  await choose('More actions', 'service');
  await sees(admin, 'will be shut down and ERASED');
  await look(admin, 'in-service');
  await press(admin, 'Cancel');

  await choose('More actions', 'reassign');
  await fill(admin, 'user', 'hana');
  await fill(admin, 'purpose', 'rescued');
  await look(admin, 'reassign');
  await press(admin, 'Reassign without erasing');
  await sees(admin, 'Allocated to hana for “rescued”');
  await admin.click('.places [data-place=pools]');
}

try {
  await press(admin, 'Add a pool');
  await fill(admin, 'name', 'lab');
  await fill(admin, 'select', '*');
  await press(admin, 'Save pool');
  await sees(admin, 'Type 3 to approve 3 disks');
  await look(admin, 'approval');
  await admin.fill('#count', '3');
  await press(admin, 'Give standing approval');

  await sees(holder, '3 free, 0 held');
  await press(holder, 'Allocate machines…');
  await fill(holder, 'count', '2');
  await fill(holder, 'purpose', '<img src=x> load tests');
  await holder.selectOption('dialog [data-field=preset] select', 'Image tiny');
  await look(holder, 'allocate');
  await press(holder, 'Allocate');
  await sees(admin, 'Allocated to hana for “<img src=x> load tests”');
  await sees(holder, 'booted as sim00000');
  await sees(holder, 'booted as sim00001');
  await holder.keyboard.press('Escape'); // the warning that nobody can log in

  await holder.click('.places [data-place=fleet]');
  for (const name of ['sim00000', 'sim00001']) await holder.getByLabel(`Select ${name}`).click();
  await look(holder, 'list');
  await holder.click('#selection [data-do=install]');
  await fill(holder, 'roll.at_a_time', '1');
  await sees(holder, '1 machine at a time');
  for (const box of await holder.locator('dialog [data-machine] input').all()) await box.check();
  await holder.fill('#count', '2');
  await look(holder, 'roll');
  await holder.click('dialog [data-confirm]');
  await sees(holder, 'waiting for its turn');

  await holder.click('.places [data-place=pools]');
  await press(holder, 'Extend… sim00000');
  await sees(holder, 'Current expiry: never');
  await press(holder, 'Set expiry'); // does nothing until the shortening is confirmed
  await look(holder, 'extend');
  await holder.getByLabel('Shorten the allocation').check();
  await press(holder, 'Set expiry');
  await sees(admin, /load tests”, since .*, until/);
  await holder.evaluate(() => fetch('/api/v1/machines/sim00001/extend', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"seconds": 40}' }));
  await sees(holder, 'expires soon. LPMOS will erase sim00001');
  await look(holder, 'mine');
  await holder.getByRole('link', { name: 'sim00000' }).first().click();
  await holder.waitForSelector('[data-act=return]');
  await look(holder, 'machine');
  await holder.click('[data-act=return]');
  await fill(holder, 'name', 'sim00000');
  await press(holder, 'Return and erase');
  await sees(admin, '3 free, 0 held');
  await changesInBetween();
  await admin.setViewportSize({ width: 390, height: 800 });
  await look(admin, 'phone');
  assert.deepEqual(faults, []);
} catch (e) {
  await Promise.all([admin, holder].map((page, i) => page.screenshot({ path: `${shots}/pools-failed-${i}.png` })));
  console.log(faults);
  throw e;
} finally {
  await browser.close();
}

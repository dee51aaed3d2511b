// Reads and changes BIOS settings in the dashboard of a real node. appliance/e2e/journey/bios_browser_test.go runs it:
//
//   node bios.mjs LOGIN_LINK SCREENSHOT_DIR
//
// web-1 is a Dell with a pending asset tag. The BMC of web-2 has no BIOS settings. The others are Dells too,
// and web-3 has BIOS 2.7.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { launch } from './browser.mjs';
import { actOnSelection } from './selection.mjs';
import { shoot } from './shoot.mjs';

const [link, shots] = process.argv.slice(2);

const browser = await launch();
const page = await browser.newPage();
page.setDefaultTimeout(90_000);
/** @type {string[]} */
const errors = [];
/** @type {string[]} */
const requests = [];
page.on('pageerror', (e) => errors.push(String(e)));
page.on('request', (r) => { if (/\/bios(\.js)?$/.test(r.url())) requests.push(r.method()); });
const load = page.getByRole('button', { name: 'Load settings', exact: true });
const rows = page.locator('.bios tbody tr');

/** Checks for overflow and with axe. @param {number} width */
async function looksRight(width) {
  await page.setViewportSize({ width, height: 1200 });
  await page.screenshot({ path: `${shots}/bios-${width}.png` });
  errors.push(...await page.locator('.bios').evaluate(async (root) => {
    /** @type {{violations: {id: string}[]}} */
    const { violations } = await Reflect.get(globalThis, 'axe').run(root, { resultTypes: ['violations'] });
    return [...(root.getBoundingClientRect().right > innerWidth ? ['too wide'] : []), ...violations.map((v) => v.id)];
  }));
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  await page.evaluate('location.hash = "#/m/web-1/hardware"');
  await load.waitFor();
  assert.equal(requests.length, 0, 'requests before the click');

  await load.click();
  await rows.first().waitFor();
  assert.match(await rows.filter({ hasText: 'ChapSecret' }).innerText(), /\*\*\*/);
  await looksRight(360);
  await looksRight(1280);
  await page.fill('.bios [type=search]', 'pxe');
  assert.equal(await rows.count(), 3);
  await page.fill('.bios [type=search]', 'pending');
  assert.match(await rows.innerText(), /<b>tag<\/b>/);
  assert.deepEqual(requests, ['GET', 'GET'], 'the module and the settings');

  await page.evaluate('location.hash = "#/m/web-2/hardware"');
  await load.click();
  await page.locator('.bios [role=alert]', { hasText: 'no BIOS settings' }).waitFor();

  await page.evaluate('location.hash = "#/m/web-3/hardware"');
  await load.click();
  await page.getByLabel('New value of AssetTag').fill('<i>new</i>');
  await page.fill('.bios [type=search]', 'pxe'); // hides the edit, but keeps it
  await page.getByRole('button', { name: 'Review 1 change…' }).click();
  await page.locator('dialog tr', { hasText: /AssetTag.*<i>new<\/i>/ }).waitFor();
  await page.click('[data-confirm=bios]');
  await page.locator('.bios .note', { hasText: 'pending until the next boot' }).waitFor();
  await page.fill('.bios [type=search]', 'pending');
  await rows.filter({ hasText: '<i>new</i>' }).waitFor();
  await page.click('[data-do=cancel-job]');
  await page.click('[data-confirm=cancel-job]');
  await page.locator('.notes [data-kind=bmc_job]').waitFor({ state: 'detached' });

  // An edit is not lost with its tab, and the review names the pending value that it undoes.
  await page.evaluate('location.hash = "#/m/web-1/hardware"');
  await load.click();
  assert.equal(await rows.filter({ hasText: 'ChapSecret' }).locator('input').count(), 0);
  await page.getByLabel('New value of AssetTag').fill('');
  await page.click('#page .tabs [data-tab=disks]');
  await page.click('text=Keep editing');
  await page.getByRole('button', { name: 'Review 1 change…' }).click();
  await page.locator('dialog tr', { hasText: /AssetTag.*<b>tag<\/b> is pending/s }).waitFor();
  await page.click('dialog footer button:text-is("Cancel")');
  await page.click('.bios button:text-is("Discard")');

  await page.evaluate('location.hash = "#/machines"');
  await page.locator('tr', { hasText: 'web-5' }).waitFor();
  await page.keyboard.press('*');
  await actOnSelection(page, 'firmware');
  await page.locator('dialog tr', { hasText: /BIOS.*2\.7.*web-3/s }).waitFor();
  await shoot(page, 'firmware', 'dialog h2');
  await page.keyboard.press('Escape');
  await actOnSelection(page, 'bios');
  await page.getByLabel('New value of AssetTag').fill('rack-7');
  await shoot(page, 'bios-selection', 'dialog h2');
  await page.getByRole('button', { name: 'Review 1 change…' }).click();
  await page.locator('dialog .note.bad', { hasText: /web-2.*left out/ }).waitFor();
  await shoot(page, 'bios-review', '[data-confirm=bios]');
  await page.click('[data-confirm=bios]');
  await page.waitForSelector('[data-confirm=bios]', { state: 'detached' });
  await page.locator('dialog', { hasText: /web-1.*job for the pending settings/s }).waitFor();
  assert.deepEqual(errors, []);
} catch (e) {
  console.error(errors, await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
}

// Hardware RAID and BMC jobs in the dashboard of a real node with "lab sim --raid".
// appliance/e2e/journey/raid_browser_test.go runs it:
//
//   node raid.mjs rack|jobs SCREENSHOT_DIR ADMIN_LINK ADMIN_LINK OPERATOR_LINK VIEWER_LINK [DELL OTHER_MACHINE]
//
// A line of output names a machine and the faults that its BMC should have. A line of input says that it has them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { actOnSelection } from './selection.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [part, shots, annasLink, bensLink, operatorsLink, viewersLink, dell, other] = process.argv.slice(2);
const sshKey = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna@laptop';
const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
/** @type {string[]} */
const errors = [];
const go = 'dialog [data-confirm]';
const jobNote = '.notes [data-kind=bmc_job]';

/** @param {string} link */
async function signIn(link) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (e) => errors.push(String(e)));
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(axe);
  return page;
}

/** @param {Page} page @param {string} selector @param {string|RegExp} hasText */
const sees = (page, selector, hasText) => page.locator(selector, { hasText }).locator('visible=true').first().waitFor();
/** @param {Page} page @param {string|RegExp} name */
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();

/** @param {Page} page @param {string} name */
async function openHardware(page, name) {
  await page.evaluate((machine) => { location.hash = `#/m/${machine}/hardware`; }, name);
  await sees(page, '.machine:has(.raid p) h1', name);
}

/** @param {string} machine @param {...string} faults */
async function setFaults(machine, ...faults) {
  console.log(machine, ...faults);
  await once(process.stdin, 'data');
}

/** Takes pictures, and checks for overflow and with axe. @param {Page} page @param {string} name */
async function look(page, name) {
  const fullPage = !await page.isVisible('dialog');
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.screenshot({ path: `${shots}/raid-${name}-${width}.png`, animations: 'disabled', fullPage });
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) errors.push(`${name} is wider than ${width} px`);
  }
  errors.push(...await page.evaluate(`axe.run().then((found) => found.violations.map((v) => "${name}: " + v.id + v.nodes[0].html))`));
}

/** @param {Page} page */
async function selectAll(page) {
  await page.evaluate(() => { location.hash = '#/'; });
  await page.check('th.c-pick input');
}

/** @param {Page} page */
async function mirrorsForTheRack(page) {
  await selectAll(page);
  await actOnSelection(page, 'install');
  await page.fill('#f-ssh_keys', sshKey);
  await page.click('[data-do=create-volume]');
  await page.fill('#f-drives', 'count=3 ssd');
  await sees(page, 'dialog', 'RAID 1 needs');
  assert.ok(await page.isDisabled(go), 'a refused rule can be approved');
  await page.fill('#f-drives', 'count=2 ssd');
  await sees(page, 'dialog:has([aria-busy=false]) .review-summary', '0 of 12 machines selected');
  assert.ok(await page.isDisabled(go), 'drives that may hold data are selected without a click');
  await press(page, 'Select 12 machines with data');
  await sees(page, go, 'Give first approval');
  await page.click('[data-do=over-cap]');
  await page.fill('#count', '12');
  assert.ok(await page.isDisabled(go), 'the count is that of the drives');
  await page.fill('#count', '24');
  await look(page, 'review-many');
  await press(page, /^Create volumes/);
  await page.waitForSelector('dialog', { state: 'detached' });
  await look(page, 'list');
  await page.locator('tr[data-key]', { hasText: 'ready to install' }).nth(11).waitFor();

  await actOnSelection(page, 'raid');
  await page.locator('dialog td p', { hasText: /RAID 1.*Healthy/ }).nth(11).waitFor();
  await look(page, 'selection');
  await press(page, 'Close');

  await actOnSelection(page, 'create_volume');
  await sees(page, 'dialog .notice', /Already has such a volume\s12 machines/);
  assert.ok(await page.isDisabled(go), 'there is nothing to approve');
  await look(page, 'unchanged');
  await press(page, 'Close');
}

/** @param {Page} page */
async function installTheRack(page) {
  await actOnSelection(page, 'install');
  await page.fill('#f-ssh_keys', sshKey);
  await sees(page, 'dialog:has([aria-busy=false]) .review-summary', '12 of 12 machines selected');
  await page.click('[data-do=over-cap]');
  await approveReview(page);
  await sees(page, '#page .page-head', 'finished at');
}

/** Anna has opened a review. @param {Page} anna @param {Page} ben @param {string} machine */
async function approveTogether(anna, ben, machine) {
  await sees(anna, go, 'Give first approval');
  await approveReview(anna);
  await press(anna, 'Close');
  await openHardware(ben, machine);
  await ben.click('[data-do=review-job]');
  await sees(ben, '#second', 'anna approved this');
  await look(ben, 'second');
  await approveReview(ben);
}

/** @param {Page} anna @param {Page} ben */
async function createAndLoseADrive(anna, ben) {
  await openHardware(anna, other);
  await look(anna, 'empty');
  await anna.click('.notes [data-kind=no_volume] [data-act=create_volume]');
  await sees(anna, go, 'Give first approval');
  await look(anna, 'review-one');
  await approveTogether(anna, ben, other);
  await sees(anna, '.raid tr', /RAID 1.*Healthy/);
  await anna.waitForSelector(jobNote, { state: 'detached' });
  assert.equal(await anna.locator('[data-kind=no_volume]').count(), 0);

  await setFaults(other, 'drive-failed');
  await press(anna, 'Read from BMC');
  await sees(anna, '.raid tr.failing', /(Bay|Drive) 1.*SIMR\d+B.*Failed/);
  await sees(anna, '.raid tr.failing', 'Degraded');
  assert.doesNotMatch(await anna.innerText('.raid'), /\b0 B\b/);
  await look(anna, 'failed-drive');
  await setFaults(other, 'storage-fails');
  await press(anna, 'Read from BMC');
  await sees(anna, '.raid [role=alert]', 'Failed to read the BMC');
  await sees(anna, '.raid tr.failing', 'Degraded');

  await setFaults(other);
  await press(anna, 'Read from BMC');
  await sees(anna, '.raid tr', /RAID 1.*Healthy/);
}

/** @param {Page} anna @param {Page} ben */
async function failedAndWithdrawnJobs(anna, ben) {
  await setFaults(dell, 'raid-job-fails');
  await openHardware(anna, dell);
  await act(anna, 'create_volume');
  await approveTogether(anna, ben, dell);
  await anna.click(`${jobNote}.bad [data-do=dismiss-job]`);
  await anna.click(go);
  await anna.waitForSelector(jobNote, { state: 'detached' });

  await setFaults(dell, 'raid-job-hangs', 'raid-job-stays');
  await act(anna, 'create_volume');
  await approveTogether(anna, ben, dell);
  await sees(anna, jobNote, 'waiting for the BMC');
  await anna.click('[data-do=cancel-job]');
  await anna.click(go);
  await anna.click('[data-do=override-job]');
  await sees(anna, 'dialog', 'destroy the data');
  assert.equal(await anna.textContent(':focus'), 'Go back');
  await look(anna, 'override');
}

/** @param {string} link @param {boolean} mayReadBMCs */
async function hasNoAdminButtons(link, mayReadBMCs) {
  const page = await signIn(link);
  const buttons = page.locator('[data-act=create_volume], [data-do=delete-volume], [data-do$=-job], button:text("Load settings")');
  await openHardware(page, dell);
  await page.waitForSelector(`${jobNote}.bad`);
  assert.equal(await buttons.count(), 0);
  await openHardware(page, other);
  await sees(page, '.raid tr', 'RAID 1');
  await press(page, 'More actions');
  assert.equal(await buttons.count(), 0);
  assert.equal(await page.isEnabled('[data-do=read-raid]'), mayReadBMCs);
  assert.equal(await page.isVisible('button:text("Load versions")'), mayReadBMCs);
  await page.keyboard.press('Escape');
  await selectAll(page);
  await page.click('#selection .opens-menu');
  await page.waitForSelector('.menu [data-act=raid]');
  assert.equal(await buttons.count(), 0);
  await page.click('.menu [data-act=raid]');
  await sees(page, 'dialog td', 'RAID 1');
  await page.close();
}

/** @param {Page} page */
async function changeBIOS(page) {
  await press(page, 'Load settings');
  const input = page.locator('.bios td select').first();
  const row = page.locator('.bios tr', { has: page.locator('select') }).first();
  const value = await input.evaluate((select) => [...select.options].find((option) => !option.selected).value);
  await input.selectOption(value);
  await look(page, 'bios-edit');
  await press(page, 'Review 1 change…');
  await sees(page, 'dialog td b', value);
  assert.equal(await page.isChecked('dialog [name=restart]'), false, 'a reboot is selected without a click');
  await page.check('dialog [name=restart]');
  await look(page, 'bios-review');
  await page.click(go);
  await sees(page, '.bios [role=status] .note', /: done\.$/);
  await row.locator('[data-head=Value]').getByText(value, { exact: true }).waitFor();
}

const anna = await signIn(annasLink);
try {
  if (part === 'rack') {
    await mirrorsForTheRack(anna);
    await installTheRack(anna);
  } else {
    const ben = await signIn(bensLink);
    await createAndLoseADrive(anna, ben);
    await failedAndWithdrawnJobs(anna, ben);
    await hasNoAdminButtons(operatorsLink, true);
    await hasNoAdminButtons(viewersLink, false);
    await anna.click(go);
    await anna.waitForSelector(jobNote, { state: 'detached' });

    await openHardware(anna, other);
    await press(anna, 'Delete…');
    await approveTogether(anna, ben, other);
    await sees(anna, '.raid', 'no volumes');
    await anna.waitForSelector(jobNote, { state: 'detached' });
    await changeBIOS(anna);
    await press(anna, 'Load versions');
    await sees(anna, '.from-bmc:not(.bios) td', /BIOS|UEFI|ROM/);
    await look(anna, 'firmware');
  }
  assert.deepEqual(errors, []);
} catch (e) {
  for (const page of browser.contexts().flatMap((context) => context.pages())) console.error(errors, await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
  process.stdin.destroy();
}

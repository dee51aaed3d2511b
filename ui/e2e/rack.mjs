// From the empty dashboard of a real node with one image to a rack that is up, counting what it
// costs a person.
//
//   node rack.mjs LOGIN_LINK CSV_FILE N [SCREENSHOT_DIR]
//
// It prints the line "power on" when N of the list's machines are to be started.
// Optional: LPMOS_TIMEOUT (seconds for each wait, 600).
import assert from 'node:assert/strict';
import { launch } from './browser.mjs';

const most = { clicks: 12, keys: 30 };
const sshKey = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g team@example.org';

const [link, list, count, shots] = process.argv.slice(2);
if (!(Number(count) > 0)) {
  console.error('usage: node rack.mjs LOGIN_LINK CSV_FILE N [SCREENSHOT_DIR]');
  process.exit(2);
}

const began = performance.now();
const step = (what) => console.log(`${((performance.now() - began) / 1000).toFixed(1).padStart(7)} s  ${what}`);

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, permissions: ['clipboard-read', 'clipboard-write'] });
page.setDefaultTimeout(Number(process.env.LPMOS_TIMEOUT ?? 600) * 1000);
const faults = [];
page.on('pageerror', (e) => faults.push(String(e)));
const picture = async (name) => shots && page.screenshot({ path: `${shots}/${name}.png` });
const get = (path) => page.evaluate(async (p) => (await fetch(`/api/v1/${p}`)).json(), path);

async function signIn() {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  // The page counts, so no step can forget to, and a reload would lose the count.
  await page.evaluate(() => {
    window.spent = { clicks: 0, keys: 0 };
    addEventListener('pointerdown', () => window.spent.clicks++, true);
    addEventListener('keydown', () => window.spent.keys++, true);
  });
  await picture('1-empty');
}

async function importList() {
  await page.waitForSelector('#checklist');
  await page.click('.places [data-place=fleet]');
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.click('#empty [data-do=import]')]);
  await chooser.setFiles(list);
  await page.evaluate(() => { window.spent.clicks += 2; }); // the file and Open, in the system's dialog
  await page.waitForSelector('dialog :is(.host-rows table, .note.bad)');
  assert.equal(await page.locator('dialog :is(.refused, .note.bad)').count(), 0, await page.innerText('dialog'));
  await picture('2-import');
  step(await page.textContent('[data-confirm=import]'));
  await page.click('[data-confirm=import]');
  await page.click('dialog:has-text("Import complete") footer button');
  await page.waitForSelector('dialog', { state: 'detached' });
}

async function select() {
  const chip = page.locator('#chips [data-filter="state:discovered"]', { has: page.getByText(Number(count).toLocaleString('en'), { exact: true }) });
  await chip.click();
  await chip.and(page.locator('[aria-current]')).waitFor();
  step(`${count} machines have reported`);
  await page.click('th.c-pick input');
  await picture('3-selected');
  await page.click('#selection [data-do=install]');
}

async function review() {
  await page.waitForSelector('dialog :is([data-machine], #problems .notice, .note.bad)');
  assert.equal(await page.locator('.review-rows [data-machine] :checked').count(), Number(count), await page.innerText('dialog'));
  await picture('4-review');
  await page.evaluate((key) => navigator.clipboard.writeText(key), sshKey);
  await page.click('#f-ssh_keys');
  await page.keyboard.press('Control+V');
  assert.equal(await page.inputValue('#f-ssh_keys'), sshKey);
  await page.waitForSelector('.review-rows[aria-busy=false]');
  const raise = page.locator('[data-do=over-cap]');
  if (await raise.isVisible()) {
    step(await raise.textContent());
    await raise.click();
    await raise.waitFor({ state: 'detached' });
  } else {
    await page.click('#count');
  }
  await page.keyboard.type(count);
  assert.ok(await page.isEnabled('[data-confirm=erase]'), await page.innerText('dialog'));
  await picture('5-typed');
  await page.keyboard.press('Enter');
  await page.waitForFunction(() => !document.querySelector('dialog.review') || document.querySelector('dialog .note.bad'));
  assert.deepEqual(await page.locator('dialog').allInnerTexts(), []);
  step('approved');
}

async function watch() {
  const done = '#page .page-head:has-text("finished at")';
  await page.waitForSelector(`.batch-rows [data-phase=installing], ${done}`);
  await picture('6-installing');
  await page.waitForSelector(done);
  const { batches: [batch] } = await get('batches');
  assert.equal(batch.up, Number(count), batch.text);
  assert.match(batch.text, /machines? in \d/);
  await page.locator('.batch-summary', { hasText: batch.summary }).waitFor();
  await picture('7-done');
  step(batch.text);
}

try {
  await signIn();
  await importList();
  console.log('power on');
  await select();
  await review();
  await watch();
  const { clicks, keys } = await page.evaluate(() => window.spent);
  step(`${clicks} clicks and ${keys} keys`);
  assert.ok(clicks <= most.clicks && keys <= most.keys, `at most ${most.clicks} clicks and ${most.keys} keys are allowed`);
  assert.deepEqual(faults, [], `the page had errors: ${faults.join('; ')}`);
} catch (e) {
  await picture('failed').catch(() => {});
  console.error(`error: ${e.message}`);
  process.exitCode = 1;
} finally {
  await browser.close();
}

// An operator works with one QEMU machine from the dashboard of its own site.
// appliance/e2e/journey/sites_browser_test.go runs it twice:
//
//   node site.mjs connected|disconnected LOGIN_LINK MACHINE_ID SCREENSHOT_DIR
//
// At the disconnected site it prints "reconnect" when the WAN link is to come back.
import assert from 'node:assert/strict';
import { act, openTab } from './act.mjs';
import { launch } from './browser.mjs';

const [part, link, machine, shots] = process.argv.slice(2);

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
page.setDefaultTimeout(300_000);
/** @type {string[]} */
const errors = [];
page.on('pageerror', (e) => errors.push(String(e)));

/** @param {string} where a selector @param {string|RegExp} hasText */
const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();

/** Logs a step, and keeps a picture of it. @param {string} name */
async function reached(name) {
  console.log(`${(performance.now() / 1000).toFixed(1).padStart(7)} s  ${name}`);
  await page.screenshot({ path: `${shots}/site-${name}.png` });
}

/** Confirms the open dialog, and fails if the node refuses. @param {string} action */
async function confirm(action) {
  await page.click(`dialog [data-confirm=${action}]`, { timeout: 60_000 });
  await page.waitForFunction(() => !document.querySelector('dialog') || document.querySelector('dialog .note.bad'));
  assert.deepEqual(await page.locator('dialog').allInnerTexts(), []);
}

async function openMachine() {
  await page.evaluate((id) => { location.hash = `#/m/${id}`; }, machine);
  await page.waitForSelector('#page .page-head');
}

/** @param {string} hostname @param {boolean} overwrites whether the disk holds an OS, so that its serial is asked for */
async function install(hostname, overwrites) {
  await act(page, 'install');
  await page.selectOption('#f-image', 'tiny');
  await page.fill('#f-names', hostname);
  await sees('dialog [aria-busy=false] [data-machine]', hostname);
  await sees('dialog [data-confirm=erase]', 'install tiny');
  if (overwrites) await page.fill('#proof', (await page.textContent('dialog .plan-disk.dies .mono')).slice(-4));
  else await page.fill('#count', '1');
  await reached(`review-${hostname}`);
  await confirm('erase');
  await page.locator('#page .page-head', { hasText: 'Booted from the local disk' }).waitFor({ state: 'detached' });
  await sees('#page .page-head', 'Booted from the local disk');
  await sees('#page h1', hostname);
  await reached(`installed-${hostname}`);
}

async function connected() {
  await openMachine();
  await act(page, 'power_on');
  await confirm('power_on');
  await sees('#page .page-head', /ready to install/i);
  await reached('powered-on');
  await install('first', false);
  await install('second', true);
}

async function disconnected() {
  await sees('#banner', /disconnected/);
  await sees('#banner', 'Emergency access');
  await page.waitForSelector(`tr[data-key="m/${machine}"]`);
  await reached('disconnected-list');
  await openMachine();
  await reached('disconnected-machine');
  await openTab(page, 'console');
  await page.getByText('Connected to the serial console').waitFor();

  await act(page, 'power_cycle');
  await page.check('dialog [name=hard]');
  await reached('power-cycle');
  await confirm('power_cycle');
  await sees('.screen', 'second login:');
  await reached('console');

  await act(page, 'boot');
  await page.selectOption('#f-profile', 'rescue');
  await page.waitForSelector('dialog [data-confirm=boot]:enabled', { timeout: 60_000 });
  await reached('rescue-dialog');
  await confirm('boot');
  await sees('.screen', 'rescue:/#');
  await page.click('.output');
  await page.keyboard.type('echo answer-$((6*7))\n', { delay: 50 });
  await sees('.screen', 'answer-42');
  await reached('rescue-shell');

  console.log('reconnect');
  await sees('#signin', 'site reconnected');
  await reached('reconnected');
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link]', { state: 'attached' });
  await page.waitForSelector('tr[data-key]');
  await { connected, disconnected }[part]();
  assert.deepEqual(errors, []);
} catch (e) {
  console.error(errors, await page.innerText('body'));
  await reached('failed');
  throw e;
} finally {
  await browser.close();
}

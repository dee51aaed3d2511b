// Sets up four BMCs in the dashboard of a real node, sees each fail in its own way, and repairs two.
// appliance/e2e/journey/bmc_faults_test.go runs it:
//
//   node bmc_faults.mjs LOGIN_LINK PASSWORD SCREENSHOT_DIR FAULT=ADDRESS…
//
// Each machine is named after its fault. The script prints "break", and reads a line once the faults are on.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { act as actOn, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { actOnSelection } from './selection.mjs';

const sentences = { 'wrong-password': /password/, silent: /not responding/, 'new-certificate': /certificate/, 'ignores-override': /network/ };
const [link, password, shots, ...bmcs] = process.argv.slice(2);

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
page.setDefaultTimeout(90_000);
const errors = [];
page.on('pageerror', (e) => errors.push(String(e)));

const go = (hash) => page.evaluate((h) => { location.hash = h; }, hash);
const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();
const gone = (where) => page.waitForSelector(where, { state: 'detached' });
const act = (action) => page.click(`.power [data-act=${action}]`);
const switchBy = (action) => actOn(page, action);
const powerIs = (state) => sees('.power [role=status]:not(:has(dt:text-is("In progress"))) b', new RegExp(`^${state}$`));

async function confirm() {
  await page.click('dialog [data-confirm]');
  await gone('dialog');
}

async function open(name) {
  await go(`#/m/${name}/power`);
  await sees('#page h1', name);
  await sees('.power h2', 'BMC');
}

/** Checks the dialog, or else the page, for overflow and with axe: on a dark phone and a light desktop. */
async function looksRight(name) {
  for (const [width, colorScheme] of [[360, 'dark'], [1280, 'light']]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${shots}/power-${name}-${width}.png`, fullPage: !await page.$('dialog') });
    const found = await page.evaluate(async () => {
      const root = document.querySelector('dialog') ?? document.querySelector('main');
      const wide = [root, ...root.querySelectorAll('.card, .inside')].filter((el) => el.scrollWidth > el.clientWidth + 1);
      const { violations } = await window.axe.run(root, { resultTypes: ['violations'] });
      return [...wide.map((el) => `too wide: ${el.outerHTML.slice(0, 120)}`), ...violations.map((v) => `${v.id}: ${v.nodes[0].html}`)];
    });
    errors.push(...found.map((f) => `${name} at ${width} px: ${f}`));
  }
}

async function setUp() {
  await go('#/network/bmcs');
  await page.click('text=Add a BMC network…');
  await page.fill('#f-network', '127.0.0.1/32');
  await page.fill('#f-user', 'root');
  await page.fill('#f-password', password);
  await confirm();
  await sees('.bmc-networks td', '127.0.0.1/32');
  await looksRight('networks');
  for (const [name, address] of bmcs.map((arg) => arg.split('='))) {
    await open(name);
    await act('bmc');
    await page.fill('#f-address', address);
    await confirm();
    await powerIs('off');
  }
}

async function seeFaults() {
  await go('#/?q=power%3Doff');
  await page.locator('tr[data-key] .power-sign[data-state=off]').nth(bmcs.length - 1).waitFor();
  await go('#/');
  await page.click('#fleet thead input');
  await looksRight('list');
  await actOnSelection(page, 'power_on');
  await page.check('dialog [name=netboot]');
  console.log('break');
  await once(process.stdin, 'data');
  const began = performance.now();
  await confirm();
  await go('#/?q=needs:you');
  await Promise.all(Object.entries(sentences).map(async ([name, sentence]) => {
    const says = await page.locator(`tr[data-phase=failed]:has(a:text-is("${name}")) .c-doing > span`, { hasText: sentence }).textContent();
    console.log(`${((performance.now() - began) / 1000).toFixed(1).padStart(5)} s  ${name}: ${says}`);
  }));
  for (const [name, sentence] of Object.entries(sentences)) {
    await open(name);
    await sees('.power-problem b', sentence);
    await sees('.power-problem', /What to do: \w/);
    await openTab(page, 'timeline');
    await sees('.way-line', sentence);
  }
}

async function repair() {
  await open('new-certificate');
  await looksRight('problem');
  await act('trust');
  const [trusted, seen] = await page.locator('dialog dd').allTextContents();
  assert.ok(seen && seen !== trusted, 'both fingerprints are shown');
  await looksRight('trust');
  await confirm();
  await sees('.power dd', seen);
  await gone('.power-problem');

  await open('wrong-password');
  await act('bmc');
  await page.fill('#f-password', `not ${password}`);
  await looksRight('settings');
  await confirm();
  await gone('.power-problem');
  await powerIs('off');
  assert.ok(!(await page.content()).includes(password));
}

async function switchByHand() {
  await switchBy('identify');
  await sees('.power dt', 'Identify LED');
  await switchBy('power_on');
  await page.uncheck('dialog [name=netboot]');
  await confirm();
  await powerIs('on');
  await switchBy('power_off');
  await page.check('dialog [name=hard]');
  await looksRight('off');
  const [request] = await Promise.all([page.waitForRequest('**/power'), confirm()]);
  assert.deepEqual(request.postDataJSON(), { action: 'off', hard: true, netboot: false, erases: '', shutdowns: 1 });
  await powerIs('off');
  await openTab(page, 'console');
  await page.waitForSelector('.console .terminal');
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  for (const step of [setUp, seeFaults, repair, switchByHand]) await step();
  assert.deepEqual(errors, []);
} catch (e) {
  console.error(errors, await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
}

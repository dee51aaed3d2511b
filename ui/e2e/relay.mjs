// An admin manages a relayed network. appliance/e2e/journey/relay_browser_test.go runs this against three real nodes:
//
//   node relay.mjs LOGIN_LINK SCREENSHOT_DIR add MAC
//   node relay.mjs LOGIN_LINK SCREENSHOT_DIR dns SERVERS
import assert from 'node:assert/strict';
import { launch } from './browser.mjs';

const [link, shots, part, argument] = process.argv.slice(2);
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
page.setDefaultTimeout(300_000);
const errors = [];
page.on('pageerror', (e) => errors.push(String(e)));

const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();
const input = (label) => page.locator('dialog').getByLabel(label, { exact: true });

async function reached(name) {
  console.log(`${(performance.now() / 1000).toFixed(1).padStart(7)} s  ${name}`);
  await page.screenshot({ path: `${shots}/relay-${name}.png` });
}

async function previewAndSave(expected) {
  await page.click('[data-do=preview]');
  await page.waitForSelector('.subnet-preview:visible, dialog .note.bad, dialog [aria-invalid=true]');
  await reached(`${part}-preview`);
  assert.match(await page.innerText('dialog'), expected);
  await page.click('[data-confirm=network]');
  await page.waitForFunction(() => !document.querySelector('dialog') || document.querySelector('dialog [role=alert]'));
  assert.deepEqual(await page.locator('dialog').allInnerTexts(), []);
}

async function add(mac) {
  const notice = '[data-kind=unknown-relay]';
  await sees(notice, mac);
  assert.equal(await page.locator(notice).count(), 1);
  await reached('notice');

  await page.getByLabel('Add network for relay 10.9.0.1').click();
  assert.equal(await input('Network').inputValue(), '10.9.0.0/24');
  await input('DNS servers').fill('10.1.0.53');
  await input('DHCP range').fill('10.8.0.100-10.8.0.199');
  await page.keyboard.press('Enter');
  await page.waitForSelector('[data-field="set.range"] [aria-invalid=true]');
  await reached('bad-range');
  await input('DHCP range').fill('10.9.0.100-10.9.0.199');
  await previewAndSave(/Applies to 3 nodes/);
  await page.waitForSelector(notice, { state: 'detached' });
  await reached('added');

  await sees('.subnets tr:has-text("10.9.0.0/24")', /[1-3] of 100/);
  await reached('leased');
  // A client becomes a machine when its agent reports.
  await page.click(`tr[data-mac="${mac}"] a[href^="#/m/"]`);
  await sees('#page .machine', /10\.9\.0\.1\d\d.*QEMU/);
  await reached('reported');
}

async function dns(servers) {
  await page.click('.subnets a:text-is("10.9.0.0/24")');
  await page.click('.subnet button:text-is("Edit…")');
  await input('DNS servers').fill(servers);
  // Each node has leased to one other client. The machine's firmware and agent may have used different nodes.
  await previewAndSave(/[4-6] affected leases.*Applies to 3 nodes/s);
  await sees('.subnet td', servers);
  await page.getByText('up to date').nth(2).waitFor();
  await reached('dns-applied');
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.click('.places a[href="#/network"]');
  await { add, dns }[part](argument);
  assert.deepEqual(errors, []);
} catch (e) {
  console.error(errors, await page.innerText('body'));
  await reached('failed');
  throw e;
} finally {
  await browser.close();
}

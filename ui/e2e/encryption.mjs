// An admin reads the recovery key of an encrypted machine, and is stopped before a plain reinstall.
// appliance/e2e/journey/encryption_sites_test.go runs it against a real node:
//
//   node encryption.mjs LOGIN_LINK MACHINE_ID RECOVERY_KEY SCREENSHOT_DIR
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { act } from './act.mjs';
import { launch } from './browser.mjs';

const [link, machine, key, shots] = process.argv.slice(2);
const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
page.setDefaultTimeout(120_000);
await page.addInitScript(axe);

/** Takes a picture of the page once it shows a text, and lets axe judge it. @param {string} name @param {string} text */
async function look(name, text) {
  const shown = page.getByText(text).locator('visible=true').first();
  await shown.scrollIntoViewIfNeeded();
  await page.screenshot({ path: `${shots}/encryption-${name}.png` });
  const violations = await page.evaluate('axe.run(document).then((r) => r.violations.map((v) => v.id + v.nodes[0].html))');
  assert.deepEqual(violations, []);
}

await page.goto(link);
await page.waitForSelector('tr[data-key]');
await page.evaluate((id) => { location.hash = `#/m/${id}`; }, machine);
await look('machine', 'It does not protect a stolen server');
assert.ok(!(await page.content()).includes(key), 'the key is on the page before anybody has asked for it');
await page.getByRole('button', { name: 'Show recovery key' }).click();
await look('key', key);

await act(page, 'install');
await look('review', 'the OS is encrypted with LUKS2');
await page.selectOption('#f-image', 'tiny');
await look('refused', 'would install an unencrypted OS');
await page.check('#f-allow_unencrypted');
await look('allowed', 'installs an unencrypted OS');
await browser.close();

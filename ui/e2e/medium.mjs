// A person makes a machine's boot medium. appliance/e2e/journey/without_pxe_test.go runs it against a real node:
//
//   node medium.mjs SCREENSHOT_DIR LINK MACHINE_ID
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { act } from './act.mjs';
import { launch } from './browser.mjs';

const [shots, link, machine] = process.argv.slice(2);
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 1000 } });
page.on('pageerror', (e) => assert.fail(e));
await page.goto(link);
await page.waitForSelector('body[data-link=live]', { state: 'attached' });
await page.evaluate(`location.hash = '#/m/${machine}'`);
await act(page, 'medium');
await page.fill('#f-gateway', 'router');
await page.click('[data-do=medium]');
await page.getByText('invalid network settings').waitFor();

await page.fill('#f-gateway', '192.0.2.1');
await page.click('dialog summary');
await page.fill('#f-vlan', '30');
const [download] = await Promise.all([page.waitForEvent('download'), page.click('[data-do=medium]')]);
assert.equal(download.suggestedFilename(), 'agent-edge.iso');
const iso = await readFile(await download.path());
assert.ok(iso.includes("'lpmos.vlan=30' 'lpmos.address=192.0.2.10/24' 'lpmos.gateway=192.0.2.1'"));
await page.screenshot({ path: `${shots}/medium.png`, animations: 'disabled' });
await browser.close();

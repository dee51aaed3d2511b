// Looks for a lost disk in the dashboard of a real node. appliance/e2e/journey/mirror_server_test.go runs it:
//
//   node mirror.mjs LOGIN_LINK MACHINE_ID SERIAL SCREENSHOT_DIR
import { launch } from './browser.mjs';

const [link, machine, serial, shots] = process.argv.slice(2);

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 1100 } });
page.setDefaultTimeout(120_000);

/** @param {string} view */
async function namesTheDisk(view) {
  await page.getByText(new RegExp(`[Dd]isk ${serial} .*is missing or has failed`)).locator('visible=true').first().waitFor();
  await page.screenshot({ path: `${shots}/lost-disk-${view}.png` });
}

await page.goto(link);
await namesTheDisk('list');
await page.evaluate((id) => { location.hash = `#/m/${id}`; }, machine);
await page.getByText('lpmos-disks replace').first().waitFor();
await namesTheDisk('machine');
await browser.close();

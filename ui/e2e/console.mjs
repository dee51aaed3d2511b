// Switches a QEMU machine on and works its firmware's menu from the dashboard. Run by
// appliance/e2e/journey/console_test.go, with a login link in LPMOS_URL.
import assert from 'node:assert/strict';
import { launch } from './browser.mjs';

const { LPMOS_URL: url, LPMOS_MACHINE: id, LPMOS_FIRMWARE: firmware, LPMOS_SHOTS: shots } = process.env;
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
const patience = 180_000;
page.setDefaultTimeout(patience);
const screen = (hasText) => page.locator('.screen', { hasText });

/** Presses a key again and again, as one does while a machine starts. */
async function tap(key, until) {
  for (const end = Date.now() + patience; !await screen(until).count();) {
    assert.ok(Date.now() < end, `${key} did not lead to ${until}`);
    await page.keyboard.press(key, { delay: 400 });
    // On a busy host, iPXE can take the last byte of an arrow key for a letter, and begins to edit.
    if (await screen('Ctrl-C - discard changes').count()) await page.keyboard.press('Control+c');
  }
}

const menus = {
  async bios() {
    await tap('Control+b', 'iPXE>');
    await page.keyboard.type('config\n', { delay: 100 });
    await screen('iPXE configuration settings').waitFor();
    await tap('ArrowDown', 'root-path'); // on the second page
  },
  async uefi() {
    await page.getByLabel('Function keys').selectOption('ANSI');
    await page.click('.output');
    await tap('F2', 'Boot Maintenance Manager');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await screen('Devices List').waitFor();
    await screen(/Move Highlight.*Esc=Exit/).waitFor();
  },
};

try {
  await page.goto(url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.goto(new URL(`/#/console/${id}`, url).href);
  await page.getByText('Connected to the serial console').waitFor();
  await page.click('.output');
  await page.evaluate(async (m) => (await import('/client/api.js')).call('POST', `/machines/${m}/power`, { action: 'on' }), id);
  await menus[firmware]();
} finally {
  console.log(await page.innerText('main'));
  await page.screenshot({ path: `${shots}/console-${firmware}.png`, fullPage: true });
  await browser.close();
}

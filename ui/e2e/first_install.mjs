// A newcomer's first install: from the machine list, with no preset, until the OS has booted.
// appliance/e2e/newcomer/run_test.go runs it against the rack of make run:
//
//   node first_install.mjs LOGIN_LINK SSH_KEY MAC=HOSTNAME...
import assert from 'node:assert/strict';
import { approveReview } from './act.mjs';
import { launch } from './browser.mjs';

const [link, key, ...pairs] = process.argv.slice(2);
const hostnames = new Map(pairs.map((pair) => pair.split('=')));
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
page.setDefaultTimeout(120_000);
const faults = [];
page.on('pageerror', (e) => faults.push(String(e)));

/** Opens the machine list with only that machine in it, and returns its row. */
async function findRow(mac) {
  const id = await page.evaluate(async (word) => (await (await fetch(`/api/v1/machines/${word}`)).json()).id, mac);
  await page.goto(new URL(`/#/?q=${encodeURIComponent(id)}`, link).href);
  return `tr[data-key="m/${id}"]`;
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  // One guest at a time, because an emulated first boot takes a whole core.
  for (const [mac, hostname] of hostnames) {
    await page.click(`${await findRow(mac)} button[data-act=install]`);
    await page.selectOption('#f-image', 'debian-12');
    await page.fill('#f-names', hostname);
    await page.fill('#f-ssh_keys', key);
    await page.waitForSelector('dialog:has([aria-busy=false]) [data-confirm=erase]:text-is("Erase and install debian-12")');
    await approveReview(page);
    const row = await findRow(mac);
    await page.waitForSelector(`${row}[data-state=failed], ${row} .c-doing :text("booted as ${hostname}")`, { timeout: 20 * 60_000 });
    assert.equal(await page.getAttribute(row, 'data-state'), 'installed', await page.textContent(row));
  }
  assert.deepEqual(faults, []);
} catch (e) {
  console.error(await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
}

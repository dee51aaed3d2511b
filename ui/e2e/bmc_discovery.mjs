// Discovers BMCs in the dashboard of a real node. appliance/e2e/journey/discovery_browser_test.go runs it:
//
//   node bmc_discovery.mjs LOGIN_LINK PASSWORD SCREENSHOT_DIR NETWORK REDFISH_PORT IPMI_PORT
//
// The network has six hosts. The second speaks IPMI, the fifth has another password, and the sixth is a stranger.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { discardDialog } from './act.mjs';
import { launch } from './browser.mjs';

const [link, password, shots, network, redfishPort, ipmiPort] = process.argv.slice(2);

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
page.setDefaultTimeout(90_000);
/** @type {string[]} */
const errors = [];
page.on('pageerror', (e) => errors.push(String(e)));

/** @param {string} where @param {string|RegExp} hasText */
const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();
const next = () => page.click('dialog [data-confirm]');

/** Checks the dialog for overflow and with axe: on a dark phone and a light desktop. @param {string} name */
async function looksRight(name) {
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme: width < 1000 ? 'dark' : 'light' });
    await page.screenshot({ path: `${shots}/discovery-${name}-${width}.png` });
    const found = await page.locator('dialog').evaluate(async (root) => {
      const wide = [root, ...root.querySelectorAll('.inside')].filter((el) => el.scrollWidth > el.clientWidth + 1);
      /** @type {{violations: {id: string, nodes: {html: string}[]}[]}} */
      const { violations } = await Reflect.get(globalThis, 'axe').run(root, { resultTypes: ['violations'] });
      return [...wide.map(() => 'too wide'), ...violations.map((v) => `${v.id}: ${v.nodes[0].html}`)];
    });
    errors.push(...found.map((f) => `${name} at ${width} px: ${f}`));
  }
}

/** @param {string} where */
async function scan(where) {
  await page.fill('#f-network', where);
  if (!await page.isVisible('#f-redfish_ports')) await page.click('dialog summary');
  await page.fill('#f-redfish_ports', redfishPort);
  await page.fill('#f-ipmi_ports', ipmiPort);
  await next();
}

async function discover() {
  await page.click('text=Discover BMCs…');
  await scan('127.0.0.0/8');
  await sees('#w-network', 'exceeds the discovery limit');
  await scan(network);
  await sees('dialog [data-confirm]', 'Send the password to 6 hosts');
  await page.locator('dialog tbody input').last().uncheck();
  await sees('dialog [data-confirm]', 'Send the password to 5 hosts');
  await page.fill('#f-user', 'root');
  await page.fill('#f-password', password);
  await page.fill('#f-labels', 'rack');
  await next();
  await sees('#w-labels', 'key=value');
  await page.fill('#f-labels', 'rack=r7 row=2');
  await looksRight('hosts');
  await next();
  await sees('dialog [data-confirm]', 'Save 4 BMCs and 3 new machines');
  await sees('dialog td', 'new ser-1');
  await sees('dialog td', /^known-3$/);
  await sees('dialog td', '<b>R4</b>');
  await sees('dialog td', 'rejected the username or password');
  await looksRight('table');
  await next();
  await sees('dialog [role=status]', 'Saved 4 BMCs');
  await page.click('dialog >> text=Close');
  await sees('.bmc-networks td', network);
}

async function discoverAgainAndCancel() {
  await page.click('.bmc-networks td >> text=Discover…');
  assert.equal(await page.inputValue('#f-network'), network);
  await scan(network);
  await sees('dialog td', 'already assigned to known-3');
  await sees('dialog [data-confirm]', 'Send the password to 2 hosts');
  const [ended] = await Promise.all([page.waitForResponse((r) => r.request().method() === 'DELETE'), discardDialog(page)]);
  assert.equal(ended.status(), 204);
}

try {
  await page.goto(link);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  await page.evaluate('location.hash = "#/network/bmcs"');
  await discover();
  await discoverAgainAndCancel();
  assert.deepEqual(errors, []);
} catch (e) {
  console.error(errors, await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
}

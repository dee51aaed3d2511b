// The dashboard through a reverse proxy. Run by appliance/e2e/journey/proxy_test.go, on the node's host.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import { launch } from './browser.mjs';
import { clientID, clientSecret, Company } from './provider.mjs';

const [proxyPort, expectation, providerPort, image, scratch] = process.argv.slice(2);
const base = 'https://lpmos.example.org';

// The browser comes from an address of its own, which the audit log has to show.
const laptop = '127.0.0.9';
const relay = createServer((from) => pipeline(from, connect({ host: '127.0.0.1', port: Number(proxyPort), localAddress: laptop }), from, () => {}));
await once(relay.listen(0, '127.0.0.1'), 'listening');
const browser = await launch(['--no-proxy-server', `--host-resolver-rules=MAP lpmos.example.org 127.0.0.1:${/** @type {any} */ (relay.address()).port}`]);
const page = await browser.newPage({ ignoreHTTPSErrors: true });
page.setDefaultTimeout(120_000);
const company = new Company([`${base}/sso/callback`], Number(providerPort));

/** @param {string} line */
const lpmos = async (line) => (await promisify(execFile)('../../bin/lpmos', line.split(' '))).stdout.trim();

async function works() {
  await company.start();
  await writeFile(`${scratch}/secret`, clientSecret, { mode: 0o600 });
  company.people.set('id-ada', { preferred_username: 'ada', groups: ['leads'] });
  assert.match(await lpmos(`sso set --issuer ${company.issuer} --client-id ${clientID} --client-secret-file ${scratch}/secret --admin-group leads`), /https:\/\/lpmos.example.org\/sso\/callback/);
  assert.ok((await lpmos('login-link')).startsWith(`${base}/#login=`));
  await page.goto(`${base}/#/images`);
  await page.click('#sso');
  await page.fill('[name=login]', 'id-ada');
  await page.click('text=Go on');
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  assert.deepEqual((await page.context().cookies(base)).map((c) => [c.name, c.secure]), [['__Host-lpmos', true]]);
  assert.ok((await lpmos('audit --json')).includes(`"${laptop}"`));

  await page.click('#add-image');
  await page.setInputFiles('#image-file', image);
  await page.fill('#f-name', 'uploaded');
  await page.click('[data-confirm=image]');
  await page.waitForSelector('text=Imported uploaded.');
  await page.keyboard.press('Escape');

  await page.goto(`${base}/#/`);
  const key = await page.getAttribute('tr[data-phase=discovered]', 'data-key') ?? '';
  await lpmos(`install ${key.slice(2)} --image uploaded --restart --confirm 1`);
  await page.waitForSelector('tr:is([data-state=written], [data-state=installed])');
  await page.goto(`${base}/#/console/${key.slice(2)}`);
  await page.getByText('Connected to the serial console').waitFor();
  await page.locator('.console').getByLabel('Show').selectOption('Agent log'); // a simulated machine's port is silent
  await page.locator('.output', { hasText: /approved|install/ }).waitFor();
}

async function explains() {
  await page.goto(await lpmos(`login-link --address ${base}`));
  await page.locator('#banner', { hasText: 'add 127.0.0.1 to trusted_proxies' }).waitFor();
  await page.goto(`${base}/lpmos/`);
  await page.getByText('cannot be served under a subpath such as /lpmos/').waitFor();
}

try {
  await (expectation === 'works' ? works() : explains());
} catch (e) {
  console.error(await page.innerText('body'));
  throw e;
} finally {
  await browser.close();
  await company.stop();
  relay.close();
}

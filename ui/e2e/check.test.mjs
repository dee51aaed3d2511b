// Checks of machines, against a node in memory. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function read(node, id, grade) {
  const { disks, nics } = (await node.api(`machines/${id}`)).inventory;
  const readings = {
    memory: { grade: 'good' },
    disks: disks.map(({ wwn, serial, size_bytes }, i) => ({ disk: { wwn, serial, size_bytes }, celsius: 34, percent_used: 7, place: { bay: `${i}` }, grade: i ? 'good' : grade, reason: i || grade === 'good' ? '' : 'it is <b>worn</b> out' })),
    ports: nics.map(({ mac }, i) => ({ mac, link: true, speed_mbps: 25000, grade: 'good', neighbour: { switch: `leaf-${i + 7}`, chassis: `${i}`, port: `Ethernet${id.slice(2)}` } })),
  };
  await node.step('readings', [id], { readings });
}

async function inspect(page, selector, name) {
  if (await page.evaluate(() => !window.axe)) await page.evaluate(axe);
  if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}.png` });
  assert.deepEqual(await page.locator(selector).evaluate(async (el) => (await window.axe.run(el)).violations.map((v) => `${v.id}: ${v.nodes[0].html}`)), []);
}

test('a rack is checked, and a review follows the readings', async () => {
  const node = await startNode({ machines: 4, phase: 'discovered' });
  const ids = ['m-1', 'm-2', 'm-3', 'm-4'];
  for (const id of ids) await read(node, id, 'good');
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const errors = [], sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  page.on('pageerror', (e) => errors.push(String(e)));
  await page.goto(`${node.url}#/m/m-3/network`);
  await sees('.devices tr', /25 Gbit\/s.*leaf-7.*Ethernet3/);

  await page.click('[data-act=install]');
  await sees('dialog', 'New OS');
  await read(node, 'm-3', 'bad');
  await sees('dialog #problems', 'is failing: it is <b>worn</b> out');
  await page.keyboard.press('Escape');
  await sees('.note.bad', 'Health: disk');
  await page.goto(`${node.url}#/m/m-3/disks`);
  await sees('.drive.failing', /Bay 0.*Failing.*it is <b>worn<\/b> out.*34 °C.*7%/);
  assert.equal(await page.locator('.drive.failing').count(), 1);
  await inspect(page, '[data-panel=disks]', 'failing-disk');
  await page.goto(`${node.url}#/m/m-3/hardware`);

  await node.api('expectations/web', { select: '*', expect: 'health:good' }, 'PUT');
  await sees('.findings', 'web expects health:good');
  await page.locator('.health [data-do=accept]').scrollIntoViewIfNeeded();
  await inspect(page, '.health', 'health');
  await page.click('.health [data-do=accept]');
  await page.click('dialog footer button:has-text("Accept")');
  await sees('.findings', 'web expects health:good, but the machine\'s health is bad (accepted');
  await page.click('.health [data-do=end-acceptance]');
  await page.click('dialog [data-confirm]');
  await page.click('.health [data-do=accept]');
  await page.click('dialog [data-confirm]');
  await sees('.findings', '(accepted');

  await page.goto(`${node.url}#/?q=${encodeURIComponent('switch=leaf-7 memory>1G')}`);
  await page.locator('tr[data-key]').nth(3).waitFor();
  await page.check('th.c-pick input');
  await sees('#selection', '4 selected');
  await actOnSelection(page, 'check');
  await sees('dialog', '4 machines: 1 failing, 3 healthy');
  await sees('dialog tbody tr:first-child', 'worn');
  await page.click('dialog [data-do=test]');
  await sees('dialog', 'waiting for test results from 4 machines');
  await node.step('tested', ids);
  await page.locator('dialog td', { hasText: '1 GB/s' }).nth(3).waitFor();
  await inspect(page, 'dialog', 'check');
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('dialog [data-do=csv]')]);
  const csv = await readFile(await download.path(), 'utf8');
  assert.equal(csv.match(/1 GB\/s/g).length, 4);
  assert.deepEqual(errors, []);
});

test('a bad machine needs a person and starts unticked, until it is accepted', async () => {
  const node = await startNode({ machines: 3, phase: 'discovered' });
  await read(node, 'm-2', 'bad');
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const sees = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  await page.goto(`${node.url}#/overview`);
  await sees('[data-part=needs]', 'worn');
  await node.api('expectations/big', { select: 'id=m-3', expect: 'disks=99' }, 'PUT');
  await sees('[data-part=health]', '1 machine does not meet hardware expectations');
  await inspect(page, '.overview', 'overview');

  await page.goto(`${node.url}#/`);
  await sees('tr[data-key="m/m-3"]', 'not as expected');
  await node.api('expectations/big', undefined, 'DELETE');
  await sees('tr[data-key="m/m-3"]', 'ready to install');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'install');
  await sees('dialog', /2 of 3 machines selected.*not recommended/);
  assert.equal(await page.isChecked('dialog [data-machine=m-2] input'), false);
  await inspect(page, 'dialog', 'unticked');
  await page.keyboard.press('Escape');

  await page.goto(`${node.url}#/m/m-2/hardware`);
  await page.click('.health [data-do=accept]');
  await page.click('dialog [data-confirm]');
  await sees('.findings', 'out (the disk is in bay 0) (accepted');
  await page.goto(`${node.url}#/overview`);
  await sees('[data-part=needs]', 'All clear.');
});

test('a machine that is off is powered on and checked', async () => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.api('bmc-networks', { network: '127.0.0.1/32', user: 'root', password: 'secret' }, 'PUT');
  await node.api('machines/m-1/bmc', { address: '127.0.0.1' }, 'PUT');
  await node.step('bmc-off', ['m-1']);
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  await page.goto(`${node.url}#/m/m-1/hardware`);
  await page.click('.health [data-do=check]');
  await page.locator('dialog [data-do=power-on]').waitFor();
  await inspect(page, 'dialog', 'off');
  await page.click('dialog [data-do=power-on]');
  await page.locator('dialog [data-power=power_on]').waitFor();
  await page.click('dialog [data-confirm]');
  await page.locator('dialog td', { hasText: 'Will be tested at the next network boot.' }).waitFor();
  assert.equal((await node.api('machines/m-1')).next_boot.profile, 'agent');
});

// What the dashboard says of machines and nodes is true, and each dead end has a way on. LPMOS_SHOTS names a directory
// for pictures.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from './browser.mjs';
import { edit } from './furnish.mjs';
import { startNode } from './node.mjs';

const browser = await launch();
after(() => browser.close());

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {Awaited<ReturnType<typeof startNode>>} Node */

/** @param {import('node:test').TestContext} t @param {Node} node @param {string} place @param {(page: Page) => Promise<unknown>} [prepare] */
async function visit(t, node, place, prepare) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await prepare?.(page);
  await page.goto(`${node.url}#/${place}`);
  return page;
}

/** @param {Page} page @param {string} selector @param {string|RegExp} hasText */
const sees = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

/** @param {Page} page @param {string} name */
async function shoot(page, name) {
  if (!process.env.LPMOS_SHOTS) return;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/faults-${name}-${width}.png`, animations: 'disabled' });
  }
}

/** @param {number} machines @param {string} phase */
const start = (machines, phase) => startNode({ machines, phase, noImages: false, unregistered: undefined });

/** @param {string} name @param {object} contents */
const disk = (name, contents) => ({ name, serial: `SERIAL-${name}`, size_bytes: 480e9, transport: 'sata', logical_sector: 512, contents });

/** @param {Node} node @param {string} id */
async function addBMC(node, id) {
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  await node.api(`machines/${id}/bmc`, { address: '127.0.0.1' }, 'PUT');
  await node.step('bmc-answers', [id]);
}

/** Approves a batch for one machine. @param {Node} node @param {string} id @param {object} options */
async function approve(node, id, options) {
  const review = await node.api('batches/plan', { machines: [id], ...options });
  const plans = review.machines.map((/** @type {any} */ m) => (
    { machine_id: id, hostname: m.hostname, plan_hash: m.plan_hash, has_data: m.has_data, disks: m.disks }));
  return node.api('batches', { ...options, plans, confirm: 1 });
}

for (const isForNextBoot of [false, true]) {
  test(`a PC without a BMC says how to boot it${isForNextBoot ? ', after an approval for its next boot' : ''}`, async (t) => {
    const node = await start(1, 'installed');
    await node.run('add', { machine: 2, phase: 'discovered' });
    if (isForNextBoot) await node.step('leave', ['m-2']);
    const batch = await approve(node, 'm-2', { settings: { image: 'debian-12' }, next_boot: isForNextBoot });
    if (!isForNextBoot) await node.step('leave', ['m-2']);

    const page = await visit(t, node, 'm/m-2');
    await sees(page, '.manual-boot', 'choose network boot (PXE) in its boot menu');
    await shoot(page, `machine-${isForNextBoot}`);
    await page.goto(`${node.url}#/overview`);
    await sees(page, '[data-kind=waiting]', 'boot menu');
    await shoot(page, 'overview');
    await page.goto(`${node.url}#/b/${batch.id}`);
    await sees(page, '.batch-rows', 'boot menu');
    assert.doesNotMatch(await page.innerText('.batch-summary'), /installing/);
    await shoot(page, 'batch');

    await page.goto(`${node.url}#/overview`);
    await sees(page, '[data-part=batches]', '1 waiting for network boot');
    await node.step('report', ['m-2']);
    await node.step('progress', ['m-2'], { percent: 30 });
    await sees(page, '[data-part=batches]', '1 installing');
    assert.deepEqual((await node.api('machines/m-2')).problems ?? [], []);
  });
}

test('a machine that died during a test is not good until it passes another', async (t) => {
  const node = await start(1, 'discovered');
  const { disks } = (await node.api('machines/m-1')).inventory;
  const readings = { memory: { grade: 'good' }, disks: disks.map((/** @type {any} */ d) => (
    { disk: { wwn: d.wwn, serial: d.serial, size_bytes: d.size_bytes }, grade: 'good' })) };
  await node.step('readings', ['m-1'], { readings });
  await node.api('checks', { machines: ['m-1'] });
  assert.equal((await node.api('machines/m-1')).health, 'good');
  await node.run('wait', { seconds: 3600 });
  const page = await visit(t, node, 'm/m-1/hardware');
  await sees(page, '.health', /could not tell.*the last test did not finish/);
  assert.equal((await node.api('machines/m-1')).health, 'unknown');
  await node.api('checks', { machines: ['m-1'] });
  await node.step('tested', ['m-1']);
  await sees(page, '.health .state', 'good');
});

test('the certificate of a partial erase does not claim an OS on a kept data disk', async (t) => {
  const node = await start(0, 'discovered');
  const data = { table: 'mbr', partitions: [{ number: 1, filesystem: 'xfs' }] };
  await node.run('with-disks', { machine: 1, disks: [disk('sda', data), disk('sdb', { signatures: ['xfs'] })] });
  const batch = await approve(node, 'm-1', { settings: { erase: 'clear', erase_disks: ['SERIAL-sdb'] } });
  await node.step('erase-finish', ['m-1']);
  const page = await visit(t, node, `certificates/${batch.id}`);
  await sees(page, '#page', 'may be bootable');
  assert.doesNotMatch(await page.innerText('#page'), /has an OS/);
});

test('a missed reboot stays after its BMC is repaired', async (t) => {
  const node = await start(1, 'installed');
  await addBMC(node, 'm-1');
  await node.api('machines/m-1/power', { action: 'cycle', shutdowns: 1 });
  await node.step('bmc-wrong-password', ['m-1']);
  const page = await visit(t, node, 'm/m-1');
  await page.waitForSelector('.power-problem');
  await node.api('machines/m-1/bmc', { address: '127.0.0.1', user: 'root', password: 'correct' }, 'PUT');
  await node.step('bmc-answers', ['m-1']);
  await node.api('machines/m-1/power', { action: 'status' });
  await node.step('bmc-answers', ['m-1']);
  await page.reload();
  await sees(page, '.failed-action', 'The reboot was not carried out');
  assert.equal(await page.locator('.power-problem').count(), 0);
  await page.goto(`${node.url}#/overview`);
  await sees(page, '[data-kind=bmc]', 'the reboot was not carried out');
});

test('a protected machine without an OS has no boot loop', async (t) => {
  const node = await start(0, 'discovered');
  await node.run('with-disks', { machine: 1, disks: [disk('sda', {})] });
  await node.run('add', { machine: 2, phase: 'installed' });
  for (const machine of [1, 2]) {
    await node.api(`machines/m-${machine}/protect`, {});
    await node.run('disk-loop', { machine });
  }
  const page = await visit(t, node, '');
  await sees(page, 'tr[data-key="m/m-2"]', 'boot loop');
  assert.doesNotMatch(await page.innerText('tr[data-key="m/m-1"]'), /boot loop/);
});

test('a node with an alarm is still connected, and its menu is in view', async (t) => {
  const node = await start(1, 'installed');
  await node.changeMembers((/** @type {any[]} */ [, n2]) => {
    n2.name = 'provisioning-node-2.frankfurt.example.org';
    n2.described.problems = [{ kind: 'alarm', service: 'dhcp', text: 'a firewall drops DHCP requests' }];
  });
  const page = await visit(t, node, 'c');
  const row = page.locator('[data-node]', { hasText: 'Service alarm' });
  await row.locator('[data-head=Connection] [data-phase=installed]').waitFor();
  const [menu, table] = [await row.locator('button').first().boundingBox(), await page.locator('.wide:has(.nodes)').boundingBox()];
  assert.ok(menu && table && menu.x + menu.width <= table.x + table.width, 'the menu needs no scrolling');
  await shoot(page, 'cluster');
  await row.locator('button').first().click();
  await page.click('[data-act=renew]:visible');
  await sees(page, 'dialog', 'Renew the certificate');
});

test('the console offers to trust a changed certificate', async (t) => {
  const node = await start(1, 'installed');
  await addBMC(node, 'm-1');
  await node.step('bmc-pinned', ['m-1']);
  const page = await visit(t, node, 'm/m-1/console', (p) => p.routeWebSocket(/\/api\/.*\/console/, (ws) => {
    ws.send(JSON.stringify({ source: 'serial', state: 'failed', text: 'The BMC’s certificate has changed.' }));
  }));
  await page.click('.console-repairs [data-act=power_status]');
  await node.step('bmc-new-certificate', ['m-1']);
  await page.waitForSelector('.console-repairs [data-act=trust]:enabled');
  await shoot(page, 'console');
  await page.click('.console-repairs [data-act=trust]');
  await sees(page, 'dialog', 'certificate');
});

test('BMC discovery survives a failed poll and a wrong password', async (t) => {
  const node = await start(1, 'installed');
  const base = { id: 'd1', network: '10.0.9.0/24', done: 0, total: 1, rate: 1, hosts: [{ address: '10.0.9.1', says: 'Redfish' }], bmcs: [], changes: 0 };
  const row = { address: '10.0.9.1', action: 'left_out', note: 'the BMC rejected the username or password' };
  let polls = 0, scans = 0;
  const page = await visit(t, node, 'network/bmcs', (p) => p.route(/bmc-discoveries/, (route) => {
    const request = route.request();
    if (request.method() === 'GET') return ++polls === 1 ? route.abort() : route.fulfill({ json: { ...base, state: 'scanned' } });
    if (request.url().endsWith('/login')) {
      const found = request.postDataJSON().password === 'right' ? { changes: 1, bmcs: [{ ...row, action: 'new', machine: 'a', note: '' }] } : { bmcs: [row] };
      return route.fulfill({ json: { ...base, state: 'read', ...found } });
    }
    scans++;
    return route.fulfill({ json: { ...base, state: 'scanning' } });
  }));
  await page.click('text=Discover BMCs…');
  await page.fill('#f-network', base.network);
  await page.click('dialog [data-confirm]');
  await page.fill('#f-user', 'root');
  await page.fill('#f-password', 'wrong');
  await page.click('dialog [data-confirm]');
  await sees(page, 'dialog [data-confirm]', 'Try other credentials');
  await shoot(page, 'discovery');
  await page.click('dialog [data-confirm]');
  assert.equal(await page.inputValue('#f-user'), 'root');
  await page.fill('#f-password', 'right');
  await page.click('dialog [data-confirm]');
  await sees(page, 'dialog [data-confirm]', 'Save 1 BMC');
  assert.equal(scans, 1);
});

test('a rack with capitals in its name keeps the focus', async (t) => {
  const node = await start(2, 'discovered');
  await edit(node, 'm-1', { labels: { rack: 'A1', unit: '1' } });
  const page = await visit(t, node, '?view=racks');
  await page.focus('.rack .frame');
  await edit(node, 'm-2', { labels: { rack: 'A1', unit: '2' } });
  await page.waitForSelector('.rack [data-key="m/m-2"]');
  assert.equal(await page.locator('.rack .frame:focus').count(), 1);
});

// Host lists, presets, batches and actions for a selection, against nodes in memory.
// LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, describe, test } from 'node:test';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { startBatch } from './furnish.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g team@example.org';
const contents = { table: 'gpt', os: 'Ubuntu 22.04', partitions: [{ number: 1, start_bytes: 1048576, size_bytes: 8e9, filesystem: 'ext4', fs_label: 'db' }] };
const erase = '[data-confirm=erase]';
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function visit(t, node, hash = '', extraHTTPHeaders = {}) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, extraHTTPHeaders });
  const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(node.url + hash);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

/** Checks the open dialog, or else the page: nothing sticks out at any width, and axe finds nothing. */
async function inspect(page, name) {
  if (await page.evaluate(() => !window.axe)) await page.evaluate(axe);
  const root = page.locator('#page, dialog').last();
  for (const [width, colorScheme] of [[320], [360, 'dark'], [721], [1920], [1280, 'light']]) {
    await page.setViewportSize({ width, height: 800 });
    const outside = await root.evaluate((el) => [...el.querySelectorAll('*')].filter((e) => e.checkVisibility()
      && (e.getBoundingClientRect().right > innerWidth || (!e.matches('input, textarea, select') && e.clientWidth > 0 && e.scrollWidth > e.clientWidth + 1))).map((e) => e.outerHTML.slice(0, 80)));
    assert.deepEqual(outside, [], `${name} at ${width} px`);
    if (!colorScheme) continue;
    await page.emulateMedia({ colorScheme });
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}-${width}.png` });
    const found = await root.evaluate(async (el) => (await window.axe.run(el, { resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }))
      .violations.map((v) => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`));
    assert.deepEqual(found, [], `${name} in ${colorScheme}`);
  }
}

async function forAll(page, action) {
  await page.check('th.c-pick input');
  await actOnSelection(page, action);
}
const sees = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const ticked = (page) => page.$$eval('[data-machine]:has(:checked)', (rows) => rows.map((tr) => tr.dataset.machine));
const setCap = (node, approval_cap) => node.api('policy', { approval_cap, approval_window_minutes: 10, second_approver: 'cap' }, 'PUT');

/** Starts a node whose machines run their systems and have BMCs. It demands the number of every shutdown. */
async function startRunning(machines) {
  const node = await startNode({ machines, phase: 'installed' });
  await node.api('policy', { approval_cap: 100, approval_window_minutes: 10, second_approver: 'cap', confirm_shutdowns: 'always' }, 'PUT');
  await node.api('bmc-networks', { network: '10.77.1.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (let i = 1; i <= machines; i++) {
    await node.api(`machines/m-${i}/bmc`, { address: `10.77.1.${i}` }, 'PUT');
    await node.step('bmc-answers', [`m-${i}`]);
  }
  return node;
}
const switched = async (node) => (await node.api('machines')).machines.filter((m) => m.power.doing).map((m) => m.id).sort();

async function approve(page, disks) {
  await page.fill('#count', disks);
  await page.keyboard.press('Enter');
  await page.waitForSelector('dialog.review', { state: 'detached' });
}

describe('many machines', { concurrency: 2 }, () => {
  test('the list, a batch and a machine say where the bytes come from', async (t) => {
    const node = await startNode({ machines: 5, phase: 'discovered' });
    const batch = await startBatch(node, ['m-1', 'm-2', 'm-3', 'm-4']);
    await startBatch(node, ['m-5']);
    const page = await visit(t, node);
    const details = { bytes_downloaded: 200e6, bytes_from_neighbours: 190e6, bytes_kept: 500e6, speed_mbps: 900 };
    await node.step('download', ['m-1', 'm-2', 'm-5'], { percent: 40, details });
    await node.step('download', ['m-3'], { percent: 40, details: { ...details, bytes_from_neighbours: 70e6 } });
    await node.step('download', ['m-4'], { percent: 20, details: { queue: 2 } });
    await sees(page, '#downloads', '4 downloading: 3 from peers, 1 from a node · 1 queued · peers sent 80 %');
    await sees(page, 'tr[data-key="m/m-4"]', 'queued at position 2');
    await page.goto(`${node.url}#/b/${batch.id}`);
    await sees(page, '.downloads', '3 downloading: 2 from peers, 1 from a node · 1 queued · peers sent 75 %');
    await node.step('up', ['m-1', 'm-2', 'm-3', 'm-4'], { details });
    await page.waitForSelector('.downloads', { state: 'hidden' });
    assert.doesNotMatch(await page.innerText('#page'), /slowest/);
    await inspect(page, 'batch-done');
    await page.click('.batch-rows a[href="#/m/m-1"]');
    await sees(page, '#page', '190 MB from peers, 10.0 MB from a node, 500 MB already on the disk');
  });

  test('the review of one machine says when the cap ends, and lifts it', async (t) => {
    const node = await startNode({ machines: 2, phase: 'discovered' });
    await setCap(node, 1);
    const first = { machine_id: 'm-1', settings: { image: 'debian-12' } };
    await node.api('tasks', { ...first, approve: { plan_hash: (await node.api('plan', first)).plan_hash } });
    const page = await visit(t, node, '#/m/m-2');
    await page.click('#page [data-act=install]');
    await sees(page, 'dialog .second', /After .*, only one approval is required/);
    await page.click('[data-do=over-cap]');
    await sees(page, 'dialog .second', 'overridden for this approval only');
    await approve(page, '1');
    assert.equal((await node.taskOf('m-2')).status, 'approved');
  });

  test('a review follows what changes and approves only what is ticked', async (t) => {
    const node = await startNode({ machines: 7, phase: 'discovered' });
    await setCap(node, 2);
    await node.run('report', { machine: 6, contents });
    await node.api('machines/m-7/protect', {});
    const page = await visit(t, node);
    await forAll(page, 'install');
    await sees(page, '#second a[href="#/settings/policy"]', 'change the policy');
    await page.click('.plan:has([data-machine=m-6]) [data-do=serials]');
    await sees(page, '.plan:has([data-machine=m-6])', /Old OS.*Ubuntu.*LAB-6-D1.*LAB-6-D2/);
    await sees(page, '#problems summary', /protected lab-7/i);
    await sees(page, '#warnings', 'log in');
    assert.deepEqual(await ticked(page), ['m-1', 'm-2', 'm-3', 'm-4', 'm-5']);
    await sees(page, '#routine', 'the smallest of 2');
    await inspect(page, 'review');

    await page.click('[data-do=over-cap]');
    await sees(page, '#second', 'overridden for this approval only');
    await page.fill('#f-ssh_keys', 'ssh-rsa oops');
    await page.waitForSelector('#f-ssh_keys[aria-invalid=true]');
    await page.fill('#count', '5');
    assert.ok(await page.isDisabled(erase), 'the table is not that of these settings');
    await page.fill('#f-ssh_keys', key);
    await page.click('text=Save keys as the default preset');
    await sees(page, '#f-preset', 'default');
    await page.waitForSelector('.review-rows[aria-busy=false]');
    assert.doesNotMatch(await page.textContent('#warnings'), /log in/);
    const { presets } = await node.api('presets');
    assert.deepEqual(presets, [{ name: 'default', default: true, ssh_keys: [key], version: presets[0].version }]);

    await page.fill('#count', '5');
    await node.run('report', { machine: 4, contents });
    await node.api('tasks', { machine_id: 'm-5', os_type: 'tiny' });
    await sees(page, '.review-news', 'LAB-4, LAB-5');
    assert.equal(await page.inputValue('#count'), '');
    await page.check('[data-machine=m-6] input');
    await page.fill('#count', '5');
    assert.ok(await page.isDisabled(erase), 'four are ticked');
    await approve(page, '4');
    await page.waitForSelector('.batch-rows tr:has([href="#/m/m-6"]) [data-phase=queued]');
    const { machines } = await node.api('machines');
    assert.deepEqual(machines.filter((m) => m.phase === 'queued').map((m) => m.id).sort(), ['m-1', 'm-2', 'm-3', 'm-6']);
    assert.equal((await node.api('policy')).approval_cap, 2);
  });

  test('a second person approves in the same dialog, and the page of the batch follows it', async (t) => {
    const node = await startNode({ machines: 3, phase: 'discovered' });
    await setCap(node, 1);
    const page = await visit(t, node);
    await forAll(page, 'install');
    await sees(page, erase, 'Give first approval');
    await approve(page, '3');
    const hash = `#/b/${(await node.api('batches')).batches[0].id}`;
    await page.goto(node.url + hash);
    await page.click('#page >> text=Review…');
    await sees(page, '.review-count', 'Waiting for a second approver');
    await sees(page, '#second', 'cannot give the second approval: anna already approved');
    await page.keyboard.press('Escape');

    const olga = await visit(t, node, hash, { 'X-Test-User': 'olga' });
    await olga.click('#page >> text=Review…');
    await sees(olga, '#second', 'until you give the second approval');
    await approve(olga, '3');
    await node.step('progress', ['m-1', 'm-2'], { percent: 40 });
    await node.step('fail', ['m-2']);
    await sees(page, '.batch-rows tbody tr:first-child', /LAB-2\s*failed/i);
    await page.waitForSelector('.batch-rows [aria-valuenow="40"]');
    await inspect(page, 'batch');
    await act(page, 'cancel');
    await sees(page, 'dialog', 'LAB-1: the disk is being written');
    await page.click('[data-confirm=cancel]');
    await sees(page, '#page .page-head', 'finished at');
  });

  test('the second person sees the keys and the user data, and can reject', async (t) => {
    const node = await startNode({ machines: 2, phase: 'discovered' });
    await setCap(node, 1);
    await node.api('presets/web', { name: 'web', default: true, image: 'tiny', ssh_keys: [key], user_data: '#cloud-config\nruncmd: [reboot]\n' }, 'PUT');
    const page = await visit(t, node);
    await forAll(page, 'install');
    await sees(page, erase, 'Give first approval');
    await approve(page, '2');
    const olga = await visit(t, node, `#/b/${(await node.api('batches')).batches[0].id}`, { 'X-Test-User': 'olga' });
    await olga.click('#page >> text=Review…');
    await olga.click('#shown summary:has-text("User data")');
    await sees(olga, '#shown', /team@example.org SHA256:.*runcmd/s);
    await inspect(olga, 'second-review');
    await olga.click('[data-do=reject]');
    await olga.waitForSelector('dialog', { state: 'detached' });
    assert.equal((await node.taskOf('m-1')).status, 'rejected');
  });

  test('running machines are counted before they are shut down, and those left out are named', async (t) => {
    const node = await startRunning(4);
    await node.api('machines/m-4/protect', {});
    const page = await visit(t, node);
    await forAll(page, 'power_cycle');
    await sees(page, '[data-power=restart]', /: web-1, web-2, web-3$/);
    await sees(page, '.left-out', 'web-4: the machine is protected');
    await page.fill('#shutdowns', '4');
    assert.ok(await page.isDisabled('[data-confirm=power_cycle]'));
    await inspect(page, 'restart-many');
    await page.fill('#shutdowns', '3');
    await page.keyboard.press('Enter');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.deepEqual(await switched(node), ['m-1', 'm-2', 'm-3']);
  });

  test('a reinstall that erases nothing yet still asks for the number of shutdowns', async (t) => {
    const node = await startRunning(2);
    const page = await visit(t, node);
    await forAll(page, 'install');
    await sees(page, 'dialog h2', 'Install 2 machines');
    for (const id of ['m-1', 'm-2']) await page.check(`[data-machine=${id}] input`);
    assert.ok(await page.isDisabled(erase));
    await inspect(page, 'reinstall');
    await page.fill('#count', '2');
    await page.keyboard.press('Enter');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.deepEqual(await switched(node), ['m-1', 'm-2']);
  });

  test('a failed start stays approved: Retry and Restart name the disk, and Restart can cancel the install', async (t) => {
    const node = await startRunning(1);
    await node.step('report', ['m-1'], { contents });
    await node.step('bmc-off', ['m-1']); // which ends its agent
    await node.step('bmc-answers', ['m-1']);
    const page = await visit(t, node, '#/m/m-1');
    await page.click('#page [data-act=install]');
    await sees(page, erase, 'reboots 1 machine');
    await page.fill('#proof', '1-D1');
    await page.click(erase);
    await page.waitForSelector('dialog', { state: 'detached' });
    await node.step('bmc-fails', ['m-1']);
    await page.goto(`${node.url}#/`);
    await sees(page, 'tr[data-phase=failed]', /refuses the password.*still approved until .*\d\d:\d\d/);
    await page.click('tr [data-act=retry]');
    await sees(page, '.effects', /will erase LAB-1-D1.*Will be rebooted/);
    await page.click('dialog >> text=Retry and install');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.deepEqual(await switched(node), ['m-1']);

    await node.step('bmc-fails', ['m-1']);
    await page.goto(`${node.url}#/m/m-1`);
    await sees(page, '.power-problem', 'refuses the password');
    await act(page, 'power_cycle');
    await sees(page, 'dialog', 'An approved install is pending. This will erase LAB-1-D1.');
    await sees(page, '[data-confirm=power_cycle]', 'Reboot and install');
    await inspect(page, 'restart-approved');
    await page.click('text=Cancel the install and reboot');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.equal((await node.taskOf('m-1')).status, 'cancelled');
    assert.deepEqual(await switched(node), ['m-1']);
  });

  test('a task without a plan is scanned again from its row', async (t) => {
    const node = await startNode({ machines: 1, phase: 'discovered' });
    await node.api('tasks', { machine_id: 'm-1', settings: { image: 'tiny', disk: 'model=NONE' } });
    const page = await visit(t, node);
    await page.click('tr [data-act=scan]');
    await page.click('[data-confirm=scan]');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.match((await node.taskOf('m-1')).logs.at(-1).text, /requested a hardware rescan/);
  });

  test('a list is tried first, with bad rows on top; an action names each refusal', async (t) => {
    const node = await startNode({ machines: 0 });
    const page = await visit(t, node, '#/');
    const list = 'hostname,mac,<b>owner</b>\nweb-1,52:54:00:00:07:01,ops\nweb-2,52:54:00:00:07:02,ops\nweb-3,52:54:00:00:07,ops\n';
    await page.setInputFiles('#file', { name: 'hosts.csv', mimeType: 'text/csv', buffer: Buffer.from(list) });
    await sees(page, 'dialog .check', '<b>owner</b>');
    await page.$eval('.file-zone', (zone, text) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([text], 'rack.csv'));
      zone.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    }, list.replace('<b>owner</b>', 'budget'));
    await page.getByLabel('as labels: budget').check();
    await sees(page, '.host-rows tbody:first-of-type tr', /^4web-3rejectedColumn mac/);
    await page.waitForSelector('[data-confirm=import]:enabled');
    await inspect(page, 'import');
    assert.deepEqual((await node.api('machines')).machines, []);
    await page.click('text=Import 2 machines');
    await page.click('dialog:has-text("Import complete") footer button');
    await sees(page, '#table', 'web-2');

    await forAll(page, 'label');
    await page.fill('#f-labels', 'rack r7');
    await page.keyboard.press('Enter');
    await sees(page, 'dialog .note.bad', 'key=value');
    await page.fill('#f-labels', 'rack=r7, team="web ops"');
    await page.keyboard.press('Enter');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.deepEqual((await node.api('machines/web-2')).labels, { budget: 'ops', rack: 'r7', team: 'web ops' });
    await node.api('machines/web-2/protect', {});
    await forAll(page, 'forget');
    await sees(page, 'dialog .left-out', /web-2 \(protected/);
    await page.click('[data-confirm=forget]');
    await page.waitForSelector('dialog', { state: 'detached' });
    assert.equal((await node.api('machines')).machines.length, 1);
  });

  test('saving a preset shows its warnings', async (t) => {
    const node = await startNode({ machines: 0 });
    await node.api('presets/web', { user_data: '#cloud-config\npackagse: [vim]\n' }, 'PUT');
    const page = await visit(t, node, '#/presets');
    await page.click('[aria-label="Edit web"]');
    await page.click('text=Save preset');
    await sees(page, 'dialog[open] p.note', 'unknown key "packagse"');
    await inspect(page, 'preset-warnings');
  });

  test('a preset is made with the network form, and a copy cannot replace it', async (t) => {
    const node = await startNode({ machines: 0 });
    const page = await visit(t, node, '#/presets');
    await page.click('text=New preset');
    for (const [name, value] of Object.entries({ name: 'web', ssh_keys: key, 'network.cards': '1, 2', 'network.vlan': '1o' })) await page.fill(`[id="f-${name}"]`, value);
    await page.keyboard.press('Enter');
    await page.fill('[id="f-network.vlan"][aria-invalid=true]', '10');
    await inspect(page, 'preset');
    await page.keyboard.press('Enter');
    await sees(page, '[data-preset=web]', 'team@example.org');
    assert.deepEqual((await node.api('presets/web')).network, { cards: ['1', '2'], bond: 'active-backup', vlan: 10 });
    await inspect(page, 'presets');
    await page.getByLabel('More actions for web').click();
    await page.click('.menu [data-act=copy]');
    await page.fill('#f-name', 'web');
    await page.keyboard.press('Enter');
    await sees(page, '#w-name', 'already');
  });

  test('further networks are edited, and what is not touched stays', async (t) => {
    const node = await startNode({ machines: 0 });
    const storage = { cards: ['3', '4'], bond: '802.3ad', vlan: 20, label: 'storage-ip', prefix: 24, mtu: 9000, hash: 'layer3+4',
      routes: [{ to: '10.2.0.0/16', via: '10.9.0.1', metric: 5, on_link: true }], ipv6: { label: 'storage-ip6', prefix: 112, gateway: 'fe80::1' } };
    const network = { cards: ['1'], bond: '802.3ad', static: true, lacp_rate: 'fast', on_link: true, metric: 9, more: [{ vlan: 7, dhcp: true }, storage] };
    await node.api('presets/ceph', { network }, 'PUT');
    const page = await visit(t, node, '#/presets');
    await sees(page, '[data-preset=ceph]', 'address from label storage-ip');
    await page.getByLabel('Edit ceph').click();
    await page.getByLabel('Remove network 2').click();
    await page.click('text=Add a network');
    await page.fill('[id="f-network.more[1].label"]', 'backup-ip');
    await page.fill('[id="f-network.more[1].vlan"]', '20');
    await page.keyboard.press('Enter');
    await sees(page, '[id="w-network.more[1].vlan"]', 'already has VLAN 20');
    await inspect(page, 'networks');
    await page.fill('[id="f-network.more[1].vlan"]', '21');
    await page.selectOption('[id="f-network.ipv6.only"]', 'beside');
    await page.keyboard.press('Enter');
    await sees(page, '[data-preset=ceph]', 'backup-ip');
    assert.deepEqual((await node.api('presets/ceph')).network, { ...network, ipv6: {}, more: [storage, { vlan: 21, label: 'backup-ip' }] });
  });
});

// Dialogs act on what was typed or ticked, and pages say what has happened.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { edit } from './furnish.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
after(() => browser.close());

/**
 * Opens a page of a new node.
 * @param {import('node:test').TestContext} t @param {Awaited<ReturnType<typeof startNode>>} node @param {string} place
 */
async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  /** @type {string[]} */
  const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.evaluate(axe);
  const sees = (/** @type {string} */ selector, /** @type {string|RegExp} */ words) => page.locator(selector, { hasText: words }).first().waitFor();
  const inspect = async (/** @type {string} */ name) => {
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}.png` });
    assert.deepEqual(await page.evaluate('axe.run().then((found) => found.violations.map((v) => v.id + v.nodes[0].html))'), []);
  };
  return { page, sees, inspect };
}

/** Starts a node whose installed machine m-1 has a BMC. */
async function startServer() {
  const node = await startNode({ machines: 1, phase: 'installed' });
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  await node.api('machines/m-1/bmc', { address: '127.0.0.1' }, 'PUT');
  await node.step('bmc-answers', ['m-1']);
  return node;
}

test('the reboot of a hung server is shown as one', async (t) => {
  const node = await startServer();
  await node.step('unseen', ['m-1']);
  const { page, sees, inspect } = await visit(t, node, 'm/m-1');
  await page.waitForSelector('.note.bad [data-act=power_cycle]');
  await node.api('machines/m-1/power', { action: 'cycle', hard: true, shutdowns: 1 });
  await node.step('bmc-cuts-power', ['m-1']);
  await sees('.note', 'powered off for a reboot');
  await node.step('bmc-answers', ['m-1']);
  await sees('.note', 'The machine is booting');
  assert.equal(await page.locator('.note [data-act=power_cycle]').count(), 0);
  await inspect('booting');
  await node.run('wait', { seconds: 3600 });
  assert.equal((await node.api('machines/m-1')).booting, undefined);
});

test('a power-off that a BIOS job has prevented is no failure of the machine', async (t) => {
  const node = await startServer();
  await node.api('machines/m-1/power', { action: 'off', shutdowns: 1 });
  await node.step('bmc-busy', ['m-1']);
  const { page, sees, inspect } = await visit(t, node, 'm/m-1');
  await sees('.failed-action', 'The power-off was not carried out');
  await inspect('bios-job');
  assert.equal((await node.api('machines/m-1')).phase, 'installed');
  assert.equal(await page.locator('#page .note.bad').count(), 0);
});

test('a range finds machines, the ticked ones are exported, and a rack has one drawing', async (t) => {
  const node = await startNode({ machines: 4, phase: 'discovered' });
  for (const [i, rack] of ['a1', 'A1'].entries()) await edit(node, `m-${i + 1}`, { labels: { rack, unit: `${i + 1}` } });
  const { page, sees, inspect } = await visit(t, node, `?q=${encodeURIComponent('lab-[1-3]')}`);
  await page.check('tr[data-key="m/m-2"] input');
  assert.equal(await page.locator('tr[data-key^="m/"]').count(), 3);
  await page.click('#more');
  await page.click('[data-act=export]');
  await sees('dialog h2', 'Export 1 machine');
  await inspect('export');
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('[data-confirm=export]')]);
  assert.deepEqual((await readFile(await download.path(), 'utf8')).match(/^lab-\d/gm), ['lab-2']);

  await page.keyboard.press('v');
  await page.waitForSelector('.rack [role=option]');
  assert.equal(await page.locator('.rack').count(), 1);
  assert.equal(await page.locator('.rack [role=option]').count(), 2);
  await inspect('racks');
});

test('a review takes a whole serial, says when it is wrong, and sends no user data once that is emptied', async (t) => {
  const node = await startNode({ machines: 0 });
  const contents = { table: 'gpt', partitions: [{ number: 1, start_bytes: 1 << 20, size_bytes: 9e11, filesystem: 'xfs' }] };
  const disk = { name: 'sda', serial: 'S64FNE0R801', model: 'PM9A3', size_bytes: 960e9, transport: 'sata', logical_sector: 512, contents };
  const cd = { name: 'sdz', serial: 'VIRTUALCD', model: 'Virtual CD', size_bytes: 1e9, transport: 'usb', removable: true, erasing: { remote: true } };
  await node.run('with-disks', { machine: 1, disks: [disk, cd] });
  await node.api('presets/web', { default: true, image: 'debian-12', ssh_keys: [key], user_data: '#cloud-config\npackages: [nginx]\n' }, 'PUT');
  const { page, sees, inspect } = await visit(t, node, '');
  await page.click('[href="#/m/m-1"]');
  await act(page, 'install');
  await page.waitForSelector('dialog.review');
  await page.goBack();
  await page.waitForSelector('dialog', { state: 'detached' });

  await page.goForward();
  await act(page, 'install');
  await page.fill('#f-user_data', '');
  await page.selectOption('#f-disk', disk.serial);
  await page.waitForSelector('dialog .review-rows[aria-busy=false]');
  await page.fill('#proof', 'R802');
  await sees('#w-confirmation', 'That does not match');
  await inspect('wrong-serial');
  await page.fill('#proof', disk.serial);
  await page.click('dialog [data-confirm]');
  await sees('#page .card', 'Install task');
  assert.ok(!(await node.taskOf('m-1')).user_data);
  assert.doesNotMatch(await page.locator('#page .card', { hasText: 'Install task' }).innerText(), /VIRTUALCD/);
});

test('a review installs the edited values of a preset as it shows them', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.run('with-disks', { machine: 1, disks: [{ name: 'sda', serial: 'S1', size_bytes: 960e9, transport: 'sata', logical_sector: 512 }] });
  const edited = '#cloud-config\ntimezone: CET\n';
  await node.api('presets/web', { default: true, image: 'debian-12', ssh_keys: [key], user_data: '#cloud-config\ntimezone: UTC\n' }, 'PUT');
  const { page } = await visit(t, node, '');
  await page.click('[href="#/m/m-1"]');
  await act(page, 'install');
  await page.waitForSelector('dialog .review-rows[aria-busy=false]');
  const planned = page.waitForResponse((r) => r.url().endsWith('/batches/plan') && Boolean(r.request().postData()?.includes('CET')));
  await page.fill('#f-user_data', edited);
  const review = await (await planned).json();
  assert.equal(review.settings?.[0].user_data, edited);
});

test('a review keeps the case of a name', async (t) => {
  const { page } = await visit(t, await startNode({ machines: 0 }), '');
  const shown = await page.evaluate(`import('./review/notices.js').then(({ Notices }) => {
    const notices = new Notices(), names = ['sim00001'];
    notices.paint(['sim00001 is off', 'it is off'].map((text) => ({ level: 'warning', title: '', names, details: [{ text, names }] })), false, 0);
    return [...notices.warnings.children].map((el) => el.textContent);
  })`);
  assert.deepEqual(shown, ['sim00001 is off', 'It is off']);
});

test('a preset names the machines that have drifted from it', async (t) => {
  const node = await startNode({ machines: 2, phase: 'discovered' });
  const preset = { default: true, image: 'debian-12', ssh_keys: [key] };
  await node.api('presets/web', preset, 'PUT');
  const { page, sees, inspect } = await visit(t, node, 'm/m-1');
  await act(page, 'install');
  await approveReview(page);
  await node.step('up', ['m-1']);
  await page.click('.places [data-place=presets]');
  await sees('[data-preset=web]', 'debian-12');
  await node.api('presets/web', { ...preset, user_data: '#cloud-config\n' }, 'PUT');
  await sees('[data-preset=web]', /Installed with other settings: lab-1\./);
  await inspect('drifted');
});

test('an import shows its reasons beside a long name, and ends with its result', async (t) => {
  const { page, sees, inspect } = await visit(t, await startNode({ machines: 0 }), '');
  const list = `name,mac\nweb-1,52:54:00:07:00:01\n${'x'.repeat(240)},52:54:00:07:00:02\n`;
  await page.setInputFiles('#file', { name: 'hosts.csv', mimeType: 'text/csv', buffer: Buffer.from(list) });
  await page.click('[data-confirm=import]:enabled');
  await sees('dialog', 'Import complete: 1 added, 0 changed, 1 rejected.');
  await inspect('imported');
  assert.equal(await page.$eval('.host-rows', (el) => el.scrollWidth > el.clientWidth), false);
});

test('Escape asks before it discards a boot profile', async (t) => {
  const { page, sees, inspect } = await visit(t, await startNode({ machines: 0 }), 'settings/profiles');
  await page.click('text=Add a boot profile');
  await page.fill('#f-name', 'memtest');
  await page.keyboard.press('Escape');
  await sees('dialog', 'Discard your changes?');
  await inspect('discard');
  await page.click('text=Keep editing');
  assert.equal(await page.inputValue('#f-name'), 'memtest');
});

test('a webhook shows that its test has failed', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.api('webhooks/chat', { url: 'https://chat.example/token', events: ['failures'] }, 'PUT');
  const { page, sees, inspect } = await visit(t, node, 'settings/webhooks');
  const json = { delivered: false, host: 'chat.example', node: 'n1', problem: 'the receiver returned HTTP 500' };
  await page.route('**/webhooks/chat/test', (route) => route.fulfill({ json }));
  await page.click('[aria-label="Test chat"]');
  await sees('dialog', 'Not delivered.');
  await page.keyboard.press('Escape');
  await sees('td .badge.bad', 'test failed');
  await inspect('webhook');
});

test('a line of sha256sum is a checksum, and numbers are refused in plain words', async (t) => {
  const node = await startNode({ machines: 0 });
  await assert.rejects(node.api('pools/ci/allocate', { count: -1 }), /must be at least/);
  await assert.rejects(node.api('pools/ci/allocate', { count: 1.5 }), /must be a whole number/);
  const { page, sees } = await visit(t, node, 'images');
  await page.click('#add-image');
  await page.fill('#f-url', 'http://127.0.0.1:1/os.img');
  await page.fill('#f-name', 'os');
  await page.click('dialog summary');
  await page.fill('#f-digest', 'abc');
  await page.click('[data-confirm=image]');
  await sees('#w-digest', 'Enter one checksum');
  await page.fill('#f-digest', `${'a'.repeat(64)}  os.img`);
  await page.route('**/api/v1/images**', (route) => route.abort());
  const [request] = await Promise.all([page.waitForRequest((r) => r.method() === 'POST'), page.click('[data-confirm=image]')]);
  assert.equal(request.postDataJSON().sha256, 'a'.repeat(64));
});

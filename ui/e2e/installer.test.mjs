// Installers, the boot profiles that erase, go through the install dialog. LPMOS_SHOTS=DIR saves screenshots.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';
import { shoot } from './shoot.mjs';

const browser = await launch();
after(() => browser.close());

const scripts = {
  pve: 'echo {{disk}} {{name}} {{keys}} {{up}}',
  mirror: 'echo {{disk}} {{disk2}} {{name}} {{keys}} {{up}}',
  own: 'echo {{disk}} {{up}}',
  quiet: 'echo {{disk}} {{name}} {{keys}}',
};

/** The machines m-1 to m-3 have three blank disks each. The default preset has a key. */
async function startRack({ noImages = false, preset = {} } = {}) {
  const node = await startNode({ machines: 0, noImages });
  for (const n of [1, 2, 3]) {
    const disks = ['A', 'B', 'C'].map((id, i) => ({
      name: `sd${id.toLowerCase()}`, serial: `DISK-${id}${n}`, wwn: `naa.5002538e0000${n}00${i}`, model: 'PM893',
      size_bytes: 480e9 * (i + 1), logical_sector: 512, transport: 'sata', contents: {},
    }));
    await node.run('with-disks', { machine: n, disks });
  }
  for (const [name, line] of Object.entries(scripts)) {
    await node.api('profiles', { name, kind: 'script', script: '#!ipxe\nchain {{answers}}ks\n', answers: [{ name: 'ks', text: line }] });
  }
  await node.api('presets/base', { default: true, ssh_keys: [key], ...preset }, 'PUT');
  return node;
}

/** The test fails if the page sends display text as an image. */
async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  page.setDefaultTimeout(15_000);
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  page.on('request', (request) => {
    if (/"image":"profile /.test(request.postData() ?? '')) errors.push(`${request.url()}: ${request.postData()}`);
  });
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(node.url + place);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

/** Checks that nothing overflows on a phone or a laptop. */
async function look(page, name) {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    await page.evaluate(() => new Promise(requestAnimationFrame));
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}-${width}.png` });
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} overflows at ${width} px`);
  }
}

const sees = (page, where, hasText) => page.locator(where, { hasText }).first().waitFor();
const go = (page, hash) => page.evaluate((place) => { location.hash = place; }, hash);
const more = 'dialog summary:has-text("More settings")';

async function installSelected(page, ids) {
  await go(page, '#/');
  for (const id of ids) await page.check(`tr[data-key="m/${id}"] input[type=checkbox]`);
  await actOnSelection(page, 'install');
}

/** Approves an install through the API. */
async function install(node, machines, settings) {
  const review = await node.api('batches/plan', { machines, settings });
  const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  return node.api('batches', { settings, plans, confirm: plans.length });
}

test('the review shows each machine’s answer files, of a draft and of a waiting task', async (t) => {
  const node = await startRack();
  const page = await visit(t, node, '#/');
  await installSelected(page, ['m-1', 'm-2']);
  await page.selectOption('#f-image', 'profile pve');
  await sees(page, 'dialog [data-confirm]', 'Erase and install profile pve');
  await page.click('#answers summary');
  await sees(page, '#answers pre', /wwn-0x5002538e00001000 lab-1 ssh-ed25519 .* http:\/\/NODE\/up\/TOKEN/s);
  await page.selectOption('#answers select', 'lab-2');
  await sees(page, '#answers pre', 'wwn-0x5002538e00002000 lab-2');
  await shoot(page, 'answers', '#answers pre >> nth=-1');
  await page.keyboard.press('Escape');

  await node.api('tasks', { machine_id: 'm-3', settings: { profile: 'pve' } });
  await go(page, '#/m/m-3');
  await act(page, 'approve');
  await page.click('#answers summary');
  await sees(page, '#answers pre', 'wwn-0x5002538e00003000 lab-3');
});

test('a cluster without images installs a selection with an installer, and reinstalls from it', async (t) => {
  const node = await startRack({ noImages: true });
  const page = await visit(t, node, '#/');
  await installSelected(page, ['m-1', 'm-2']);
  await page.selectOption('#f-image', 'profile pve');
  await sees(page, 'dialog [data-confirm]', 'Erase and install profile pve');
  await look(page, 'review');
  await approveReview(page);
  await sees(page, '#page h1', 'profile pve on 2 machines');
  const batchPage = new URL(page.url()).hash;

  await node.step('installer-starts', ['m-1', 'm-2']);
  await sees(page, '.batch-rows tbody tr:last-child .state', 'installing');
  assert.doesNotMatch(await page.innerText('#page'), /%|Write and verify/);
  await look(page, 'batch');
  await go(page, '#/');
  await sees(page, 'tr[data-key="m/m-1"]', 'installing');
  assert.doesNotMatch(await page.innerText('tr[data-key="m/m-1"]'), /%/);
  assert.equal(await page.locator('tr[data-key="m/m-1"] [role=progressbar]:visible').count(), 0);
  await look(page, 'list');
  await go(page, '#/m/m-1');
  await sees(page, '#page .facts', 'DISK-A1');
  assert.doesNotMatch(await page.innerText('#page'), /%|downloading|did not finish/);
  await look(page, 'machine-installing');

  await node.step('installer-reports', ['m-1', 'm-2']);
  await sees(page, '#page [data-fact=OS]', 'profile pve');
  await look(page, 'machine-installed');
  await go(page, batchPage);
  await sees(page, '.batch-rows tbody tr:last-child .state', 'up');
  await look(page, 'batch-done');

  await node.step('report', ['m-1'], { contents: { table: 'gpt', os: 'Proxmox VE 9' } });
  await go(page, '#/m/m-1');
  await act(page, 'install');
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
  await sees(page, 'dialog .plan-disk.dies', 'DISK-A1');
  await look(page, 'reinstall');
  await approveReview(page);
  const { profile, status } = await node.taskOf('m-1');
  assert.deepEqual([profile, status], ['pve', 'approved']);
});

test('Boot once leads to the install, which takes further disks, shows one note and can be cancelled', async (t) => {
  const node = await startRack({ preset: { image: 'debian-12' } });
  const page = await visit(t, node, '#/m/m-1');
  await act(page, 'boot');
  await page.selectOption('#f-profile', 'rescue');
  await sees(page, 'dialog', 'does not erase disks');
  await look(page, 'boot-rescue');
  await page.selectOption('#f-profile', 'mirror');
  await look(page, 'boot-installer');
  await page.click('dialog [data-confirm=boot]');
  assert.equal(await page.inputValue('#f-image'), 'profile mirror');
  await page.selectOption('#f-disk', 'DISK-A1');
  await page.click(more);
  await page.fill('#f-also_disks', 'DISK-C1');
  await sees(page, 'dialog [aria-busy=false] .plan-disk.dies', 'DISK-C1');
  await look(page, 'review-mirror');
  await approveReview(page);
  assert.deepEqual((await node.api('machines/m-1')).next_boot.disks, ['DISK-A1', 'DISK-C1']);
  await sees(page, '#page .facts', /DISK-A1.*DISK-C1.*Unchanged.*DISK-B1/);
  assert.doesNotMatch(await page.innerText('#page'), /Boots mirror once/);
  await look(page, 'machine-approved');
  await act(page, 'cancel');
  await look(page, 'cancel');
  await page.click('dialog [data-confirm=cancel]');
  await sees(page, '#page .state', 'cancelled');
  assert.equal((await node.api('machines/m-1')).next_boot, undefined);
});

test('a running installer can be cancelled', async (t) => {
  const node = await startRack();
  await install(node, ['m-1'], { profile: 'pve' });
  await node.step('installer-starts', ['m-1']);
  const page = await visit(t, node, '#/m/m-1');
  await act(page, 'cancel');
  await page.waitForSelector('dialog [data-confirm=cancel]');
  await look(page, 'cancel-running');
  await page.click('dialog [data-confirm=cancel]');
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.equal((await node.taskOf('m-1')).status, 'cancelled');
  await act(page, 'install');
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
});

test('a stalled installer leads to the agent, and its failed task is retried', async (t) => {
  const node = await startRack();
  const batch = await install(node, ['m-1'], { profile: 'pve' });
  await node.step('installer-starts', ['m-1']);
  await node.run('installer-silent', { machine: 1 });
  const page = await visit(t, node, '#/m/m-1');
  await page.click('.note.stall [data-act=boot_agent]');
  await page.waitForSelector('dialog [data-confirm=boot]:enabled');
  await look(page, 'stalled');
  await page.click('dialog [data-confirm=boot]');
  await page.waitForSelector('dialog', { state: 'detached' });
  await node.run('reboot', { machine: 1 });
  await node.step('report', ['m-1']);
  await sees(page, '#page .page-head .state', 'failed');
  await look(page, 'failed');
  await go(page, `#/b/${batch.id}`);
  await act(page, 'retry');
  await approveReview(page);
  const { profile, generation } = await node.taskOf('m-1');
  assert.deepEqual([profile, generation], ['pve', 2]);
});

test('machines that an installer wrote are reinstalled in a rollout, which needs any contents', async (t) => {
  const node = await startRack();
  const ids = ['m-1', 'm-2'];
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  await install(node, ids, { profile: 'pve' });
  await node.step('installer-starts', ids);
  await node.step('installer-reports', ids);
  for (const [i, id] of ids.entries()) await node.api(`machines/${id}/bmc`, { address: `127.0.0.${i + 1}` }, 'PUT');
  await node.step('bmc-answers', ids);
  const page = await visit(t, node, '#/');
  await installSelected(page, ids);
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
  await page.getByLabel('Machines at a time').fill('1');
  await sees(page, 'dialog .notice', 'any contents');
  await page.check('#any-contents');
  await page.waitForSelector('dialog .review-rows[aria-busy=false]');
  await look(page, 'rollout');
  await approveReview(page);
  await sees(page, '#page h1', 'profile pve on 2 machines');
  const { profile, status, batch_id: id } = await node.taskOf('m-2');
  assert.deepEqual([profile, status, Boolean((await node.api(`batches/${id}`)).roll)], ['pve', 'approved', true]);
});

test('a profile that does not report is never shown as installed or up', async (t) => {
  const node = await startRack();
  const page = await visit(t, node, '#/m/m-1');
  await act(page, 'install');
  await page.selectOption('#f-image', 'profile quiet');
  await page.selectOption('#f-disk', 'DISK-B1');
  await sees(page, 'dialog [aria-busy=false] .plan-disk.dies', 'DISK-B1');
  await sees(page, 'dialog #warnings', 'does not report');
  await look(page, 'quiet-review');
  await approveReview(page);
  await node.step('installer-starts', ['m-1']);
  const { batch_id: batch } = await node.taskOf('m-1');
  for (const [name, hash, where] of [['batch', `#/b/${batch}`, '.batch-rows tbody tr'], ['list', '#/', 'tr[data-key="m/m-1"]'], ['machine', '#/m/m-1', '#page .page-head']]) {
    await go(page, hash);
    await sees(page, where, 'does not report');
    await look(page, `quiet-${name}`);
    assert.doesNotMatch(await page.innerText(where), /\b(installed|up|written)\b/i, name);
    assert.equal(await page.locator(`${where} [data-phase=installed]`).count(), 0, name);
  }
  assert.doesNotMatch(await page.innerText('#page'), /completed|None found/);
  await act(page, 'install');
  assert.equal(await page.inputValue('#f-image'), 'profile quiet');
  await sees(page, 'dialog .plan-disk.dies', 'DISK-B1');
});

test('settings that an installer cannot take are refused, and can be removed in the dialog', async (t) => {
  const node = await startRack({ preset: { image: 'debian-12', user_data: '#cloud-config\npackages: [nginx]\n', fast_boot: true, network: { vlan: 20 } } });
  const page = await visit(t, node, '#/m/m-1');
  await act(page, 'install');
  await page.selectOption('#f-image', 'profile own');
  await sees(page, 'dialog #problems', 'Leave out fast boot');
  await look(page, 'refused');
  assert.ok(await page.isDisabled('dialog [data-confirm]'));
  await page.click('[data-leave-out=fast_boot]');
  await page.click('[data-leave-out=user_data]');
  await page.click('[data-leave-out=ssh_keys]');
  await sees(page, 'dialog #problems', 'a VLAN');
  assert.doesNotMatch(await page.innerText('dialog #problems'), /--/);
  await look(page, 'refused-network');
  await page.click('[data-leave-out=network]');
  await sees(page, 'dialog [aria-busy=false] .plan-disk.dies', 'DISK-A1');
  assert.notEqual(await page.getAttribute('#f-ssh_keys', 'placeholder'), key);

  // Nothing stays left out for an image.
  await page.selectOption('#f-image', 'debian-12');
  assert.deepEqual([await page.inputValue('#f-ssh_keys'), await page.isChecked('#f-fast_boot')], [key, true]);
  await page.selectOption('#f-image', 'profile own');
  for (const name of ['fast_boot', 'user_data', 'ssh_keys', 'network']) await page.click(`[data-leave-out=${name}]`);
  await approveReview(page);
  assert.equal((await node.taskOf('m-1')).profile, 'own');
});

test('settings that vary by machine can be removed for an installer', async (t) => {
  const node = await startRack();
  for (const id of ['m-1', 'm-2']) {
    await install(node, [id], { image: 'debian-12', user_data: `#cloud-config\npackages: [${id}]\n` });
    await node.step('up', [id]);
    await node.step('report', [id], { contents: { table: 'gpt', os: 'Debian 12' } });
  }
  const page = await visit(t, node, '#/');
  await installSelected(page, ['m-1', 'm-2']);
  await page.selectOption('#f-image', 'profile pve');
  await page.waitForSelector('dialog #problems .notice');
  await look(page, 'varying');
  await page.click('[data-leave-out=user_data]');
  await sees(page, 'dialog [aria-busy=false]', '2 machines');
  assert.equal(await page.locator('dialog .notice[data-level=blocker]').count(), 0);
});

test('a waiting or cancelled installer task is taken up as its profile', async (t) => {
  const node = await startRack({ preset: { image: 'debian-12' } });
  const batch = await node.api('batches', { settings: { profile: 'pve' }, plans: [{ machine_id: 'm-1' }, { machine_id: 'm-2' }], confirm: 0 });
  const page = await visit(t, node, '#/m/m-1');
  await act(page, 'approve');
  await sees(page, 'dialog .plan-disk.dies', 'DISK-A1');
  await look(page, 'waiting');
  await page.keyboard.press('Escape');
  await installSelected(page, ['m-1', 'm-2']);
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
  await sees(page, 'dialog [aria-busy=false]', '2 machines');
  await page.keyboard.press('Escape');

  await node.api(`batches/${batch.id}/cancel`, {});
  await go(page, `#/b/${batch.id}`);
  await act(page, 'install');
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).profile, 'pve');
});

test('the repair of a waiting installer task keeps its profile', async (t) => {
  const node = await startRack({ preset: { image: 'debian-12' } });
  const { id } = await node.api('machines/new', { name: 'new', macs: ['52:54:00:aa:00:01'] }, 'PUT');
  const batch = await node.api('batches', { settings: { profile: 'pve', disk: 'NO-SUCH-DISK' }, plans: [{ machine_id: id }], confirm: 0 });
  await node.step('report', ['new']);
  const page = await visit(t, node, `#/b/${batch.id}`);
  await act(page, 'approve');
  await page.click('dialog [data-repair=settings]');
  assert.equal(await page.inputValue('#f-image'), 'profile pve');
  await page.selectOption('#f-disk', { index: 1 });
  await sees(page, 'dialog [data-confirm]', 'Erase and install profile pve');
  await approveReview(page);
  const { profile, status } = await node.taskOf(id);
  assert.deepEqual([profile, status], ['pve', 'approved']);
});

test('a preset names an installer, which an install can replace with an image', async (t) => {
  const node = await startRack({ preset: { image: 'debian-12' } });
  const page = await visit(t, node, '#/presets');
  await page.getByLabel('Edit base').click();
  await page.selectOption('#f-image', 'profile mirror');
  await page.fill('#f-also_disks', 'DISK-B1');
  await look(page, 'preset');
  await page.click('dialog button:has-text("Save preset")');
  await sees(page, '[data-preset=base]', /Installer\s*mirror/);
  const { image, profile, also_disks: alsoDisks } = await node.api('presets/base');
  assert.deepEqual([image, profile, alsoDisks], [undefined, 'mirror', ['DISK-B1']]);

  await go(page, '#/m/m-1');
  await act(page, 'install');
  assert.equal(await page.inputValue('#f-image'), 'profile mirror');
  await page.selectOption('#f-image', 'tiny');
  await page.click(more);
  await page.fill('#f-also_disks', '');
  await sees(page, 'dialog [data-confirm]', 'Erase and install tiny');
  await approveReview(page);
  const task = await node.taskOf('m-1');
  assert.deepEqual([task.image, task.profile], ['tiny', undefined]);
});

// The review of machines that are already installed, and what it promises about other disks.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { key, startMixedRack } from './mixed_rack.mjs';
import { actOnSelection } from './selection.mjs';

const browser = await launch();
after(() => browser.close());

const go = 'dialog [data-confirm=erase]';

/** @param {string} disk @param {string} image */
const plans = (disk, image) => `[aria-busy=false] .plan-disk.dies:has-text("${disk}"):has-text("New OS: ${image}")`;

/** @param {import('node:test').TestContext} t @param {string} place */
async function visit(t, place) {
  const node = await startMixedRack();
  const page = await browser.newPage();
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  t.after(() => assert.deepEqual(errors, []));
  await page.goto(node.url + place);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return { node, page };
}

/** What a machine's task installs, and where. @param {any} node @param {string} id */
async function installOf(node, id) {
  const task = await node.taskOf(id);
  return [task.status, task.image, task.plan.erase.serial, task.user_data?.match(/role-\d/)?.[0], task.plan.first_boot.ssh_keys];
}

test('an installed machine moves to another image with its settings, on its OS disk', async (t) => {
  const { node, page } = await visit(t, '#/m/m-2');
  await act(page, 'install');
  await page.waitForSelector(plans('OS-2', 'debian-13'));
  assert.equal(await page.inputValue('#f-ssh_keys'), key);
  assert.match(await page.inputValue('#f-user_data'), /role-2/);
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector(plans('OS-2', 'debian-12'));
  assert.match(await page.innerText('dialog .plan-disk.dies'), /Old OS: debian-13, installed by LPMOS/);
  assert.match(await page.innerText('dialog .plan-disk.stays:has-text("DATA-2")'), /ext4 "archive"/);
  assert.doesNotMatch(await page.innerText('dialog'), /unknown Linux|Data will be lost/);
  await page.fill('#proof', 'OS-2');
  await page.click(go);
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.deepEqual(await installOf(node, 'm-2'), ['approved', 'debian-12', 'OS-2', 'role-2', [key]]);
});

test('an install that is known to fail needs its own checkbox, and the override', async (t) => {
  const { node, page } = await visit(t, '#/m/m-2');
  await act(page, 'install');
  await page.waitForSelector(plans('OS-2', 'debian-13'));
  await page.locator('#f-user_data').evaluate((el) => el.closest('details')?.setAttribute('open', ''));
  await page.fill('#f-user_data', '## template: jinja\n#cloud-config\nruncmd: [{{ ds.meta_data.lpmos.labels.unset | tojson }}]\n');
  await page.waitForSelector('dialog:has-text("the template cannot be filled in")');
  const box = 'dialog [data-machine=m-2] input';
  assert.equal(await page.isChecked(box), false);
  await page.check(box);
  await page.check('#allow-lockout');
  await page.fill('#proof', 'OS-2');
  await page.click(go);
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.equal((await node.taskOf('m-2')).status, 'approved');
});

test('a preset replaces the settings, but the OS stays on its disk, also in New install', async (t) => {
  const { page } = await visit(t, '#/');
  await page.keyboard.press('n');
  await page.fill('#f-target_mac', 'LAB-3');
  await page.keyboard.press('Enter');
  await page.waitForSelector(plans('OS-3', 'debian-13'));
  assert.match(await page.inputValue('#f-user_data'), /role-3/);
  await page.selectOption('#f-preset', 'base');
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector(plans('OS-3', 'debian-12'));
  assert.equal(await page.inputValue('#f-user_data'), '');
});

test('a selection of installed and new machines is one review', async (t) => {
  const { node, page } = await visit(t, '#/');
  for (const id of ['m-2', 'm-3', 'm-4']) await page.check(`tr[data-key="m/${id}"] input`);
  await actOnSelection(page, 'install');
  await page.waitForSelector('#problems:has-text("has no image yet")');
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector('[aria-busy=false] [data-machine=m-4]');
  await page.click('text=Select 2 machines with an OS');
  assert.equal(await page.locator('dialog .plan.has-data').count(), 0);
  await page.waitForSelector('dialog label:has-text("erase 3 disks, 2 with an OS")');
  await page.fill('#count', '3');
  await page.click(go);
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.deepEqual(await Promise.all(['m-2', 'm-3', 'm-4'].map((id) => installOf(node, id))), [
    ['approved', 'debian-12', 'OS-2', 'role-2', [key]],
    ['approved', 'debian-12', 'OS-3', 'role-3', [key]],
    ['approved', 'debian-12', 'SPARE-4', undefined, [key]],
  ]);
  assert.deepEqual(await Promise.all(['m-2', 'm-3'].map(async (id) => Boolean((await node.taskOf(id)).disk_layout.keep_root_size))), [true, false]);
});

test('no disk can be chosen if the machine’s record selects one', async (t) => {
  const { node, page } = await visit(t, '#/m/m-4');
  await node.api('machines/m-4', { disk: 'SPARE-4' }, 'PUT');
  await act(page, 'install');
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector(plans('SPARE-4', 'debian-12'));
  assert.ok(await page.isDisabled('#f-disk'));
  assert.match(await page.innerText('#sources'), /From the machine record: disk/);
});

test('an install is created without an approval, and approved later by serial number', async (t) => {
  const { node, page } = await visit(t, '#/m/m-2');
  await act(page, 'install');
  await page.click('dialog [data-do=later]');
  await act(page, 'approve');
  await page.waitForSelector('#proof');
  assert.equal((await node.taskOf('m-2')).status, 'pending_approval');
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).status, 'approved');
});

test('a machine that is out of service says why it cannot be erased', async (t) => {
  const { node, page } = await visit(t, '#/m/m-4');
  await node.api('machines/m-4', { out_of_service: 'fan' }, 'PUT');
  await page.getByRole('button', { name: 'More actions' }).click();
  await page.waitForSelector('.menu [data-act=erase]:disabled:has-text("out of service")');
});

test('an installer that is not bound to a disk keeps none', async (t) => {
  const { node, page } = await visit(t, '#/m/m-4');
  await node.api('profiles', { name: 'wipe', kind: 'script', script: '#!ipxe\nexit\n' });
  await act(page, 'install');
  await page.selectOption('#f-image', 'profile wipe');
  await page.click('dialog [data-leave-out=ssh_keys]');
  await page.waitForSelector('dialog .notice:has-text("may erase every disk")');
  assert.equal(await page.locator('dialog .plan-disk.dies').count(), 3);
  assert.equal(await page.locator('dialog .plan-disk.stays').count(), 0);
  await approveReview(page);
  assert.deepEqual((await node.api('machines/m-4')).next_boot.disks.sort(), ['DATA-4', 'OS-4', 'SPARE-4']);
});

test('erasing data stands out, and user data that formats disks ends the promise for the others', async (t) => {
  const { page } = await visit(t, '#/m/m-4');
  await act(page, 'install');
  await page.selectOption('#f-disk', 'DATA-4');
  await page.waitForSelector('dialog [data-loss=data]:has-text(\'Data will be lost: ext4 "archive"\')');
  await page.click('dialog .user-data summary');
  await page.fill('#f-user_data', '#cloud-config\nfs_setup: [{device: /dev/sdb}]\n');
  await page.waitForSelector('dialog .notice:has-text("fs_setup")');
  assert.equal(await page.locator('dialog .plan-disk.at-risk').count(), 2);
  assert.doesNotMatch(await page.innerText('dialog'), /Unchanged|are unchanged/);
});

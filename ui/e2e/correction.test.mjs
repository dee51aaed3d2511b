// A rollout whose user data fails ends on the corrected text by the main buttons, and every server keeps its own settings.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { approveReview, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';

const browser = await launch();
after(() => browser.close());

const bad = '#cloud-config\npackages: [ngnix]\n', good = bad.replace('ngnix', 'nginx');
const ids = [1, 2, 3, 4, 5, 6].map((n) => `m-${n}`), failed = ids.slice(0, 2), rest = ids.slice(2);
const ownKey = key.replace('Hh8g team@', 'Hh8h own@');
const limit = '[id="f-roll.at_a_time"]';
const main = '.main-action > :first-child';

/** Installs six servers from the preset web. With hasOwn, m-2 and m-5 get a static IP and their own SSH key. */
async function startServers(hasOwn) {
  const node = await startNode({ machines: 6, phase: 'discovered' });
  await node.run('file-servers', { machine: 1 }); // only their image, debian-13, whose partitions are known
  const savePreset = (text) => node.api('presets/web', { default: true, image: 'debian-13', ssh_keys: [key], user_data: text }, 'PUT');
  await savePreset('#cloud-config\n');
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const [i, id] of ids.entries()) {
    const isOwn = hasOwn && ['m-2', 'm-5'].includes(id);
    if (isOwn) await node.api(`machines/${id}`, { address: `192.0.2.${10 + i}/24` }, 'PUT');
    const settings = isOwn ? { ssh_keys: [ownKey], network: { static: true, gateway: '192.0.2.1', dns: ['192.0.2.1'] } } : {};
    const task = await node.api('tasks', { machine_id: id, preset: 'web', settings });
    await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
    await node.step('up', [id]);
    await node.api(`machines/${id}/bmc`, { address: `127.0.0.${i + 1}` }, 'PUT');
    await node.step('bmc-answers', [id]);
  }
  return { ...node, savePreset };
}

/** Carries out the approved installs of a group of servers. The result depends on the user data that each one gets. */
async function install(node, group) {
  await node.step('next-round', [group[0]]);
  for (const id of group) {
    const [{ contents }] = (await node.api(`machines/${id}`)).inventory.disks;
    const result = (await node.taskOf(id)).user_data === bad ? 'user-data-failed' : 'up';
    for (const step of ['bmc-answers', 'report', 'finish', result]) await node.step(step, [id], { contents });
  }
}

const installedSettings = (node) => Promise.all(ids.map(async (id) => {
  const { plan, user_data: userData } = await node.api(`tasks/${(await node.api(`machines/${id}`)).installed.task_id}`);
  const { ssh_keys: keys, network_config: network } = plan.first_boot;
  return { id, keys, network, userData };
}));

async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } }), errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  return page;
}

/** Rolls out the failing user data, two servers at a time, until it has stopped the rollout. */
async function stopRollout(t, source) {
  const node = await startServers(source === 'current settings');
  const wanted = (await installedSettings(node)).map((settings) => ({ ...settings, userData: good }));
  if (source === 'a preset') await node.savePreset(bad);
  else assert.deepEqual([wanted[4].keys, wanted[4].network.includes('192.0.2.14')], [[ownKey], true]);
  const request = { own_settings: true, restart: true, ...source === 'a preset' ? { preset: 'web' } : { settings: { user_data: bad } } };
  const { machines, roll } = await node.api('batches/plan', { ...request, machines: ids, roll: { at_a_time: 2 } });
  const plans = machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  const batch = await node.api('batches', { ...request, plans, roll, confirm: 6, shutdowns: 6 });
  await install(node, failed);
  return { node, batch, wanted, page: await visit(t, node, `b/${batch.id}`) };
}

async function cancelRollout(page) {
  await page.waitForSelector('.batch-stop:has-text("user data failed")');
  await page.click(`${main}.primary:text-is("Cancel rollout…")`);
  await page.click('[data-confirm=cancel]');
  await page.waitForSelector('.batch-stop', { state: 'detached' });
}

/** Corrects the user data on the pages of the servers on which it has failed. */
async function repair(page, node, savesPreset) {
  for (const id of failed) {
    await page.goto(`${node.url}#/m/${id}`);
    await page.waitForSelector(`.sheet.machine h1:has-text("${id.replace('m', 'lab')}")`);
    await page.click(`${main}:text-is("Reinstall…")`);
    await page.fill('#f-user_data:focus', good);
    if (savesPreset && id === failed[0]) {
      await page.click('[data-do=save-user-data]');
      await page.waitForSelector('[data-do=save-user-data]', { state: 'hidden' });
    }
    await approveReview(page);
    await install(node, [id]);
  }
}

for (const source of ['a preset', 'current settings']) {
  test(`a rollout of ${source} is corrected on its own page`, async (t) => {
    const { node, page, wanted } = await stopRollout(t, source);
    await cancelRollout(page);
    await page.click(`${main}.primary:text-is("Reinstall 6 machines…")`);
    await page.waitForSelector('#problems .notice:has-text("user data failed on lab-1")');
    assert.equal(await page.inputValue('#f-preset'), source === 'a preset' ? 'web' : '');
    await page.fill('#f-user_data:focus', good);
    await approveReview(page);
    for (let i = 0; i < 6; i += 2) await install(node, ids.slice(i, i + 2));
    assert.deepEqual(await installedSettings(node), wanted);
  });

  test(`a rollout of ${source} is corrected from the machine list, with its limit`, async (t) => {
    const { node, page, wanted } = await stopRollout(t, source);
    await cancelRollout(page);
    await page.goto(`${node.url}#/`);
    await page.check('th.c-pick input');
    await page.click('#selection >> text=Reinstall…');
    assert.deepEqual([await page.inputValue(limit), await page.inputValue('#f-user_data:focus')], ['2', bad]);
    await page.fill('#f-user_data', good);
    await approveReview(page);
    assert.equal((await node.api(`batches/${(await node.taskOf('m-1')).batch_id}`)).roll.at_a_time, 2);
    for (let i = 0; i < 6; i += 2) await install(node, ids.slice(i, i + 2));
    assert.deepEqual(await installedSettings(node), wanted);
  });

  test(`a rollout of ${source} is not resumed after its failed servers are repaired`, async (t) => {
    const { node, batch, page, wanted } = await stopRollout(t, source);
    await repair(page, node, source === 'a preset');
    await openTab(page, 'history');
    await page.waitForSelector('[data-panel=history] tr:has([data-phase=warning]):has-text("user data failed")');
    await node.api(`batches/${batch.id}/resume`, {}).catch(() => {}); // also has the node notice the repairs
    await assert.rejects(node.api(`batches/${batch.id}/resume`, {}), /409/);

    await page.goto(`${node.url}#/m/m-3`);
    await page.click(`${main}.primary:text-is("Open stopped rollout")`);
    await page.waitForSelector('.batch-stop:has-text("would get the same user data")');
    assert.equal(await page.locator('[data-act=resume]').count(), 0);
    await cancelRollout(page);
    await page.waitForSelector('.batch-summary h2:has-text("2 with failed user data")');
    const retry = await node.api('machines/actions', { action: 'retry', machines: rest, restart: true, dry_run: true });
    assert.match(String(retry.machines[0].warnings), /user data failed on lab-1/);

    await page.click(`${main}.primary:text-is("Reinstall 4 machines…")`);
    assert.equal(await page.inputValue('#f-user_data:focus'), good);
    await approveReview(page);
    for (const group of [rest.slice(0, 2), rest.slice(2)]) await install(node, group);
    assert.deepEqual(await installedSettings(node), wanted);
  });

  test(`a rollout of ${source} is corrected on the pages of its servers`, async (t) => {
    const { node, page, wanted } = await stopRollout(t, source);
    await cancelRollout(page);
    await repair(page, node, false);
    for (const id of rest) {
      await page.goto(`${node.url}#/m/${id}`);
      await page.waitForSelector(`.sheet.machine h1:has-text("${id.replace('m', 'lab')}")`);
      await page.click(`${main}:text-is("Reinstall…")`);
      await approveReview(page);
      await install(node, [id]);
    }
    assert.deepEqual(await installedSettings(node), wanted);
  });
}

test('a selection with a machine from outside a cancelled rollout keeps its limit, but not its user data', async (t) => {
  const { node, page } = await stopRollout(t, 'current settings');
  await cancelRollout(page);
  await node.run('add', { machine: 7, phase: 'discovered' });
  await page.goto(`${node.url}#/`);
  await page.waitForSelector('tr[data-key="m/m-7"]');
  await page.check('th.c-pick input');
  await page.keyboard.press('i');
  assert.deepEqual([await page.inputValue(limit), await page.inputValue('#f-user_data')], ['2', '']);
});

test('a review leads to the stopped rollout that its machine waits in', async (t) => {
  const { node, page, batch } = await stopRollout(t, 'a preset');
  await page.goto(`${node.url}#/?q=name%3Dlab-3`);
  await page.check('tr[data-key="m/m-3"] input');
  await page.keyboard.press('i');
  await page.waitForSelector('#problems:has-text("which has stopped; resume or cancel that rollout")');
  if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/stopped-rollout.png` });
  await page.click(`dialog a[href="#/b/${batch.id}"]`);
  await page.waitForSelector('dialog', { state: 'detached' });
  await page.waitForSelector('.batch-stop');
});

test('a reboot that was not carried out leaves its server installed, and can be dismissed', async (t) => {
  const node = await startServers(false);
  await node.api('machines/m-1/power', { action: 'cycle', shutdowns: 1 });
  await node.step('bmc-wrong-password', ['m-1']);
  const page = await visit(t, node, 'm/m-1');
  await page.waitForSelector('.failed-action:has-text("The reboot was not carried out") [data-act=power_cycle]');
  assert.equal((await node.api('machines/m-1')).phase, 'installed');
  await page.click('[data-do=dismiss-power]');
  await page.click('[data-confirm=dismiss-power]');
  await page.waitForSelector('.failed-action', { state: 'detached' });
});

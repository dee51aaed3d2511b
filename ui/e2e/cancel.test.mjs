// Cancelling says what it leaves behind, and interrupts no write that its dialog did not show.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const browser = await launch();
after(() => browser.close());

const ids = ['m-1', 'm-2', 'm-3'];
const confirm = '[data-confirm=cancel]';
const sees = (page, text) => page.waitForSelector(`dialog[open]:has-text("${text}")`);
const closed = (page) => page.waitForSelector('dialog', { state: 'detached' });
const statuses = (node) => Promise.all(ids.map(async (id) => (await node.taskOf(id)).status));

async function approve(node, request) {
  const { machines, roll } = await node.api('batches/plan', { ...request, machines: ids });
  const plans = machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash, has_data: true }));
  return node.api('batches', { ...request, plans, roll, confirm: ids.length, shutdowns: request.restart ? ids.length : 0 });
}

async function startRack() {
  const node = await startNode({ machines: ids.length, phase: 'discovered' });
  await node.run('file-servers', { machine: 1 }); // only their image, whose partitions are known
  await node.api('presets/web', { default: true, image: 'debian-13', ssh_keys: [key] }, 'PUT');
  return { node, batch: await approve(node, {}) };
}

/** Returns a node whose servers run their OS, and have BMCs. */
async function startServers() {
  const { node } = await startRack();
  for (const [i, id] of ids.entries()) {
    await node.step('up', [id]);
    await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
    await node.api(`machines/${id}/bmc`, { address: `127.0.0.${i + 1}` }, 'PUT');
    await node.step('bmc-answers', [id]);
  }
  return node;
}

async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } }), errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  return page;
}

async function selectAll(page) {
  await page.waitForSelector('[data-key="m/m-3"]');
  await page.keyboard.press('*');
}

async function actOnAll(page, action) {
  await selectAll(page);
  await actOnSelection(page, action);
}

for (const subject of ['batch', 'selection']) {
  test(`cancelling a ${subject} stops what has not begun, and asks again about a write that began meanwhile`, async (t) => {
    const { node, batch } = await startRack();
    await node.step('progress', ['m-1'], { percent: 40 });
    const page = await visit(t, node, subject === 'batch' ? `b/${batch.id}` : '?q=lab');
    await (subject === 'batch' ? act : actOnAll)(page, 'cancel');
    await sees(page, 'lab-1: the disk is being written');
    await sees(page, 'lab-2, lab-3: nothing was written');
    await node.step('progress', ['m-2'], { percent: 10 });
    await page.click(confirm);
    await sees(page, 'lab-2: the disk is being written');
    assert.deepEqual(await statuses(node), ['cancelled', 'installing', 'cancelled']);
    await page.click(confirm);
    await closed(page);
    assert.deepEqual(await statuses(node), ['cancelled', 'cancelled', 'cancelled']);
  });
}

test('letting a write finish does not hide the other refusals of a selection', async (t) => {
  const { node } = await startRack();
  const page = await visit(t, node, '?q=lab');
  await actOnAll(page, 'cancel');
  await sees(page, 'nothing was written');
  await node.step('progress', ['m-2'], { percent: 10 });
  await page.route('**/machines/actions', async (route) => {
    const response = await route.fetch(), json = await response.json();
    Object.assign(json.machines[2], { result: 'refused', problem: 'the task is already completed', cancellation: undefined });
    await route.fulfill({ response, json });
  });
  await page.click(confirm);
  await page.click('dialog button:text-is("Let it finish")');
  await sees(page, 'the task is already completed');
});

test('a rollout whose write is left to finish ends with it', async (t) => {
  const node = await startServers();
  const batch = await approve(node, { own_settings: true, restart: true, roll: { at_a_time: 1 } });
  const page = await visit(t, node, `b/${batch.id}`);
  await act(page, 'cancel');
  await sees(page, 'nothing was written');
  const [{ contents }] = (await node.api('machines/m-1')).inventory.disks;
  await node.step('next-round', ['m-1']);
  for (const step of ['bmc-answers', 'report', 'progress']) await node.step(step, ['m-1'], { contents, percent: 10 });
  await page.click(confirm);
  await page.click('dialog button:text-is("Let it finish")');
  assert.deepEqual(await statuses(node), ['installing', 'cancelled', 'cancelled']);
  for (const step of ['finish', 'up', 'next-round']) await node.step(step, ['m-1']);
  assert.deepEqual(await statuses(node), ['completed', 'cancelled', 'cancelled']);
  assert.equal((await node.api(`batches/${batch.id}`)).state, 'done');
});

test('a task that began meanwhile is asked about again, and its retry does not hide the broken disk', async (t) => {
  const { node } = await startRack();
  const page = await visit(t, node, 'm/m-1');
  await act(page, 'cancel');
  await sees(page, 'nothing was written');
  await node.step('progress', ['m-1'], { percent: 10 });
  await page.click(confirm);
  await sees(page, 'the disk is being written');
  assert.equal((await node.taskOf('m-1')).status, 'installing');
  await page.click(`${confirm}:text-is("Cancel and leave partially written")`);
  await closed(page);

  await node.api(`tasks/${(await node.taskOf('m-1')).id}/retry?power=none`, {});
  await node.step('report', ['m-1']);
  for (const action of ['reject', 'cancel']) {
    await act(page, action);
    await sees(page, 'left the disk incomplete');
    assert.doesNotMatch(await page.innerText('dialog'), /nothing was written|boots from its local disk/i);
    await page.keyboard.press('Escape');
  }
});

test('cancelled approvals free the cap, and a first approval claims no reboot', async (t) => {
  const node = await startServers();
  const setCap = (cap) => node.api('policy', { approval_cap: cap, approval_window_minutes: 60, second_approver: 'cap' }, 'PUT');
  await setCap(2 * ids.length);
  const batch = await approve(node, { own_settings: true, restart: true, roll: { at_a_time: 1 } });
  await node.api(`batches/${batch.id}/cancel`, {});
  const page = await visit(t, node, '?q=lab');
  await selectAll(page);
  await page.click('#selection [data-do=install]');
  await page.waitForSelector('dialog footer button:has-text("Erase and install"):has-text("reboots 3 machines")');
  await page.keyboard.press('Escape');
  await setCap(ids.length);
  await page.click('#selection [data-do=install]');
  await page.waitForSelector('dialog footer button:text-is("Give first approval")');
});

test('forgetting a selection spares a machine that goes out of service while the dialog is open', async (t) => {
  const node = await startNode({ machines: ids.length, phase: 'discovered' });
  const page = await visit(t, node, '?q=lab');
  await actOnAll(page, 'forget');
  await sees(page, 'Forget 3 machines');
  await node.api('machines/m-2', { out_of_service: 'bad DIMM' }, 'PUT');
  await page.click('[data-confirm=forget]');
  await sees(page, 'out of service: bad DIMM');
  assert.deepEqual((await node.api('machines')).machines.map((m) => m.id), ['m-2']);
});

test('adding a selection to a pool names a machine that goes out of service while the dialog is open', async (t) => {
  const node = await startNode({ machines: ids.length, phase: 'discovered' });
  const page = await visit(t, node, '?q=lab');
  await actOnAll(page, 'add_to_pool');
  await page.fill('#f-name', 'ci');
  await node.api('machines/m-2', { out_of_service: 'bad DIMM' }, 'PUT');
  await page.click('dialog [type=submit]');
  await sees(page, 'Skipped 1 of 3');
  assert.match(await page.innerText('dialog[open] .refusals'), /lab-2[^]*out of service/);
  await page.click('dialog[open] button:text-is("Close")');
  await page.waitForSelector('dialog.review');
  assert.deepEqual((await node.api('pools/ci')).machines.map((m) => m.id), ['m-1', 'm-3']);
});

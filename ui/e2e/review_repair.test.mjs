// A refused review leads to the field that repairs it, and every review shows what is true now.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';

const browser = await launch();
after(() => browser.close());

const userData = '#cloud-config\npackages: [nginx]\n';
const needsLabel = '## template: jinja\n#cloud-config\nruncmd: [[join, {{ ds.meta_data.lpmos.labels.zone | tojson }}]]\n';

/** The machines m-2 and m-3 have two blank disks each, and the image cloud has no login of its own. */
async function startRack() {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.run('cloud-image');
  for (const n of [2, 3]) {
    const disks = [['SMALL', 480e9], ['LARGE', 960e9]].map(([kind, size], i) =>
      ({ name: `sd${'ab'[i]}`, serial: `${kind}-${n}`, size_bytes: size, logical_sector: 512, contents: {} }));
    await node.run('with-disks', { machine: n, disks });
  }
  return node;
}

/** @param {import('node:test').TestContext} t @param {{url: string}} node @param {string} place */
async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(node.url + place);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

test('a waiting task without a key is repaired from its review, and keeps its other settings', async (t) => {
  const node = await startRack();
  const settings = { image: 'cloud', disk: 'LARGE-2', user_data: userData };
  const old = await node.api('tasks', { machine_id: 'm-2', settings, network_config: { hostname: 'db-01' } });
  const page = await visit(t, node, '#/m/m-2');
  await act(page, 'approve');
  await page.click('dialog [data-repair=ssh_keys]');
  await page.waitForSelector('#f-ssh_keys:focus');
  await page.fill('#f-ssh_keys', key);
  await page.waitForSelector('dialog [data-repair]', { state: 'detached' });
  await approveReview(page);
  const { status, plan, user_data: kept } = await node.taskOf('m-2');
  assert.deepEqual([status, plan.erase.serial, plan.first_boot.hostname, plan.first_boot.ssh_keys, kept], ['approved', 'LARGE-2', 'db-01', [key], userData]);
  assert.equal((await node.api(`tasks/${old.id}`)).status, 'cancelled');
});

test('a repair keeps what the task may erase, and takes no settings from the default preset', async (t) => {
  const node = await startRack();
  const settings = { image: 'cloud', disk: 'largest', erase_others: 'quick', old_data: 'erase', allow_unencrypted: true, skip_clear: true };
  await node.api('tasks', { machine_id: 'm-2', settings });
  const preset = { default: true, image: 'cloud', names: 'web-{1..9}', disk: 'smallest', fast_boot: true, user_data: userData };
  await node.api('presets/base', preset, 'PUT');
  const page = await visit(t, node, '#/m/m-2');
  await act(page, 'approve');
  await page.click('dialog [data-repair=ssh_keys]');
  await page.waitForSelector('dialog:has-text("copied from the waiting task")');
  const planned = page.waitForResponse((r) => r.url().endsWith('/batches/plan') && r.request().postDataJSON().settings.ssh_keys);
  await page.fill('#f-ssh_keys', key);
  const response = await planned, request = response.request().postDataJSON();
  assert.equal(response.status(), 200, await response.text());
  assert.deepEqual({ image: 'cloud', ...request.settings }, { ...settings, ssh_keys: [key] });
  assert.deepEqual(request.without.toSorted(), ['fast_boot', 'names', 'user_data']);
  const [row] = (await response.json()).machines;
  assert.equal(row.hostname, row.name);
});

test('a waiting batch with discarded user data is repaired together, unless that would lose hostnames', async (t) => {
  const node = await startRack();
  const settings = { image: 'cloud', ssh_keys: [key], user_data: needsLabel };
  const plans = [{ machine_id: 'm-2' }, { machine_id: 'm-3' }];
  const alike = await node.api('batches', { settings, plans, confirm: 0 });
  const page = await visit(t, node, `#/b/${alike.id}`);
  await act(page, 'approve');
  await page.click('dialog [data-repair=user_data]');
  assert.equal(await page.inputValue('[data-field^=user_data] textarea:focus'), needsLabel);

  const named = await node.api('batches', { settings: { ...settings, names: 'web-{1..2}' }, plans, confirm: 0 });
  const other = await visit(t, node, `#/b/${named.id}`);
  await act(other, 'approve');
  await other.click('dialog .review-repair [data-task]');
  await other.click('dialog [data-repair=user_data]');
  assert.equal(await other.inputValue('#f-names'), 'web-1');
});

test('the review of a waiting task shows an ID conflict', async (t) => {
  const node = await startRack();
  await node.api('tasks', { machine_id: 'm-2', settings: { image: 'cloud', ssh_keys: [key] } });
  await node.run('twin', { machine: 2 });
  const page = await visit(t, node, '#/m/m-2');
  await act(page, 'approve');
  await page.waitForSelector('dialog #problems:has-text("ID conflict")');
});

test('the notes of a review follow the chosen disk', async (t) => {
  const node = await startRack();
  await node.api('presets/base', { default: true, image: 'cloud', ssh_keys: [key] }, 'PUT');
  const page = await visit(t, node, '#/m/m-2');
  await act(page, 'install');
  await page.selectOption('#f-disk', 'SMALL-2');
  await page.waitForSelector('dialog #shown:has-text("to 479 GB")');
  await page.selectOption('#f-disk', 'LARGE-2');
  await page.waitForSelector('[aria-busy=false] .plan-disk.dies:has-text("LARGE-2")');
  assert.match(await page.innerText('dialog #shown'), /to 959 GB/);
});

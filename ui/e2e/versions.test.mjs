// Forms that replace an object, while another user changes it. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { shoot } from './shoot.mjs';

const errors = [];
let browser;

before(async () => { browser = await launch(); });
after(async () => {
  await browser.close();
  assert.deepEqual(errors, []);
});

async function visit(t, node, route) {
  const page = await browser.newPage();
  t.after(() => page.close());
  page.on('pageerror', (e) => errors.push(e.stack));
  await page.goto(`${node.url}#/${route}`);
  return page;
}

/** Runs the other user's change after the page has sent its next PUT, so that no check in the page can see it. */
async function overtake(page, path, change) {
  let isDone = false;
  await page.route(`**/api/v1/${path}`, async (route) => {
    if (route.request().method() === 'PUT' && !isDone) {
      isDone = true;
      await change();
    }
    await route.continue();
  });
}

const sees = (page, words) => page.waitForSelector(`dialog :text(${JSON.stringify(words)})`);
const save = (page) => page.click('dialog button[type=submit].primary');
const closed = (page) => page.waitForSelector('dialog', { state: 'detached' });

test('Change URL does not bring back a deleted webhook', async (t) => {
  const node = await startNode({ machines: 1 });
  await node.api('webhooks/chat', { url: 'https://chat.example/a', events: ['failures'] }, 'PUT');
  const page = await visit(t, node, 'settings/webhooks');
  await page.click('[aria-label="More actions for chat"]');
  await page.click('.menu >> text=Change URL');
  await page.fill('#f-url', 'https://chat.example/b');
  await node.api('webhooks/chat', undefined, 'DELETE');
  await save(page);
  await sees(page, 'Another user deleted the webhook chat');
  const looked = page.waitForResponse('**/webhooks');
  await save(page);
  await looked;
  await page.waitForSelector('dialog button[type=submit]:enabled');
  assert.deepEqual((await node.api('webhooks')).webhooks, []);
});

for (const [choice, disk] of [['mine', 'nvme'], ['theirs', 'ssd']]) {
  test(`the preset form merges a change, and keeps ${choice} where both have changed a field`, async (t) => {
    const node = await startNode({ machines: 1 });
    await node.api('presets/web', { disk: 'hdd', network: { vlan: 7 } }, 'PUT');
    const page = await visit(t, node, 'presets');
    await page.click('[aria-label="Edit web"]');
    await page.fill('#f-disk', 'nvme');
    await page.check('#f-fast_boot');
    await overtake(page, 'presets/web', () => node.api('presets/web', { disk: 'ssd', names: 'web-{1..9}' }, 'PUT'));
    await page.dblclick('dialog button[type=submit].primary');
    await sees(page, 'Another user changed the preset web');
    await shoot(page, 'conflict', '.conflict');
    assert.deepEqual(await page.locator('.conflict pre').allInnerTexts(), ['nvme', 'ssd']);
    await page.click('[data-do=merge]'); // nothing is chosen yet
    assert.equal((await node.api('presets/web')).fast_boot, undefined);
    await page.check(`.conflict [value=${choice}]`);
    await page.click('[data-do=merge]');
    await page.waitForSelector('dialog:has-text("Edit preset")', { state: 'detached' });
    const saved = await node.api('presets/web');
    assert.deepEqual([saved.disk, saved.names, saved.fast_boot, saved.network], [disk, 'web-{1..9}', true, undefined]);
  });
}

test('a network form and a network file are one conflict', async (t) => {
  const node = await startNode({ machines: 1 }), file = 'version: 2\nethernets: {eth0: {dhcp4: true}}\n';
  await node.api('presets/web', { disk: 'ssd' }, 'PUT');
  const page = await visit(t, node, 'presets');
  await page.click('[aria-label="Edit web"]');
  await page.$$eval('dialog details', (all) => all.forEach((el) => { el.open = true; }));
  await page.fill('[id="f-network.vlan"]', '7');
  await node.api('presets/web', { network_config: file }, 'PUT');
  await save(page);
  await page.check('.conflict [value=mine]');
  await page.click('[data-do=merge]');
  await page.waitForSelector('dialog:has-text("Edit preset")', { state: 'detached' });
  const saved = await node.api('presets/web');
  assert.deepEqual([saved.network, saved.network_config], [{ vlan: 7 }, undefined]);
});

test('the record form asks only about a label that both have changed', async (t) => {
  const node = await startNode({ machines: 1 });
  await node.api('machines/m-1', { labels: { rack: 'r1', role: 'web' } }, 'PUT');
  const page = await visit(t, node, 'm/m-1');
  await act(page, 'edit');
  await page.fill('#f-labels', 'rack=r2\nrole=db');
  await node.api('machines/m-1', { note: 'theirs', labels: { rack: 'r3' } }, 'PUT');
  await save(page);
  await page.check('.conflict [value=theirs]');
  await page.click('[data-do=merge]');
  await closed(page);
  const { labels, note } = await node.api('machines/m-1');
  assert.deepEqual([labels, note], [{ rack: 'r3', role: 'db' }, 'theirs']);
});

test('Make default keeps a change that was made at the same time', async (t) => {
  const node = await startNode({ machines: 1 });
  await node.api('presets/first', { disk: 'hdd' }, 'PUT');
  await node.api('presets/web', { disk: 'hdd' }, 'PUT');
  const page = await visit(t, node, 'presets');
  await page.click('[aria-label="More actions for web"]');
  await page.click('.menu >> text=Make default');
  await overtake(page, 'presets/web', () => node.api('presets/web', { disk: 'ssd' }, 'PUT'));
  await page.click('dialog [data-confirm]');
  await closed(page);
  const stored = await node.api('presets/web');
  assert.deepEqual([stored.disk, stored.default], ['ssd', true]);
});

test('a new pool does not replace one that was added at the same time', async (t) => {
  const node = await startNode({ machines: 1 });
  const page = await visit(t, node, 'pools');
  await page.getByRole('button', { name: /Add a pool/ }).first().click();
  await page.fill('#f-name', 'lab');
  await overtake(page, 'pools/lab', () => node.api('pools/lab', { machines: [], longest_hours: 8 }, 'PUT'));
  await save(page);
  await sees(page, 'already exists');
  assert.equal((await node.api('pools/lab')).longest_hours, 8);
});

// Forms that replace an object, while another user changes it. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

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

async function sees(page, words, picture) {
  await page.waitForSelector(`dialog :text(${JSON.stringify(words)})`);
  if (!picture || !process.env.LPMOS_SHOTS) return;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/versions-${picture}-${width}.png` });
  }
}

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
  await sees(page, 'Another user deleted the webhook chat', 'webhook');
  const refused = page.waitForResponse('**/webhooks/chat');
  await save(page);
  assert.equal((await refused).status(), 412);
  assert.deepEqual((await node.api('webhooks')).webhooks, []);
});

test('the preset form overwrites a change only when it is saved again', async (t) => {
  const node = await startNode({ machines: 1 });
  await node.api('presets/web', { disk: 'hdd' }, 'PUT');
  const page = await visit(t, node, 'presets');
  await page.click('[aria-label="Edit web"]');
  await overtake(page, 'presets/web', () => node.api('presets/web', { disk: 'ssd' }, 'PUT'));
  await save(page);
  await sees(page, 'Another user changed the preset web', 'preset');
  assert.equal((await node.api('presets/web')).disk, 'ssd');
  await save(page);
  await closed(page);
  assert.equal((await node.api('presets/web')).disk, 'hdd');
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

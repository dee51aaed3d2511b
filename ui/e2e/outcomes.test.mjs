// The dashboard says what an action also does, and what came of it, even if the response is lost.
// LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { act, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startLab } from './lab.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
after(() => browser.close());

/** @typedef {import('playwright-core').Page} Page */

/** @param {import('node:test').TestContext} t @param {{url: string}} node @param {string} place */
async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

/** Waits for a text, and checks the part that has it with axe. @param {Page} page @param {string} part @param {string} text */
async function sees(page, part, text) {
  await page.waitForSelector(`${part}:has-text("${text}")`);
  if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/outcomes-${text.replace(/\W+/g, '-')}.png`, animations: 'disabled' });
  if (await page.evaluate('!window.axe')) await page.evaluate(axe);
  assert.deepEqual(await page.evaluate(`axe.run("${part}").then((found) => found.violations.map((v) => v.id))`), []);
}

/** @param {Page} page */
const closed = (page) => page.waitForSelector('dialog', { state: 'detached' });

/**
 * Drops the responses to a request, and keeps the dashboard from finding out until reconnect is called.
 * @param {Page} page @param {string} path
 */
async function dropResponses(page, path, arrives = true) {
  const link = { sent: 0, reconnect: () => page.unroute('**/api/v1/requests/*') };
  await page.route('**/api/v1/requests/*', (route) => route.abort());
  await page.route(`**/api/v1/${path}`, async (route) => {
    if (route.request().method() === 'GET') return route.continue();
    link.sent++;
    if (arrives) await route.fetch();
    return route.abort('connectionreset');
  });
  return link;
}

/** Submits the open dialog, loses the response, and submits it again. @param {Page} page @param {string} path */
async function submitAndLose(page, path) {
  const link = await dropResponses(page, path);
  await page.click('dialog footer :is([data-confirm], [type=submit])');
  await sees(page, 'dialog', 'the result is unknown');
  await page.locator('dialog form').dispatchEvent('submit');
  await link.reconnect();
  await closed(page);
  await sees(page, '#banner', 'it accepted the request');
  assert.equal(link.sent, 1);
}

for (const action of ['install', 'erase']) {
  test(`the response to an ${action} is lost`, async (t) => {
    const node = await startNode({ machines: 1, phase: 'discovered' });
    await node.api('presets/web', { default: true, ssh_keys: [key] }, 'PUT');
    const page = await visit(t, node, 'm/m-1');
    await act(page, action);
    await page.waitForSelector('dialog .review-rows[aria-busy=false]');
    const asked = await page.textContent('.review-count b') ?? '';
    assert.ok(await page.isDisabled('dialog [data-confirm]'), 'an empty confirmation is accepted');
    await page.fill('.review-count input', asked.split(', ').map((each) => each.slice(-4)).join(','));
    await submitAndLose(page, 'batches');
    const { tasks } = await node.api('tasks');
    assert.deepEqual(tasks.map((/** @type {any} */ task) => [task.status, Boolean(task.erase)]), [['approved', action === 'erase']]);
    await act(page, 'cancel'); // the page knows the task
  });
}

test('the response to a return is lost', async (t) => {
  const node = await startLab();
  const { id, name } = (await node.api('pools/ci')).machines.find((/** @type {any} */ m) => m.state === 'held');
  const page = await visit(t, node, `m/${id}`);
  await act(page, 'return');
  await page.fill('#f-name', name);
  await submitAndLose(page, `machines/${id}/return`);
  assert.notEqual((await node.api(`machines/${id}`)).pool.state, 'held');
  await page.waitForSelector('#page :text("Allocated to")', { state: 'detached' });
});

test('a save whose response is lost, that never arrives, or whose preset was deleted', async (t) => {
  const node = await startNode({ machines: 0 });
  const page = await visit(t, node, 'presets');
  await page.click('button:text-is("New preset"):enabled');
  await page.fill('#f-name', 'web');
  await page.fill('#f-ssh_keys', key);
  await submitAndLose(page, 'presets/web');

  await page.click('[aria-label="Edit web"]');
  await node.api('presets/web', undefined, 'DELETE');
  await page.click('dialog [type=submit]');
  await sees(page, 'dialog', 'deleted the preset web');
  await page.click('dialog footer button:text-is("Cancel")');

  await node.api('presets/web', { disk: 'ssd' }, 'PUT');
  await page.click('[aria-label="Edit web"]');
  await page.check('#f-fast_boot');
  const link = await dropResponses(page, 'presets/web', false);
  await page.click('dialog [type=submit]');
  await page.waitForSelector('dialog .result-unknown');
  await page.click('dialog footer button:text-is("Cancel")');
  await link.reconnect();
  await sees(page, '#banner', 'The request did not arrive');
  assert.equal((await node.api('presets/web')).fast_boot, undefined);
  await page.click('#banner button:text-is("Dismiss")');
  await page.waitForSelector('#banner :text("did not arrive")', { state: 'detached' });
});

test('the response to a saved boot profile is lost', async (t) => {
  const node = await startNode({ machines: 0 });
  const page = await visit(t, node, 'settings/profiles');
  await page.click('text=Add a boot profile');
  await page.fill('#f-name', 'tool');
  await page.selectOption('#f-kind', 'script');
  await page.fill('#f-script', '#!ipxe\nshell\n');
  await submitAndLose(page, 'profiles');
  await page.waitForSelector('tr:has-text("tool")');
});

test('a stalled URL import can be stopped, and a failure is reported on the page of an image', async (t) => {
  const node = await startNode({ machines: 1 });
  const [{ name }] = (await node.api('images')).images;
  const page = await visit(t, node, 'images');
  /** @type {import('playwright-core').Route[]} */ const stalled = [];
  await page.route('**/api/v1/images', (route) => (route.request().method() === 'POST' ? stalled.push(route) : route.continue()));
  const replace = async () => {
    await page.click('#add-image');
    await page.fill('#f-url', `${node.url}disk.raw`);
    await page.fill('#f-name', name);
    await page.click('[data-confirm=image]');
    await page.click('dialog button:text-is("Continue in the background")');
  };
  await replace();
  await page.click(`.imports [aria-label="Stop ${name}"]`);
  await page.click('#banner p:has-text("canceled") button');
  await replace();
  await page.click(`a.image-name:text-is("${name}")`);
  await stalled[1].fulfill({ status: 400, json: { detail: 'the checksum does not match' } });
  await sees(page, '#banner', 'the checksum does not match');
});

test('a selection says what it does with protected and out-of-service machines', async (t) => {
  const node = await startLab();
  await node.api('machines/m-8/protect', {});
  await node.api('machines/m-5', { out_of_service: 'bad DIMM' }, 'PUT');
  const page = await visit(t, node, '?q=id=m-4,m-5,m-8');
  await page.waitForSelector('[data-key="m/m-4"]');
  await page.keyboard.press('*');
  await actOnSelection(page, 'power_on');
  await sees(page, 'dialog', `Protected: ${(await node.api('machines/m-8')).name}`);
  await page.keyboard.press('Escape');
  await actOnSelection(page, 'add_to_pool');
  await sees(page, 'dialog', 'Add 1 machine to a pool');
  await page.keyboard.press('Escape');
  await actOnSelection(page, 'forget');
  await sees(page, 'dialog', 'out of service: bad DIMM');
  assert.match(await page.innerText('dialog'), /BMC password[^]*reappears at once[^]*\(protected\)/);
  await page.click('[data-confirm=forget]');
  await closed(page);
  await assert.rejects(node.api('machines/m-4'), /: 404 /);

  await page.goto(`${node.url}#/m/m-5`);
  await act(page, 'forget');
  await sees(page, 'dialog', 'This machine is out of service');
  await page.click('[data-confirm=forget]');
  await closed(page);
  await assert.rejects(node.api('machines/m-5'), /: 404 /);
});

test('the filter of a pool leaves out protected and out-of-service machines, unless they are named', async (t) => {
  const node = await startNode({ machines: 4, phase: 'discovered' });
  await node.api('machines/m-1/protect', {});
  for (const id of ['m-2', 'm-3']) await node.api(`machines/${id}`, { out_of_service: 'bad DIMM' }, 'PUT');
  const page = await visit(t, node, 'pools');
  await page.click('button:has-text("Add a pool"):enabled');
  await page.fill('#f-name', 'ci');
  await page.fill('#f-machines', 'lab-3');
  await page.fill('#f-select', '*');
  await page.click('dialog [type=submit]');
  await sees(page, 'dialog', 'The filter skips lab-1 (protected), lab-2 (out of service: bad DIMM)');
  assert.deepEqual((await node.api('pools')).pools, []);
  await page.click('dialog [type=submit]');
  await page.waitForSelector('dialog.review');
  assert.deepEqual((await node.api('pools/ci')).machines.map((/** @type {any} */ m) => m.name), ['lab-3', 'lab-4']);
});

test('BMC credentials are not lost without a word', async (t) => {
  const node = await startLab();
  await node.api('machines/m-7/bmc', { address: 'redfish://127.0.0.7', password: 'own' }, 'PUT');
  const page = await visit(t, node, 'm/m-7');
  await openTab(page, 'power');
  await page.click('[data-panel=power] [data-act=bmc]:enabled');
  await page.fill('#f-address', '127.0.0.77');
  await sees(page, 'dialog', 'own password is only used at');
  await page.click('[data-confirm=bmc]');
  await closed(page);
  await sees(page, '[data-panel=power]', 'Earlier addresses');

  await page.goto(`${node.url}#/network/bmcs`);
  await page.click('button:text-is("Add a BMC network…"):enabled');
  await page.fill('#f-network', '127.0.0.0/24');
  await page.fill('#f-user', 'other');
  await page.click('[data-confirm=bmc_network]');
  await sees(page, 'dialog', 'already exists');
});

test('disabling or demoting a user names their API tokens', async (t) => {
  const node = await startNode({ machines: 0 });
  await node.api('users', { name: 'ada', role: 'admin', password: 'a long enough password' });
  const page = await visit(t, node, '');
  const token = { id: 't-1', name: 'deploy', role: 'operator', user: 'ada', expires_at: '2099-01-01T00:00:00Z' };
  await page.route('**/api/v1/tokens?*', (route) => route.fulfill({ json: { tokens: [token] } }));
  await page.goto(`${node.url}#/settings/users`);
  const choose = async (/** @type {string} */ item) => {
    await page.click('tr:has-text("ada") .opens-menu');
    await page.click(`.menu:popover-open :text-is("${item}")`);
  };
  await choose('Disable…');
  await sees(page, 'dialog', 'API tokens to revoke: deploy');
  await page.keyboard.press('Escape');
  await choose('Change role…');
  await page.check('dialog input[value=viewer]');
  await sees(page, 'dialog', 'does not raise them: deploy');
});

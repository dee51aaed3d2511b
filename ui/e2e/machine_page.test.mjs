// The header, menus and tabs of a machine's page, and the room that a review takes.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, afterEach, test } from 'node:test';
import { act, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const contents = { table: 'gpt', os: 'Ubuntu 22.04.4 LTS (Jammy Jellyfish)', partitions: [{ number: 1, start_bytes: 1 << 20, size_bytes: 8e9, filesystem: 'ext4' }] };
const [browser, node] = await Promise.all([launch(), startNode({ machines: 12 })]);
const page = await browser.newPage({ viewport: { width: 1440, height: 800 } });
const errors = [];
page.on('pageerror', (e) => errors.push(String(e)));
await page.addInitScript(axe);
afterEach(async () => {
  await page.evaluate(() => document.querySelector('dialog')?.close());
  await page.unrouteAll({ behavior: 'wait' }); // otherwise a handler in progress fails to answer its request
  await page.setViewportSize({ width: 1440, height: 800 });
  assert.deepEqual(errors.splice(0), []);
});
after(() => browser.close());

const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();
const violations = (part) => page.evaluate(async (root) => (await window.axe.run(root, { resultTypes: ['violations'] })).violations.map((v) => `${v.id}: ${v.nodes[0].html}`), part);

/** Changes a node's answers on their way to the page. */
const alter = (path, change) => page.route(`**/api/v1/${path}`, async (route) => {
  const json = await (await route.fetch()).json();
  change(json);
  await route.fulfill({ json });
});

/** Starts a node whose machines run systems with data, and have BMCs and names as long as real ones. */
async function startRunning(machines) {
  const rack = await startNode({ machines, phase: 'installed' });
  await rack.api('bmc-networks', { network: '10.77.1.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (let i = 1; i <= machines; i++) {
    await rack.api(`machines/m-${i}`, { name: `k8s-worker-r07-u${i}` }, 'PUT');
    await rack.api(`machines/m-${i}/bmc`, { address: `10.77.1.${i}` }, 'PUT');
    const marker = { machine_id: `m-${i}`, task_id: `t-${i}`, generation: 1, image: '' };
    await rack.step('report', [`m-${i}`], { contents: { ...contents, marker } });
    await rack.step('bmc-off', [`m-${i}`]); // which ends its agent
    await rack.step('bmc-answers', [`m-${i}`]);
  }
  return rack;
}

async function reviewAll(rack) {
  await page.goto(rack.url);
  await page.check('th.c-pick input');
  await page.click('#selection [data-do=install]');
}

test('each tab has an address, fits a laptop and a phone, and passes axe', async () => {
  await page.goto(`${node.url}#/m/web-1/network`);
  await page.waitForURL(/#\/m\/m-1\/network$/);
  await sees('[data-panel=network] tbody td:nth-child(2)', /^1$/);
  for (const tab of ['summary', 'disks', 'hardware', 'network', 'power', 'timeline', 'history', 'console']) {
    await page.setViewportSize({ width: 320, height: 640 });
    await openTab(page, tab);
    await page.waitForSelector(`[data-panel=${tab}] .card`);
    assert.equal(await page.locator('[data-panel]:visible').count(), 1);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${tab} on a phone`);
    await page.setViewportSize({ width: 1440, height: 800 });
    const { y, height } = await page.locator(`[data-panel=${tab}]`).boundingBox();
    assert.ok(y + height < 900, `${tab} ends at ${y + height} px`);
    assert.deepEqual(await violations('#page'), [], tab);
  }
  await page.click('#pause');
  await openTab(page, 'disks');
  await page.click('#pause');
});

test('the ssh line is quoted, and says what is not known', async () => {
  const cases = [
    [undefined, /ssh debian@10\.77\.0\.102/],
    [{ user: 'o\'neil $x', address: '10.0.0.7', text: 'ssh …' }, 'ssh \'o\'\\\'\'neil $x@10.0.0.7\''],
    [{ address: '10.0.0.7', text: 'ssh …' }, /ssh USER@10\.0\.0\.7.*Username unknown/],
    [{ address: '10.0.0.7', text: 'nobody: Talos has an API and no login', no_ssh: true }, /^Log innobody: Talos/],
  ];
  for (const [login, line] of cases) {
    await page.goto(`${node.url}#/m/m-7`);
    await sees('h1', 'lab-7');
    await alter('machines/m-2', (m) => { m.login = login ?? m.login; });
    await page.goto(`${node.url}#/m/m-2`);
    await sees('[data-fact="Log in"]', line);
  }
});

test('a waiting task has one main action, and a menu that tells the others apart', async () => {
  await page.goto(`${node.url}#/m/m-4/power`);
  await sees('.notes', /waiting for approval.*erase .*LAB-4-D1 and install debian-12/);
  assert.deepEqual(await page.locator('#page .page-head button').allTextContents(), ['Review…', 'Power', 'More']);
  await page.getByRole('button', { name: 'More actions' }).click();
  const hints = await Promise.all(['reject', 'cancel', 'delete'].map((name) => page.textContent(`.menu [data-act=${name}] small`)));
  assert.equal(new Set(hints).size, 3);
  await page.keyboard.press('Escape');
});

test('a machine is taken out of service and put back, and gets DHCP options', async () => {
  await page.goto(`${node.url}#/m/m-7/network`);
  await page.waitForSelector('[data-panel=network]'); // until then, the actions are those of the previous machine
  await act(page, 'service');
  await page.fill('#f-out_of_service', 'fan 2');
  await page.keyboard.press('Enter');
  await page.click('.note:has-text("Out of service: fan 2") button');
  await page.click('[data-confirm=in_service]');
  await page.waitForSelector('.note:has-text("Out of service")', { state: 'detached' });
  await act(page, 'edit');
  await page.click('dialog summary');
  await page.fill('#f-dhcp', 'mtu=9000');
  await page.click('[data-confirm=record]');
  await sees('[data-panel=network] dd', 'mtu=9000');
});

test('a task without a machine has the same page', async () => {
  const task = await node.api('tasks', { target_mac: '52:54:00:12:34:56', os_type: 'tiny' });
  await page.goto(`${node.url}#/t/${task.id}`);
  await sees('.strip', '52:54:00:12:34:56');
  assert.deepEqual(await page.locator('#page .tabs a').allTextContents(), ['Summary', 'Timeline', 'History']);
  assert.deepEqual(await violations('#page'), []);
  await act(page, 'cancel');
  await page.click('[data-confirm=cancel]');
  await sees('[data-panel=summary] .state', 'cancelled');
});

test('the review begins with the outcome, and without an image leads to the images', async () => {
  const rack = await startNode({ machines: 1, phase: 'discovered' });
  await page.setViewportSize({ width: 390, height: 700 });
  await page.goto(`${rack.url}#/m/m-1`);
  await act(page, 'install');
  await page.waitForSelector('dialog .plan-disk.dies');
  const [inside, disk] = await Promise.all(['.inside', '.split-main > :visible >> nth=0'].map((part) => page.locator(`dialog ${part}`).boundingBox()));
  assert.ok(disk.y >= inside.y && disk.y < inside.y + 30, `the disk is at ${disk.y - inside.y} px`);
  await page.keyboard.press('Escape');

  for (const image of ['tiny', 'debian-12']) await rack.api(`images/${image}`, undefined, 'DELETE');
  await page.reload();
  await act(page, 'install');
  await page.click('dialog a:text-is("Add an image")');
  await page.waitForURL(/#\/images$/);
  await page.waitForSelector('dialog', { state: 'detached' });
});

test('the reinstall of ten running machines fits a laptop, and says once what they share', async () => {
  await reviewAll(await startRunning(10));
  await sees('dialog h2', 'Reinstall 10 machines');
  await sees('dialog', '10 of 10 machines selected');
  assert.equal((await page.innerText('dialog')).match(/will be (shut down|rebooted)/g).length, 1);
  for (const [width, height] of [[1440, 800], [1366, 680]]) {
    await page.setViewportSize({ width, height });
    const hidden = await page.$$eval('.review-rows [data-machine], #warnings, #count, dialog [data-confirm]', (all) => all.filter((el) => {
      const { left, top, bottom, width } = el.getBoundingClientRect();
      return [top + 2, bottom - 2].some((y) => !el.contains(document.elementFromPoint(left + width / 2, y)));
    }).map((el) => el.outerHTML.slice(0, 60)));
    assert.deepEqual(hidden, [], `at ${width} × ${height}`);
    assert.ok(await page.$eval('dialog .inside', (el) => el.scrollHeight <= el.clientHeight), `nothing to scroll at ${width} × ${height}`);
  }
  assert.equal(await page.locator('.review-rows [data-machine]:has(:checked)').count(), 10);
  assert.deepEqual(await violations('dialog'), []);
});

// Everyday jobs that start in the machine list, and a holder's first page.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { longName, startLab, visitAsHolder } from './lab.mjs';
import { actOnSelection } from './selection.mjs';

let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function visit(t, hash, viewport = { width: 1440, height: 900 }) {
  const node = await startLab();
  const page = await browser.newPage({ viewport });
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.stack));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(node.url + hash);
  return { node, page, sees: (selector, hasText) => page.locator(selector, { hasText }).first().waitFor() };
}
const row = (n) => `tr[data-key="m/m-${n}"]`;
const periods = (page) => page.locator('#f-until option').allTextContents();

test('a disk search leads to the highlighted disk, and virtual media is not a disk', async (t) => {
  const { page, sees } = await visit(t, '#/?q=disk:exos');
  await sees(`${row(9)} mark`, '3 disks match');
  await sees(`${row(9)} .c-hw`, '5 disks');
  await page.fill('#q', 'zl2k9a1');
  await sees(`${row(9)} mark`, 'Disk ZL2K9A1');
  await page.click(`${row(9)} .c-name a`);
  await sees('.drive.found', /ZL2K9A1.*Bay 3.*Failing.*214 bad sectors/);
  assert.equal(await page.locator('.drive.found').count(), 1);
  assert.equal(await page.locator('.drive').count(), 5);
  await page.click('.tabs [data-tab=hardware]');
  await sees('.health', '1 bad');
  assert.equal((await page.innerText('#page')).match(/SMART predicts/g).length, 1);
});

test('a selection boots the rescue system', async (t) => {
  const { node, page, sees } = await visit(t, '#/?q=state:installed');
  await sees(`${row(8)} .c-power`, 'Off');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'rescue');
  await sees('dialog [data-power=restart]', 'web-7');
  await sees('dialog [data-power=power_on]', 'web-8');
  await page.click('dialog [data-confirm]');
  await page.locator('dialog').waitFor({ state: 'detached' });
  for (const id of ['m-7', 'm-8']) assert.equal((await node.api(`machines/${id}`)).next_boot.profile, 'rescue');
});

test('adding to a pool keeps its members and settings, even those changed meanwhile', async (t) => {
  const { node, page, sees } = await visit(t, '#/?q=id=m-3,m-4');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'add_to_pool');
  await sees('dialog .note', 'lab-3 (ci)');
  await page.selectOption('#f-pool', '');
  await page.fill('#f-name', 'ci');
  await page.click('dialog [data-confirm]');
  await sees('#w-name', 'already exists');
  await node.api('pools/ci', { machines: ['m-1', 'm-2', 'm-3', 'm-7'], longest_hours: 96 }, 'PUT');
  await page.selectOption('#f-pool', 'ci');
  await page.click('dialog [data-confirm]');
  await sees('dialog', 'Type 1 to approve 1 disk');
  await sees('dialog', 'This is a standing approval');
  await page.check('.plan:has-text("Erased now") [data-machine] input');
  await sees('dialog', 'and erase 1 machine now');
  const pool = await node.api('pools/ci');
  assert.deepEqual(pool.machines.map((m) => m.id).sort(), ['m-1', 'm-2', 'm-3', 'm-4', 'm-7']);
  assert.equal(pool.longest_hours, 96);
});

test('a machine starts a new pool from its own page', async (t) => {
  const { node, page, sees } = await visit(t, '#/m/m-5');
  await act(page, 'add_to_pool');
  await page.selectOption('#f-pool', '');
  await page.fill('#f-name', 'gpu');
  await page.click('dialog [data-confirm]');
  await page.fill('#count', '1');
  await page.click('dialog [data-confirm=pool]');
  await sees('.card:has(h2:text-is("Pool gpu"))', '1 free');
  assert.deepEqual((await node.api('pools/gpu')).machines.map((m) => m.id), ['m-5']);
});

test('a holder lands on their machines, and is offered only what the pool allows', async (t) => {
  const { node, page, sees } = await visit(t, '#/');
  await node.api('pools/short', { machines: ['m-4'], longest_hours: 2 }, 'PUT');
  await visitAsHolder(page, node);
  await sees('.card:has(h2:text-is("My machines")) tr', /lab-1.*10\.77\.0\.101.*On/);
  await page.getByRole('button', { name: 'Extend… lab-1' }).click();
  await sees('dialog', 'Current expiry');
  assert.deepEqual(await periods(page), ['1 hour', '4 hours', '1 day', '3 days (pool limit)']);
  await page.keyboard.press('Escape');
  await page.click('#page button.primary');
  await page.selectOption('#f-until', '24');
  await page.selectOption('#f-pool', 'short');
  assert.deepEqual(await periods(page), ['1 hour', '2 hours (pool limit)']);
  assert.equal(await page.inputValue('#f-until'), '');
});

test('the boot ISO dialog shows the node’s warnings', async (t) => {
  const { page, sees } = await visit(t, '#/m/m-4');
  const json = { uplink: {}, arch: 'amd64', valid_seconds: 3600, warnings: ['the ISO needs UEFI'] };
  await page.route('**/machines/m-4/medium', (route) => route.fulfill({ json }));
  await act(page, 'medium');
  await sees('dialog .note.bad', 'needs UEFI');
});

test('on a phone the first machine is in the upper half, and a long name covers nothing', async (t) => {
  const { page, sees } = await visit(t, '#/', { width: 390, height: 844 });
  await sees('#batches li', 'machine');
  await sees(row(9), longName);
  const [name, state] = await page.$$eval(`${row(9)} :is(.c-name a, .c-state)`, (all) => all.map((el) => el.getBoundingClientRect().toJSON()));
  assert.ok(name.top < 844 * 0.45, `the first machine is at ${name.top} px`);
  assert.ok(name.bottom <= state.top, `the name ends at ${name.bottom} px, and the state begins at ${state.top}`);
});

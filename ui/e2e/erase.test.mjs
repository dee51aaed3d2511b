// Erasing one machine and a selection, as far as the certificate, against a node in memory.
// LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import { act, approveReview, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const browser = await launch();
after(() => browser.close());

/** @typedef {import('playwright-core').Page} Page */

/** The prompt of an up-to-date review. @param {number} disks */
const erases = (disks) => `dialog:has([aria-busy=false]) .review-count:has-text("to erase ${disks} disk")`;

/** @param {import('node:test').TestContext} t @param {string} url */
async function visit(t, url) {
  const page = await browser.newPage();
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(e.message));
  t.after(() => assert.deepEqual(errors, []));
  await page.goto(url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

/** Takes pictures, if they are wanted. @param {Page} page @param {string} name */
async function shoot(page, name) {
  if (!process.env.LPMOS_SHOTS) return;
  for (const [width, colorScheme] of /** @type {const} */ ([[360, 'dark'], [1280, 'light']])) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/erase-${name}-${width}.png`, animations: 'disabled' });
  }
}

/** @param {Page} page @param {string} part */
async function assertAccessible(page, part) {
  await page.evaluate(axe);
  assert.deepEqual(await page.evaluate(`axe.run("${part}").then((found) => found.violations.map((v) => v.id))`), []);
}

test('a machine is erased, and its certificate outlives it', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  const { name, inventory: { disks } } = await node.api('machines/m-1');
  const page = await visit(t, `${node.url}#/m/m-1`);
  await act(page, 'erase');
  const go = 'dialog [data-confirm]';
  await page.waitForSelector(erases(disks.length));

  await page.check('dialog input[value=some]');
  await page.waitForSelector('.review-count:has-text("Select the disks")');
  assert.ok(await page.isDisabled(go), 'an empty selection must never mean all disks');
  await page.check(`dialog input[value="${disks[1].wwn}"]`);
  await page.waitForSelector(`${erases(1)}:has-text("${disks[1].serial}")`);
  await shoot(page, 'some');
  await page.check('dialog input[value=all]');
  await page.waitForSelector(erases(disks.length));
  assert.equal(await page.locator('dialog .verdict:text-is("Erased by overwriting")').count(), disks.length);
  assert.ok(await page.isDisabled(go), 'a disk holds data');
  await assertAccessible(page, 'dialog');

  await page.selectOption('#f-erase_command', 'sanitize_crypto');
  await page.waitForSelector('dialog :text("with sanitize_crypto:")');
  await page.selectOption('#f-erase_command', 'overwrite');
  await page.waitForSelector(erases(disks.length));
  await page.fill('#proof', disks[1].serial.slice(-4));
  await shoot(page, 'review');
  await page.click(go);
  await page.waitForSelector('dialog', { state: 'detached' });

  assert.equal((await node.taskOf('m-1')).erase_command, 'overwrite');
  await node.step('erase-progress', ['m-1']);
  await page.waitForSelector('.erase-progress li:has-text("60 %, about 3 hours left")');
  await shoot(page, 'progress');
  await node.step('erase-finish', ['m-1']);
  await page.waitForSelector('.headline .state:text-is("erased")');
  await page.waitForSelector('.card .state:text-is("sanitized")');
  await openTab(page, 'timeline');
  await page.waitForSelector('[data-milestone=erased]');
  await shoot(page, 'done');

  const warning = 'p.warn:has-text("may be out of date")';
  await openTab(page, 'summary');
  assert.equal(await page.locator(warning).count(), 0);
  await node.run('report', { machine: 1, contents: { signatures: ['xfs'] } });
  await page.waitForSelector(warning);

  await node.api('machines/m-1', undefined, 'DELETE');
  await page.click('a:text("Search erase certificates")');
  await page.waitForSelector(`td:has-text("${name} removed")`);
  await page.waitForSelector(warning);
  await assertAccessible(page, 'main');
  await shoot(page, 'certificates');
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('a:text-is("Printable page")')]);
  assert.match(await readFile(await download.path(), 'utf8'), /<h1>Certificate of sanitization<\/h1>/);
});

test('a selection is erased by one count of disks, and a disk that lied is named', async (t) => {
  const node = await startNode({ machines: 2, phase: 'discovered' });
  const { inventory: { disks } } = await node.api('machines/m-1');
  const page = await visit(t, node.url);
  await page.waitForSelector('tr[data-key="m/m-2"]');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'erase');
  await page.click('dialog button:text-is("Select 2 machines with an OS")');
  await page.waitForSelector(`dialog label:has-text("Type ${2 * disks.length} to erase")`);
  await page.fill('#count', '2');
  assert.ok(await page.isDisabled('dialog [data-confirm]'), 'disks are counted, not machines');
  await page.fill('#count', String(2 * disks.length));
  await shoot(page, 'selection');
  await page.click('dialog [data-confirm]:text-is("Erase disks (clear)")');
  await page.waitForSelector('dialog', { state: 'detached' });

  await node.step('erase-finish', ['m-1']);
  await node.step('erase-lie', ['m-2']);
  await page.waitForSelector('.batch-rows [data-phase=erased]');
  await page.click('.crumb');
  await page.waitForSelector('tr[data-key="m/m-1"][data-phase=erased]');
  await page.waitForSelector('tr[data-key="m/m-2"][data-phase=failed]');
  await shoot(page, 'list');
  await page.goto(`${node.url}#/m/m-2`);
  await page.waitForSelector('.erase-progress [data-phase=failed]:has-text("NOT ERASED")');
  await page.waitForSelector('.card .state:text-is("partially sanitized")');
  await shoot(page, 'lied');
});

test('an install empties the other disks only when that is chosen', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  const { inventory: { disks } } = await node.api('machines/m-1');
  const page = await visit(t, `${node.url}#/m/m-1`);
  await page.click('[data-act=install]');
  await page.waitForSelector('dialog .verdict:has-text("New OS")');
  await page.click('dialog summary:has-text("More settings")');
  await page.selectOption('#f-erase_others', 'quick');
  await page.waitForSelector(erases(disks.length));
  await page.fill('#proof', disks[1].serial.slice(-4));
  await shoot(page, 'others');
  await page.click('dialog [data-confirm]');
  await page.waitForSelector('dialog', { state: 'detached' });
  const task = await node.taskOf('m-1');
  assert.deepEqual([task.status, task.erase_others], ['approved', 'quick']);
});

test('an erase that waits is reviewed as an erase', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.api('tasks', { machine_id: 'm-1', settings: { erase: 'quick', erase_disks: ['LAB-1-D1'] } });
  const page = await visit(t, node.url);
  await page.click('tr[data-key="m/m-1"] [data-act=approve]');
  await page.waitForSelector('dialog h2:has-text("Approve erasing")');
  await page.waitForSelector('dialog .plan-disk.dies:has-text("LAB-1-D1")');
  await approveReview(page);
  assert.equal((await node.taskOf('m-1')).status, 'approved');
});

// The review of many machines, and the page of a rollout.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { startAlikeRack, startRollout } from './review_racks.mjs';
import { actOnSelection } from './selection.mjs';

const browser = await launch();
after(() => browser.close());

async function visit(t, url) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}

async function reviewAll(t, node) {
  const page = await visit(t, `${node.url}#/`);
  await page.waitForSelector('tr[data-key]');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'install');
  await page.waitForSelector('.review-rows[aria-busy=false]');
  return page;
}

test('40 alike machines fit 1440 × 900, with the one problem first', async (t) => {
  const node = await startAlikeRack();
  await node.api('policy', { approval_cap: 10, approval_window_minutes: 10, second_approver: 'cap' }, 'PUT');
  const page = await reviewAll(t, node);
  assert.match(await page.innerText('.split-main'), /^Failing memory\s+worker-r07-u27\s.*ECC errors\s+\d+ of 40 machines selected/);
  assert.equal(await page.$eval('dialog .inside', (el) => el.scrollHeight - el.clientHeight), 0, 'pixels to scroll');
  assert.equal(await page.locator('[data-machine]:visible').count(), 40);
  assert.match(await page.innerText('#warnings'), /^No SSH key.*\s+40 machines$/);
  const [small, large] = await page.$$eval('.plan:last-child .plan-capacity', (bars) => bars.map((bar) => bar.getBoundingClientRect().width));
  const { disks } = (await node.api('machines/m-1')).inventory;
  assert.ok(Math.abs(small - large * disks[0].size_bytes / disks[1].size_bytes) < 1, `${small} and ${large} px are not to scale`);

  await page.getByRole('checkbox', { name: '40 machines' }).check();
  await page.uncheck('[data-machine=m-3] input');
  await page.click('[data-do=over-cap]');
  await page.fill('#count', '38');
  await page.keyboard.press('Enter');
  await page.waitForSelector('dialog', { state: 'detached' });
  const { machines } = await node.api('machines');
  assert.deepEqual(machines.filter((m) => !m.task_id).map((m) => m.id).sort(), ['m-27', 'm-3']);
});

test('a machine that leaves the agent during its review is approved in advance', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.step('report', ['m-1'], { contents: { table: 'gpt' } });
  const page = await reviewAll(t, node);
  await node.step('leave', ['m-1']);
  await page.waitForSelector('dialog .review-age:has-text("last reported")');
  assert.match(await page.innerText('dialog'), /Must be booted manually/);
  await page.fill('#proof', '1-D2');
  await page.click('dialog [data-confirm=erase]');
  await page.waitForSelector('dialog', { state: 'detached' });
  const { status, in_advance: inAdvance } = await node.taskOf('m-1');
  assert.deepEqual([status, inAdvance], ['approved', true]);
});

test('the confirmation of an erase is in view, and its count is the only one', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.run('file-servers', { machine: 4 });
  await node.api('policy', { approval_cap: 1, approval_window_minutes: 10, second_approver: 'cap' }, 'PUT');
  const page = await visit(t, `${node.url}#/?q=disks>2`);
  await page.waitForSelector('tr[data-key]');
  await page.check('th.c-pick input');
  await actOnSelection(page, 'erase');
  await page.uncheck('[data-machine=m-4] input');
  assert.deepEqual((await page.innerText('dialog')).match(/\d+ (disks|approvals)/g), ['16 disks']);
  const { y, height } = await page.locator('#count').boundingBox();
  assert.ok(y + height < 900, `the field ends at ${y + height} px`);
});

test('long names are folded, and still fit', async (t) => {
  const page = await reviewAll(t, await startAlikeRack('kubernetes-worker-frankfurt-rack07-u'));
  assert.equal(await page.$eval('dialog .inside', (el) => el.scrollHeight - el.clientHeight), 0, 'pixels to scroll');
  assert.ok(await page.isVisible('[data-machine=m-27]'));
  await page.click('text=Show all 40 machines');
  assert.equal(await page.locator('[data-machine]:visible').count(), 40);
});

test('a machine that gains data leaves its group, and a shared refusal takes one line', async (t) => {
  const node = await startNode({ machines: 8, phase: 'discovered' });
  await node.api('presets/base', { default: true, disk: '<1TB' }, 'PUT'); // without a rule, the data would be spared
  const page = await reviewAll(t, node);
  await page.click('#warnings summary');
  await node.run('report', { machine: 5, contents: { signatures: ['xfs'] } });
  await page.waitForSelector('.plan:first-child:has-text("Data will be lost: xfs") [data-machine=m-5] input:not(:checked)');
  assert.match(await page.innerText('#warnings'), /will not be able to log in/);
  await page.click('summary:has-text("More settings")');
  await page.fill('#f-disk', 'model=NONE');
  await page.waitForSelector('#problems .notice');
  assert.match(await page.innerText('.split-main'), /^Cannot be installed: No suitable disk\s+8 machines$/);
});

test('a rollout opens on its page, with Pause', async (t) => {
  const page = await reviewAll(t, await startNode({ machines: 4, phase: 'discovered' }));
  await page.fill('[id="f-roll.at_a_time"]', '1');
  await page.waitForSelector('[aria-busy=false] [data-machine=m-4]:has-text("#4")');
  await page.fill('#count', '4');
  await page.keyboard.press('Enter');
  await page.click('.main-action [data-act=pause]');
  await page.click('[data-confirm=pause]');
  await page.waitForSelector('.main-action [data-act=resume]');
});

test('failed user data stops a rollout until the machine is accepted', async (t) => {
  const node = await startNode({ machines: 2, phase: 'discovered' });
  const page = await reviewAll(t, node);
  await page.fill('[id="f-roll.at_a_time"]', '1');
  await page.selectOption('[id="f-roll.user_data_timeout_seconds"]', '3600');
  await page.getByText('User data may take 1 h.').waitFor({ state: 'attached' });
  await page.fill('#count', '2');
  await page.keyboard.press('Enter');
  await page.waitForSelector('.main-action [data-act=pause]');
  for (const step of ['next-round', 'finish', 'user-data-failed']) await node.step(step, ['m-1']);
  await page.waitForSelector('.batch-stop:has-text("its user data failed")');
  await page.click('.batch-rows [href="#/m/m-1"]');
  await page.waitForSelector('.note.first-boot[role=alert]:has-text("scripts_user; see /var/log/cloud-init-output.log")');
  await page.click('[data-do=accept-user-data]');
  await page.click('[data-confirm=accept-user-data]');
  await page.waitForSelector('.note.info.first-boot:has-text("accepted")');
  await page.goBack();
  await page.waitForSelector('.main-action [data-act=resume]');
  assert.equal(await page.locator('.batch-stop').count(), 0);
});

test('a batch shows the phases of each machine, failures first', async (t) => {
  const node = await startRollout();
  const page = await visit(t, `${node.url}#/b/${node.batch.id}`);
  await page.waitForSelector('.phases [aria-valuenow="62"]');
  const phases = (row) => page.$$eval(`.batch-rows tbody ${row} [data-status]`, (all) => all.map((el) => el.dataset.status).join(' '));
  assert.equal(await phases('tr:first-child'), 'done failed pending');
  const wanted = { 'm-1': 'done done done', 'm-3': 'done done running', 'm-4': 'done running pending', 'm-10': 'pending pending pending' };
  for (const [id, want] of Object.entries(wanted)) assert.equal(await phases(`tr:has([href="#/m/${id}"])`), want, id);
});

test('one machine gets its static IP in the review', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  const page = await visit(t, `${node.url}#/m/m-1`);
  await page.click('[data-act=install]');
  await page.click('summary:has-text("More settings")');
  assert.equal(await page.isVisible('#f-address'), false);
  await page.selectOption('[id="f-network.static"]', 'static');
  await page.fill('#f-address', '192.0.2.999');
  await page.click('[data-do=save-address]');
  await page.waitForSelector('#f-address[aria-invalid=true]');
  await page.fill('#f-address', '192.0.2.9/24');
  await page.waitForSelector('dialog footer:has-text("Save the static IP")');
  await page.press('#f-address', 'Enter');
  await page.waitForSelector('#shown:has-text("192.0.2.9")');
  assert.equal((await node.api('machines/m-1')).address, '192.0.2.9/24');
});

// Failure pages state each cause once, with a button and without commands.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { startFaults, startIncidents, startOutages, startRestored, startSilent, startStoppedRollout } from './failure_racks.mjs';
import { startNode } from './node.mjs';

const browser = await launch();
after(() => browser.close());

async function visit(t, url) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } }), errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}

/** Waits for each phrase, then checks that the visible text has it once, and no command. */
async function saysOnce(page, where, phrases) {
  await page.waitForFunction(([at, all]) => all.every((phrase) => document.querySelector(at)?.innerText.includes(phrase)), [where, phrases]);
  const text = await page.innerText(where);
  for (const phrase of phrases) assert.equal(text.split(phrase).length - 1, 1, `“${phrase}” in: ${text}`);
  assert.doesNotMatch(text, /lpmos | --[a-z]|\bb-\w{20}/);
}

for (const [name, roll] of [['reinstall', undefined], ['rollout', { at_a_time: 2 }]]) {
  test(`every view of a failed ${name} has the cause and the approval once`, async (t) => {
    const node = await startIncidents(roll);
    const page = await visit(t, node.url);
    const views = { '': 'tr[data-key="m/m-1"]', overview: '[data-part=needs]', [`b/${node.batch.id}`]: '.sheet.many', 'm/m-1': '.sheet.machine' };
    for (const [at, where] of Object.entries(views)) {
      await page.goto(`${node.url}#/${at}`);
      await saysOnce(page, where, ['rejected the username', 'still approved']);
    }
    assert.equal(await page.innerText('[data-panel=summary] .state'), 'failed');
    await page.click('.power-problem [data-act=bmc]');
    await page.waitForSelector('dialog h2:has-text("BMC settings for web-1")');
  });
}

test('the pages of other failures have their cause once', async (t) => {
  const node = await startIncidents();
  const page = await visit(t, node.url);
  for (const [id, cause] of [['m-2', 'last responded'], ['m-3', 'certificate has changed'], ['m-4', 'model=NONE"'], ['m-5', 'then silent']]) {
    await page.goto(`${node.url}#/m/${id}`);
    await saysOnce(page, '.sheet.machine', [cause]);
  }
});

for (const view of ['m/m-1', 'overview', 'b/ID']) {
  test(`a visible button on ${view} cancels the approval`, async (t) => {
    const node = await startIncidents();
    const page = await visit(t, `${node.url}#/${view.replace('ID', node.batch.id)}`);
    await page.click('#page button:has-text("Cancel")');
    await page.click('[data-confirm=cancel]');
    await page.waitForSelector('#page:not(:has-text("still approved"))');
    assert.equal((await node.taskOf('m-1')).status, 'cancelled');
  });
}

test('the Overview has another node’s alarm once, and leads to an expired token and a silent OS', async (t) => {
  const node = await startSilent();
  const page = await visit(t, `${node.url}#/overview`);
  await page.waitForSelector('[data-kind=alarm]:has-text("firewall drops"):has-text("lpmos doctor")');
  await page.waitForSelector('[data-part=nodes] li:has-text("n2"):has-text("alarm")');
  await page.waitForSelector('#banner', { state: 'hidden' });
  await page.click('[data-kind=token]:has-text("nightly") .button');
  await page.waitForSelector('tr:has-text("nightly"):has-text("expired")');
  await page.waitForSelector('#banner:has-text("firewall drops")');
  await page.goBack();
  await page.click('[data-kind=stalled] .button');
  await page.click('[data-do=accept-silence]');
  await page.click('[data-confirm=accept-silence]');
  await page.waitForSelector('.note.stall', { state: 'detached' });
});

test('signs follow the worst problem in every view, and rows name it first', async (t) => {
  const node = await startFaults();
  const page = await visit(t, node.url);
  const machines = [['m-1', 'warning', /^user data failed/], ['m-2', 'failed', /^not /], ['m-3', 'warning', /^the BMC does not respond/], ['m-4', 'idle'], ['m-5', 'installed']];
  for (const [id, sign, problem] of machines) {
    const listRow = `tr[data-key="m/${id}"][data-phase=${sign}]`, batchRow = `.batch-rows tr:has([href="#/m/${id}"]):has([data-phase=${sign}])`;
    const views = [['', `${listRow} .c-doing`, problem], [`b/${node.batch.id}`, `${batchRow} .batch-doing`, problem],
      ['?view=racks', `.unit[data-key="m/${id}"][data-phase=${sign}]`], [`m/${id}`, `.machine .headline [data-phase=${sign}]`]];
    for (const [at, selector, says] of views) {
      await page.goto(`${node.url}#/${at}`);
      assert.match(await page.innerText(selector), says ?? /^/, `${id} at #/${at}`);
    }
  }
  await page.goto(`${node.url}#/overview`);
  // m-2 stopped responding after its install, which is not the batch's fault.
  await page.waitForSelector(`[data-part=batches] [data-phase=warning] [href$="${node.batch.id}"]`);
  await page.waitForSelector(`[data-part=batches] [data-phase=warning] [href$="${node.rollout.id}"]`);
  assert.equal(await page.locator('.figures [data-phase=installed]').count(), 0);
});

test('machines that share a line on the Overview share its button', async (t) => {
  const node = await startNode({ machines: 2, phase: 'failed' });
  await node.run('add', { machine: 3, phase: 'installed' }); // which ends the first-run checklist
  for (const machine of [4, 5]) await node.run('add', { machine, phase: 'discovered' });
  const settings = { image: 'debian-12' };
  const { machines } = await node.api('batches/plan', { machines: ['m-4', 'm-5'], settings });
  await node.api('batches', { settings, plans: machines.map(({ machine_id, hostname }) => ({ machine_id, hostname })), confirm: 0 });
  const page = await visit(t, `${node.url}#/overview`);
  await page.click('[data-kind=waiting] [data-act=approve]');
  await page.waitForSelector('dialog:has([data-machine=m-4]):has([data-machine=m-5])');
  await page.keyboard.press('Escape');
  await page.click('[data-kind=failed] [data-act=retry]');
  await page.waitForSelector('dialog h2:text-is("Retry 2 machines?")');
});

test('a pool names the problem of a member first', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  await node.api('pools/lab', { machines: ['m-1'], erase: 'clear' }, 'PUT');
  await node.step('readings', ['m-1'], { readings: { memory: { grade: 'bad', reason: '3 uncorrectable ECC errors' } } });
  const page = await visit(t, `${node.url}#/pools`);
  await page.waitForSelector('#page tr:has([data-phase=failed]):has-text("ECC errors")');
});

test('a cancelled rollout keeps its failure, and its untouched machines are gray', async (t) => {
  const node = await startFaults();
  const { failed, cancelled, machines } = await node.api(`batches/${node.rollout.id}`);
  assert.deepEqual([failed, cancelled, machines[1].state, machines[1].cancelled], [2, 2, 'failed', true]);
  const page = await visit(t, `${node.url}#/b/${node.rollout.id}`);
  await page.waitForSelector('tr[data-sign=warning]:has-text("web-6") [data-part=first_boot][data-status=failed]');
  const untouched = await page.innerText('tr[data-sign=idle]:has-text("web-7")');
  assert.match(untouched, /cancelled/);
  assert.doesNotMatch(untouched, /failed/);
  assert.deepEqual(await page.$$eval('.batch-shares i', (all) => all.map((el) => el.dataset.phase)), ['idle', 'warning']);
});

for (const where of ['the review', 'the preset']) {
  test(`a rollout with failing user data is recovered by the main buttons and a correction in ${where}`, async (t) => {
    const bad = '#cloud-config\npackages: [ngnix]\n', good = bad.replace('ngnix', 'nginx');
    const node = await startStoppedRollout(bad), { batch, savePreset, takeTurn } = node;
    const page = await visit(t, `${node.url}#/b/${batch.id}`), main = '.main-action .primary';
    await page.click(`${main}:text-is("Cancel rollout…")`);
    await page.click('[data-confirm=cancel]');
    if (where === 'the preset') await savePreset(good);
    await page.click(`${main}:text-is("Reinstall 3 machines…")`);
    const warning = page.locator('#problems .notice:has-text("user data failed on lab-1")');
    if (where === 'the review') {
      await warning.waitFor();
      await page.fill('#f-user_data:focus', good);
    }
    await page.waitForSelector('.review-rows[aria-busy=false]');
    assert.equal(await warning.count(), 0);
    await page.check('dialog .plan input');
    await approveReview(page);
    for (const id of ['m-1', 'm-2', 'm-3']) await takeTurn(id, 'up');

    await page.waitForSelector('.batch-summary h2:has-text("3 machines in")');
    assert.equal((await node.api(`batches/${(await node.taskOf('m-1')).batch_id}`)).roll.at_a_time, 1);
    const { tasks } = await node.api('tasks?status=completed');
    const installs = await Promise.all(tasks.filter((task) => task.batch_id).map((task) => node.api(`tasks/${task.id}`)));
    assert.deepEqual(installs.map((task) => [task.machine_id, task.settings.user_data]).sort(),
      [['m-1', good], ['m-1', bad], ['m-2', good], ['m-3', good]]);
  });
}

test('a retried member of a rollout is held back by the user data that has failed in it', async (t) => {
  const node = await startStoppedRollout('#cloud-config\n');
  await node.api(`batches/${node.batch.id}/cancel`, {});
  await node.api('machines/actions', { action: 'retry', machines: ['m-2'] });
  const page = await visit(t, `${node.url}#/b/${node.batch.id}`);
  await page.waitForSelector('.main-action .primary:text-is("Cancel rollout…")');
  await page.waitForSelector('.batch-stop:has-text("user data failed")');
});

test('outages have their cause once, and another MAC or endless user data can be accepted', async (t) => {
  const node = await startOutages();
  const page = await visit(t, node.url);
  await saysOnce(page, 'tr[data-key="m/m-2"]', ['powered off, but not through LPMOS']);
  await saysOnce(page, 'tr[data-key="m/m-4"]', ['approval was cancelled']);
  for (const [id, cause, question] of [['m-3', 'Another MAC answers', 'another MAC'], ['m-6', 'cloud-init-output.log', 'keeps running']]) {
    await page.goto(`${node.url}#/m/${id}`);
    await saysOnce(page, '.sheet.machine .notes', [cause]);
    assert.deepEqual(await page.locator('.sheet.machine [data-phase=installed]:visible').allTextContents(), [], `${id} shows something green`);
    await page.click('[data-do=accept-silence]');
    await page.click(`dialog:has-text("${question}") [data-confirm]`);
    await page.waitForSelector('.notes .note:is(.bad, .stall)', { state: 'detached' });
  }
});

test('a dashboard that has lost its only node says so, and shows nothing as healthy', async (t) => {
  const node = await startNode({ machines: 2, phase: 'installed' });
  await node.changeMembers((members) => members.forEach((member) => { member.dashboard = ''; }));
  const page = await visit(t, `${node.url}#/overview`);
  const greens = () => page.$$eval('main *', (all) => all.filter((el) => {
    const [red, green, blue] = getComputedStyle(el).color.match(/[\d.]+/g).map(Number);
    return el.checkVisibility() && green > red + 30 && green > blue + 30;
  }).length);
  await page.waitForSelector('.calm:has-text("All clear")');
  assert.ok(await greens() > 0);
  await node.run('offline');
  await page.waitForSelector('#banner:has-text("Lost connection to node n1")');
  assert.doesNotMatch(await page.innerText('main'), /All clear|running/);
  assert.equal(await greens(), 0);
  await page.click('[data-place=fleet]');
  await page.waitForSelector('tr[data-key]');
  assert.equal(await greens(), 0);
  await node.run('online');
  await page.waitForSelector('#banner', { state: 'hidden' });
  assert.ok(await greens() > 0);
});

test('an unregistered image is registered or deleted from its card', async (t) => {
  const node = await startRestored();
  const page = await visit(t, `${node.url}#/overview`);
  await page.click('[data-kind=unregistered] .button');
  assert.ok(await page.getByLabel('Register bbbb').isDisabled(), 'it is incomplete');
  await page.getByLabel('Register aaaa').click();
  await page.click('[data-confirm=register]');
  await page.waitForSelector('dialog .note.bad:has-text("already exists")');
  await page.getByLabel('Replace an existing image').check();
  await page.click('[data-confirm=register]');
  await page.getByLabel('Register aaaa').waitFor({ state: 'detached' });
  assert.equal((await node.api('images')).images.find(({ name }) => name === 'tiny').digest, 'a'.repeat(64));
  await page.getByLabel('Delete bbbb').click();
  await page.click('[data-confirm=delete]');
  await page.waitForSelector('.unregistered-images', { state: 'hidden' });
  assert.deepEqual((await node.api('unregistered-images')).images, []);
});

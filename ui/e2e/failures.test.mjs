// Failure pages state each cause once, with a button and without commands.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { launch } from './browser.mjs';
import { startIncidents, startRestored, startSilent } from './failure_racks.mjs';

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

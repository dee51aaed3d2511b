// Correcting or accepting failed user data.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { startFailedPreset } from './failure_racks.mjs';
import { actOnSelection } from './selection.mjs';

const browser = await launch();
after(() => browser.close());

const bad = '#cloud-config\npackages: [ngnix]\n', good = bad.replace('ngnix', 'nginx');
const question = 'dialog:has-text("Discard your changes?")';

async function visit(t, place) {
  const node = await startFailedPreset(bad);
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } }), errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(node.url + place);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return { node, page };
}

test('user data is corrected, saved to its preset and reinstalled in one dialog', async (t) => {
  const { node, page } = await visit(t, '#/m/m-1');
  await page.click('.first-boot >> text=Edit user data and reinstall…');
  await page.waitForSelector('dialog h2:text-is("Reinstall lab-1")');
  assert.equal(await page.inputValue('#f-user_data:focus'), bad);
  await page.fill('#f-user_data', good);
  await page.click('[data-do=save-user-data]');
  await page.waitForSelector('[data-do=save-user-data]', { state: 'hidden' });
  await approveReview(page);
  assert.equal((await node.taskOf('m-1')).user_data, good);
  const preset = await node.api('presets/web');
  assert.deepEqual([preset.user_data, preset.image, preset.ssh_keys.length], [good, 'debian-13', 1]);
});

test('a corrected preset is one button, unless the machines have different presets', async (t) => {
  const { node, page } = await visit(t, '#/');
  await node.savePreset(good);
  await node.api('presets/db', { image: 'debian-13' }, 'PUT');
  await node.api('machines/m-4', { preset: 'db' }, 'PUT');
  await page.check('th.c-pick input');
  await page.click('#selection >> text=Reinstall…');
  await page.waitForSelector('.notice:has-text("Saved settings differ")');
  assert.equal(await page.locator('[data-do=use-preset]').count(), 0);
  await page.keyboard.press('Escape');

  await page.uncheck('tr[data-key="m/m-4"] input');
  await actOnSelection(page, 'install');
  await page.waitForSelector('[data-do=use-preset]');
  assert.doesNotMatch(await page.textContent('dialog'), / --[a-z]/);
  await page.click('text=Use preset web');
  await page.waitForSelector('[data-do=use-preset]', { state: 'detached' });
  assert.equal(await page.inputValue('#f-user_data'), good);
  assert.equal(await page.locator('#problems .notice').count(), 0);
});

test('the review asks before Escape, Close, another preset or a reload discards text', async (t) => {
  const { page } = await visit(t, '#/m/m-1');
  await page.click('.main-action >> text=Reinstall…');
  await page.fill('#f-user_data', good);
  for (let i = 0; i < 3; i++) { // a browser ignores the objection to a repeated Escape
    await page.keyboard.press('Escape');
    await page.waitForSelector(question);
    await page.keyboard.press('Escape');
    await page.waitForSelector(question, { state: 'detached' });
  }
  await page.click('dialog footer >> text=Close');
  await page.click('text=Keep editing');
  await page.selectOption('#f-preset', 'web');
  await page.click('text=Keep editing');
  assert.deepEqual([await page.inputValue('#f-preset'), await page.inputValue('#f-user_data')], ['', good]);
  assert.equal(await page.evaluate(() => dispatchEvent(new Event('beforeunload', { cancelable: true }))), false);

  await page.selectOption('#f-preset', 'web');
  await page.click('[data-do=discard]');
  await page.waitForFunction((text) => document.querySelector('#f-user_data').value === text, bad);
  await page.keyboard.press('Escape');
  await page.waitForSelector('dialog', { state: 'detached' });
});

test('the preset editor folds the network YAML and the bond mode, and asks before it discards text', async (t) => {
  const { node, page } = await visit(t, '#/presets');
  await page.getByLabel('Edit web').click();
  await page.waitForSelector('#f-user_data');
  assert.deepEqual([await page.isVisible('#f-network_config'), await page.isVisible('[id="f-network.bond"]')], [false, false]);
  await page.fill('[id="f-network.cards"]', '1, 2');
  await page.waitForSelector('[id="f-network.bond"]');
  await page.click('summary:text-is("Network YAML")');
  await page.fill('#f-network_config', 'version: 2');
  await page.keyboard.press('Escape');
  await page.click('[data-do=discard]');
  await page.waitForSelector('dialog', { state: 'detached' });
  assert.equal((await node.api('presets/web')).network_config, undefined);
});

test('the Overview says a shared failure once, and the selected machines are accepted together', async (t) => {
  const { node, page } = await visit(t, '#/overview');
  assert.match(await page.innerText('[data-kind=user_data] .problem'), /^lab-1, lab-2, lab-3 user data failed/);
  assert.equal(await page.locator('[data-kind=user_data] .problem').count(), 1);
  await page.goto(`${node.url}#/`);
  await page.check('th.c-pick input');
  await page.uncheck('tr[data-key="m/m-3"] input');
  await actOnSelection(page, 'accept_user_data');
  await page.waitForSelector('dialog:has-text("of 2 machines?"):has-text("lab-1, lab-2")');
  await node.api('machines/m-1/accept-user-data', { task_id: (await node.taskOf('m-1')).id }); // another user was faster
  await page.click('[data-confirm=accept-user-data]');
  await page.waitForSelector('dialog:has-text("Skipped 1 of 2"):has-text("lab-1 has no user data failure")');
  const { machines } = await node.api('machines?select=needs:attention');
  assert.deepEqual(machines.map((m) => m.id), ['m-3']);
});

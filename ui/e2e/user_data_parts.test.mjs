// User data is edited as plain text parts, and a form starts from the settings that its button promises.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act, approveReview, discardDialog } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';

const browser = await launch();
after(() => browser.close());

const site = '#cloud-config\n# Zürich\ntimezone: CET\n', role = '#cloud-config\npackages: [nginx]\n', script = '#!/bin/sh\ntrue\n';
const encoded = /MIME-Version|Content-Type|base64|lpmos-next-file/;
const reviewed = 'dialog .review-rows[aria-busy=false]';

async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } }), errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

async function shoot(page, name, selector) {
  if (!process.env.LPMOS_SHOTS) return;
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.locator(selector).first().scrollIntoViewIfNeeded();
    await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/editor-${name}-${width}.png` });
  }
}

/** A node with two new machines, and a default preset of these parts. */
async function startWithPreset(parts) {
  const node = await startNode({ machines: 2, phase: 'discovered' });
  await node.run('file-servers', { machine: 1 }); // only their image, debian-13, whose partitions are known
  const savePreset = async (settings) => node.api('presets/web', { default: true, image: 'debian-13', ssh_keys: [key], ...settings }, 'PUT');
  await savePreset(await node.api('user-data/combine', { parts }));
  return { ...node, savePreset };
}

const storedParts = async (node, { user_data: userData }) => (await node.api('user-data/split', { user_data: userData })).parts;

async function shownParts(page) {
  await page.waitForSelector('#f-user_data');
  return page.$$eval('.user-data-part textarea', (all) => all.map((el) => el.value));
}

const showsNames = (page, names) => page.waitForFunction((want) => document.querySelector('#f-names').value === want, names);

async function addPart(page, text) {
  await page.click('[data-do=add-part]');
  await page.fill('.user-data-part textarea:focus', text);
}

test('a first preset is made of parts, is not the default, and keeps lines added at its end', async (t) => {
  const node = await startNode({ machines: 0 }), page = await visit(t, node, 'presets');
  await page.click('button:text-is("New preset"):enabled');
  await page.fill('#f-name', 'web');
  await page.fill('#f-user_data', site);
  await addPart(page, '#cloud-config\ntimezone: UTC\n');
  await page.getByLabel('Name of part 1').fill('site.yaml');
  await page.click('text=Save preset');
  await page.waitForSelector('#w-user_data:has-text("site.yaml"):has-text("timezone")');
  await shoot(page, 'preset', '#w-user_data');
  await page.fill('#f-user_data-2', role);
  await page.click('text=Save preset');
  await page.click('dialog:has-text("is not the default") footer button');
  await page.waitForSelector('[data-preset=web]:has-text("site.yaml (3 lines), part-2 (2 lines)")');
  assert.ok(!(await node.api('presets/web')).default);

  await page.getByLabel('Edit web').click();
  assert.deepEqual(await shownParts(page), [site, role]);
  await page.fill('#f-user_data-2', `${role}runcmd: [reboot]\n`);
  await page.click('text=Save preset');
  await page.waitForSelector('dialog:has-text("Edit preset")', { state: 'detached' });
  assert.deepEqual(await storedParts(node, await node.api('presets/web')),
    [{ name: 'site.yaml', text: site }, { name: 'part-2', text: `${role}runcmd: [reboot]\n` }]);
});

test('another tool’s message is shown as text, and saved unchanged', async (t) => {
  const message = 'Content-Type: multipart/mixed; boundary=b\nMIME-Version: 1.0\n\n--b\nContent-Type: text/x-shellscript-per-boot\n'
    + `Content-Transfer-Encoding: base64\n\n${btoa(script)}\n--b--\n`;
  const node = await startWithPreset([{ text: message }]), page = await visit(t, node, 'presets');
  await page.getByLabel('Edit web').click();
  assert.deepEqual([await shownParts(page), await page.isEditable('#f-user_data')], [[script], false]);
  await page.fill('#f-names', 'web-{1..9}');
  await page.click('text=Save preset');
  await page.waitForSelector('[data-preset=web]:has-text("web-{1..9}")');
  assert.equal((await node.api('presets/web')).user_data, message);
});

test('a part that is added in a review gives the same user data as --user-data', async (t) => {
  const node = await startWithPreset([{ name: 'site.yaml', text: site }, { name: 'setup.sh', text: script }]);
  const page = await visit(t, node, 'm/m-1');
  await act(page, 'install');
  assert.deepEqual(await shownParts(page), [site, script]);
  await addPart(page, role);
  await page.waitForSelector(reviewed);
  await page.click('#shown summary:has-text("User data")');
  await page.waitForSelector('#shown pre:has-text("Zürich")');
  assert.doesNotMatch(await page.textContent('dialog'), encoded);
  await shoot(page, 'review', '#f-user_data-2');
  await approveReview(page);
  const byAPI = await node.api('tasks', { machine_id: 'm-2', preset: 'web', settings: { user_data: role } });
  assert.equal((await node.taskOf('m-1')).user_data, byAPI.user_data);
});

test('parts that conflict block the review, and survive a change of the preset and Escape', async (t) => {
  const node = await startWithPreset([{ text: site }]), page = await visit(t, node, 'm/m-1');
  await act(page, 'install');
  const conflicting = '#cloud-config\ntimezone: UTC\n';
  await addPart(page, conflicting);
  await page.waitForSelector('#w-user_data:has-text("timezone")');
  assert.ok(await page.isDisabled('dialog [data-confirm]'));
  await node.savePreset({ user_data: site, names: 'web-{1..9}' });
  await showsNames(page, 'web-{1..9}');
  await page.keyboard.press('Escape');
  await page.click('text=Keep editing');
  assert.deepEqual(await shownParts(page), [site, conflicting]);
  await page.getByLabel('Remove part 1').click();
  await approveReview(page);
  assert.equal((await node.taskOf('m-1')).user_data, conflicting);
});

test('parts that are saved to the preset become its own', async (t) => {
  const node = await startWithPreset([{ text: site }]), page = await visit(t, node, 'm/m-1');
  await act(page, 'install');
  await addPart(page, role);
  await page.click('[data-do=save-user-data]');
  await page.waitForSelector('[data-do=save-user-data]', { state: 'hidden' });
  await approveReview(page);
  const preset = await node.api('presets/web');
  assert.deepEqual(await storedParts(node, preset), [{ name: 'part-1', text: site }, { name: 'part-2', text: role }]);
  assert.equal((await node.taskOf('m-1')).user_data, preset.user_data);
});

const colleaguesKey = key.replace(/ \S+$/, ' olga@example.org');
for (const { name, button, theirs, mine, typed } of [
  { name: 'user_data', button: 'Save to preset web', theirs: script, mine: role, typed: role },
  { name: 'ssh_keys', button: 'Save keys to preset web', theirs: [colleaguesKey], mine: [`${key} mine`], typed: `${key} mine` },
]) {
  test(`a review overwrites another user’s ${name} in the preset only when that is chosen`, async (t) => {
    const node = await startWithPreset([{ text: site }]), page = await visit(t, node, 'm/m-1');
    await act(page, 'install');
    await page.fill(`#f-${name}`, typed);
    await page.waitForSelector(reviewed);
    await node.savePreset({ user_data: site, names: 'web-{1..9}', [name]: theirs });
    await showsNames(page, 'web-{1..9}');
    await page.waitForSelector('dialog [data-machine=m-1]:has-text("web-1")');
    await page.click(`text=${button}`);
    await page.check('.conflict [value=mine]');
    assert.deepEqual((await node.api('presets/web'))[name], theirs);
    await page.click('[data-do=merge]');
    await page.waitForSelector(`text=${button}`, { state: 'hidden' });
    const saved = await node.api('presets/web');
    assert.deepEqual([saved[name], saved.names], [mine, 'web-{1..9}']);
  });
}

for (const added of [[], [role]]) {
  test(`a drifted machine is reinstalled with its changed preset, and ${added.length} added parts`, async (t) => {
    const node = await startWithPreset([{ text: site }]), changed = site.replace('CET', 'UTC');
    const task = await node.api('tasks', { machine_id: 'm-1', preset: 'web', settings: { user_data: added[0] } });
    await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
    await node.step('up', ['m-1']);
    await node.savePreset({ user_data: changed });
    const page = await visit(t, node, 'm/m-1');
    await page.waitForSelector('[data-act=use_preset]');
    await shoot(page, 'drift', '[data-act=use_preset]');
    const planned = page.waitForResponse('**/batches/plan');
    await page.click('.note:has-text("differ from preset web") >> text=Reinstall with preset web…');
    assert.deepEqual(await shownParts(page), [changed, ...added]);
    const { settings } = await (await planned).json();
    assert.deepEqual((await storedParts(node, settings[0])).map((part) => part.text), [changed, ...added]);
  });
}

test('a private key never leaves the browser, and the review names fields instead of flags', async (t) => {
  const node = await startWithPreset([{ text: site }]), page = await visit(t, node, 'm/m-1'), sent = [];
  page.on('request', (request) => sent.push(request.postData() ?? ''));
  await act(page, 'install');
  await page.waitForSelector(reviewed);
  await page.fill('#f-ssh_keys', '-----BEGIN OPENSSH PRIVATE KEY-----\nsecret');
  await page.waitForSelector('dialog .note.bad:has-text("private key")');
  await page.waitForSelector(reviewed);
  await shoot(page, 'private-key', '#f-ssh_keys');
  assert.equal(await page.inputValue('#f-ssh_keys'), key);
  assert.doesNotMatch(sent.join(), /secret/);

  const shown = await page.evaluate(`import('./review/notices.js').then(({ Notices }) => {
    const notices = new Notices({}), text = 'add --mirror to keep redundancy';
    notices.paint([{ level: 'warning', title: '', names: ['a'], details: [{ text, names: ['a'] }] }], false, 0);
    return notices.warnings.textContent;
  })`);
  assert.equal(shown, 'Add “Mirror” to keep redundancy');
});

test('New install says that it knows no such name, and an import offers the install', async (t) => {
  const node = await startWithPreset([{ text: site }]), page = await visit(t, node, '');
  await page.keyboard.press('n');
  await page.fill('#f-target_mac', 'lba-1');
  await page.keyboard.press('Enter');
  await page.waitForSelector('dialog .note.bad:has-text("No machine has the name or serial number “lba-1”")');
  await shoot(page, 'new-install', 'dialog');
  await discardDialog(page);

  const list = 'name,mac\nnew-1,52:54:00:aa:00:01\nnew-2,52:54:00:aa:00:02\nnew-3,wrong\n';
  await page.setInputFiles('#file', { name: 'hosts.csv', mimeType: 'text/csv', buffer: Buffer.from(list) });
  await page.click('[data-confirm=import]:enabled');
  await page.waitForSelector('dialog:has-text("Import complete")');
  await shoot(page, 'import', 'dialog');
  await page.click('text=Install 2 machines…');
  await page.waitForSelector('dialog.review:has-text("new-1"):has-text("new-2")');
});

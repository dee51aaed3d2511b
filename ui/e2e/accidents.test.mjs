// Nothing is overridden, discarded or misstated by accident. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { act, approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { key, startMixedRack } from './mixed_rack.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';
import { shoot } from './shoot.mjs';

const browser = await launch();
after(() => browser.close());

const reviewed = 'dialog .review-rows[aria-busy=false]', approve = 'dialog.review [data-confirm]';
const sees = (page, where, hasText) => page.locator(where, { hasText }).first().waitFor();

async function visit(t, node, place) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } }), errors = [];
  page.setDefaultTimeout(15_000);
  page.on('pageerror', (e) => errors.push(e.stack));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${node.url}#/${place}`);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}

/** m-2 has one blank disk. */
async function startRack() {
  const node = await startNode({ machines: 0 });
  await node.run('cloud-image');
  await node.run('with-disks', { machine: 2, disks: [{ name: 'sda', serial: 'DISK-2', wwn: 'naa.5002538e00002000', size_bytes: 480e9, logical_sector: 512, transport: 'sata', contents: {} }] });
  return node;
}

async function startInstaller() {
  const node = await startRack();
  await node.api('profiles', { name: 'pve', kind: 'script', script: '#!ipxe\nchain {{answers}}ks\n', answers: [{ name: 'ks', text: 'echo {{disk}} {{name}} {{keys}} {{up}}' }] });
  const task = await node.api('tasks', { machine_id: 'm-2', settings: { profile: 'pve', ssh_keys: [key] } });
  await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
  await node.step('installer-starts', ['m-2']);
  return node;
}

test('a lock-out needs a choice of its own, and then no SSH command is offered', async (t) => {
  const node = await startRack(), page = await visit(t, node, 'm/m-2');
  await act(page, 'install');
  await page.selectOption('#f-image', 'cloud');
  await sees(page, 'dialog footer', 'Correct the problem above');
  await page.check('dialog [data-machine=m-2] input');
  await sees(page, 'dialog label:has(#allow-lockout)', 'Install anyway, although nobody will be able to log in');
  assert.ok(await page.isDisabled(approve));
  assert.doesNotMatch(await page.innerText('dialog'), /--[a-z]/);
  await shoot(page, 'lockout', '#allow-lockout');
  await page.check('#allow-lockout');
  await approveReview(page);
  await node.step('up', ['m-2']);
  await sees(page, '[data-fact="Log in"]', 'nobody can log in');
  assert.doesNotMatch(await page.innerText('.strip'), /ssh /);
});

test('a reinstall after an installer cannot be approved until the node would accept it', async (t) => {
  const node = await startInstaller();
  await node.step('installer-reports', ['m-2']);
  const page = await visit(t, node, 'm/m-2');
  await act(page, 'install');
  await sees(page, 'dialog footer', 'whatever they now hold');
  assert.ok(await page.isDisabled(approve));
  await page.check('#any-contents');
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).status, 'approved');
});

test('a waiting reinstall after an installer has the option that its approval needs', async (t) => {
  const node = await startInstaller();
  await node.step('installer-reports', ['m-2']);
  await node.api('batches', { own_settings: true, restart: true, plans: [{ machine_id: 'm-2', power: 'none' }], confirm: 0 });
  const page = await visit(t, node, 'm/m-2');
  await act(page, 'approve');
  await page.check('#any-contents');
  await approveReview(page);
  assert.equal((await node.taskOf('m-2')).status, 'approved');
});

test('user data that varies by machine can be cleared on all of them', async (t) => {
  const node = await startMixedRack(), page = await visit(t, node, '');
  for (const id of ['m-2', 'm-3']) await page.check(`tr[data-key="m/${id}"] input`);
  await actOnSelection(page, 'install');
  await shoot(page, 'clear', '[data-clear=user_data]');
  await page.click('[data-clear=user_data]');
  await page.selectOption('#f-image', 'debian-12');
  await approveReview(page);
  for (const id of ['m-2', 'm-3']) {
    const task = await node.taskOf(id);
    assert.deepEqual([task.status, task.user_data], ['approved', undefined]);
  }
});

test('an edit of saved user data does not replace the newer text of its preset unasked', async (t) => {
  const node = await startRack(), textOf = (version) => `#cloud-config\npackages: [${version}]\n`;
  const savePreset = (version) => node.api('presets/web', { image: 'cloud', ssh_keys: [key], user_data: textOf(version) }, 'PUT');
  await savePreset('first');
  const task = await node.api('tasks', { machine_id: 'm-2', preset: 'web' });
  await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
  await node.step('up', ['m-2']);
  await savePreset('theirs');
  const page = await visit(t, node, 'm/m-2');
  await act(page, 'install');
  await page.fill('#f-user_data', textOf('mine'));
  await page.click('[data-do=save-user-data]');
  await sees(page, '.conflict', 'theirs]');
  assert.equal((await node.api('presets/web')).user_data, textOf('theirs'));
});

test('an installer that left a boot loop can be cancelled and installed again', async (t) => {
  const node = await startInstaller();
  await node.run('disk-loop', { machine: 2 });
  const page = await visit(t, node, 'm/m-2');
  await sees(page, '.notes', 'the installer left no OS that boots');
  assert.doesNotMatch(await page.innerText('.notes'), /boot order/);
  await page.click('.notes [data-act=cancel]');
  await page.click('dialog [data-confirm]');
  await act(page, 'install');
  await sees(page, 'dialog h2', 'nstall');
});

test('an image that is imported while the review is open is offered, but not chosen', async (t) => {
  const node = await startRack();
  for (const name of ['debian-12', 'tiny']) await node.api(`images/${name}`, undefined, 'DELETE');
  const page = await visit(t, node, 'm/m-2');
  await act(page, 'install');
  await page.fill('#f-ssh_keys', key);
  await node.run('wait', { seconds: 1 }); // the newest image is listed first
  await node.run('file-servers', { machine: 1 });
  await page.waitForSelector('#f-image [value=debian-13]', { state: 'attached' });
  assert.deepEqual([await page.inputValue('#f-image'), await page.inputValue('#f-ssh_keys')], ['cloud', key]);
});

for (const { name, place, open, field } of [
  { name: 'a new preset', place: 'presets', open: (page) => page.click('button:text-is("New preset"):enabled'), field: '#f-name' },
  { name: 'a machine’s record', place: 'm/m-2', open: (page) => act(page, 'edit'), field: '#f-note' },
  { name: 'a new pool', place: 'pools', open: (page) => page.getByRole('button', { name: /Add a pool/ }).first().click(), field: '#f-name' },
]) {
  test(`Escape asks before it discards ${name}`, async (t) => {
    const page = await visit(t, await startRack(), place);
    await open(page);
    await page.fill(field, 'typed');
    await page.keyboard.press('Escape');
    await page.click('text=Keep editing');
    assert.equal(await page.inputValue(field), 'typed');
    await page.click('dialog footer button:text-is("Cancel")');
    await page.click('[data-do=discard]');
    await page.waitForSelector('dialog', { state: 'detached' });
  });
}

test('leaving the policy asks before it discards an edit', async (t) => {
  const page = await visit(t, await startRack(), 'settings/policy');
  const cap = page.locator('.settings-tab input:is([type=number], [type=text])').first();
  await cap.fill('7');
  await page.click('nav a[href="#/images"]');
  await shoot(page, 'discard', '[data-do=discard]');
  await page.click('text=Keep editing');
  assert.deepEqual([await cap.inputValue(), new URL(page.url()).hash], ['7', '#/settings/policy']);
  await page.click('nav a[href="#/images"]');
  await page.click('[data-do=discard]');
  await sees(page, '#page h1', 'Images');
});

for (const [from, action, other] of [['m-2', 'replace', 'm-4'], ['m-4', 'use_as_spare', 'web-1']]) {
  test(`a spare takes over from a dead server, by ${action}`, async (t) => {
    const node = await startMixedRack();
    await node.api('machines/m-2', { name: 'web-1' }, 'PUT');
    const page = await visit(t, node, `m/${from}`);
    await act(page, action);
    await page.fill('#f-machine', other);
    await page.dblclick('dialog [data-confirm]');
    await sees(page, 'dialog', 'is deleted');
    assert.equal((await node.api('machines/web-1')).id, 'm-2');
    await shoot(page, 'replace', 'dialog [data-confirm]');
    await page.click('dialog [data-confirm]');
    await sees(page, '#sources', 'From the replaced server');
    await page.waitForSelector(reviewed);
    await shoot(page, 'spare', '#sources');
    await approveReview(page);
    const task = await node.taskOf('web-1');
    assert.deepEqual([task.machine_id, task.user_data], ['m-4', '#cloud-config\npackages: [role-2]\n']);
  });
}

test('an edited part is offered to the presets that share it, and keeps its name when it is alone', async (t) => {
  const node = await startRack(), site = '#cloud-config\ntimezone: CET\n', edited = site.replace('CET', 'UTC');
  const partsOf = async (name) => (await node.api('user-data/split', { user_data: (await node.api(`presets/${name}`)).user_data })).parts;
  for (const [name, text] of [['web', site], ['db', site], ['other', `${site}locale: C\n`]]) {
    const parts = [{ name: 'site.yaml', text }, { name: 'role.sh', text: `#!/bin/sh\necho ${name}\n` }];
    await node.api(`presets/${name}`, { ssh_keys: [key], ...await node.api('user-data/combine', { parts }) }, 'PUT');
  }
  const page = await visit(t, node, 'presets');
  await page.getByLabel('Edit web').click();
  await page.fill('#f-user_data', edited);
  await page.getByLabel('Remove part 2').click();
  await page.click('text=Save preset');
  await sees(page, 'dialog', 'db: site.yaml');
  assert.doesNotMatch(await page.innerText('dialog:has([data-confirm=shared-parts])'), /other: /);
  await shoot(page, 'shared-parts', '[data-confirm=shared-parts]');
  await page.click('[data-confirm=shared-parts]');
  await page.waitForSelector('[data-confirm=shared-parts]', { state: 'detached' });
  assert.deepEqual(await partsOf('web'), [{ name: 'site.yaml', text: edited }]);
  assert.deepEqual((await partsOf('db')).map((part) => part.text), [edited, '#!/bin/sh\necho db\n']);
  assert.match((await partsOf('other'))[0].text, /CET/);
});

test('a profile that never gets its answer file, and a preset without its profile, say so', async (t) => {
  const node = await startRack();
  const answers = [{ name: 'ks', text: 'echo {{disk}} {{name}} {{keys}} {{up}}' }];
  await node.api('profiles', { name: 'pve', kind: 'script', script: '#!ipxe\nchain {{answers}}ks\n', answers });
  await node.api('presets/web', { profile: 'pve', ssh_keys: [key] }, 'PUT');
  const page = await visit(t, node, 'settings/profiles');
  await page.getByLabel('More actions for pve').click();
  await page.click('.menu >> text=Edit…');
  await page.fill('#f-script', '#!ipxe\nchain http://192.0.2.1/installer\n');
  await page.click('text=Save boot profile');
  await sees(page, 'dialog', 'answer file ks has no effect');
  await page.click('dialog footer button');
  await page.evaluate(() => { location.hash = '#/presets'; });
  await page.waitForSelector('[data-preset=web]');
  await node.api('profiles/pve', undefined, 'DELETE');
  await sees(page, '[data-preset=web] .note.bad', 'profile pve not found');
  await shoot(page, 'preset-problem', '[data-preset=web]');
});

test('a link by name never says that its machine was removed', async (t) => {
  const node = await startRack(), page = await visit(t, node, 'images'), asked = Promise.withResolvers();
  await node.api('machines/m-2', { name: 'web-1', address: '192.0.2.7/24' }, 'PUT');
  await page.route('**/api/v1/machines/web-1', (route) => asked.resolve(route));
  await page.evaluate(() => { location.hash = '#/m/web-1'; });
  const route = await asked.promise;
  await sees(page, '#page h1', 'Machine');
  assert.doesNotMatch(await page.innerText('#page'), /removed/);
  await route.continue();
  await sees(page, '[data-fact=Address]', '192.0.2.7');
});

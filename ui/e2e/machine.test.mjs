// The pages and dialogs about one machine, and the audit, access and network pages.
// The tests share one node and one tab, each with machines of its own. LPMOS_SHOTS=DIR saves screenshots.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, afterEach, before, test } from 'node:test';
import { act as actOn, approveReview, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGb5uOq3o1m0bV6kqk0m1r8Yw3P2m5Xo7n9cQe4sT1uV team';
const errors = [];
let browser, node, page;

before(async () => {
  [browser, node] = await Promise.all([launch(), startNode({ machines: 12, phase: 'discovered' })]);
  page = await browser.newPage({ viewport: { width: 1280, height: 800 }, timezoneId: 'Europe/Berlin' });
  page.on('pageerror', (e) => errors.push(String(e)));
  await page.goto(node.url);
  await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
});
afterEach(async () => {
  await page.evaluate(() => document.querySelector('dialog')?.close());
  await page.unrouteAll({ behavior: 'wait' }); // otherwise a handler in progress fails to answer its request
  assert.deepEqual(errors.splice(0), []);
});
after(() => browser.close());

const go = (hash) => page.evaluate((h) => { location.hash = h; }, hash);
const sees = (where, hasText) => page.locator(where, { hasText }).first().waitFor();
const fill = (name, value) => page.fill(`[id="f-${name}"]`, value);
const act = (action) => actOn(page, action);
const actOnBMC = (action) => page.click(`.power [data-act=${action}]`);
const tab = (name) => openTab(page, name);
const more = 'dialog summary:has-text("More settings")';
const closed = () => page.waitForSelector('dialog', { state: 'detached' });
const erase = 'dialog [data-confirm=erase]';

async function openMachine(n, phase) {
  if (phase) await node.run('add', { machine: n, phase });
  await go(`#/m/m-${n}/disks`);
  await sees('.machine .drive', `LAB-${n}-D1`);
}

/** Changes the node's answers on their way to the page. */
const alter = (path, change) => page.route(`**/api/v1/${path}`, async (route) => {
  const json = await node.api(path, route.request().postDataJSON() ?? undefined, route.request().method());
  change(json);
  await route.fulfill({ json });
});

/** Checks the dialog, or else the page, for overflow, and with axe on a dark phone and a light desktop. */
async function looksRight(name) {
  for (const [width, colorScheme] of [[320], [360, 'dark'], [721], [1920], [1280, 'light']]) {
    await page.setViewportSize({ width, height: 800 });
    if (colorScheme) await page.emulateMedia({ colorScheme });
    if (colorScheme && process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/${name}-${width}.png`, fullPage: !await page.$('dialog') });
    const found = await page.evaluate(async (withAxe) => {
      const root = document.querySelector('dialog') ?? document.querySelector('#page');
      const wide = [root, ...root.querySelectorAll('.card, .wide, .inside, button')].filter((el) => el.scrollWidth > el.clientWidth + 1);
      const { violations = [] } = withAxe ? await window.axe.run(root, { resultTypes: ['violations'] }) : {};
      return [...wide.map((el) => `too wide: ${el.outerHTML.slice(0, 120)}`), ...violations.map((v) => `${v.id}: ${v.nodes[0].html}`)];
    }, Boolean(colorScheme));
    assert.deepEqual(found, [], `${name} at ${width} px`);
  }
}

test('an installed machine is described by its image and by the browser’s clock', async () => {
  await alter('machines/m-20', (m) => Object.assign(m.inventory.disks[0], { transport: 'virtio', rotational: true }));
  await openMachine(20, 'installed');
  const disk = await page.textContent('.drive');
  assert.match(disk, /debian-12, installed by LPMOS/);
  assert.doesNotMatch(disk, /empty|HDD/);
  assert.deepEqual((await page.innerText('.machine > header')).match(/booted.*?\d\d:/gi), ['Booted from the local disk at 13:']);
  await page.getByRole('button', { name: 'More actions' }).click();
  assert.deepEqual(await page.locator('.menu .risky > span').allTextContents(), ['Delete task…', 'Erase disks…', 'Forget machine…']);
  await page.keyboard.press('Escape');
});

test('controllers without a driver are named', async () => {
  const pci = [['010000'], ['020000'], ['010601', 'ahci'], ['030000']].map(([kind, driver], i) => ({ address: `0000:00:0${i}.0`, vendor: '1000', device: '0012', class: kind, driver }));
  await alter('machines/m-77', (m) => Object.assign(m.inventory, { pci }));
  await openMachine(77, 'discovered');
  await tab('hardware');
  await sees('.note', 'has no driver');
  assert.deepEqual(await page.locator('.note p', { hasText: 'has no driver' }).allTextContents(), [
    'The agent has no driver for storage controller 1000:0012 at 0000:00:00.0, so its disks are not listed.',
    'The agent has no driver for network controller 1000:0012 at 0000:00:01.0, so its ports are not listed.']);
  await looksRight('no-driver');
});

test('a one-time boot marks no disk for erasing and suggests no install', async () => {
  await openMachine(21, 'installed');
  await node.api('machines/m-21/boot', { profile: 'rescue' });
  await sees('.note', 'Boots rescue once');
  assert.equal(await page.$('.drive.to-erase, #page .primary'), null);
  assert.doesNotMatch(await page.textContent('#page'), /UTC/);
  await go('#/?q=web-21');
  await sees('tr[data-key="m/m-21"]', 'rescue');
  assert.doesNotMatch(await page.innerText('tr[data-key="m/m-21"]'), /Install…|UTC/);
});

test('the way back keeps the list’s filter', async () => {
  await go('#/?q=lab-11');
  await page.click('tr[data-key="m/m-11"] .c-name a');
  assert.equal(await page.getAttribute('.crumb', 'href'), '#/?q=lab-11');
});

test('a system that stops answering says for how long', async () => {
  await openMachine(22, 'installed');
  await node.step('unseen', ['m-22']);
  await sees('.headline', /not seen for \d+ /);
  await sees('.note.bad', 'last responded');
  assert.equal(await page.$('.note.good'), null);
});

test('a machine whose partitions are not on record has to netboot before any serial is asked for', async () => {
  await openMachine(23, 'installed');
  await act('install');
  await sees('dialog #warnings', /powered on manually.*Approve the plan after the machine boots/);
  assert.ok(await page.isHidden('.review-count input'));
  await page.click('dialog .primary');
  await closed();
  assert.equal((await node.taskOf('m-23')).status, 'ready');
});

test('a running machine is announced, approved and restarted with one click', async () => {
  await openMachine(33, 'installed');
  await node.step('report', ['m-33'], { contents: { table: 'gpt', os: 'Ubuntu 24.04' } });
  const start = { how: 'restart', text: 'is running and will be rebooted', in_advance: true, reported_at: '2020-01-01T00:00:00Z' };
  await page.route(/\/boot\?/, async (route) => route.fulfill({ json: { ...await (await route.fetch()).json(), start } }));
  await alter('batches/plan', ({ machines }) => { machines[0].start = start; });
  await act('boot');
  await sees('dialog [data-confirm=boot]', 'Reboot, boot once');
  await page.getByLabel('Reboot now').uncheck();
  await page.click('dialog [data-confirm=boot]');
  await closed();
  assert.equal((await node.api('machines/m-33')).next_boot.restart, undefined);
  await node.api('machines/m-33/boot', undefined, 'DELETE');

  await act('install');
  await sees('dialog .review-age', /last reported, up to \d+ d ago/);
  await sees(`${erase}:disabled`, 'reboots 1 machine');
  await looksRight('restart');
  await page.fill('#proof', '3-D1');
  await page.click(erase);
  await closed();
  const { status, restart } = await node.taskOf('m-33');
  assert.deepEqual([status, restart], ['approved', true]);
});

test('approving disks with any contents is a choice that must be confirmed again', async () => {
  await openMachine(83, 'installed');
  await node.step('report', ['m-83'], { contents: { table: 'gpt', os: 'Ubuntu 24.04' } });
  const start = { how: 'restart', text: 'is running and will be rebooted', in_advance: true, reported_at: '2020-01-01T00:00:00Z' };
  await alter('batches/plan', ({ machines: [row] }) => { Object.assign(row, { start, any_contents: { disks: [row.erase] } }); });
  await act('install');
  await sees('dialog .review-age', 'may have to approve again');
  await page.fill('#proof', '3-D1');
  await page.getByLabel('whatever they now hold').check();
  await sees('dialog .review-count', 'with any contents');
  assert.ok(await page.isDisabled(erase));
  await looksRight('any-contents');
  await page.fill('#proof', '3-D1');
  const [request] = await Promise.all([page.waitForRequest(/\/batches$/), page.click(erase)]);
  await closed();
  assert.equal(request.postDataJSON().any_contents, true);
});

test('an install warns that nobody could log in, and refuses broken settings at their fields', async () => {
  await openMachine(1);
  await act('install');
  await sees('dialog .notice', 'log in');
  await page.click(more);
  await page.click('summary:text-is("Network YAML")');
  for (const [name, value] of [['network_config', 'ethernets: [oops'], ['ssh_keys', 'ssh-rsa oops']]) {
    await fill(name, value);
    await sees(`[id="w-${name}"]`, /./);
    await page.fill('#count', '1');
    assert.ok(await page.isDisabled(erase), name);
    await fill(name, '');
  }
});

test('one machine is installed with the network form', async () => {
  await openMachine(34, 'discovered');
  await act('install');
  await page.click(more);
  await fill('network.vlan', '20');
  await sees('dialog [data-settings]', 'VLAN 20');
  await looksRight('install-network');
  await approveReview(page);
  assert.match((await node.taskOf('m-34')).settings.network_text, /VLAN 20/);
});

test('a profile that takes two disks shows both as erased, and asks for both serials', async () => {
  await node.api('profiles', { name: 'mirror', kind: 'script', script: '#!ipxe\necho {{disk}} {{disk2}}\n' });
  await openMachine(35, 'discovered');
  await node.run('report', { machine: 35, contents: { signatures: ['ext4'], os: 'Debian 11' } });
  await act('install');
  await page.selectOption('#f-image', 'profile mirror');
  await sees(erase, 'profile mirror');
  assert.equal(await page.locator('dialog .plan-disk.dies').count(), 2);
  await page.fill('#proof', '5-D1');
  assert.ok(await page.isDisabled(erase));
  await page.fill('#proof', '5-D1, 5-D2');
  await page.click(erase);
  await sees('#page .note', 'will erase LAB-35-D1, LAB-35-D2');
});

test('an open install dialog notices a colleague’s install', async () => {
  await openMachine(2);
  await act('install');
  await page.fill('#count', '1');
  const wish = { machine_id: 'm-2', os_type: 'tiny' };
  const task = await node.api('tasks', { ...wish, approve: { plan_hash: (await node.api('plan', wish)).plan_hash } });
  await sees('dialog #problems', 'already installing');
  assert.deepEqual(await page.locator('dialog footer button:enabled:visible').allTextContents(), ['Close']);
  await node.api(`tasks/${task.id}/cancel`, {});
  await page.check('[data-machine=m-2] input');
  await page.fill('#count', '1');
  await page.waitForSelector(`${erase}:enabled`);
});

test('a disk whose old first-boot data is relabelled is not shown as untouched', async () => {
  await alter('batches/plan', ({ machines: [row] }) => { row.relabel = [row.untouched.pop()]; });
  await openMachine(3);
  await act('install');
  await sees('dialog .relabelled', '(cidata) will be relabeled');
  assert.equal(await page.$('dialog .stays'), null);
  await looksRight('relabel');
});

test('with 30 disks the serial field is in view, and the default preset gives image and keys', async () => {
  await node.api('presets/web', { name: 'web', image: 'tiny', ssh_keys: [key] }, 'PUT');
  await node.run('report', { machine: 3, contents: { signatures: ['ext4'], os: 'Debian 11' } });
  await alter('batches/plan', ({ machines: [row] }) => { row.untouched &&= Array(29).fill(row.untouched[0]); });
  await openMachine(3);
  await act('install');
  await sees('dialog summary', '29 other disks are unchanged');
  assert.ok(await page.$eval('.inside', (el) => el.scrollHeight <= el.clientHeight), 'nothing to scroll');
  assert.doesNotMatch(await page.textContent('dialog'), /log in/);
  await looksRight('install');
  await page.fill('#proof', '3-D1');
  await page.keyboard.press('Enter');
  await closed();
  const task = await node.taskOf('m-3');
  assert.deepEqual([task.status, task.image, task.network_config.ssh_keys], ['approved', 'tiny', [key]]);
});

test('a second approver is announced, and the review is offered only to those who may give it', async (t) => {
  const policy = (second_approver) => node.api('policy', { approval_cap: 1000, approval_window_minutes: 1, second_approver }, 'PUT');
  await policy('always');
  t.after(() => policy('cap'));
  await openMachine(4);
  await act('install'); // without an account, as after a login link
  await sees('dialog .second', /You cannot approve this.*sign in with your own account/);
  assert.ok(await page.isDisabled(erase));
  assert.ok(await page.isEnabled('dialog [data-do=later]'));
  await looksRight('local-approver');
  await page.keyboard.press('Escape');
  await closed();

  await page.setExtraHTTPHeaders({ 'X-Test-User': 'anna' });
  t.after(() => page.setExtraHTTPHeaders({}));
  await act('install');
  await sees('dialog .second', /Two approvals are required.*change the policy/);
  await sees(erase, 'first approval');
  await approveReview(page);
  await sees('#page .note', /cannot give the second approval: anna already approved/);
  assert.ok(await page.isDisabled('#page [data-act=approve]'));
});

test('a record is edited without undoing a colleague’s change, and shows both addresses', async () => {
  // This node serves no DHCP, so it only records the address.
  await alter('machines/m-24', (m) => { m.assigned = { [m.ids.macs[0]]: m.address }; });
  await openMachine(24, 'installed');
  await node.api('machines/m-24', { labels: { rack: 'r1', spare: 'yes' } }, 'PUT');
  await act('edit');
  await fill('labels', 'rack r7');
  await page.click('[data-confirm=record]');
  await sees('#w-labels', 'key=value');
  await node.api('machines/m-24', { labels: { unit: '12' }, note: 'On loan <b>until</b> May' }, 'PUT');
  for (const pair of Object.entries({ name: 'db-1', labels: 'rack=r7\nteam=big data', address: '10.77.0.60', out_of_service: 'fan 3 is broken' })) await fill(...pair);
  await looksRight('record');
  await page.click('[data-confirm=record]');
  await sees('.note', 'Out of service: fan 3 is broken');
  await sees('h1', 'db-1');
  await tab('network');
  await sees('td', '10.77.0.124 (10.77.0.60 after the next boot)');
  await tab('history');
  await sees('[data-panel=history] .audit-list', 'db-1');
  await tab('summary');
  await sees('dd', 'On loan <b>until</b> May');
  assert.deepEqual(await page.locator('.label-links a').allTextContents(), ['rack=r7', 'team=big data', 'unit=12']);
  await looksRight('machine');
  await page.click('text=team=big data');
  await sees('tr[data-key]', 'db-1');
});

test('a record takes a bond and the address of a further NIC', async () => {
  const macs = [1, 2, 3].map((n) => `52:54:00:0b:00:0${n}`);
  const { id } = await node.api('machines/kvm-1', { macs }, 'PUT');
  await go(`#/m/${id}`);
  await sees('h1', 'kvm-1');
  await act('edit');
  await page.click('dialog summary');
  await fill('bond_macs', macs[0]);
  await fill('other_addresses', `${macs[2]}=10.1.0.61`);
  await page.click('[data-confirm=record]');
  await sees('#w-bond_macs', 'needs a second MAC');
  await fill('bond_macs', `${macs[0]}, ${macs[1]}`);
  await page.click('[data-confirm=record]');
  await sees('dd', `${macs[0]} ${macs[1]}`);
  await tab('network');
  await sees('dd', `10.1.0.61 (${macs[2]}), not served by DHCP yet`);
});

test('a machine is added before it arrives, but not twice', async () => {
  await go('#/');
  await page.click('#more');
  await page.click('.menu [data-act=add]');
  await fill('name', 'new-1');
  await fill('macs', '52-54-00-00-00-05');
  await page.keyboard.press('Enter');
  await sees('#w-macs', 'already belongs to machine lab-5');
  await fill('macs', '52-54-00-AA-00-01');
  await page.keyboard.press('Enter');
  await sees('.headline', 'new-1declared');
  await sees('dd', '52:54:00:aa:00:01');
  await node.step('report', ['new-1']);
  await tab('disks');
  await page.waitForSelector('.machine .drive');
});

test('the identity question has two answers', async () => {
  for (const [machine, answer, serial] of [[6, 'two', 'LAB-6'], [7, 'same', 'TWIN']]) {
    await node.run('twin', { machine });
    await openMachine(machine);
    await act('resolve');
    await sees('dialog tr', `SerialLAB-${machine}TWIN`);
    if (answer === 'two') await looksRight('identity');
    await page.click(`[data-confirm=${answer}]`);
    await closed();
    const m = await node.api(`machines/m-${machine}`);
    assert.deepEqual([m.question, m.ids.serial], ['', serial]);
  }
});

test('the audit folds a batch, filters, and goes back in time', async () => {
  const review = await node.api('batches/plan', { machines: ['m-8', 'm-9'], settings: { image: 'tiny' } });
  const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  const batch = await node.api('batches', { settings: { image: 'tiny' }, plans, confirm: 2 });
  for (let i = 0; i < 12; i++) await node.api('machines/m-8', { labels: { round: `r${i}` } }, 'PUT');
  await openMachine(8);
  await tab('summary');
  await page.waitForSelector(`dd a[href="#/b/${batch.id}"]`);
  await tab('history');
  await page.click('text=Show older entries');
  await sees('.deeds tbody tr', 'tiny');
  assert.equal(await page.locator('.deeds tbody tr').count(), (await node.api('audit?machine=m-8')).audit.length);

  await go('#/a?by=anna');
  // Earlier tests have made batches too. A row's title is its entry's full sentence, which names the batch or the task.
  const fold = page.locator(`.deeds td.what[title$="(batch ${batch.id})"] .unfold`), nine = '.deeds a[href="#/m/m-9"]';
  await fold.waitFor(); // fails if there are several
  const ofBatch = (await node.api(`audit?batch=${batch.id}`)).audit.map((entry) => entry.what);
  assert.ok(ofBatch.length > 1, 'the batch has several entries to fold');
  const shown = await page.locator('.deeds td.what').evaluateAll((cells) => cells.map((cell) => cell.title));
  assert.equal(shown.filter((what) => ofBatch.includes(what)).length, 1, 'the fold is the only row of the batch');
  assert.equal(await page.$(nine), null);
  await fold.click();
  await page.waitForSelector(nine);
  await node.api('machines/m-10/protect', {});
  await sees('.deeds tbody tr', 'lab-10');
  assert.ok(await page.isVisible(nine), 'a new entry leaves the batch open');
  await looksRight('audit');
  await fill('machine', 'lab-8');
  await fill('q', 'r11');
  await page.waitForFunction(() => location.hash === '#/a?by=anna&machine=lab-8&q=r11' && document.querySelectorAll('.deeds tbody tr').length === 1);
  await go('#/a');
  await page.selectOption('#f-kind', 'protection');
  await page.waitForFunction(() => location.hash === '#/a?kind=protection' && !document.querySelector('.deeds .unfold'));
  await sees('.deeds tbody tr', 'protected machine lab-10');
  await fill('until', '2001-01-01');
  await sees('.audit-list', 'No matching entries.');
  await page.waitForFunction(() => !document.querySelector('.deeds tbody tr'));
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('text=Export all')]);
  assert.match(download.suggestedFilename(), /audit\.ndjson$/);
});

test('the network fits a phone', async () => {
  await node.stallTwo();
  await go('#/network');
  await sees('td', 'stalled');
  await looksRight('activity');
  await go('#/network/addresses');
  await sees('td', '10.77.0.50');
  await looksRight('network');
});

test('an account on a BMC is approved for a selection or on its page, which says what came of it', async () => {
  const confirm = async () => {
    const [response] = await Promise.all([page.waitForResponse((r) => r.request().method() === 'POST'), page.click('dialog [data-confirm]')]);
    return response.request().postDataJSON();
  };
  await openMachine(57, 'discovered');
  await tab('power');
  await actOnBMC('create_bmc_account');
  await sees('dialog dd', '10.77.1.21');
  await confirm();
  await sees('dialog .note.bad', 'not in any BMC network');
  await looksRight('bmc-account');
  await page.keyboard.press('Escape');
  await node.api('bmc-networks', { network: '10.77.1.0/24' }, 'PUT');
  await go('#/?q=name%3Dlab-57');
  await page.click('tr[data-key="m/m-57"] input');
  await actOnSelection(page, 'create_bmc_account');
  await page.check('dialog [name=enable_ipmi]');
  assert.deepEqual(await confirm(), { action: 'create_bmc_account', machines: ['m-57'], bmcs: { 'm-57': '10.77.1.21' }, enable_ipmi: true });
  await closed();
  await page.click('tr[data-key="m/m-57"] input');
  await openMachine(57);
  await tab('power');
  await sees('.power', 'creating a BMC account');
  await node.api('machines/m-57/bmc', { address: '' }, 'PUT');
  await sees('.power .account', 'Failed to create a BMC account: an admin changed');
  await looksRight('bmc-account-failed');
  await node.api('machines/m-57/bmc', { address: '' }, 'PUT');
});

test('a reported BMC is confirmed on its page or for a selection, and a stall leads to the console', async () => {
  const confirm = async () => {
    const [response] = await Promise.all([page.waitForResponse((r) => r.request().method() !== 'GET'), page.click('dialog [data-confirm]')]);
    await closed();
    return response;
  };
  await node.api('bmc-networks', { network: '10.77.1.0/24' }, 'PUT');
  await openMachine(51, 'failed');
  await tab('power');
  await actOnBMC('confirm_bmc');
  await sees('dialog', '10.77.1.21');
  await confirm();
  await actOnBMC('remove_bmc');
  await confirm();
  await go('#/?q=name%3Dlab-51');
  await page.click('tr[data-key="m/m-51"] input');
  await actOnSelection(page, 'confirm_bmc');
  await sees('dialog dd', '10.77.1.21');
  await confirm();
  await node.run('stall', { machine: 51 });
  await openMachine(51);
  await tab('power');
  await sees('.power dd', '10.77.1.21');
  await sees('.stall a[href="#/m/m-51/console"]', 'Console');
  await act('retry');
  await sees('dialog.review', 'Approve the install of');
  assert.equal((await node.taskOf('m-51')).restart, true);
});

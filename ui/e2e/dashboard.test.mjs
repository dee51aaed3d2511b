// The dashboard in a real Chromium, against nodes in memory (../browser_test.go runs this file).
// Tests wait for conditions, not for the clock. Figures that depend on the host's load are only printed.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { act, approveReview, discardDialog, openTab } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode, unknown } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
let browser;
before(async () => { browser = await launch(); });
after(async () => { await browser.close(); });

/** Opens the dashboard of a node of its own. */
async function visit(t, { machines = 24, phase, hash = '', scheme = 'light', width = 1280, height = 800, setup = () => {} } = {}) {
  const node = await startNode({ machines, phase });
  const { url } = node;
  const context = await browser.newContext({ viewport: { width, height }, colorScheme: scheme, bypassCSP: false });
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  page.on('console', (m) => { if (m.type() === 'error' && !m.text().includes('WebSocket') && !m.text().includes('status of 4')) errors.push(m.text()); });
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, [], 'the console stays clean');
  });
  const sockets = [];
  page.on('websocket', (ws) => sockets.push(ws));
  await setup(node, page);
  await page.goto(url + hash);
  await live(page);
  return { node, page, url, sockets };
}
const live = (page) => page.waitForSelector('body[data-link=live]', { state: 'attached' });
const row = (id) => `tr[data-key="m/${id}"]`;
const machineIn = { installed: 'm-1', installing: 'm-3', waiting: 'm-4', discovered: 'm-7', failed: 'm-9' };
const disk = (os, filesystem, fs_label) => ({ table: 'gpt', os, partitions: [{ number: 1, start_bytes: 1048576, size_bytes: 8e9, filesystem, fs_label }] });

/** Passes each frame from the node through a function, which may change or delay it. */
const intercept = (page, pass) => page.routeWebSocket(/\/ws/, (ws) => {
  ws.connectToServer().onMessage(async (frame) => ws.send(await pass(frame)));
});

/** Clicks, and returns the node's refusal. */
async function refusal(page, selector, status) {
  const [res] = await Promise.all([page.waitForResponse((r) => r.status() === status), page.click(selector)]);
  return res.json();
}

test('the first load is small and asks no other host, and the next pages load when idle', async (t) => {
  const node = await startNode({ machines: 0 });
  const { url } = node;
  const page = await browser.newPage();
  t.after(async () => { await page.close(); });
  const cdp = await page.context().newCDPSession(page);
  let bytes = 0;
  const urls = [];
  await cdp.send('Network.enable');
  cdp.on('Network.loadingFinished', (e) => { bytes += e.encodedDataLength; });
  page.on('request', (q) => urls.push(q.url()));
  await page.addInitScript(() => { window.requestIdleCallback = (run) => { window.becomeIdle = run; }; });
  await page.goto(`${url}#/`, { waitUntil: 'networkidle' });
  await live(page);
  t.diagnostic(`${urls.length} requests, ${bytes} bytes with headers`);
  assert.deepEqual((await node.run('requests')).filter((q) => q.includes('ico')), [], 'the picture of the tab comes later');
  assert.ok(bytes <= 115_000, `${bytes} bytes`); // 100 kB of bodies, and the headers
  const loaded = ['machine/machine.js', 'batch/review.js'].map((name) => page.waitForResponse(url + name));
  await page.evaluate(() => window.becomeIdle());
  await Promise.all(loaded);
  assert.ok(urls.every((u) => u.startsWith(url)), urls.join('\n'));
});

test('bars move without a reload, by the event only', async (t) => {
  const { node, page } = await visit(t, { machines: 2, phase: 'installing' });
  await page.evaluate(() => { window.mark = 1; });
  const bar = `${row('m-2')} .track`;
  for (const percent of [31, 47, 63, 88, 97]) {
    await node.run('progress', { machine: 2, percent });
    await page.waitForSelector(`${bar}[aria-valuenow="${percent}"]`);
    assert.equal(await page.$eval(`${bar} i`, (el) => el.style.transform), `scaleX(${percent / 100})`);
  }
  await node.run('finish', { machine: 2 });
  await page.waitForSelector(`${row('m-2')}[data-phase=installed]`);
  assert.equal(await page.evaluate(() => window.mark), 1, 'the page was never loaded again');
});

test('a reconnect keeps search, scroll, focus and typed text', async (t) => {
  const { node, page, sockets } = await visit(t, { machines: 300 });
  await page.fill('#q', 'web');
  await page.keyboard.press('ArrowDown');
  for (let i = 0; i < 60; i++) await page.keyboard.press('j');
  const where = () => page.evaluate(() => ({ y: scrollY, focus: document.activeElement.closest('tr')?.dataset.key, hash: location.hash }));
  const there = await where();
  assert.ok(there.y > 0 && there.focus, JSON.stringify(there));
  await page.keyboard.press('n');
  await page.fill('#f-target_mac', '52:54:00:aa');
  const again = page.waitForSelector('body:not([data-link=live])', { state: 'attached' });
  await node.run('offline');
  await again;
  assert.ok(await page.$eval('#new-task', (b) => b.disabled), 'what needs the node is switched off');
  await node.run('add', { machine: 900, phase: 'installed' });
  await node.run('online');
  await live(page);
  assert.match(sockets.at(-1).url(), /since=[1-9]/, 'it asked for what it missed');
  assert.equal(await page.inputValue('#f-target_mac'), '52:54:00:aa');
  await discardDialog(page);
  await page.waitForFunction(() => document.querySelector('#chips [data-filter=""] b').textContent === '301');
  await page.focus(`tr[data-key="${there.focus}"] a`);
  const back = await where();
  assert.deepEqual({ ...back, y: 0 }, { ...there, y: 0 });
  assert.ok(Math.abs(back.y - there.y) < 40, `${back.y} was ${there.y}`);
});

test('approving names every disk and wants the serial where something would be lost', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  const id = machineIn.discovered;
  await node.run('report', { machine: 7, contents: disk('Debian 12', 'ext4', 'root') });
  await page.click(`${row(id)} button`);
  const erase = page.locator('button[data-confirm=erase]');
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector('dialog:has([aria-busy=false]) .review-count:has-text("serial number LAB-7-D1 to erase 1 disk")');
  assert.equal(await erase.textContent(), 'Erase and install debian-12');
  const dies = await page.textContent('.plan-disk.dies'), stays = await page.textContent('.plan-disk.stays');
  for (const want of ['New OS', '480 GB', 'MZ7LH480HAHQ0D3', 'LAB-7-D1', 'Debian 12', 'ext4', 'root']) assert.ok(dies.includes(want), `${want} in ${dies}`);
  for (const want of ['Unchanged', 'LAB-7-D2', 'keep-me']) assert.ok(stays.includes(want), `${want} in ${stays}`);
  assert.ok(await erase.isDisabled());
  await page.fill('#proof', '7-D2');
  assert.ok(await erase.isDisabled(), 'another disk\'s serial opens nothing');
  await page.fill('#proof', '7-d1');
  await page.selectOption('#f-image', 'tiny');
  await page.waitForFunction(() => document.querySelector('[data-confirm=erase]').textContent.endsWith('install tiny'));
  assert.ok(await erase.isDisabled(), 'another plan wants its own proof');
  await page.fill('#proof', '7-D1');
  await erase.click();
  await page.waitForSelector('dialog', { state: 'detached' });
  const made = await node.taskOf(id);
  assert.equal(made.machine_id, id);
  assert.equal(made.status, 'approved');
  await page.waitForURL(`**/#/b/${made.batch_id}`);
  await page.waitForSelector('.batch-rows [data-phase=queued]');
});

test('a machine is booted once into what is chosen, unless that erases', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  const id = machineIn.discovered;
  await node.api('profiles', { name: 'd-i', kind: 'script', script: '#!ipxe\necho {{disk}}\n' });
  const nextBoot = async () => (await node.api(`machines/${id}`)).next_boot;
  await page.goto(`${page.url().split('#')[0]}#/m/${id}`);
  await act(page, 'boot');
  const go = page.locator('button[data-confirm=boot]');
  await page.selectOption('#f-profile', 'rescue');
  await page.waitForSelector('text=This profile does not erase disks');
  assert.equal(await go.textContent(), 'Boot once');
  await page.selectOption('#f-profile', 'd-i');
  assert.equal(await go.textContent(), 'Review install…');
  await page.selectOption('#f-profile', 'rescue');
  await go.click();
  await page.waitForSelector('text=Boots rescue once');
  assert.equal((await nextBoot()).profile, 'rescue');
  await act(page, 'cancel_boot');
  await page.click('dialog [data-confirm=cancel_boot]');
  await page.waitForSelector('text=Boots rescue once', { state: 'detached' });
  assert.equal(await nextBoot(), undefined);
});

test('a profile that erases nothing is booted every time, until that is stopped', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  const id = machineIn.discovered;
  await node.api('profiles', { name: 'd-i', kind: 'script', script: '#!ipxe\necho hello\n' });
  await page.goto(`${page.url().split('#')[0]}#/m/${id}`);
  await act(page, 'boot');
  await page.selectOption('#f-profile', 'rescue');
  await page.check('#f-every-time');
  await page.selectOption('#f-profile', 'd-i');
  await page.waitForSelector('text=This profile erases disks');
  assert.equal(await page.isVisible('#f-every-time'), false);
  await page.selectOption('#f-profile', 'rescue');
  await page.click('button[data-confirm=boot]:has-text("Boot every time")');
  await page.waitForSelector('text=Boots rescue every time');
  await act(page, 'end_every_boot');
  await page.click('dialog [data-confirm=end_every_boot]');
  await page.waitForSelector('text=Boots rescue every time', { state: 'detached' });
  assert.equal((await node.api(`machines/${id}`)).every_boot, undefined);
});

test('a blank disk is approved by its count, from the keyboard', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  const id = machineIn.waiting;
  await page.focus(`${row(id)} a`);
  await page.keyboard.press('a');
  await page.waitForSelector('#count:focus');
  await page.keyboard.type('1');
  await page.keyboard.press('Enter');
  await page.waitForSelector('#page .headline [data-phase=queued]');
});

test('a plan that changed is shown and has to be read again', async (t) => {
  let held, release;
  const { node, page } = await visit(t, { machines: 12, setup: (_, p) => intercept(p, async (frame) => { await held; return frame; }) });
  const id = machineIn.waiting;
  await page.click(`${row(id)} button`);
  await page.fill('#count', '1');
  // The node's plan differs from the page's, as when an event is in flight.
  held = new Promise((resolve) => { release = resolve; });
  await node.run('report', { machine: 4, contents: disk('Debian 11', 'ext4', 'PAYROLL') });
  const { changed } = await refusal(page, '[data-confirm=erase]', 412);
  assert.match(changed.join(), /LAB-4-D1/);
  for (const line of changed) await page.locator('dialog').getByText(line).waitFor();
  assert.equal((await node.taskOf(id)).status, 'pending_approval');
  await page.waitForSelector('.plan-disk.dies:has-text("PAYROLL")');
  await page.check(`[data-machine=${id}] input`);
  assert.ok(await page.isDisabled('[data-confirm=erase]'));
  await page.fill('#proof', '4-D1');
  await page.click('[data-confirm=erase]');
  release();
  await page.waitForSelector('#page .headline [data-phase=queued]');
});

test('New install takes an unknown MAC address, and shows a refusal at its field', async (t) => {
  const { node, page } = await visit(t);
  await page.click('#more');
  await page.click('.menu [data-act=create]');
  await page.fill('#f-target_mac', '52:54:0:12:34:56');
  await page.keyboard.press('Enter');
  await page.fill('#f-names', 'not a name');
  await page.waitForSelector('#f-names[aria-invalid=true]');
  await page.fill('#f-names', 'good');
  await page.waitForSelector('[aria-busy=false] [data-machine]:has-text("good")');
  await page.click('text=Create task');
  await page.waitForSelector('.batch-rows >> text=good');
  assert.equal((await node.taskOf('52:54:00:12:34:56')).network_config.hostname, 'good');
});

test('a failed install is retried in its review', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  await page.click(`${row(machineIn.failed)} [data-act=retry]`);
  await page.waitForSelector('dialog.review');
  await approveReview(page);
  assert.equal((await node.taskOf(machineIn.failed)).status, 'approved');
});

test('every action asks first and says what it does', async (t) => {
  const { node, page } = await visit(t, { machines: 12 });
  const id = machineIn.waiting;
  await page.goto(`${page.url().split('#')[0]}#/m/${id}`);
  await act(page, 'reject');
  await page.click('dialog [data-confirm=reject]');
  await page.waitForSelector('#page .primary[data-act=install]'); // a rejected task is not the obvious one to run again
  await act(page, 'retry');
  await page.waitForSelector('dialog.review .plan-disk.dies');
  await page.keyboard.press('Escape');
  await act(page, 'cancel');
  await page.click('dialog [data-confirm=cancel]');
  await act(page, 'delete');
  await page.click('dialog [data-confirm=delete]');
  await act(page, 'forget');
  await page.click('dialog [data-confirm=forget]');
  await page.waitForURL((url) => !url.hash.startsWith('#/m/'));
  await assert.rejects(node.api(`machines/${id}`), /: 404 /);
});

test('a stalled machine says why and what to do, until it continues', async (t) => {
  const { node, page } = await visit(t);
  const id = machineIn.waiting;
  const badge = page.locator(`${row(id)} .stalled`);
  assert.equal(await badge.isVisible(), false);
  await node.run('reboot', { machine: 4 });
  const stall = await node.run('stall', { machine: 4 });
  await badge.waitFor();
  assert.equal(await badge.textContent(), 'stalled', 'a word, not a colour alone');
  const { phase_text: waits } = await node.api(`machines/${id}`);
  assert.equal(await page.textContent(`${row(id)} .c-doing span`), `${stall.text}; ${waits}`);
  assert.equal(await page.textContent(`${row(id)} .c-state span`), 'waiting', 'its state is what it was');
  await page.fill('#q', 'is:stalled');
  await page.waitForFunction(() => document.querySelectorAll('tr[data-key]').length === 1);
  await page.click(`${row(id)} .c-name a`);
  const note = page.locator('.note.stall');
  await note.waitFor();
  const said = await note.textContent();
  assert.ok(said.includes(stall.text) && said.includes(stall.hint), said);
  // The line shows only the newest boot; the stall is its last stop.
  await openTab(page, 'timeline');
  await page.waitForSelector('.way-line li[data-milestone=stalled]');
  const stops = await page.$$eval('.way-line li', (l) => l.map((x) => x.dataset.milestone));
  assert.equal(stops.at(-1), 'stalled');
  assert.equal(stops.filter((x) => x === 'asks').length, 1);
  await node.run('reboot', { machine: 4 });
  await note.waitFor({ state: 'detached' });
  await page.waitForSelector('.way-line li[data-milestone=stalled]', { state: 'detached' });
});

test('the timeline measures each milestone and marks the slowest', async (t) => {
  const { node, page, url } = await visit(t);
  const id = machineIn.installed;
  await page.goto(`${url}#/m/${id}`);
  await openTab(page, 'timeline');
  await page.waitForSelector('.way-line');
  const slowest = page.locator('.way-line li[data-slowest]');
  assert.equal(await slowest.count(), 1);
  assert.match(await slowest.textContent(), /agent reported15 sslowest.*agent/);
  const waited = await page.textContent('.way-line li[data-milestone=approved]');
  assert.ok(waited.includes('38 s') && waited.includes('waiting for approval'), waited);
  const bars = await page.$$eval('.way-line .span > i', (l) => l.map((b) => b.getBoundingClientRect().width));
  assert.ok(Math.max(...bars) > 50 && Math.min(...bars) < 5, `bars of ${bars}`);
  await page.click('summary:text("All events")');
  await page.waitForSelector('text=asked for an IPv6 router');
  await page.click('summary:text("Earlier boots (1)")');
});

test('unknown clients are on the network page, with why they stalled', async (t) => {
  const { node, page, url } = await visit(t, { setup: async (n) => { await n.stallTwo(); await n.run('reboot', { machine: 2 }); } });
  await page.goto(`${url}#/network`);
  const line = page.locator(`tr[data-mac="${unknown.mac}"]`);
  await line.waitFor();
  const said = await line.textContent();
  for (const want of [unknown.address, 'stalled', 'did Secure Boot refuse it?', 'switch Secure Boot off', '(n2)']) assert.ok(said.includes(want), `${want} in ${said}`);
  assert.equal(await page.getAttribute('.tall tbody tr:first-child', 'data-mac'), '52:54:00:00:00:04', 'stalled machines come first');
  await page.click(`tr[data-mac="${unknown.mac}"] a`);
  await page.waitForSelector(`h1:has-text("${unknown.mac}")`);
  await page.waitForSelector('.note.stall');
  await page.waitForSelector('.way-line li[data-milestone=loader]');
  // Once its agent reports it is a machine like any other.
  await node.run('report', unknown);
  await page.waitForFunction((n) => location.hash === `#/m/m-${n}`, unknown.machine);
});

test('what machines say is text and never markup', async (t) => {
  const evil = '<img src=x onerror="window.ran=1"><script>window.ran=1</script>"\'`${7*7}';
  // The rules would refuse some of these values, so they are replaced on the way to the page.
  const keys = /^(name|phase_text|serial|product|model|os|fs_label|filesystem|source|text|hint|stall|node|region|version|address|of|reason|fix|verdict|by|what|code|message|details)$/;
  const spoil = (json) => JSON.stringify(JSON.parse(json, (key, v) => {
    if (v?.members) return { ...v, problem: evil, problems: [evil] };
    if (v?.dashboard) return { ...v, dashboard: `javascript:${evil}`, warnings: [evil] };
    if (v?.reason) return { ...v, id: evil };
    return typeof v === 'string' && keys.test(key) && v !== 'fail' ? evil : v;
  }));
  const { node, page } = await visit(t, { machines: 12, setup: async (n, p) => {
    await n.stallTwo();
    await intercept(p, spoil);
    await p.route('**/api/v1/**', async (route) => {
      const res = await fetch(route.request().url());
      await route.fulfill({ status: res.status, body: spoil(await res.text()) });
    });
  } });
  assert.equal(await page.textContent(`${row('m-4')} .c-name a`), evil);
  const dialogs = [];
  page.on('dialog', (d) => { dialogs.push(d.message()); d.dismiss(); });
  const base = page.url().split('#')[0];
  for (const hash of ['#/m/m-4', '#/m/m-9', '#/network', '#/doctor', '#/images', '#/c', '#/a', '#/']) {
    await page.goto(base + hash);
    await live(page);
    await page.waitForFunction(() => document.querySelector('main').innerText.includes('<img src=x'));
    assert.equal(await page.$('img, main script'), null, hash);
  }
  await page.click(`${row('m-4')} button`);
  await page.waitForSelector('.plan-disk.dies');
  assert.ok((await page.textContent('.plan-disk.dies')).includes(evil));
  assert.equal(await page.evaluate(() => window.ran), undefined);
  assert.equal(await page.$$eval('img, main script, dialog script', (l) => l.length), 0);
  assert.deepEqual(dialogs, []);
  assert.ok((await node.run('requests')).every((q) => !q.includes('/x')), 'no markup fetched anything');
});

test('1,000 machines at 10 updates a second stay small and fresh', async (t) => {
  const heard = [];
  const { node, page } = await visit(t, { machines: 1000, phase: 'installing', height: 1200, setup: (_, p) => {
    p.on('websocket', (ws) => ws.on('framesent', (f) => heard.push(JSON.parse(f.payload))));
  } });
  await page.click('[data-filter="state:installing"]');
  // The percentage counts the rounds of updates, 20 % plus a tenth for each, so a bar shows how many it is behind.
  await page.evaluate(() => {
    window.ages = [];
    new MutationObserver((list) => {
      for (const m of list) {
        const share = /scaleX\((.*)\)/.exec(m.target.style.transform)?.[1];
        if (share && window.round) window.ages.push((400 + window.round - Math.round(share * 1000 - 200)) % 400);
      }
    }).observe(document.querySelector('tbody'), { subtree: true, attributeFilter: ['style'] });
  });
  let rounds = 0;
  // A round waits for the page and for the node, so a busy host slows all three alike.
  async function update() {
    rounds++;
    await page.evaluate((round) => { window.round = round; return new Promise(requestAnimationFrame); }, rounds);
    await Promise.all([node.run('progress', { machine: 1000, percent: 20 + rounds % 400 / 10 }), page.waitForTimeout(100)]);
  }
  const cdp = await page.context().newCDPSession(page);
  await cdp.send('Performance.enable');
  const metric = async () => Object.fromEntries((await cdp.send('Performance.getMetrics')).metrics.map((m) => [m.name, m.value]));
  const start = await metric();
  while (await page.evaluate(() => window.ages.length <= 1500)) {
    assert.ok(rounds < 600, 'the bars follow the updates');
    await update();
  }
  const end = await metric();
  const busy = (end.TaskDuration - start.TaskDuration) / (end.Timestamp - start.Timestamp);
  const [nodes, ages] = await page.evaluate(() => [document.querySelectorAll('*').length, window.ages.sort((a, b) => a - b)]);
  for (let y = 0; y < 30; y++) await Promise.all([page.mouse.wheel(0, 1400), update()]);
  const later = await page.evaluate(() => document.querySelectorAll('*').length);
  t.diagnostic(`${rounds * 1000} updates sent, nodes ${nodes}, after scrolling ${later}, rounds behind p50 ${ages[ages.length >> 1]} p95 ${ages[Math.floor(ages.length * 0.95)]}, main thread ${(busy * 100).toFixed(0)} %, heap ${(end.JSHeapUsedSize / 1e6).toFixed(1)} MB`);
  assert.ok(nodes <= 1500 && later <= 1500, `${nodes}, ${later} nodes`);
  assert.ok(ages[ages.length >> 1] < 10, 'the newest value wins and nothing queues up');
  assert.ok(heard.some((m) => m.type === 'subscribe' && m.rows?.length > 10 && m.rows.length < 100), 'the node was told which rows are seen');
});

const nodeRow = (id) => `tr[data-node="${id}"]`;
/** Chooses from a node's menu. */
async function onNode(page, id, act) {
  await page.click(`${nodeRow(id)} button`);
  await page.click(`.menu [data-act=${act}]`);
}

test('the cluster shows who leads, who is silent and who holds what', async (t) => {
  const { node, page } = await visit(t, { hash: '#/c' });
  await page.waitForSelector(nodeRow('n-3'));
  const says = (id) => page.textContent(nodeRow(id));
  for (const [id, want] of [['n-1', ['n1', 'dc1', 'leader', 'this node', '200 GB']], ['n-2', ['voter', 'reachable', '0 entries', '0.4 ms', '−0.02 s']], ['n-3', ['dc2', '24.4 ms']]]) {
    const got = await says(id);
    for (const w of want) assert.ok(got.includes(w), `${id}: ${w} in ${got}`);
  }
  assert.equal(await page.getAttribute(`${nodeRow('n-2')} a`, 'href'), 'http://10.77.2.1:8080');
  assert.ok((await page.textContent('#page')).includes('31 of 86 chunks'), 'what n3 has of an image so far');
  // Figures move while the focus stays on a button of their row.
  await page.focus(`${nodeRow('n-2')} button`);
  await node.changeMembers((members) => Object.assign(members[1], { lag: 17, round_trip_ms: 3.2 }));
  await page.waitForFunction((r) => document.querySelector(r).textContent.includes('17 entries'), nodeRow('n-2'));
  assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), 'More actions for n2');
  await node.run('peer-down');
  await page.waitForSelector(`${nodeRow('n-3')} [data-phase=lost]`);
  const silent = await says('n-3');
  for (const w of ['unreachable since', '412 entries', '3.2 s ahead']) assert.ok(silent.includes(w), `${w} in ${silent}`);
  // Another page knows who holds an image, too.
  await page.goto(`${page.url().split('#')[0]}#/images`);
  await page.waitForSelector('#page tbody td:has-text("n1, n2, n3 (31 of 86 chunks)")');
});

test('the cluster is changed after a question, by the event', async (t) => {
  const { node, page } = await visit(t, { hash: '#/c' });
  await onNode(page, 'n-3', 'demote');
  assert.ok((await page.textContent('dialog')).includes('keeps an odd number of voters'));
  await page.click('dialog [data-confirm=demote]');
  await page.waitForSelector(`${nodeRow('n-3')} [data-role=standby]`);
  await onNode(page, 'n-3', 'promote');
  await page.click('dialog [data-confirm=promote]');
  await page.waitForSelector(`${nodeRow('n-3')} [data-role=voter]`);
  await page.waitForSelector('.cluster-sites:has-text("Only dc1 keeps working alone")');
  await onNode(page, 'n-3', 'promote');
  await page.click('dialog [data-confirm=promote]');
  await page.waitForSelector(`${nodeRow('n-3')} :text-is("promoted")`);
  await onNode(page, 'n-3', 'clear');
  await page.click('dialog [data-confirm=clear]');
  await page.waitForSelector(`${nodeRow('n-3')} :text-is("promoted")`, { state: 'detached' });
  await onNode(page, 'n-2', 'transfer');
  await page.click('dialog [data-confirm=transfer]');
  await page.waitForSelector(`${nodeRow('n-2')} [data-role=leader]`);
  await onNode(page, 'n-3', 'remove');
  assert.ok((await page.textContent('dialog')).includes('with an empty data directory'));
  await page.click('dialog [data-confirm=remove]');
  await page.waitForSelector(nodeRow('n-3'), { state: 'detached' });
  // A refusal shows the node's message, and the dialog stays open.
  await onNode(page, 'n-2', 'remove');
  await node.changeMembers((members) => { members[0].voter = false; });
  await page.click('dialog [data-confirm=remove]');
  await page.waitForSelector('dialog [role=alert]:has-text("is the last voter"):has-text("promote another node first")');
  await page.keyboard.press('Escape');
  await page.click('text=Add a node');
  await page.waitForSelector('dialog code:text-is("sudo lpmos setup --join lpmos-join-0001 10.77.1.1:4747")');
  await page.keyboard.press('Enter'); // on Copy
  assert.equal(await page.evaluate(() => String(getSelection())), 'sudo lpmos setup --join lpmos-join-0001 10.77.1.1:4747', 'it only has to be copied');
  await page.keyboard.press('Escape');
  await page.keyboard.press('g');
  await page.keyboard.press('a');
  await page.waitForSelector('.deeds tbody tr >> nth=0 >> text=join token j-1');
  assert.match(await page.textContent('.deeds'), /anna removed node n3/);
  const before = await page.$$eval('.deeds tbody tr', (l) => l.length);
  await node.api('tasks/t-4/cancel', {});
  await page.waitForSelector('.deeds tbody tr >> nth=0 >> a[href="#/m/m-4"]');
  assert.equal(await page.$$eval('.deeds tbody tr', (l) => l.length), before + 1);
});

test('a node that is cut off says what it cannot do, on every page', async (t) => {
  const { node, page } = await visit(t);
  assert.ok(await page.isHidden('#banner'));
  const healthy = await node.run('status');
  await node.run('cut-off');
  await page.waitForSelector('#banner:not([hidden])');
  const says = await page.textContent('#banner');
  assert.ok(says.includes('This node cannot reach a majority of the cluster: it goes on booting known machines'), says);
  assert.match(says, /Data as of \d\d:\d\d:\d\d\.Read more$/);
  assert.ok((await page.textContent('#alert')).includes('cannot reach a majority'), 'it is read aloud');
  const why = 'Unavailable: this site is disconnected.';
  await page.waitForFunction((w) => document.querySelector('#new-task').disabled && document.querySelector('#new-task').title === w, why);
  const id = machineIn.waiting;
  const off = (s) => page.waitForSelector(`${s}[title="${why}"]:disabled`);
  await off(`${row(id)} button`);
  await page.focus(`${row(id)} a`);
  await page.keyboard.press('a');
  assert.equal(await page.$('dialog[open]'), null, 'nor by a key');
  const base = page.url().split('#')[0];
  for (const [hash, button] of [[`#/m/${id}`, '#page [data-act=approve]'], ['#/images', '#add-image'], ['#/c', '#page button.primary']]) {
    await page.goto(base + hash);
    await off(button);
    assert.ok(await page.isVisible('#banner'), hash);
  }
  await page.goto(`${base}#/c`);
  await page.click(`${nodeRow('n-2')} button`);
  await page.waitForSelector(`.menu [data-act=remove]:disabled:has-text("${why}")`);
  await page.keyboard.press('Escape');
  await page.goto(`${base}#/`);
  await node.run('status', { status: healthy });
  await page.waitForSelector('#banner', { state: 'hidden' });
  await page.waitForSelector(`${row(id)} button:enabled`);
});

test('an unreachable node is named on every page', async (t) => {
  const { node, page } = await visit(t);
  await node.changeMembers(([, , three]) => { three.reachable = false; });
  const base = page.url().split('#')[0];
  for (const hash of ['#/', '#/images', '#/network', '#/c', '#/a']) {
    await page.goto(base + hash);
    await page.waitForSelector('#banner:has-text("Node n3 has been unreachable since")');
    assert.ok(await page.isEnabled('#new-task'), hash);
  }
});

test('when a node is lost the page leads to the others', async (t) => {
  const { node, page } = await visit(t, { setup: (n) => n.changeMembers(([one, two, three]) => {
    one.dashboard = 'http://127.0.0.1:1/';
    two.dashboard = 'http://127.0.0.1:2/';
    three.dashboard = 'javascript:window.ran=1';
  }) });
  assert.ok(await page.isHidden('#banner'));
  await node.run('offline');
  await page.waitForSelector('#banner:not([hidden])');
  assert.ok((await page.textContent('#banner')).startsWith('Lost connection to node n1.'));
  assert.deepEqual(await page.$$eval('#banner a', (l) => l.map((a) => [a.textContent, a.href])), [['n2', 'http://127.0.0.1:2/']]);
  await node.run('online');
  await live(page);
  await page.waitForSelector('#banner', { state: 'hidden' });
});

for (const scheme of ['light', 'dark']) {
  test(`axe finds nothing in ${scheme}`, async (t) => {
    const { node, page } = await visit(t, { machines: 36, scheme });
    await page.addInitScript(axe);
    await page.reload();
    await live(page);
    const check = async (what) => {
      const found = await page.evaluate(() => window.axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'], resultTypes: ['violations'] }));
      assert.deepEqual(found.violations.map((v) => `${what}: ${v.id}: ${v.nodes.map((n) => `${n.html.slice(0, 160)} ${n.failureSummary}`).slice(0, 3).join(' | ')}`), []);
    };
    await page.waitForSelector('tr[data-key]');
    await check('fleet');
    const base = page.url().split('#')[0];
    for (const [hash, ready] of [[`#/m/${machineIn.waiting}/disks`, '.drive'], [`#/m/${machineIn.installing}`, '.way .track'], [`#/m/${machineIn.failed}`, '.note.bad'], ['#/images', '#page tbody'], ['#/network', '.lines li'], ['#/doctor', '.checks li'], ['#/c', `${nodeRow('n-3')} button`], ['#/a', '.deeds td']]) {
      await page.goto(base + hash);
      await page.waitForSelector(ready);
      await check(hash);
    }
    await page.goto(`${base}#/m/${machineIn.discovered}`); // the list draws only the rows in view
    await act(page, 'install');
    await page.waitForSelector('.plan-disk.dies');
    await check('install dialog');
    await page.keyboard.press('Escape');
    await page.keyboard.press('?');
    await page.waitForSelector('kbd');
    await check('help');
    await page.keyboard.press('Escape');
    await node.stallTwo();
    for (const hash of ['#/', '#/m/m-4', '#/network', `#/w/${unknown.mac}`]) {
      await page.goto(base + hash);
      await page.waitForSelector('.stalled:visible');
      await check(`${hash}, with a machine that stands`);
    }
    const healthy = await node.run('status');
    for (const state of ['peer-down', 'cut-off']) {
      await node.run(state);
      await page.goto(`${base}#/c`);
      await page.waitForSelector(`${nodeRow('n-3')} [data-phase=lost]`);
      if (state === 'cut-off') await page.waitForSelector('#banner:not([hidden])');
      await check(`cluster, ${state}`);
    }
    await page.goto(`${base}#/`);
    await page.waitForSelector('tr[data-key]');
    await check('cut off');
    await node.run('status', { status: healthy });
    await page.goto(`${base}#/c`);
    await page.waitForSelector('#page button.primary:enabled');
    await onNode(page, 'n-3', 'remove');
    await page.waitForSelector('dialog[open]');
    await check('removing a node');
    await page.keyboard.press('Escape');
    await node.run('offline');
    await page.waitForSelector('#banner:not([hidden])');
    await check('without a connection');
  });
}

test('the keyboard goes everywhere', async (t) => {
  const { page } = await visit(t, { machines: 36 });
  await page.keyboard.press('j');
  const first = await page.evaluate(() => document.activeElement.closest('tr').dataset.key);
  await page.keyboard.press('j');
  const second = await page.evaluate(() => document.activeElement.closest('tr').dataset.key);
  assert.notEqual(first, second);
  await page.keyboard.press('k');
  assert.equal(await page.evaluate(() => document.activeElement.closest('tr').dataset.key), first);
  await page.keyboard.press('Enter');
  await page.waitForSelector('.sheet h1');
  await page.keyboard.press('Escape');
  await page.waitForSelector('#fleet:not([hidden])');
  assert.equal(await page.evaluate(() => document.activeElement.closest('tr')?.dataset.key), first, 'back where it was');
  await page.keyboard.press('/');
  await page.keyboard.type('state:failed');
  await page.waitForFunction(() => location.hash === '#/?q=state:failed');
  await page.keyboard.press('Escape');
  await page.waitForFunction(() => location.hash === '#/');
  await page.evaluate(() => document.activeElement.blur());
  await page.keyboard.press('g');
  await page.keyboard.press('n');
  await page.waitForSelector('h1:text("Network")');
});

test('the doctor names the cause and the fix, in words and not by colour', async (t) => {
  const { node, page } = await visit(t, { machines: 1 });
  await page.goto(`${page.url().split('#')[0]}#/c`);
  await page.click('text=Diagnostics');
  await page.waitForSelector('.checks li');
  assert.match(await page.textContent('.note.bad'), /Root cause: eno2 link: no carrier/);
  assert.deepEqual(await page.$$eval('.checks .badge', (all) => all.map((e) => e.textContent)), ['✔ ok', '! warning', '✘ failed', '- skipped']);
  assert.match(await page.textContent('.checks li:nth-child(2)'), /Fix: sudo timedatectl/);
  await page.setViewportSize({ width: 320, height: 640 });
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'nothing runs off the side at 320 pixels');
  await node.run('doctor', { doctorReport: { verdict: 'ok', checks: [{ id: 'configuration', depth: 0, verdict: 'ok', reason: 'fine' }] } });
  await page.click('text=Check again');
  await page.waitForSelector('.note.bad', { state: 'detached' });
});

test('at 320 pixels nothing runs off the side', async (t) => {
  const { node, page } = await visit(t, { machines: 36, width: 320, height: 640 });
  const base = page.url().split('#')[0];
  await node.run('cut-off');
  await node.stallTwo();
  for (const hash of ['#/', `#/m/${machineIn.waiting}`, '#/images', '#/network', `#/w/${unknown.mac}`, '#/c', '#/a']) {
    await page.goto(base + hash);
    await page.waitForSelector('#fleet:not([hidden]) tr[data-key], .card:not([hidden]) >> nth=0');
    const [wide, is] = await page.evaluate(() => [document.documentElement.scrollWidth, innerWidth]);
    assert.ok(wide <= is, `${hash}: ${wide} px`);
  }
});

test('columns fit the window at every width, and sort by their header', async (t) => {
  const { page } = await visit(t, { machines: 12 });
  await page.waitForSelector('tr[data-key]');
  for (const [width, lastTitle] of [[721, 'Detail'], [900, 'Image'], [1101, 'Image'], [1440, 'Model'], [1920, 'MAC']]) {
    await page.setViewportSize({ width, height: 800 });
    await page.waitForSelector(`#table th:nth-last-child(2):has-text("${lastTitle}")`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `overflow at ${width} px`);
    const last = await page.locator(`${row('m-4')} td:last-child`).boundingBox();
    assert.ok(last.x > width / 2 && last.x + last.width <= width, `at ${width} px the last cell is at ${JSON.stringify(last)}`);
  }
  for (const first of ['m-1', 'm-12']) {
    await page.click('th.c-serial button');
    await page.waitForSelector(`${row(first)}:first-child`);
  }
});

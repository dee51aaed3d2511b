// The first-run checklist, the banner of a cluster that serves no network, the overview, and menus.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { approveReview } from './act.mjs';
import { launch } from './browser.mjs';
import { furnish } from './furnish.mjs';
import { startNode } from './node.mjs';

const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna@laptop';
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function visit(t, url) {
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.stack));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  return page;
}
const serve = (node, served) => node.changeMembers((members) => members.forEach((m, i) => { m.described.no_network = !served(i); }));
const ticked = (page) => page.$$eval('#checklist .done', (steps) => steps.map((s) => s.dataset.step));

test('an empty node opens on a checklist that ticks itself, up to an installed machine', async (t) => {
  const node = await startNode({ noImages: true });
  await serve(node, () => false);
  const page = await visit(t, node.url);
  await page.waitForSelector('[data-step=network] [open]');
  assert.deepEqual(await ticked(page), []);
  assert.equal(await node.run('publishers-asked'), 0);

  await serve(node, () => true);
  await page.click('[data-step=image] [open] [data-system=debian-13]');
  await page.waitForSelector('[data-step=key] [open]');
  assert.deepEqual(await ticked(page), ['network', 'image']);

  const sent = [];
  page.on('request', (r) => sent.push(r.postData() ?? ''));
  await page.fill('#f-first_key', '-----BEGIN OPENSSH PRIVATE KEY-----\nsecret');
  await page.click('text=Save key');
  await page.waitForSelector('#checklist .note.bad:has-text("private key")');
  assert.ok(!sent.join().includes('secret'));
  await node.api('presets/base', { name: 'base', default: true, names: 'web-{1..9}' }, 'PUT');
  await page.fill('#f-first_key', key);
  await page.click('text=Save key');
  await page.waitForSelector('[data-step=boot] [open]');
  const [preset] = (await node.api('presets')).presets;
  assert.deepEqual([preset.name, preset.names, preset.ssh_keys], ['base', 'web-{1..9}', [key]], 'the default preset keeps what it had');

  await node.api('machines/spare', { name: 'spare', macs: ['52:54:00:aa:00:01'] }, 'PUT');
  await page.waitForSelector('.figures a:has-text("declared")');
  assert.deepEqual(await ticked(page), ['network', 'image', 'key'], 'a machine on paper has not booted');
  await node.run('add', { machine: 1, phase: 'discovered' });
  await page.click('[data-step=install] [open] button:text("Install lab-1")');
  await approveReview(page);
  await node.step('progress', ['m-1'], { percent: 40 });
  await page.waitForSelector('[data-step=install] :text("40 %")');
  await node.step('finish', ['m-1']);
  await node.step('up', ['m-1']);
  await page.waitForSelector('#checklist :text("All done.")');
  await page.reload();
  await page.waitForSelector('.figures');
  assert.ok(await page.isHidden('#checklist'));
});

test('the checklist offers a virtual rack before its steps, and simulated machines only on that rack', async (t) => {
  const node = await startNode({ noImages: true });
  const page = await visit(t, node.url);
  await page.waitForSelector('.rack-help :text("lab up --fleet")');
  assert.doesNotMatch(await page.textContent('#checklist'), /lab sim|build sample/);

  const interfaces = [{ name: 'eth0', mode: 'dhcp', range: '10.77.64.0-10.77.127.255' }];
  await page.route('**/api/v1/network', (route) => route.fulfill({ json: { interfaces } }));
  await node.run('add', { machine: 1, phase: 'discovered' }); // machines may come before the image
  await page.reload();
  await page.waitForSelector('.rack-help :text("image build sample")');
  assert.match(await page.textContent('[data-step=boot]'), /lab sim/);
  assert.doesNotMatch(await page.textContent('#checklist'), /lab up/);
});

test('every page has a banner while no node that answers serves a network', async (t) => {
  const node = await startNode({ machines: 1 });
  const page = await visit(t, node.url);
  assert.equal(new URL(page.url()).hash, '', 'a node that is set up opens on its machines');
  await serve(node, () => false);
  await page.click('#banner a:text("Configure a network")');
  await page.waitForURL('**/#/network');
  assert.match(await page.innerText('#banner'), /No network is configured/);
  await serve(node, (i) => i === 2);
  await page.waitForSelector('#banner', { state: 'hidden' });
  await node.run('peer-down'); // the one that served
  await page.waitForSelector('#banner:has-text("No network is configured")');
});

test('a menu is worked by the keyboard, and follows the node while it is open', async (t) => {
  const node = await startNode({ machines: 1, phase: 'discovered' });
  const page = await visit(t, `${node.url}#/m/m-1`);
  const focused = () => page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.firstChild.textContent);
  await page.focus('[aria-label="More actions"]');
  await page.keyboard.press('Enter');
  await page.waitForSelector('.menu [data-act=protect]');
  assert.equal(await focused(), 'Rescue…');
  await page.keyboard.press('ArrowDown');
  const second = await focused();
  await node.api('machines/m-1/protect', {});
  await page.waitForSelector('.menu [data-act=unprotect]');
  assert.equal(await focused(), second);
  await page.keyboard.press('Escape');
  await page.waitForSelector('.menu', { state: 'detached' });
  assert.equal(await focused(), 'More actions');
  assert.match(page.url(), /m-1$/, 'Escape closed the menu and did no more');
});

test('each figure of the overview leads to a list of as many machines', async (t) => {
  const node = await startNode({ machines: 24 });
  await furnish(node);
  const page = await visit(t, `${node.url}#/overview`);
  await page.waitForSelector('[data-part=batches] li');
  const figures = await page.$$eval('.figures a, .legend a', (links) => links.map((a) => [a.hash, Number(a.querySelector('b').textContent)]));
  assert.ok(figures.length > 10, `${figures}`);
  for (const [hash, count] of figures) {
    const filter = new URLSearchParams(hash.split('?')[1]).get('q') ?? '';
    assert.equal((await node.api(`machines?${new URLSearchParams({ select: filter })}`)).machines.length, count, hash);
  }
  assert.match(await page.innerText('[data-part=needs] li >> nth=0'), /^Failed/, 'faults come before what only waits');
  await node.run('peer-down');
  await page.waitForSelector('[data-part=nodes] li:has-text("n3"):has-text("unreachable")');
});

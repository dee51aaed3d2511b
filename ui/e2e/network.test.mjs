// Network settings and dropped requests, against nodes in memory.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { mockDrops, mockNetworks, routineDrop, unknownRelay, unlistedRelay } from './network_mocks.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const lan = '10.77.0.0/24';
let browser;
before(async () => { browser = await launch(); });
after(() => browser.close());

async function visit(t, prepare) {
  const node = await startNode({ machines: 2, phase: 'installed' });
  const page = await browser.newPage();
  const errors = [];
  page.on('pageerror', (e) => errors.push(e.stack));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await prepare?.(page, node);
  await page.goto(`${node.url}#/network`);
  await page.waitForSelector('body[data-link=live] .subnets tbody');
  return { node, page };
}

const sees = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const input = (page, label) => page.locator('dialog').getByLabel(label, { exact: true });

/** The settings that the cluster stores. */
async function stored(node, network) {
  const { settings } = await node.api(`networks/${network}`);
  return Object.fromEntries(settings.filter((s) => s.source === 'cluster').map((s) => [s.key, s.value]));
}

async function save(page) {
  await page.click('[data-confirm=network]');
  await page.waitForSelector('dialog', { state: 'detached' });
}

/** Nothing is inaccessible, and at 320 pixels nothing runs off the side. */
async function inspect(page, root) {
  await page.evaluate(axe);
  const { violations } = await page.evaluate((selector) => globalThis.axe.run(selector, { resultTypes: ['violations'] }), root);
  assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
  await page.setViewportSize({ width: 320, height: 640 });
  assert.equal(await page.$$eval('html, .inside', (all) => all.some((el) => el.scrollWidth > el.clientWidth)), false);
  await page.setViewportSize({ width: 1280, height: 720 });
}

test('an edit is validated, previewed, saved and reset', async (t) => {
  const { node, page } = await visit(t);
  await node.api('machines/m-1', { dhcp: { dns: '10.77.0.9' } }, 'PUT');
  await page.getByLabel(`Edit ${lan}`).click();
  await page.click('[data-do=preview]');
  await sees(page, '.subnet-preview', 'No changes.');
  assert.ok(await page.isDisabled('[data-confirm=network]'));
  await page.click('dialog button:text-is("Back")');

  await input(page, 'DNS servers').fill('10.77.0.53, <b>dns');
  await input(page, 'DHCP range').fill('10.77.0.150-10.77.0.199');
  await page.keyboard.press('Enter');
  await sees(page, '[data-field="set.dns"] .wrong', '<b>dns');
  assert.equal(await page.inputValue(':focus'), '10.77.0.53, <b>dns');
  await inspect(page, 'dialog');

  await input(page, 'DNS servers').fill('10.77.0.53, 10.77.0.54');
  await input(page, 'PXE boot known machines only').selectOption('Yes');
  await page.click('[data-do=preview]');
  await sees(page, '.subnet-preview details', /affected lease.*10\.77\.0\./);
  await sees(page, '.subnet-preview details', /1 machine override.*10\.77\.0\.9/);
  await inspect(page, 'dialog');
  assert.deepEqual(await stored(node, lan), {});
  await save(page);
  const others = { range: '10.77.0.150-10.77.0.199', only_listed: 'true' };
  assert.deepEqual(await stored(node, lan), { dns: '10.77.0.53,10.77.0.54', ...others });
  await sees(page, '.subnets td', '10.77.0.53, 10.77.0.54 cluster');

  await page.click(`.subnets a:text-is("${lan}")`);
  await sees(page, '.subnet .range-usage', 'of 50');
  await inspect(page, 'main');
  assert.equal(await page.getByText('Remove…').count(), 0, 'a network from the file cannot be removed');
  await page.getByLabel('Reset DNS servers').click();
  await save(page);
  assert.deepEqual(await stored(node, lan), others);
  await page.getByLabel('Reset DNS servers').waitFor({ state: 'detached' });
  await page.click('text=Reset all…');
  await save(page);
  assert.deepEqual(await stored(node, lan), {});
});

test('a concurrent change is previewed again, and its other settings are kept', async (t) => {
  const { node, page } = await visit(t);
  await page.getByLabel(`Edit ${lan}`).click();
  await input(page, 'Domain').fill('mine.example');
  await page.keyboard.press('Enter');
  await sees(page, '.subnet-preview', 'mine.example');
  await node.api(`networks/${lan}`, { set: { domain: 'theirs.example', ntp: '10.77.0.7' } }, 'PATCH');
  await page.click('[data-confirm=network]');
  await sees(page, 'dialog [role=alert]', 'Nothing was saved');
  await sees(page, '.subnet-preview', 'theirs.example');
  await save(page);
  assert.deepEqual(await stored(node, lan), { domain: 'mine.example', ntp: '10.77.0.7' });
});

test('a relayed network is added from its notice, allows another relay, and is removed', async (t) => {
  const drops = [unknownRelay, { ...unknownRelay, node: 'n2' }, unlistedRelay, routineDrop];
  const { node, page } = await visit(t, (p) => mockDrops(p, drops));
  await sees(page, '[data-kind=unknown-relay]', /^(?!.*lpmos network).*4 requests on n1, 4 requests on n2/);
  assert.ok(await page.isHidden('[data-kind=malformed]'));
  await page.click('summary:has-text("normal operation")');
  await sees(page, '[data-kind=malformed]', '<b>malformed</b>');
  await inspect(page, 'main');

  await page.getByLabel('Add network for relay 10.9.0.1').click();
  await page.click('[data-do=preview]');
  await sees(page, '.subnet-preview', 'Without a DHCP range');
  await page.click('dialog button:text-is("Back")');
  await input(page, 'DHCP range').fill('10.9.0.100-10.9.0.199');
  for (const [label, name, bad] of [['Network', 'network', '10.9.0.0/33'], ['Served through', 'via', 'eth9']]) {
    const suggested = await input(page, label).inputValue();
    await input(page, label).fill(bad);
    await page.keyboard.press('Enter');
    await page.fill(`[data-field=${name}] [aria-invalid=true]`, suggested);
  }
  await page.click('[data-do=preview]');
  await save(page);
  await page.getByLabel('Allow relay 10.9.0.2').click();
  await page.click('[data-do=preview]');
  await save(page);
  assert.deepEqual(await stored(node, '10.9.0.0/24'), { range: '10.9.0.100-10.9.0.199', router: '10.9.0.1', relays: '10.9.0.1,10.9.0.2' });

  await node.api('networks/10.9.0.0/24', { reset: ['relays'] }, 'PATCH');
  await page.click('.subnets a:text-is("10.9.0.0/24")');
  await sees(page, '#page', 'any in a relayed network');
  await page.click('text=Remove…');
  await sees(page, '.subnet-preview', 'will stop responding');
  await save(page);
  await page.waitForSelector('.subnets tbody');
  assert.deepEqual(await page.locator('.subnets tbody a').allInnerTexts(), [lan]);
});

test('a notice for an added network offers to serve it through another interface', async (t) => {
  const { page } = await visit(t, async (p, node) => {
    await node.api('networks', { network: '10.9.0.0/24' });
    await mockDrops(p, [{ ...unknownRelay, node: 'n2', interface_network: '10.78.0.0/24' }]);
  });
  await page.getByLabel('Add network for relay 10.9.0.1').click();
  assert.equal(await input(page, 'Served through').inputValue(), `${lan}, 10.78.0.0/24`);
});

test('5,000 networks are paged and searched, and a full one comes first', async (t) => {
  const { page } = await visit(t, (p) => mockNetworks(p, 5000));
  assert.equal(await page.locator('.subnets tbody tr').count(), 10);
  await sees(page, '.subnets tbody tr:first-child', /10\.119\.135\.0\/24.*100 of 100full/);
  await page.click('.subnets button:text-is("Next")');
  await sees(page, '.subnets', '11 to 20 of 5,001 networks');
  await page.getByLabel('Search networks').fill('10.110.7.42');
  await sees(page, '.subnets tbody tr:only-child', '10.110.7.0/24');
});

test('an operator can only read', async (t) => {
  const { page } = await visit(t, async (p, node) => {
    await node.api(`networks/${lan}`, { set: { domain: 'example.org' } }, 'PATCH');
    await p.context().addCookies([{ name: 'test-role', value: 'operator', url: node.url }]);
    await mockDrops(p, [unknownRelay, unlistedRelay]);
  });
  await page.waitForSelector('.drops button[title="Only an admin can do this."]');
  assert.deepEqual(await page.locator('#page button:enabled').allInnerTexts(), []);
  await page.click(`.subnets a:text-is("${lan}")`);
  await sees(page, '.subnet td', 'example.org');
  assert.deepEqual(await page.locator('#page button:enabled').allInnerTexts(), []);
});

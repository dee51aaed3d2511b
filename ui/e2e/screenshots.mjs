// Regenerates the manual's screenshots from the views in look_views.mjs. `make screenshots` runs it.
// Usage: screenshots.mjs DIR [NAME,NAME...]
import { readdir } from 'node:fs/promises';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { views as sharedViews } from './look_views.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

/** Starts a node with four machines. One disk of m-3 is failing. */
async function startRackToCheck() {
  const node = await startNode({ machines: 4, phase: 'discovered' });
  for (const n of [1, 2, 3, 4]) {
    const { inventory } = await node.api(`machines/m-${n}`);
    const disks = inventory.disks.map(({ wwn, serial, size_bytes }) => ({ disk: { wwn, serial, size_bytes }, grade: 'good' }));
    if (n === 3) Object.assign(disks[0], { grade: 'bad', reason: 'SMART predicts a failure' });
    const neighbour = { switch: 'leaf-7', chassis: '7', port: `Ethernet${n}` };
    const ports = inventory.nics.map(({ mac }) => ({ mac, link: true, speed_mbps: 25000, grade: 'good', neighbour }));
    await node.step('readings', [`m-${n}`], { readings: { memory: { grade: 'good' }, disks, ports } });
  }
  return node;
}

async function chooseDebian(page) {
  await page.selectOption('#f-image', 'debian-12');
  await page.waitForSelector('dialog [aria-busy=false] >> text=New OS: debian-12');
}

const views = {
  ...sharedViews,
  'first-image': { node: () => startNode({ noImages: true }), at: '', ready: '[data-step] [open] button' },
  'pool-in-use': { ...sharedViews.allocated, then: undefined },
  'install-debian': { ...sharedViews.install, each: chooseDebian },
  'review-debian': { ...sharedViews['review-40'], each: chooseDebian },
  'erase-data': { ...sharedViews['install-on-data'], then: async (page) => {
    await act(page, 'erase');
    await page.waitForSelector('dialog .plan-disk.dies');
  } },
  check: { node: startRackToCheck, at: '#/', ready: 'tr[data-key]', then: async (page) => {
    await page.check('th.c-pick input');
    await actOnSelection(page, 'check');
    await page.waitForSelector('dialog tbody tr');
  } },
};

/** For each docs/NAME.png: its view, the window size, and the element to crop to. */
const screenshots = {
  'first-run': { view: 'first-image', height: 680 },
  install: { view: 'install-debian', height: 1000, crop: 'dialog[open]' },
  review: { view: 'review-debian', height: 1100, crop: 'dialog[open]' },
  batch: { view: 'rollout', height: 764 },
  dashboard: { view: 'machines-lab', width: 1440, height: 860 },
  racks: { view: 'racks', width: 1500, height: 720 },
  disks: { view: 'disk-table', height: 800 },
  network: { view: 'network-large', height: 760 },
  pools: { view: 'pool-in-use', height: 700 },
  checks: { view: 'check', height: 900, crop: 'dialog[open]' },
  erase: { view: 'erase-data', height: 1000, crop: 'dialog[open]' },
};

async function capture(browser, screenshot, path) {
  const view = views[screenshot.view];
  const node = await view.node();
  const page = await browser.newPage({
    viewport: { width: screenshot.width ?? 1280, height: screenshot.height },
    colorScheme: 'light', locale: 'en-US', timezoneId: 'UTC',
  });
  const errors = [];
  page.on('pageerror', (error) => errors.push(error));
  await page.goto(node.url + view.at);
  await page.waitForSelector(view.ready);
  await view.then?.(page, node);
  await view.each?.(page);
  await page.mouse.move(0, 0);
  await page.evaluate(() => { document.documentElement.dataset.theme = 'light'; });
  if (errors.length) throw errors[0];
  const target = screenshot.crop ? page.locator(screenshot.crop) : page;
  await target.screenshot({ path, animations: 'disabled' });
  await page.close();
}

const [dir, only] = process.argv.slice(2);
const names = only?.split(',') ?? Object.keys(screenshots);
const existing = (await readdir(dir)).filter((file) => file.endsWith('.png')).map((file) => file.replace(/\.png$/, ''));
const unknown = [...names, ...existing].filter((name) => !Object.hasOwn(screenshots, name));
if (unknown.length) throw new Error(`no view is defined for ${unknown.join(', ')}; add it to ui/e2e/screenshots.mjs`);

// The files are embedded in the binary, and text without subpixel colors compresses much better.
const browser = await launch(['--disable-lcd-text']);
for (const name of names) {
  await capture(browser, screenshots[name], `${dir}/${name}.png`).catch((error) => {
    console.error(`${name}: ${error}`);
    process.exitCode = 1;
  });
}
await browser.close();

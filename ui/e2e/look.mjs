// Takes screenshots of the dashboard in every size and theme. docs/dashboard.png is "labels", docs/racks.png "racks".
//   go test -tags browser -count=1 ./ui -run Dashboard -script 'look.mjs DIR [NAME,NAME]'
import { mkdir } from 'node:fs/promises';
import { launch } from './browser.mjs';
import { furnish } from './furnish.mjs';
import { startNode, unknown } from './node.mjs';

const dir = process.argv[2] ?? 'shots';
await mkdir(dir, { recursive: true });
const browser = await launch();
const errors = [];
async function shot(name, { machines = 36, scheme = 'light', width = 1440, height = 860, hash = '', then = async () => {} } = {}) {
  const node = await startNode({ machines });
  const page = await browser.newPage({ viewport: { width, height }, colorScheme: scheme });
  page.on('console', (m) => { if (m.type() === 'error') errors.push(`${name}: ${m.text()}`); });
  page.on('pageerror', (e) => errors.push(`${name}: ${e.stack}`));
  await page.goto(node.url + hash);
  await page.waitForSelector('body[data-link=live]', { state: 'attached' });
  await page.waitForTimeout(900);
  await then(page, node);
  await page.waitForTimeout(600);
  await page.screenshot({ path: `${dir}/${name}.png` });
  await page.close();
}
const silent = (p, n) => n.run('peer-down');
const cutOff = (p, n) => n.run('cut-off');
const stalls = (p, n) => n.stallTwo();
const stalledPage = async (p, n) => { await stalls(p, n); await p.reload(); await p.waitForSelector('.stalled:visible'); };
const racked = async (p, n) => { await furnish(n); await p.waitForSelector('#batches [aria-valuenow="50"]'); };
const picked = async (p, n) => { await racked(p, n); await p.click('tr[data-key] input >> nth=1'); await p.click('tr[data-key] input >> nth=3', { modifiers: ['Shift'] }); await p.mouse.move(0, 0); };
const racks = { hash: '#/?view=racks', machines: 72, then: racked };
const only = process.argv[3];
const shots = {
  fleet: {}, 'fleet-dark': { scheme: 'dark' }, 'fleet-1000': { machines: 1000 }, 'fleet-320': { width: 320, height: 640 }, 'fleet-900': { width: 900 },
  'fleet-730': { width: 730 }, 'fleet-1110': { width: 1110 }, 'fleet-1500': { width: 1500 },
  labels: { then: racked }, selection: { then: picked, scheme: 'dark', hash: '#/?group=rack' }, 'selection-320': { then: picked, width: 320, height: 900 }, 'labels-910': { then: racked, width: 910 },
  racks, 'racks-dark': { ...racks, scheme: 'dark' }, 'racks-320': { ...racks, width: 320 },
  empty: { machines: 0 },
  lost: { then: async (p, n) => { await n.run('offline'); await p.waitForTimeout(1500); } },
  machine: { hash: '#/m/m-3', height: 1500 }, 'machine-dark': { hash: '#/m/m-4', scheme: 'dark', height: 1500 }, 'machine-320': { hash: '#/m/m-4', width: 320, height: 1400 },
  'machine-failed': { hash: '#/m/m-9' },
  approve: { hash: '#/m/m-4', then: (p) => p.click('button[data-act=approve]') },
  'approve-contents': { machines: 20, hash: '#/?q=m-7', then: async (p, n) => { await n.run('report', { machine: 7, contents: { table: 'gpt', os: 'Windows' } }); await p.click('a[data-filter=""]'); await p.keyboard.press('/'); await p.fill('#q', 'state:discovered'); await p.waitForTimeout(300); await p.click('tr[data-key] button'); await p.waitForTimeout(500); } },
  create: { scheme: 'dark', then: async (p) => { await p.click('#new-task'); await p.waitForSelector('dialog[open]'); } },
  'install-320': { width: 320, height: 640, then: async (p) => { await p.fill('#q', 'state:discovered'); await p.waitForTimeout(300); await p.click('tr[data-key] button'); await p.waitForTimeout(500); } },
  cluster: { hash: '#/c' }, 'cluster-dark': { hash: '#/c', scheme: 'dark', then: silent }, 'cluster-cut-off': { hash: '#/c', then: cutOff }, 'cluster-320': { hash: '#/c', width: 320, height: 900, then: silent },
  'fleet-cut-off': { then: cutOff }, 'fleet-cut-off-320': { width: 320, height: 640, then: cutOff }, 'cluster-remove': { hash: '#/c', then: async (p) => { await p.click('[data-node=n-3] button'); await p.click('.menu [data-act=remove]'); } }, 'cluster-add': { hash: '#/c', scheme: 'dark', then: (p) => p.click('text=Add a node') },
  elsewhere: { then: async (p, n) => { await n.run('offline'); await p.waitForSelector('#banner:not([hidden])'); } },
  audit: { hash: '#/a' }, 'audit-320': { hash: '#/a', width: 320, height: 640 },
  'stalled-fleet': { then: stalls }, 'stalled-fleet-dark': { scheme: 'dark', then: stalls }, 'stalled-fleet-320': { width: 320, height: 640, then: stalls },
  'stalled-machine': { hash: '#/m/m-4', height: 1100, then: stalledPage }, 'stalled-machine-dark': { hash: '#/m/m-4', height: 1100, scheme: 'dark', then: stalledPage }, 'stalled-machine-320': { hash: '#/m/m-4', width: 320, height: 1200, then: stalledPage },
  'stalled-network': { hash: '#/network', height: 900, then: stalledPage }, 'stalled-network-dark': { hash: '#/network', height: 900, scheme: 'dark', then: stalledPage },
  unknown: { then: async (p, n) => { await n.stallTwo(); await p.goto(`${n.url}#/w/${unknown.mac}`); await p.waitForSelector('.way-line'); } },
  images: { hash: '#/images' }, network: { hash: '#/network', scheme: 'dark' }, help: { then: (p) => p.keyboard.press('?') },
};
for (const [name, options] of Object.entries(shots)) if (!only || only.split(',').includes(name)) await shot(name, options).catch((e) => errors.push(`${name}: ${e}`));
await browser.close();
console.log(errors.length ? errors.join('\n') : 'no errors');

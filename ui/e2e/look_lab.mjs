// The views of look.mjs that show health data, power and a pool in use.
import { startLab, visitAsHolder } from './lab.mjs';
import { actOnSelection } from './selection.mjs';

let started;
const node = () => (started ??= startLab());
const list = (query = '') => ({ node, at: `#/?q=${query}`, ready: 'tr[data-key]' });
const tab = (name, ready) => ({ node, at: `#/m/m-9/${name}`, ready });
const action = (query, name) => ({ ...list(query), then: async (page) => {
  await page.check('th.c-pick input');
  await actOnSelection(page, name);
  await page.waitForSelector('dialog [data-confirm]:enabled');
} });

export const labViews = {
  'machines-lab': list(),
  'disk-search': list('ZL2K9A2'),
  'disk-table': { ...tab('disks?disk=ZL2K9A2', '.drive.found'), each: (page) => page.locator('.found').scrollIntoViewIfNeeded() },
  'nic-table': tab('network', '[data-panel=network] .devices'),
  health: tab('hardware', '.health .card'),
  rescue: action('state:installed', 'rescue'),
  'add-to-pool': action('id=m-3,m-4,m-5', 'add_to_pool'),
  'pool-approval': { ...list('id=m-4,m-5,m-7'), node: startLab, then: async (page) => {
    await page.check('th.c-pick input');
    await actOnSelection(page, 'add_to_pool');
    await page.click('dialog [data-confirm]');
    await page.waitForSelector('#count');
  } },
  holder: { ...list(), then: visitAsHolder },
  allocated: { node, at: '#/pools', ready: '#page table', then: async (page) => {
    await page.click('#page button.primary');
    await page.fill('#f-purpose', 'kernel builds');
    await page.selectOption('#f-preset', 'Image debian-12');
    await page.click('dialog [data-confirm]');
    await page.waitForSelector('dialog h2:has-text("allocated")');
  } },
};

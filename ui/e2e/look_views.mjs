// The views of which look.mjs takes pictures, and the nodes that they need.
import { act } from './act.mjs';
import { startFailedPreset, startFaults, startIncidents, startOutages, startRestored, startSilent, startStoppedRollout } from './failure_racks.mjs';
import { edit, furnish } from './furnish.mjs';
import { labViews } from './look_lab.mjs';
import { startNode, unknown } from './node.mjs';
import { startMixedRack } from './mixed_rack.mjs';
import { mockDrops, mockNetworks, routineDrop, unknownRelay } from './network_mocks.mjs';
import { startAlikeRack, startRollout } from './review_racks.mjs';
import { actOnSelection } from './selection.mjs';

const key = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna@laptop';
const system = { table: 'gpt', os: 'Ubuntu 22.04.4 LTS', partitions: [{ number: 1, start_bytes: 1 << 20, size_bytes: 8e9, filesystem: 'ext4' }] };

/** Starts its node at the first call, and gives the same one afterwards. */
function once(start) {
  let node;
  return () => (node ??= start());
}

/** A node as it is after its first start. */
const empty = once(async () => {
  const node = await startNode({ noImages: true });
  await node.changeMembers((members) => members.forEach((m) => { m.described.no_network = true; }));
  return node;
});

/** Machines in every state. */
const busy = once(async () => {
  const node = await startNode({ machines: 36 });
  await node.api('presets/base', { name: 'base', default: true, image: 'debian-12', ssh_keys: [key] }, 'PUT');
  await node.api('webhooks/alerts', { url: 'https://alerts.example.org/lpmos', events: ['failures'] }, 'PUT');
  node.batch = await furnish(node);
  await node.run('stall', unknown);
  return node;
});

/** Three racks at work, with a few machines that need a person. */
const site = once(async () => {
  const phases = ['failed', 'waiting', ...Array(5).fill('installing'), 'queued', ...Array(46).fill('installed')];
  const node = await startNode({ machines: 0 });
  for (const [i, phase] of phases.entries()) {
    const n = (i * 7) % phases.length, role = ['shop', 'api', 'cache'][n % 3];
    await node.run('add', { machine: i + 10, phase });
    await edit(node, `m-${i + 10}`, { name: `web-${i + 10}`, labels: { rack: `r${1 + Math.floor(n / 18)}`, unit: `${1 + n % 18}`, role } });
  }
  await node.run('stall', { machine: 17 });
  return node;
});

/** Ten machines with BMCs that run a system. */
const running = once(async () => {
  const node = await startNode({ machines: 10, phase: 'installed' });
  await node.api('presets/base', { name: 'base', default: true, image: 'debian-12', ssh_keys: [key] }, 'PUT');
  await node.api('bmc-networks', { network: '10.77.1.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (let i = 1; i <= 10; i++) {
    await node.api(`machines/m-${i}/bmc`, { address: `10.77.1.${i}` }, 'PUT');
    await node.step('report', [`m-${i}`], { contents: system });
    await node.step('bmc-off', [`m-${i}`]); // which ends its agent
    await node.step('bmc-answers', [`m-${i}`]);
  }
  return node;
});

/** Installed and new machines with data disks. */
const mixed = once(startMixedRack);

/** A pool that waits for its approval. pools.mjs takes pictures of one that is in use. */
const pooled = once(async () => {
  const node = await startNode({ machines: 3, phase: 'discovered' });
  await node.api('pools/lab', { machines: ['m-1', 'm-2', 'm-3'], erase: 'clear' }, 'PUT');
  return node;
});

const incidents = once(startIncidents);
const faults = once(startFaults);
const outages = once(startOutages);

/** The user data of a preset has failed, and the preset has been corrected since. */
const corrected = once(async () => {
  const userData = '#cloud-config\npackages: [ngnix]\nruncmd:\n  - systemctl enable --now nginx\n';
  const node = await startFailedPreset(userData);
  await node.savePreset(userData.replace('ngnix', 'nginx'));
  return node;
});

const rows = 'tr[data-key]';
const page = (at, ready = '#page .card', node = busy) => ({ node, at, ready });
const selectAll = (p) => p.check('th.c-pick input');
/** A view of a dialog. */
const dialog = (base, open, ready = 'dialog footer') => ({ ...base, then: async (p, node) => { await open(p, node); await p.waitForSelector(ready); } });
/** A view of a menu, which is opened anew in each window. */
const menu = (base, button) => ({ ...base, each: async (p) => {
  if (await p.isVisible(':popover-open')) await p.keyboard.press('Escape');
  if (await p.isHidden(button)) return; // a phone has no columns to choose
  await p.click(button);
  await p.waitForSelector(':popover-open');
} });
const batchPage = (start, which = 'batch') => ({ ...page('#/', rows, start), then: async (p, node) => {
  await p.goto(`${node.url}#/b/${node[which].id}`);
  await p.waitForSelector('.phases');
} });
/** A view after its node has died. */
const lost = (base) => ({ ...base, then: async (p, node) => {
  await node.run('offline');
  await p.waitForSelector('.node-lost #banner');
} });
const list = page('#/', rows);
const network = page('#/network', '.subnets table');
const previewRange = (range) => async (p) => {
  await p.click('.subnets td button');
  await p.fill('[id="f-set.range"]', range);
  await p.keyboard.press('Enter');
};
const hosts = ['name,mac,ip,rack,unit', ...Array.from({ length: 12 }, (_, i) => `db-${i + 10},52:54:00:07:00:${i + 10},10.77.9.${i + 10},r7,${i + 1}`), 'db-22,52:54,,r7,13'].join('\n');

/** Each has its node, its address, what shows that it is there, and perhaps what to do then, or in each window. */
export const views = {
  'first-run': page('', '[data-step=network] [open]', empty),
  'empty-list': page('#/', '#empty h2', empty),
  'empty-images': page('#/images', '#catalog button', empty),
  overview: page('#/overview', '[data-part=batches] li'),
  machines: page('#/', rows, site),
  selection: { ...list, then: async (p) => { await p.click(`${rows} input >> nth=1`); await p.click(`${rows} input >> nth=3`, { modifiers: ['Shift'] }); } },
  ...labViews,
  filter: menu(list, '#filter'),
  columns: menu(list, '#columns'),
  racks: { ...page('#/?view=racks', '[role=option]', site), then: (p) => p.click('[role=option] >> nth=3') },
  import: dialog(list, (p) => p.setInputFiles('#file', { name: 'hosts.csv', mimeType: 'text/csv', buffer: Buffer.from(hosts) }), 'dialog tbody th'),
  machine: page('#/m/m-2', '[data-panel=summary] .card', running),
  'machine-menu': menu(page('#/m/m-4'), '[aria-label="More actions"]'),
  'machine-installing': page('#/m/m-3'),
  'machine-failed': page('#/m/m-9'),
  ...Object.fromEntries(['disks', 'hardware', 'network', 'power', 'timeline', 'history', 'console'].map((tab) => [`machine-${tab}`, page(`#/m/m-1/${tab}`, `[data-panel=${tab}] .card`, running)])),
  unknown: page(`#/w/${unknown.mac}`),
  install: dialog(page('#/m/m-31'), (p) => act(p, 'install'), 'dialog .plan-disk.dies'),
  erase: dialog(page('#/m/m-31'), (p) => act(p, 'erase'), 'dialog .plan-disk.dies'),
  review: dialog(page('#/', rows, running), async (p) => { await selectAll(p); await actOnSelection(p, 'install'); }, 'dialog .plan'),
  'review-40': dialog(page('#/', rows, startAlikeRack), async (p) => { await selectAll(p); await actOnSelection(p, 'install'); }, 'dialog .plan'),
  'review-erase': dialog(page('#/', rows, mixed), async (p) => { await selectAll(p); await actOnSelection(p, 'erase'); }, 'dialog .plan'),
  'install-again': dialog(page('#/m/m-2', '#page .card', mixed), (p) => act(p, 'install'), 'dialog .plan-disk.dies'),
  'install-on-data': dialog(page('#/m/m-4', '#page .card', mixed), async (p) => { await act(p, 'install'); await p.selectOption('#f-disk', 'DATA-4'); }, 'dialog [data-loss=data]'),
  'review-mixed': dialog(page('#/', rows, mixed), async (p) => {
    for (const id of ['m-2', 'm-3', 'm-4']) await p.check(`tr[data-key="m/${id}"] input`);
    await actOnSelection(p, 'install');
    await p.selectOption('#f-image', 'debian-12');
  }, 'dialog [aria-busy=false] [data-machine=m-4]'),
  batch: { ...page('#/overview', '[data-part=batches] a'), then: async (p) => { await p.click('[data-part=batches] a'); await p.waitForSelector('#page table'); } },
  rollout: batchPage(startRollout),
  'failed-overview': page('#/overview', '[data-kind=stalled]', incidents),
  'failed-node': page('#/overview', '[data-kind=alarm]', startSilent),
  'failed-list': page('#/', rows, incidents),
  'failed-batch': batchPage(incidents),
  'failed-rollout': batchPage(() => startIncidents({ at_a_time: 2 })),
  ...Object.fromEntries(['reinstall', 'os', 'certificate', 'plan', 'boot'].map((name, i) => [`failed-${name}`, page(`#/m/m-${i + 1}`, '.notes .note', incidents)])),
  'faults-list': page('#/', rows, faults),
  'faults-racks': page('#/?view=racks', '[role=option]', faults),
  'faults-overview': page('#/overview', '[data-kind=user_data]', faults),
  'faults-batch': batchPage(faults),
  'faults-cancelled': batchPage(faults, 'rollout'),
  ...Object.fromEntries(['user-data', 'dead-server', 'dead-bmc'].map((name, i) => [`faults-${name}`, page(`#/m/m-${i + 1}`, '.notes .note', faults)])),
  'faults-stopped': batchPage(() => startStoppedRollout('#cloud-config\n')),
  'faults-reinstall': dialog(batchPage(faults, 'rollout'), async (p, node) => {
    await p.goto(`${node.url}#/b/${node.rollout.id}`);
    await p.click('.main-action .primary');
  }, 'dialog .plan'),
  'user-data-overview': page('#/overview', '[data-kind=user_data]', corrected),
  'user-data-list': page('#/', rows, corrected),
  'user-data-batch': batchPage(corrected),
  'user-data-machine': page('#/m/m-1', '.first-boot', corrected),
  'user-data-review': dialog(page('#/m/m-1', '.first-boot', corrected), (p) => act(p, 'install'), '[data-do=use-preset]'),
  'user-data-discard': dialog(page('#/m/m-1', '.first-boot', corrected), async (p) => {
    await act(p, 'install');
    await p.fill('#f-user_data', '#cloud-config\npackages: [nginx]\n');
    await p.keyboard.press('Escape');
  }, '[data-do=discard]'),
  'user-data-accept': dialog(page('#/', rows, corrected), async (p) => { await selectAll(p); await actOnSelection(p, 'accept_user_data'); }),
  'review-unseen': dialog(page('#/?q=state:installed', rows, startMixedRack), async (p, node) => {
    await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
    for (const i of [2, 3]) await node.api(`machines/m-${i}/bmc`, { address: `127.0.0.${i}` }, 'PUT');
    await node.step('bmc-answers', ['m-2', 'm-3']);
    await selectAll(p);
    await actOnSelection(p, 'erase');
    await p.check('dialog .plan input');
  }, 'dialog footer:has-text("may hold data")'),
  'outages-list': page('#/', rows, outages),
  'outages-overview': page('#/overview', '[data-kind=powered_off]', outages),
  ...Object.fromEntries(['off', 'other-mac', 'approval', 'profile', 'user-data'].map((name, i) => [`outages-${name}`, page(`#/m/m-${i + 2}`, '.notes .note', outages)])),
  'lost-overview': lost(page('#/overview', '.calm', () => startNode({ machines: 6, phase: 'installed' }))),
  'lost-list': lost(page('#/', rows, startFaults)),
  pools: page('#/pools', '#page table', pooled),
  images: page('#/images', '#catalog button'),
  'images-unregistered': { ...page('#/images', '.unregistered-images td', startRestored), each: (p) => p.locator('.unregistered-images').scrollIntoViewIfNeeded() },
  presets: page('#/presets', '[data-preset]'),
  'preset-edit': dialog(page('#/presets', '[data-preset]', corrected), (p) => p.getByLabel('Edit web').click()),
  network,
  'network-large': dialog(network, async (p) => {
    await mockDrops(p, [unknownRelay, routineDrop]);
    await mockNetworks(p, 5000);
    await p.reload();
  }, '.subnets .badge.bad'),
  'network-settings': { ...page('#/network/10.77.0.0%2F24'), then: async (p, node) => {
    await node.api('networks/10.77.0.0/24', { set: { dns: '10.77.0.53,10.77.0.54', domain: 'example.org' } }, 'PATCH');
    await p.waitForSelector('[data-source=cluster]');
  } },
  addresses: dialog(network, (p) => p.click('.tabs >> text=Addresses'), '.address-filter'),
  'network-edit': dialog(network, previewRange('10.77.0.130-10.78.0.9'), '[aria-invalid=true]'),
  'network-preview': dialog(network, previewRange('10.77.0.104-10.77.0.199'), '.subnet-preview'),
  cluster: page('#/c', '[data-node]'),
  'add-node': dialog(page('#/c', '[data-node]'), (p) => p.click('#page button.primary'), 'dialog .command'),
  doctor: page('#/doctor', '.checks'),
  audit: page('#/a', '#page tbody tr'),
  certificates: page('#/certificates'),
  ...Object.fromEntries(['policy', 'users', 'sso', 'webhooks', 'profiles', 'expectations', 'trust', 'backup', 'support'].map((tab) => [`settings-${tab}`, page(`#/settings/${tab}`)])),
  'settings-history': { ...page('#/settings/policy'), each: (p) => p.getByLabel('Task retention').scrollIntoViewIfNeeded() },
  'backup-passphrase': dialog(page('#/settings/backup'), (p) => p.click('text=Download backup…')),
  'backup-done': dialog(page('#/settings/backup'), async (p) => {
    await p.click('text=Download backup…');
    for (const id of ['#f-passphrase', '#f-repeated']) await p.fill(id, 'four words that rhyme');
    await p.click('dialog [data-confirm]');
  }, 'dt:text-is("Last backup")'),
  'image-prepare': dialog(page('#/images', '#catalog button'), async (p) => {
    await p.click('[aria-label="More actions for debian-12"]');
    await p.click('.menu >> text=Prepare…');
  }),
  'install-over-ssh': dialog(list, async (p) => {
    await p.click('#more');
    await p.click('.menu >> text=Install over SSH…');
    await p.fill('#f-ssh', 'root@192.0.2.10');
  }),
  'discover-bmcs': dialog(list, async (p) => {
    await p.click('#more');
    await p.click('.menu [data-act=discover]');
  }),
  account: page('#/u'),
  help: dialog(list, (p) => p.keyboard.press('?')),
  manual: page('manual/tutorial', 'h1'),
};

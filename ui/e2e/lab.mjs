// A node whose machines have BMCs, health data and a pool, for fleet_jobs.test.mjs and look.mjs.
import { edit, startBatch } from './furnish.mjs';
import { startNode } from './node.mjs';

export const longName = 'ceph-osd-fra1-prod-storage-001';

const nvme = (n) => ({ name: `nvme${n}n1`, serial: `S64FNE0R80${n}`, model: 'Samsung PM9A3', size_bytes: 960e9, transport: 'nvme' });
const hdd = (n) => ({
  name: `sd${'abcd'[n]}`, serial: `ZL2K9A${n}`, wwn: `naa.5000c500c8a1b20${n}`, model: 'Seagate Exos X16', size_bytes: 16e12,
  transport: 'sas', rotational: true,
  contents: { table: 'gpt', partitions: [{ number: 1, start_bytes: 1 << 20, size_bytes: 15.9e12, filesystem: 'xfs', fs_label: `data${n}` }] },
});
const virtualCD = { name: 'sdz', model: 'Virtual CD', size_bytes: 1e9, transport: 'usb', removable: true, erasing: { remote: true } };

/** Adds m-9, whose disk ZL2K9A1 is failing. */
async function addFileServer(node) {
  const disks = [nvme(0), nvme(1), hdd(0), hdd(1), hdd(2)];
  await node.run('with-disks', { machine: 9, disks: [...disks, virtualCD] });
  const health = disks.map(({ serial, wwn, size_bytes, rotational }, i) => ({
    disk: { serial, wwn, size_bytes }, grade: 'good', celsius: 34 + i, power_on_hours: 21040, media_errors: 0,
    ...(rotational ? { bad_sectors: 0, place: { bay: `${i}` } } : { percent_used: 7 + 55 * i, place: { slot: `${i + 1}` } }),
  }));
  Object.assign(health[3], { grade: 'bad', reason: 'SMART predicts a failure', bad_sectors: 214 });
  const neighbour = { switch: 'leaf-7', chassis: '7', port: 'Ethernet9', vlan: 30 };
  const ports = [{ mac: '52:54:00:00:00:09', link: true, speed_mbps: 25000, grade: 'good', neighbour }];
  await node.step('readings', ['m-9'], { readings: { memory: { grade: 'good' }, disks: health, ports } });
  await edit(node, 'm-9', { name: longName });
}

/** Pool ci has m-1 to m-3 and a limit of 72 hours. The user holds two of them. */
async function addPool(node) {
  await node.api('pools/ci', { machines: ['m-1', 'm-2', 'm-3'], longest_hours: 72 }, 'PUT');
  const review = await node.api('pools/ci/review');
  const plans = review.machines.map(({ machine_id, plan_hash, has_data, disks }) => ({ machine_id, plan_hash, has_data, disks }));
  await node.api('pools/ci/approve', { plans, confirm: plans.length });
  await node.api('pools/ci/allocate', { count: 2, purpose: 'load tests' });
}

export async function startLab() {
  const node = await startNode({ machines: 0 });
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (let i = 1; i <= 8; i++) {
    if (i <= 6) await node.run('with-disks', { machine: i, disks: [{ ...nvme(0), serial: `BLANK${i}`, logical_sector: 512 }] });
    else await node.run('add', { machine: i, phase: 'installed' });
    await edit(node, `m-${i}`, { labels: { rack: 'r1', role: i <= 3 ? 'runner' : 'web' } });
    await node.api(`machines/m-${i}/bmc`, { address: `127.0.0.${i}` }, 'PUT');
    await node.step(i === 8 ? 'bmc-off' : 'bmc-answers', [`m-${i}`]);
  }
  await addFileServer(node);
  await addPool(node);
  await startBatch(node, ['m-6']);
  await node.step('progress', ['m-6'], { percent: 45 });
  return node;
}

/** Opens the dashboard's first page with the role holder. */
export async function visitAsHolder(page, node) {
  await page.context().addCookies([{ name: 'test-role', value: 'holder', url: node.url }]);
  await page.goto(node.url);
  await page.waitForSelector('#page .power-sign');
}

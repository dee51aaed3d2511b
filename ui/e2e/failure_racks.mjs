// Nodes with failures, for failures.test.mjs and look.mjs.
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';

/**
 * The reinstall of m-1 could not start and is still approved. m-2 is unreachable, the BMC of m-3 has a new
 * certificate, no disk of m-4 fits its task, and m-5 has stalled.
 */
export async function startIncidents(roll) {
  const node = await startNode({ machines: 3, phase: 'installed' });
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const i of [1, 2, 3]) {
    await node.api(`machines/m-${i}/bmc`, { address: `127.0.0.${i}` }, 'PUT');
    await node.step('bmc-pinned', [`m-${i}`]);
  }
  for (const step of ['report', 'bmc-off', 'bmc-answers']) await node.step(step, ['m-1']);
  for (const machine of [4, 5, 6]) await node.run('add', { machine, phase: 'discovered' });
  const request = { settings: { image: 'debian-12' }, restart: true };
  const review = await node.api('batches/plan', { ...request, machines: roll ? ['m-1', 'm-6'] : ['m-1'], roll });
  const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  const batch = await node.api('batches', { ...request, plans, roll: review.roll, confirm: plans.length, shutdowns: 1 });
  if (roll) await node.step('next-round', ['m-1']);
  await node.step('bmc-wrong-password', ['m-1']);
  await node.step('unseen', ['m-2']);
  await node.step('bmc-new-certificate', ['m-3']);
  await node.api('tasks', { machine_id: 'm-4', settings: { image: 'tiny', disk: 'model=NONE' } });
  await node.run('stall', { machine: 5 });
  return { ...node, batch };
}

/**
 * In one batch, the user data of m-1 has failed, m-2 is dead, the BMC of m-3 is dead, m-4 is powered off, and m-5 is
 * healthy. In a cancelled rollout, the user data of m-6 has failed, and m-7 and m-8 were never touched.
 */
export async function startFaults() {
  const node = await startNode({ machines: 8, phase: 'discovered' });
  const ids = (...numbers) => numbers.map((n) => `m-${n}`);
  for (let i = 1; i <= 8; i++) await node.api(`machines/m-${i}`, { name: `web-${i}`, labels: { rack: 'r1', unit: `${i}` } }, 'PUT');
  const install = async (machines, roll) => {
    const settings = { image: 'debian-12', user_data: '#cloud-config\npackages: [nginx]\n' };
    const review = await node.api('batches/plan', { machines, settings, roll });
    const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
    return node.api('batches', { settings, plans, roll: review.roll, confirm: plans.length });
  };
  const batch = await install(ids(1, 2, 3, 4, 5));
  await node.step('finish', ids(1));
  await node.step('user-data-failed', ids(1));
  await node.step('up', ids(2, 3, 4, 5));
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const i of [2, 3, 4, 5]) await node.api(`machines/m-${i}/bmc`, { address: `127.0.0.${i}` }, 'PUT');
  await node.step('bmc-answers', ids(2, 3, 5));
  await node.step('unseen', ids(2));
  await node.step('bmc-dead', ids(3));
  await node.step('bmc-off', ids(4));

  const rollout = await install(ids(6, 7, 8), { at_a_time: 1 });
  for (const step of ['next-round', 'finish', 'user-data-failed']) await node.step(step, ids(6));
  await node.api(`batches/${rollout.id}/cancel`, {});
  return { ...node, batch, rollout };
}

/** Three servers run an OS. A rollout of the preset web has stopped, because this user data has failed on m-1. */
export async function startStoppedRollout(userData) {
  const node = await startNode({ machines: 3, phase: 'discovered' }), ids = ['m-1', 'm-2', 'm-3'];
  await node.run('file-servers', { machine: 1 }); // only their image, debian-13, whose partitions are known
  await node.api('presets/base', { default: true, image: 'debian-13' }, 'PUT');
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const [i, id] of ids.entries()) {
    const task = await node.api('tasks', { machine_id: id, preset: 'base' });
    await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
    await node.step('up', [id]);
    await node.api(`machines/${id}/bmc`, { address: `127.0.0.${i + 1}` }, 'PUT');
    await node.step('bmc-answers', [id]);
  }
  const savePreset = (text) => node.api('presets/web', { image: 'debian-13', user_data: text }, 'PUT');
  const takeTurn = async (id, result) => {
    const [{ contents }] = (await node.api(`machines/${id}`)).inventory.disks;
    for (const step of ['next-round', 'bmc-answers', 'report', 'finish', result]) await node.step(step, [id], { contents });
  };
  await savePreset(userData);
  const request = { preset: 'web', reinstall: true, restart: true };
  const { machines, roll } = await node.api('batches/plan', { ...request, machines: ids, roll: { at_a_time: 1 } });
  const plans = machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash, has_data: true }));
  const batch = await node.api('batches', { ...request, plans, roll, confirm: 3, shutdowns: 3 });
  await takeTurn('m-1', 'user-data-failed');
  return { ...node, batch, savePreset, takeTurn };
}

/**
 * m-1 was powered off by somebody else, m-2 after it had stopped responding, and another MAC answers for m-3. m-4 is down
 * until its plan is approved again, m-5 cannot boot its profile, and the user data of m-6 does not end.
 */
export async function startOutages() {
  const node = await startNode({ machines: 5, phase: 'installed' });
  await node.run('add', { machine: 6, phase: 'installing' });
  for (const step of ['finish', 'user-data-running']) await node.step(step, ['m-6']);
  await node.run('wait', { seconds: 1200 });
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const i of [1, 2, 3, 4]) await node.api(`machines/m-${i}/bmc`, { address: `127.0.0.${i}` }, 'PUT');
  await node.step('bmc-answers', ['m-1', 'm-2', 'm-3', 'm-4']);
  await node.step('unseen', ['m-2']);
  await node.step('bmc-off', ['m-1', 'm-2']);
  await node.step('other-mac', ['m-3']);

  for (const step of ['report', 'bmc-off', 'bmc-answers']) await node.step(step, ['m-4'], { contents: { table: 'gpt', os: 'Debian 12' } });
  const request = { settings: { image: 'debian-12' }, restart: true };
  const [{ machine_id, hostname, plan_hash, has_data }] = (await node.api('batches/plan', { ...request, machines: ['m-4'] })).machines;
  await node.api('batches', { ...request, plans: [{ machine_id, hostname, plan_hash, has_data }], confirm: 1, shutdowns: 1 });
  await node.step('bmc-answers', ['m-4']);
  await node.step('report', ['m-4'], { contents: { signatures: ['ceph_bluestore'] } });

  const kiosk = (args) => node.api('profiles', { name: 'kiosk', replace: true, kind: 'script', erases: false, script: `#!ipxe\nchain http://192.0.2.1/kiosk${args}\n` });
  await kiosk('');
  await node.api('machines/m-5/every-boot', { profile: 'kiosk' }, 'PUT');
  await kiosk('/{{label:homepage}}');
  return node;
}

/** Node n2 has an alarm, an API token has expired, and the new OS of m-1 has never reported. */
export async function startSilent() {
  const node = await startNode({ machines: 1, phase: 'installing' });
  await node.run('add', { machine: 2, phase: 'installed' }); // which ends the first-run checklist
  await node.step('finish', ['m-1']);
  await node.api('tokens', { name: 'nightly', role: 'viewer', days: 30 });
  await node.run('wait', { seconds: 31 * 86400 });
  await node.changeMembers(([, n2]) => {
    n2.described.problems = [{ kind: 'alarm', service: 'dhcp', text: 'a firewall drops DHCP requests on eno2', fix: 'run sudo lpmos doctor on the node' }];
  });
  return node;
}

/** A node that stores images which its records do not know, as after a restore. */
export function startRestored() {
  const image = (digit, more) => ({ digest: digit.repeat(64), size_bytes: 2e9, stored_bytes: 3e8, stored_at: '2026-01-05T10:00:00Z', ...more });
  return startNode({ machines: 1, unregistered: [image('a', { former_name: 'tiny' }), image('b', { incomplete: true })] });
}

/** Preset web has been installed on four machines. Its user data has failed on all but m-4. */
export async function startFailedPreset(userData) {
  const node = await startNode({ machines: 4, phase: 'discovered' }), machines = ['m-1', 'm-2', 'm-3', 'm-4'];
  await node.run('file-servers', { machine: 1 }); // only their image, debian-13, whose partitions are known
  const savePreset = (text) => node.api('presets/web', { default: true, image: 'debian-13', ssh_keys: [key], user_data: text }, 'PUT');
  await savePreset(userData);
  const review = await node.api('batches/plan', { machines, preset: 'web' });
  const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  const batch = await node.api('batches', { preset: 'web', plans, confirm: plans.length });
  for (const step of ['finish', 'user-data-failed']) await node.step(step, machines.slice(0, 3));
  await node.step('up', ['m-4']);
  await node.api('bmc-networks', { network: '127.0.0.0/24', user: 'root', password: 'secret' }, 'PUT');
  for (const [i, id] of machines.entries()) await node.api(`machines/${id}/bmc`, { address: `127.0.0.${i + 1}` }, 'PUT');
  await node.step('bmc-answers', machines);
  return { ...node, batch, savePreset };
}

// Nodes for the review of many machines, and for the page of a batch.
import { startNode } from './node.mjs';

const ubuntu = { table: 'gpt', os: 'Ubuntu 22.04.4 LTS', partitions: [{ number: 1, start_bytes: 1 << 20, size_bytes: 8e9, filesystem: 'ext4' }] };

/** @param {number} count */
const ids = (count) => Array.from({ length: count }, (_, i) => `m-${i + 1}`);

/** Starts a node with 40 identical machines that hold an OS. m-27 has failing memory. */
export async function startAlikeRack(prefix = 'worker-r07-u') {
  const node = await startNode({ machines: 40, phase: 'discovered' });
  await node.step('report', ids(40), { contents: ubuntu });
  for (const id of ids(40)) await node.api(`machines/${id}`, { name: `${prefix}${id.slice(2).padStart(2, '0')}` }, 'PUT');
  await node.step('readings', ['m-27'], { readings: { memory: { grade: 'bad', reason: '3 uncorrectable ECC errors' } } });
  return node;
}

/** Starts a node whose batch has machines in every phase. m-6 has failed. */
export async function startRollout() {
  const node = await startNode({ machines: 10, phase: 'discovered' });
  const settings = { image: 'debian-12' };
  const { machines, roll } = await node.api('batches/plan', { machines: ids(10), settings, roll: { at_a_time: 7 } });
  const plans = machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  const batch = await node.api('batches', { settings, plans, roll, confirm: plans.length });
  await node.step('next-round', ['m-1']);
  await node.step('progress', ids(6), { percent: 35 });
  await node.step('up', ['m-1', 'm-2']);
  await node.step('finish', ['m-3']);
  await node.step('progress', ['m-4'], { percent: 62 });
  await node.step('fail', ['m-6']);
  return { ...node, batch };
}

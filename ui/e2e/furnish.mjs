// Fills a node in memory with everything that the list and the rack picture can show.

/** Changes a machine's record. */
export const edit = (node, id, record) => node.api(`machines/${id}`, record, 'PUT');

/** Approves a batch for some machines, and returns it. */
export async function startBatch(node, machines) {
  const settings = { image: 'debian-12' };
  const review = await node.api('batches/plan', { machines, settings });
  const plans = review.machines.map(({ machine_id, hostname, plan_hash }) => ({ machine_id, hostname, plan_hash }));
  return node.api('batches', { settings, plans, confirm: plans.length });
}

/** Takes a node with at least 24 machines in every phase. Racks hold 20 each, from unit 1 up. */
export async function furnish(node) {
  const { machines } = await node.api('machines');
  await Promise.all(machines.map((_, i) => edit(node, `m-${i + 1}`, { labels: { rack: `r${1 + Math.floor(i / 20)}`, unit: `${1 + i % 20}`, role: i % 4 ? 'web' : 'db' } })));
  await edit(node, 'm-20', { labels: { unit: '22', height: '2' } });
  await edit(node, 'm-22', { labels: { unit: '1' } });
  await edit(node, 'm-23', { labels: { unit: '' } });
  await edit(node, 'm-2', { note: 'new fans in March' });
  await edit(node, 'm-8', { out_of_service: 'bad DIMM' });
  await edit(node, 'spare', { name: 'spare', macs: ['52:54:00:aa:00:01'] });
  await node.api('machines/m-1/protect', {});
  await node.step('unseen', ['m-5']);
  await node.run('stall', { machine: 6 });
  const batch = await startBatch(node, ['m-7', 'm-19']);
  await node.step('progress', ['m-7', 'm-19'], { percent: 50 });
  return batch;
}

// @ts-check
// Chooses the sign and color of machines and batches for every view. No DOM.
// A sign is a value of data-phase in style.css: a phase, "warning", or "idle" for gray.

/** @import { Row } from '../list/row.js' */
/** @import * as API from '../types.js' */

/** The sign of each severity, worst first. @type {Record<string, string>} */
export const severitySigns = { critical: 'failed', warning: 'warning', notice: 'waiting' };

/** The sign of a machine's worst problem, or else of its phase. Green needs an OS that is known to run. @param {Row} row */
export function signOf(row, problems = row.problems) {
  const [worst] = problems;
  if (worst) return severitySigns[worst.severity];
  if (row.phase !== 'installed') return row.phase;
  const isUnmonitored = row.machine?.power?.state === 'off' || Boolean(row.machine?.out_of_service);
  return isUnmonitored || row.unseen || row.written || row.handedOver ? 'idle' : 'installed';
}

/** @param {API.Batch} batch @param {string[]} signs of the machines whose latest task is in the batch */
export function batchSign(batch, signs) {
  const hasFailed = batch.failed > (batch.cancelled ?? 0);
  if (hasFailed || signs.includes('failed')) return 'failed';
  if (signs.includes('warning')) return 'warning';
  if (batch.state === 'waiting' || signs.includes('waiting')) return 'waiting';
  if (batch.state === 'running') return batch.erase ? 'erasing' : 'installing';
  if (batch.cancelled) return 'idle';
  if (batch.erase) return 'erased';
  return signs.filter((sign) => sign === 'installed').length === batch.total ? 'installed' : 'idle';
}

/** These happen to a machine whatever its install has done. */
const unrelatedKinds = ['unreachable', 'degraded', 'bad', 'unreported', 'bmc', 'bmc_job', 'revoked', 'conflict', 'unsettled'];

/** The signs of the machines by batch ID. @param {Iterable<Row>} rows */
export function signsByBatch(rows) {
  /** @type {Map<string, string[]>} */
  const batches = new Map();
  for (const row of rows) {
    const id = row.task?.batch_id;
    if (!id) continue;
    if (!batches.has(id)) batches.set(id, []);
    const isDone = row.task?.status === 'completed';
    batches.get(id)?.push(signOf(row, row.problems.filter(({ kind }) => !isDone || !unrelatedKinds.includes(kind))));
  }
  return batches;
}

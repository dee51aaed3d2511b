// The node's problem groups with their links, in the node's order. No DOM.

import { severitySigns } from '../lib/condition.js';
import { plural } from '../lib/text.js';

/** @import { Store } from '../client/feed.js' */
/** @import * as API from '../types.js' */
/** @typedef {API.ProblemGroup} Group for client/feed.js */

/** @param {string} filter */
export const listOf = (filter) => `#/?${new URLSearchParams({ q: filter })}`;

/** The page on which an admin fixes each kind of problem, and its button. @type {Record<string, [string, string]>} */
const pages = {
  webhook: ['#/settings/webhooks', 'Open webhooks'],
  backup: ['#/settings/backup', 'Open backups'],
  unregistered: ['#/images', 'Open images'],
  certificate: ['#/c', 'Open cluster'],
  token: ['#/settings/users', 'Open tokens'],
};

/** @param {Store} store @param {boolean} isAdmin */
export function problemGroups(store, isAdmin) {
  /** What has been said about each machine. @type {Map<string|undefined, string>} */
  const said = new Map();
  return (store.stats.problems ?? []).map((group) => {
    const [page, label] = (isAdmin && pages[group.kind]) || ['', ''];
    const lines = [], isComplete = group.count === group.examples.length;
    for (const example of group.examples) {
      const line = lineOf(store, group.kind, example, said), id = example.machine_id;
      if (isComplete && said.get(id)?.includes(line.text)) continue; // such as the BMC problem that made an install fail
      if (id) said.set(id, `${said.get(id) ?? ''}\n${line.text}`);
      const hasCard = group.kind === 'unregistered' && example.node_id === store.cluster?.node;
      const needsShell = group.kind === 'certificate' || group.kind === 'not_added' || (example.node_id && !hasCard);
      lines.push({ ...line, href: page || linkTo(example), label, fix: needsShell ? example.fix : '' });
    }
    const count = group.count - (group.examples.length - lines.length);
    return { kind: group.kind, title: group.title, count, tone: ['powered_off', 'not_added'].includes(group.kind) ? 'idle' : severitySigns[group.severity], href: group.filter ? listOf(group.filter) : page, lines };
  }).filter((group) => group.count > 0);
}

/**
 * The example's text is the CLI's. Where that can have commands or IDs, the machine's row or the batch has the cause.
 * @param {Store} store @param {string} kind @param {API.ProblemExample} example @param {Map<string|undefined, string>} said
 * @returns {{name: string, text: string, id?: string, action?: string}}
 */
function lineOf(store, kind, { name, text, machine_id: id, batch_id: batchID }, said) {
  const row = store.find(id ?? ''), batch = store.batches.get(batchID ?? '');
  if (batch) {
    const stoppedAt = said.has(batch.roll?.machine_id) && store.find(batch.roll?.machine_id ?? '');
    return { name: `${batch.image} on ${plural(batch.total, 'machine', 'machines')}`, text: stoppedAt ? `stopped at ${stoppedAt.name}` : text };
  }
  if (kind === 'unsettled') return { name, text: row?.machine?.verdict?.unsettled ?? text };
  if (kind === 'approval') return { name, text, id, action: row?.button };
  if (kind !== row?.phase) return { name, text };
  const now = store.now(), isApproved = kind === 'failed' && row.stillApproved(now);
  const action = isApproved ? row.actions.find((a) => a === 'cancel' || a === 'cancel_boot') : row.button;
  return { name, text: row.withApproval(row.says, now), id, action };
}

/** @param {API.ProblemExample} example */
function linkTo(example) {
  if (example.machine_id) return `#/m/${encodeURIComponent(example.machine_id)}`;
  if (example.task_id) return `#/t/${encodeURIComponent(example.task_id)}`;
  if (example.node_id) return '#/c';
  return example.batch_id ? `#/b/${encodeURIComponent(example.batch_id)}` : '';
}

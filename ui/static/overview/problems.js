// The node's problem groups with their links, in the node's order. No DOM.

/** @import * as API from '../types.js' */
/** @typedef {API.ProblemGroup} Group for client/feed.js */

/** The phase whose colour each severity takes. @type {Record<string, string>} */
const tones = { critical: 'failed', warning: 'waiting', notice: 'queued' };

/** @param {string} filter */
export const listOf = (filter) => `#/?${new URLSearchParams({ q: filter })}`;

/** @param {{problems?: API.ProblemGroup[]}} stats @param {boolean} isAdmin only admins can open the webhook settings */
export function problemGroups(stats, isAdmin) {
  return (stats.problems ?? []).map((group) => {
    const settings = group.kind === 'webhook' && isAdmin ? '#/settings/webhooks' : '';
    return {
      kind: group.kind,
      title: group.title,
      count: group.count,
      tone: tones[group.severity],
      href: group.filter ? listOf(group.filter) : settings,
      lines: group.examples.map((example) => ({ name: example.name, text: example.text, href: linkTo(example) || settings })),
    };
  });
}

/** @param {API.ProblemExample} example */
function linkTo(example) {
  if (example.machine_id) return `#/m/${encodeURIComponent(example.machine_id)}`;
  if (example.task_id) return `#/t/${encodeURIComponent(example.task_id)}`;
  return example.batch_id ? `#/b/${encodeURIComponent(example.batch_id)}` : '';
}

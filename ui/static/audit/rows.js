// The rows of the audit's table, and which entries share one. A row says when, who, what and which machine.

import { h } from '../lib/html.js';
import { plural, stamp } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** @typedef {{name: string, href: string}} Subject */

/** The ids with which the node ends a sentence. The group is the name that the machine had then. */
const endingIDs = / \((?:machine ([^\s,]+)(?:, task \S+)?|batch \S+)\)$/;

/**
 * Puts power steps that follow each other into one group, and every other entry into its own. A step that failed is of another kind.
 * @param {API.AuditRecord[]} entries @returns {API.AuditRecord[][]}
 */
export function foldPowerSteps(entries) {
  /** @type {API.AuditRecord[][]} */
  const groups = [];
  for (const entry of entries) {
    const last = groups.at(-1);
    if (entry.kind === 'power.switched' && last?.[0].kind === entry.kind) last.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

/** What an entry is about, with a link if it still exists. @param {API.Store} store @param {API.AuditRecord} e @returns {Subject} */
export function subjectOf({ machines, tasks, batches }, e) {
  const machine = machines.get(e.machine ?? ''), task = tasks.get(e.task ?? '');
  if (machine) return { name: machine.name, href: `#/m/${machine.id}` };
  if (task && !e.machine) return { name: task.target_mac, href: `#/t/${task.id}` };
  if (!e.machine && batches.has(e.batch ?? '')) return { name: 'View batch', href: `#/b/${e.batch}` };
  return { name: endingIDs.exec(e.what)?.[1] ?? '', href: '' };
}

/** The sentence without its author and its ids, which have columns. @param {API.AuditRecord} e */
export function deed(e) {
  const sentence = e.what.replace(endingIDs, '');
  return e.by && sentence.startsWith(`${e.by} `) ? sentence.slice(e.by.length + 1) : sentence;
}

/** @param {API.AuditRecord[]} steps newest first @returns {{words: string, machines: number}} */
export function stepsSummary(steps) {
  const machines = new Set(steps.map((e) => e.machine)).size;
  const last = machines === 1 ? `, latest: ${deed(steps[0])}` : '';
  return { words: plural(steps.length, 'power action', 'power actions') + last, machines };
}

/**
 * @param {API.AuditRecord} e @param {any} what @param {Subject|null} subject null without that column @param {number} now
 * @returns {HTMLElement[]}
 */
export function cells(e, what, subject, now) {
  return [
    h('td.when', null, h('time', { title: e.at }, stamp(e.at, now))),
    h('td.who', { title: e.from && `from ${e.from}` }, e.by ? h('b', null, e.by) : h('span.soft', null, 'automatic'), ' '),
    h('td.what', { title: e.what }, what),
    subject && h('td.subject', null, subject.href ? h('a', { href: subject.href }, subject.name) : subject.name),
  ].filter(Boolean);
}

// @ts-check
// Groups the notices of a review by title, so that each appears once. No DOM, so that Node tests it.

/** @import * as API from '../types.js' */

/** @typedef {{level: string, title: string, preset?: string, names: string[], details: {text: string, names: string[]}[]}} Topic */

const levels = ['blocker', 'danger', 'warning', 'routine'];

/** @param {API.Notice['level']} level @param {string} title @param {(string|false|undefined)[]} [texts] @returns {API.Notice[]} */
export const noticesFrom = (level, title, texts = []) => texts.flatMap((text) => (text ? [{ level, title, text }] : []));

/** @param {API.ReviewRow} row @param {API.Notice[]} common @param {string} refused the title of a problem that has none */
export function noticesOfRow(row, common, refused) {
  if (row.problem) {
    const title = row.notices?.[0]?.title;
    const text = row.kind === 'machine_protected' ? `machine ${row.name} is protected; an admin can unprotect it on its page` : row.problem;
    return noticesFrom('blocker', title ? `${refused}: ${title}` : refused, [text]).map((n) => ({ ...row.notices?.[0], ...n }));
  }
  if (row.raid?.unchanged) return noticesFrom('routine', 'Already has such a volume', [row.raid.text]);
  const later = !row.plan_hash && row.start?.later;
  return [
    ...noticesFrom('danger', 'Data may remain in areas that cannot be erased', row.erasure?.not_reached),
    // A row whose notices are all common still has them as warnings.
    ...(row.notices ?? []).filter(({ text }) => !common.some((notice) => notice.text === text)),
    ...common,
    ...noticesFrom('warning', 'Plan must be approved later', [later && `approve the plan after the machine boots from the network, because ${later}`]),
    ...noticesFrom('warning', 'Installer does not report', [row.no_report && 'LPMOS cannot tell whether the install succeeds']),
    ...noticesFrom(row.fast_boot ? 'routine' : 'warning', row.fast_boot ? 'Fast boot' : 'Fast boot is unavailable', [row.fast_boot_text]),
    ...noticesFrom('routine', 'OS network configuration', [row.uplink_text, ...row.network_lines ?? []]),
  ];
}

/** The most severe first, then the rarest. @param {{name: string, notices: API.Notice[]}[]} machines @returns {Topic[]} */
export function topicsOf(machines) {
  /** @type {Map<string, {level: string, title: string, preset?: string, names: Set<string>, texts: Map<string, Set<string>>}>} */
  const topics = new Map();
  for (const { name, notices } of machines) {
    for (const { level, title = '', text: forCLI, brief = forCLI, preset } of notices) {
      const text = machines.length > 1 ? withoutName(brief, name) : brief;
      const key = `${level} ${title || text}`;
      const topic = topics.get(key) ?? { level, title, preset, names: new Set(), texts: new Map() };
      topic.names.add(name);
      topic.texts.set(text, (topic.texts.get(text) ?? new Set()).add(name));
      topics.set(key, topic);
    }
  }
  return [...topics.values()]
    .map(({ names, texts, ...topic }) => ({
      ...topic, names: [...names], details: [...texts].map(([text, affected]) => ({ text, names: [...affected] })),
    }))
    .sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level) || a.names.length - b.names.length);
}

/** Lets sentences that differ only in their subject share a line. @param {string} text @param {string} name */
function withoutName(text, name) {
  const subject = [`machine ${name} `, `${name} `].find((start) => text.startsWith(start));
  return subject ? `the machine ${text.slice(subject.length)}` : text;
}

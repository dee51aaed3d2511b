// @ts-check
// What a review shows of install settings: who gets access, the network and the user data.

import { foldedUserData } from '../install/user_data_parts.js';
import { h } from '../lib/html.js';
import { facts } from '../lib/sheet.js';
import { inFormWords } from './form_words.js';

/** @import * as API from '../types.js' */

/** @param {string} summary @param {string} [text] */
const folded = (summary, text) => text && h('details', null, h('summary', null, summary), h('pre', null, text));

/** @param {API.SettingsView} s */
export function settingsFacts(s) {
  const keys = (s.keys ?? []).map((key) => h('div', null, `${key.comment} `, h('span.mono', null, key.fingerprint), key.in_user_data && ' (in the user data)'));
  return h('div', { data: { settings: s.hash } },
    facts([['SSH keys', keys.length ? h('div', null, keys) : 'none'], ['Log in as', s.login], ['Network', s.network_text],
      ['Other disks', s.erase_others && h('b.warn', null, `also erased (${s.erase_others})`)], ['Fast boot', s.fast_boot && 'if supported']]),
    folded('Network configuration', s.network_config),
    s.user_data && foldedUserData(s.user_data_note ? `User data: ${s.user_data_note}` : 'User data', s.user_data),
    (s.notes ?? []).map((note) => h('p.soft', null, inFormWords(note))));
}

/**
 * Each set of settings once, with its machines if there are several sets.
 * @param {API.SettingsView[]} all @param {{name: string, settings_hash?: string}[]} rows
 */
export function reviewSettings(all, rows) {
  return all.map((s) => {
    const names = rows.filter((row) => row.settings_hash === s.hash).map((row) => row.name);
    return [all.length > 1 && h('h3', null, `${names.join(', ')}: ${s.image}`), settingsFacts(s)];
  });
}

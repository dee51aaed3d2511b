// Shows the last backup, and downloads a new one. The node encrypts it, so the browser never has the plaintext.

import { call } from '../client/api.js';
import { download } from '../lib/download.js';
import { field } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { bytes, span, stamp, when } from '../lib/text.js';
import { openForm, refusal } from './parts.js';
import { View } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  const result = h('div.download-result', { role: 'status' });
  const fetch = async () => ({ ...await call('GET', '/backup/status'), now: app.store.now() });
  const draw = (/** @type {View<API.BackupStatus & {now: number}>} */ view) => [backupCard(view, result), restoreCard()];
  return new View(root, app, { role: 'admin', subjects: ['cluster'], every: 60000, fetch, draw });
}

/** @param {View<API.BackupStatus & {now: number}>} view @param {HTMLElement} result */
function backupCard(view, result) {
  return card({
    title: 'Backup',
    says: ['One encrypted file with the machines, tasks, users, settings and audit log. ', manual('runbook#schedule-backups', 'Schedule a daily backup')],
    actions: view.button('button.primary', 'Download backup…', () => askForPassphrase(result)),
  }, notices(view.data), lastBackup(view.data), result);
}

/** @param {API.BackupStatus & {now: number}} status */
function notices({ schedule_problem: problem, lost_changes: lost, now }) {
  return [
    problem && h('p.note.bad', null, `Backup timer: ${problem}.`),
    lost && h('p.note', null, `Changes may have been lost (${stamp(lost.at, now)}): ${lost.reason}. `,
      manual('cluster#after-a-restore-or-a-recovery', 'Follow-up steps')),
  ];
}

/** @param {{last?: API.Backup, now: number}} status */
function lastBackup({ last, now }) {
  if (!last) return h('p.note', null, 'No backup has been recorded yet.');
  const age = now - when(last.at);
  const ago = age < 60000 ? 'Less than a minute ago' : `${span(age)} ago`;
  return [
    last.unconfirmed && h('p.note', null, 'The node had no quorum when it created this backup, so recent changes may be missing.'),
    facts([['Last backup', `${ago} (${stamp(last.at, now)})`], ['Downloaded by', last.by], ['From node', last.node]]),
  ];
}

function restoreCard() {
  return card({ title: 'Also required for a restore', says: ['These are not in the backup, so store them separately. ', manual('runbook#restore', 'How to restore')] },
    facts([
      ['Passphrase', 'The backup cannot be opened without it.'],
      ['Cluster secret', 'The file trust/secret in any node’s data directory. Without it, a download from this page restores no recovery keys, BMC passwords or webhooks. Daily backups and sudo lpmos backup on a node include it.'],
      ['Configuration', 'The file /etc/lpmos/lpmos.yaml from each node.'],
      ['Images', 'The original images and boot profile files, or a copy of a node’s images directory.'],
    ]));
}

/** @param {HTMLElement} result */
function askForPassphrase(result) {
  const input = () => h('input', { type: 'password', autocomplete: 'new-password', required: true });
  const passphrase = input();
  const repeated = input();
  const progress = h('p.soft', { role: 'status' });
  result.replaceChildren();

  /** @param {AbortSignal} signal */
  const save = async (signal) => {
    if (passphrase.value !== repeated.value) throw refusal('repeated', 'The passphrases do not match.');
    const body = JSON.stringify({ passphrase: passphrase.value });
    progress.textContent = 'Encrypting and downloading…';
    try {
      return await download('/backup/encrypted', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body, signal });
    } finally {
      progress.textContent = '';
    }
  };
  openForm({
    title: 'Download a backup', button: 'Download', save,
    body: [
      h('p', null, 'The passphrase is not stored and cannot be recovered. The download is recorded in the audit log.'),
      h('p', null, 'This backup lacks the cluster secret, which a restore needs for recovery keys, BMC passwords and webhooks.'),
      field('passphrase', 'Passphrase', passphrase, 'At least 12 characters, for example four random words.'),
      field('repeated', 'Confirm passphrase', repeated),
      progress,
    ],
    done: ({ name, size }) => result.replaceChildren(h('p.note.good', null, `Downloaded ${name} (${bytes(size)}).`)),
  });
}

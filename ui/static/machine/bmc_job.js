// The notes about a machine's BIOS or RAID job, and about a RAID controller that has no volume.

import { call } from '../client/api.js';
import { sentence } from '../erase/words.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** @param {API.BMCJob} job */
export const jobText = (job) => [h('b', null, `${sentence(job.subject)}: `), `${job.text}.`];

/** @param {API.BMCJob} job @param {string} name @returns {Record<string, Omit<import('../lib/dialogs.js').Question, 'run'>>} */
const questions = (job, name) => ({
  cancel: {
    title: `Cancel this change of ${name}?`, button: 'Cancel change', cancel: 'Go back',
    says: job.kind === 'bios'
      ? 'LPMOS stops following the change, and starts no reboot for it. Settings that the BMC already has still take effect at the next boot.'
      : 'The approval ends, and LPMOS deletes the job on the BMC. A change that the controller has already started is not undone.',
  },
  dismiss: {
    title: `Dismiss the failed change of ${name}?`, button: 'Dismiss',
    says: 'The change no longer needs attention, and is not repeated.',
  },
  override: {
    title: `Override the RAID job of ${name}?`, button: 'Override and accept the risk', cancel: 'Go back', danger: true,
    says: [h('b', null, 'The BMC has not confirmed that the job is gone. If it is still there, it can run at any boot '
      + 'and destroy the data on its drives, including an OS that you install later.'),
    'LPMOS stops trying to delete the job, and allows tasks and reboots again. Check the job queue on the BMC first.'],
  },
});

/** The request that gives the same plan again. @param {API.Change} change */
function specOf({ action, controller, level, volume, drives }) {
  if (action === 'create') return { action, level, drives: drives.map((d) => d.serial).join(',') };
  return { action, volume: `${controller}/${volume}` };
}

/** @param {API.MachinePage} page @param {API.Machine} m */
export function jobNote(page, m) {
  const job = m.bmc_job;
  if (!job?.open && !job?.needs_attention) return missingVolumeNote(page, m);
  return h(job.needs_attention ? 'p.note.bad' : 'p.note.info', { data: { kind: 'bmc_job' } }, jobText(job),
    page.app.socket.who?.role === 'admin' && jobButtons(page, m, job));
}

/** @param {API.MachinePage} page @param {API.Machine} m @param {API.BMCJob} job */
function jobButtons({ app }, m, job) {
  const why = app.why('admin');
  const button = (/** @type {string} */ name, /** @type {() => unknown} */ onclick) => [' ', h('button.small',
    { type: 'button', disabled: Boolean(why), title: why, data: { do: `${name}-job` }, onclick }, `${sentence(name)}…`)];
  let ending = 'dismiss';
  if (job.open) ending = job.needs_attention ? 'override' : 'cancel';
  const query = new URLSearchParams({ job: job.id, force: String(ending === 'override') });
  const run = () => call('DELETE', `/machines/${encodeURIComponent(m.id)}/bmc-job?${query}`);
  const askToEnd = () => {
    ask(`${ending}-job`, { ...questions(job, m.name)[ending], body: [h('p', null, jobText(job))], run });
    // A second Enter must not accept the risk.
    if (ending === 'override') document.querySelector('dialog')?.querySelector('button')?.focus();
  };
  const raid = job.stage === 'approving' && job.raid && specOf(job.raid);
  return [raid && button('review', () => app.dialog('batch/review', (review) => review.open(app, { machines: [m.id], raid }))),
    button(ending, askToEnd)];
}

/** @param {API.MachinePage} page @param {API.Machine} m */
function missingVolumeNote({ actions }, m) {
  const hasController = m.inventory?.hidden?.some(({ kind }) => kind === 'raid');
  if (!hasController || !m.verdict?.obstacles?.includes('no_disk')) return null;
  return h('p.note', { data: { kind: 'no_volume' } }, h('b', null, 'The RAID controller has no volume, '), 'so there is no disk to install on. ',
    actions.button('create_volume', { small: true }) ?? 'An admin can create a volume if the machine has a Redfish BMC.');
}

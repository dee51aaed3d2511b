// Boots the selected machines into the rescue system.

import { askAfterDryRun, machines, someOf } from '../batch/actions.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { restartChoice } from './questions.js';

/** @import { App } from '../main.js' */

/** @param {App} app @param {string[]} ids */
export function rescue(app, ids) {
  const rows = ids.map((id) => app.store.find(id)).filter((row) => row !== null);
  const restart = restartChoice(rows, true);
  askAfterDryRun('boot', ids, {
    title: `Rescue ${rows.length === 1 ? rows[0].name : machines(rows.length)}?`,
    button: 'Boot rescue system',
    says: [
      rows.length > 1 && h('b', null, someOf(rows.map((row) => row.name))),
      'The rescue system runs from memory and does not modify any disks. Once it is up, the machine’s page shows the SSH command.',
      rows.some((row) => row.machine?.summary?.firmware !== 'bios')
        && 'Under Secure Boot, booting it revokes an outdated GRUB or shim on the machine’s disks.',
      ['Without a BMC, boot the machine from the network within one hour. To leave the rescue system, reboot. ',
        manual('troubleshooting#the-rescue-system')],
    ],
    body: [restart.el],
    request: () => ({ profile: 'rescue', restart: restart.chosen() }),
  });
}

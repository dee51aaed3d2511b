// Backups are made by the command line: the API's answer is not encrypted, and must not lie among downloads.

import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { howTo } from './parts.js';

/** @param {HTMLElement} root */
export function open(root) {
  const file = `lpmos-${new Date().toLocaleDateString('en-CA')}.age`;
  root.append(
    card({ title: 'Back up', says: ['A backup holds secrets, so it is made by a command that encrypts it. Run it on a node’s host. ', manual('cluster#back-up')] },
      howTo('Save the cluster’s state', 'Machines, tasks, users, settings and the audit log go into one file. Keep its passphrase somewhere else.',
        `sudo lpmos backup ${file}`),
      howTo('Keep the cluster’s secret, once', 'It is not in a backup. It lies in the data directory, shown here at its default. Without it a restored cluster has a new identity, and no BMC passwords or webhooks.',
        'sudo install -m 600 /var/lib/lpmos/trust/secret lpmos-secret'),
      h('p.soft.afterword', null, 'Images, the files of boot profiles and the configuration file are not in a backup either. The runbook has ', manual('runbook#back-up-by-timer', 'a daily timer'), '.')),
    card({ title: 'Keep the site in git', says: ['Machines, presets, images and these settings can be kept as YAML. Applying it never erases a disk or switches a machine. ', manual('site')] },
      howTo('Write the site to a file', 'BMC passwords and the secrets of webhooks are left out. User data is not, so read it before you commit it.', 'lpmos export > site.yaml'),
      howTo('Apply a change of the file', 'The first command only shows the differences.', 'lpmos apply -f site.yaml --dry-run', 'lpmos apply -f site.yaml')),
    card({ title: 'After a loss', says: ['Both end all sessions, API tokens and unused approvals. Other nodes have to join again. ', manual('cluster#after-a-restore-or-a-recovery')] },
      howTo('All nodes are lost', 'This makes a new cluster of one node from a backup. Run it before that node is started.',
        `sudo lpmos restore ${file} --secret lpmos-secret`),
      howTo('Most nodes are lost, and one is left', 'Back that node up and stop it. It then goes on alone, and the lost ones have to stay off.',
        'sudo lpmos recover'),
      h('p.soft.afterword', null, 'While most nodes still run, you need neither: ', h('a', { href: '#/c' }, 'add a node'), ' in place of the lost one.')));
}

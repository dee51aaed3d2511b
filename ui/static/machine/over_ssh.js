// Builds the command that installs over SSH. It uses the user's own SSH keys, which the node never gets.

import { command, quote } from '../lib/command.js';
import { flagOption, quotePath, showCommandForm } from '../lib/command_form.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {API.Machine} [machine] @returns {string} */
function destinationOf(machine) {
  const [address] = (machine?.current_address || machine?.address || '').split('/');
  if (!address) return '';
  return address.includes(':') ? `root@[${address}]` : `root@${address}`;
}

/** @param {App} app @param {API.Machine} [machine] absent for a server that is not in the inventory */
export function open(app, machine) {
  const images = [...app.store.images.keys()].sort();
  const host = textInput({ value: destinationOf(machine), placeholder: 'root@192.0.2.10' });
  const image = h('select', null, options(images.map((name) => [name, name])));
  if (machine?.installed && images.includes(machine.installed.image)) image.value = machine.installed.image;
  const keys = textInput({ value: '~/.ssh/id_ed25519.pub' });
  const node = quote(location.origin);

  /** @param {string[]} flags */
  const build = (flags) => {
    if (!image.value) return { missing: 'Add an image on the Images page first.' };
    if (!host.value.trim()) return { missing: 'Enter the SSH host to see the command.' };
    const words = ['lpmos install'];
    if (machine) words.push(quote(machine.id)); // a name can be ambiguous
    words.push('--ssh', quote(host.value.trim()), '--image', quote(image.value));
    if (keys.value.trim()) words.push('--ssh-keys', quotePath(keys.value.trim()));
    return { line: [...words, ...flags, '--erase-data', '--wait', '--node', node].join(' ') };
  };
  showCommandForm({
    title: machine ? `Install ${machine.name} over SSH` : 'Install over SSH',
    fields: [
      h('p', null, 'Replaces a running Linux OS without PXE or a BMC. ', manual('without-pxe#install-over-ssh')),
      field('ssh', 'SSH host', host, '[USER@]HOST[:PORT], or an alias from your SSH configuration.'),
      field('image', 'Image', image),
      field('ssh_keys', 'Public key file', keys, 'For logging in to the new OS. Leave empty to use the default preset’s keys.'),
      h('div', null,
        flagOption('--relay', 'Relay through my computer (if the machine cannot reach the node)'),
        flagOption('--fast-boot', 'Boot with kexec (skips POST)')),
    ],
    build,
    where: 'Run this on your computer. It shows the plan and prompts for confirmation before erasing the disk.',
    notes: [h('details', null, h('summary', null, 'First time using the CLI?'),
      h('p', null, 'Sign in first. Add --sso if you use single sign-on.'), command(`lpmos login ${node}`))],
  });
}

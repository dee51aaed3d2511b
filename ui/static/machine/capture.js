// Builds the command that captures a machine. There is no button, because a node never runs an image's programs.

import { command, quote } from '../lib/command.js';
import { flagOption, showCommandForm } from '../lib/command_form.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @import * as API from '../types.js' */

/** @param {API.Machine} machine @returns {string} */
function destinationOf({ login, current_address: current, address: assigned }) {
  const [address] = (login?.address || current || assigned || '').split('/');
  if (!address) return '';
  const host = address.includes(':') ? `[${address}]` : address;
  return `${login?.user || 'root'}@${host}${login?.port ? `:${login.port}` : ''}`;
}

/** @param {API.Machine} machine */
export function open(machine) {
  const host = textInput({ value: destinationOf(machine), placeholder: 'teacher@192.0.2.10' });
  const name = textInput({ value: machine.name.toLowerCase().replace(/[^a-z0-9._-]+/g, '-').slice(0, 64) });
  const node = quote(location.origin);

  /** @param {string[]} flags */
  const build = (flags) => {
    if (!host.value.trim()) return { missing: 'Enter the SSH host to see the command.' };
    if (!name.value.trim()) return { missing: 'Enter an image name to see the command.' };
    const words = ['lpmos image capture', '--ssh', quote(host.value.trim()), '--as', quote(name.value.trim())];
    return { line: [...words, ...flags, '--node', node].join(' ') };
  };
  showCommandForm({
    title: `Capture ${machine.name} as an image`,
    fields: [
      h('p', null, 'Copies the running Linux OS into an image that you can install on other machines. ', manual('capture')),
      field('ssh', 'SSH host', host, '[USER@]HOST[:PORT]. The user must be root or have passwordless sudo.'),
      field('as', 'Image name', name),
      flagOption('--keep /etc/shadow', 'Keep the passwords (otherwise, nobody can log in at a clone’s console)'),
    ],
    build,
    where: 'Run this as an admin on a Linux computer where you can use sudo. It shows a review and prompts for confirmation before copying.',
    notes: [h('details', null, h('summary', null, 'First time using the CLI?'),
      h('p', null, 'Sign in first. Add --sso if you use single sign-on.'), command(`lpmos login ${node}`))],
  });
}

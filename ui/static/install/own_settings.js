// @ts-check
// An install starts from the settings that a machine already has, so that a new image lands on its OS disk.

import { h } from '../lib/html.js';

/** @import * as API from '../types.js' */

/** An installer that does not report leaves its settings too. @param {API.Machine} [machine] */
const wasInstalled = (machine) => Boolean(machine?.installed) || machine?.state === 'handed over';

/** Whether LPMOS has installed the machine, or its record names a preset. @param {API.Machine} [machine] */
export const hasOwnSettings = (machine) => wasInstalled(machine) || Boolean(machine?.preset);

/** The choice that stands in the list of presets for the machines' own settings. */
export const ownChoice = ['', 'Current settings'];

/** @type {Record<string, string>} */
const names = {
  ssh_keys: 'SSH keys', network_config: 'network', user_data: 'user data', fast_boot: 'fast boot', keep_root_size: 'root size',
  data: 'data disks', erase_others: 'other disks', profile: 'installer', also_disks: 'additional installer disks',
};

/** Says where the form's values come from. @param {API.OwnSettings} own @param {API.Machine[]} machines */
export function ownSettingsNote({ differing = [] }, machines) {
  const installed = machines.filter(wasInstalled).length;
  const own = [...new Set(differing.map((name) => names[name] ?? name))];
  let origin = 'Each machine uses its own settings or preset.';
  if (machines.length === 1) origin = installed ? 'Uses the machine’s current settings and OS disk.' : 'Uses the preset assigned to the machine.';
  else if (installed === machines.length) origin = 'Each machine uses its current settings and OS disk.';
  else if (installed) origin = 'Installed machines use their current settings and OS disk. New machines use their assigned preset or the default preset.';
  return h('p.soft', { id: 'own-settings' }, origin, own.length > 0 && ` These settings vary by machine and are kept unless you change them here: ${own.join(', ')}.`);
}

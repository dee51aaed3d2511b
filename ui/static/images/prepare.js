// Builds the command that prepares an image. It needs root and loop devices, which a node does not have.

import { quote } from '../lib/command.js';
import { flagOption, showCommandForm } from '../lib/command_form.js';
import { field, textInput } from '../lib/fields.js';
import { showHowTo } from '../lib/howto.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';

/** @param {string} flag @param {string} label @param {string} [refusal] */
function choice(flag, label, refusal, checked = false) {
  if (refusal) return flagOption(flag, `${label} (not available: ${refusal})`, { disabled: true });
  return flagOption(flag, label, { checked });
}

/** @param {string} name @param {{no_metal?: string, no_mirror?: string, no_packages?: string}} refusals */
export function showPrepare(name, refusals) {
  const title = `Prepare ${name}`;
  if (refusals.no_packages) {
    showHowTo(title, [[`This image cannot be prepared: ${refusals.no_packages}.`]]);
    return;
  }
  const copy = textInput();
  showCommandForm({
    title,
    fields: [
      h('div', null,
        choice('--for-metal', 'Add the kernel, firmware and microcode for bare metal', refusals.no_metal, true),
        choice('--mirror', 'Support booting from a two-disk mirror (RAID 1)', refusals.no_mirror),
        choice('--data', 'Add the tools for data disks')),
      field('as', 'Save as', copy, `Leave empty to replace ${name}.`),
    ],
    build(flags) {
      if (flags.length === 0) return { missing: 'Select at least one change to see the command.' };
      const words = [`sudo lpmos image prepare ${quote(name)}`, ...flags];
      if (copy.value.trim()) words.push('--as', quote(copy.value.trim()));
      return { line: words.join(' ') };
    },
    where: 'Run this on a node:',
    notes: [h('p.soft', null, 'This command runs programs from the image as root, so prepare only images that you trust. ', manual('images#prepare-an-image'))],
  });
}

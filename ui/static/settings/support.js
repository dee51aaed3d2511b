// Downloads the support bundle, and links to the jobs that are done on a node's host.

import { errorNote } from '../lib/dialogs.js';
import { download } from '../lib/download.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { facts } from '../lib/sheet.js';
import { bytes } from '../lib/text.js';

/** @import { App } from '../main.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  const result = h('div.download-result', { role: 'status' });
  let busy = false;
  const onclick = async () => {
    if (busy) return;
    busy = true;
    result.replaceChildren(h('p.note.info', null, 'Checking the node and its networks…'));
    try {
      const { name, size } = await download('/support');
      result.replaceChildren(h('p.note.good', null, `Downloaded ${name} (${bytes(size)}).`));
    } catch (e) {
      result.replaceChildren(errorNote(e));
    }
    busy = false;
  };
  const button = h('button.primary', { type: 'button', onclick }, 'Download support bundle');
  root.append(bundleCard(button, result), guidesCard());
  return {
    paint() {
      // Not app.why(): the bundle changes nothing, and is most useful when the cluster is in trouble.
      button.disabled = app.socket.who?.role !== 'admin';
      button.title = button.disabled ? 'Only an admin can download the support bundle.' : '';
    },
  };
}

/** @param {HTMLElement} button @param {HTMLElement} result */
function bundleCard(button, result) {
  const says = ['One JSON file about this node, to attach to a bug report. Nothing is uploaded. ', manual('troubleshooting#report-a-problem')];
  return card({ title: 'Support bundle', says, actions: button },
    facts([
      ['Included', 'Configuration, host checks, the recent log, and the state of machines, tasks and leases.'],
      ['Excluded', 'Accounts, passwords, tokens, keys, user data, labels and the audit log.'],
      ['Before sharing', 'Review the file. It contains hostnames, IP addresses and serial numbers.'],
    ]), result);
}

function guidesCard() {
  const guides = [
    manual('install#change-the-configuration', 'Change a node’s configuration'),
    manual('upgrade', 'Upgrade the nodes'),
    manual('firmware#add-a-driver', 'Add a driver to the boot image'),
    manual('site', 'Keep machines and settings in git'),
    manual('cluster#recover', 'Recover after losing quorum'),
    manual('troubleshooting', 'Troubleshoot a node or a machine'),
  ];
  return card({ title: 'Maintenance guides' }, h('ul.guides', null, guides.map((link) => h('li', null, link))));
}

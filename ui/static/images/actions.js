// What can be done with an image.

import { api } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { quote } from '../lib/command.js';
import { showHowTo } from '../lib/howto.js';
import { manual } from '../lib/manual.js';
import { rule } from '../lib/menu.js';
import { imageUsers } from '../install/settings_users.js';
import { open as addImage } from './import.js';

/** The items of its menu. @param {any} app @param {any} image */
export function imageItems(app, { name, facts }) {
  const why = app.why('admin'), refusals = facts?.preparation ?? {};
  return [
    { label: 'Replace…', hint: 'Import another file or URL under this name', act: 'replace', why, run: () => addImage(app, name) },
    { label: 'Prepare…', hint: 'For servers, a mirror or data disks', act: 'prepare', run: () => showPrepare(name, refusals) },
    rule,
    { label: 'Delete…', hint: 'Installed machines are not affected', act: 'delete', risky: true, why, run: () => remove(app, name) },
  ];
}

/** @param {string} name @param {{no_metal?: string, no_mirror?: string, no_packages?: string}} refusals */
function showPrepare(name, refusals) {
  if (refusals.no_packages) {
    showHowTo(`Prepare ${name}`, [[`This image cannot be prepared: ${refusals.no_packages}.`]]);
    return;
  }
  const prepare = `sudo lpmos image prepare ${quote(name)}`;
  showHowTo(`Prepare ${name}`, [
    refusals.no_mirror ? [`It cannot be mirrored: ${refusals.no_mirror}.`]
      : ['This changes the image so that it starts from a mirror of two disks. It still installs on one.', `${prepare} --mirror`],
    refusals.no_metal ? [`It cannot get another kernel: ${refusals.no_metal}.`]
      : ['This adds the kernel, firmware and microcode that servers need.', `${prepare} --for-metal`],
    ['This adds the tools for data disks.', `${prepare} --data`],
    [['These run the image’s own programs as root, so prepare only images that you trust. ', manual('images#prepare-an-image')]]]);
}

/** @param {any} app @param {string} name */
function remove(app, name) {
  ask('delete', {
    title: `Delete image ${name}?`, button: `Delete ${name}`, danger: true,
    says: 'Machines installed from it are not affected. To install it later, add it again.', body: [imageUsers(app.store, name)],
    run: () => api.removeImage(name), done: () => app.go('#/images'),
  });
}

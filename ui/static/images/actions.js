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
export function imageItems(app, { name }) {
  const why = app.why('admin');
  return [
    { label: 'Replace…', hint: 'Import another file or URL under this name', act: 'replace', why, run: () => addImage(app, name) },
    { label: 'Prepare for a mirror…', hint: 'Or for data disks, on the command line', act: 'prepare', run: () => showPrepare(name) },
    rule,
    { label: 'Delete…', hint: 'Installed machines are not affected', act: 'delete', risky: true, why, run: () => remove(app, name) },
  ];
}

/** @param {string} name */
function showPrepare(name) {
  showHowTo(`Prepare ${name}`, [
    ['This changes the image so that it starts from a mirror of two disks. It still installs on one.', `sudo lpmos image prepare ${quote(name)} --mirror`],
    ['This adds the tools for data disks.', `sudo lpmos image prepare ${quote(name)} --data`],
    [['Both run the image’s own programs as root, so prepare only images that you trust. ', manual('image-prepare')]]]);
}

/** @param {any} app @param {string} name */
function remove(app, name) {
  ask('delete', {
    title: `Delete image ${name}?`, button: `Delete ${name}`, danger: true,
    says: 'Machines installed from it are not affected. To install it later, add it again.', body: [imageUsers(app.store, name)],
    run: () => api.removeImage(name), done: () => app.go('#/images'),
  });
}

// What can be done with an image.

import { api } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { rule } from '../lib/menu.js';
import { imageUsers } from '../install/settings_users.js';
import { open as addImage } from './import.js';
import { showPrepare } from './prepare.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** The items of its menu. @param {App} app @param {API.Image} image */
export function imageItems(app, { name, facts }) {
  const why = app.why('admin'), refusals = facts?.preparation ?? {};
  return [
    { label: 'Replace…', hint: 'Import another file or URL under this name', act: 'replace', why, run: () => addImage(app, name) },
    { label: 'Prepare…', hint: 'Add bare-metal, mirror or data disk support', act: 'prepare', run: () => showPrepare(name, refusals) },
    rule,
    { label: 'Delete…', hint: 'Installed machines are not affected', act: 'delete', risky: true, why, run: () => remove(app, name) },
  ];
}

/** @param {App} app @param {string} name */
function remove(app, name) {
  ask('delete', {
    title: `Delete image ${name}?`, button: `Delete ${name}`, danger: true,
    says: 'Machines installed from this image are not affected. To use the image later, import it again.', body: [imageUsers(app.store, name)],
    run: () => api.removeImage(name), done: () => app.go('#/images'),
  });
}

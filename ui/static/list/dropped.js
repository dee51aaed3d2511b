// Opens the import that fits a file.

import { show } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { command, quote } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { kindOf } from './file_kind.js';

/** @param {import('../main.js').App} app @param {File[]} files */
export async function open(app, files) {
  const [file] = files;
  if (files.length > 1) app.header.warn('Drop one file at a time.');
  if (files.length !== 1) return;
  const kind = await kindOf(file).catch(() => app.header.warn(`Cannot read ${file.name}. Drop a single file, not a directory.`));
  const problem = kind && app.why(kind === 'list' ? 'operator' : 'admin');
  if (problem) {
    app.header.warn(problem);
    return;
  }
  if (kind === 'list') app.dialog('hostlist/hostlist', (m) => m.open(app, file));
  if (kind === 'image') app.dialog('images/import', (m) => m.importFile(app, file));
  if (kind === 'iso') explainISO(file);
}

/** @param {File} file */
function explainISO(file) {
  const path = file.name.startsWith('-') ? `./${file.name}` : file.name;
  const dialog = show({
    title: 'An ISO is not a disk image', cancel: 'Close',
    body: [
      h('p', null, h('b', null, file.name), ' cannot be written to a disk. Most distributions also provide a disk image, which installs faster: ',
        h('a', { href: '#/images', onclick: () => dialog.close() }, 'choose one on the Images page'), '.'),
      h('p', null, 'To boot machines into the installer on this ISO, create a boot profile from it. ', manual('profiles#an-installer-from-its-iso-image')),
      command(`lpmos profile add installer --from-iso ${quote(path)} --ssh-keys ~/.ssh/id_ed25519.pub`),
    ],
  });
}

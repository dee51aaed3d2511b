// What can only be done on a node's own host, as commands.

import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { howTo } from './parts.js';

/** @param {HTMLElement} root */
export function open(root) {
  root.append(configurationCard(), bootImageCard(), troubleCard());
}

function configurationCard() {
  return card({ title: 'Configuration', says: ['Each node has its own file, so these commands are run on its host. ', manual('install#change-the-configuration')] },
    howTo('Choose the network to serve', 'It asks a few questions, writes the file and starts the service.', 'sudo lpmos setup'),
    howTo('See what is set', 'Every key, with where its value comes from.', 'sudo lpmos config show --origin'),
    howTo('Apply a change of the file', ['Check it first. ', manual('install#reloading', 'Some keys'), ' take effect by a reload, and the others by a restart.'],
      'sudo lpmos config check', 'sudo systemctl reload lpmos'));
}

function bootImageCard() {
  return card({ title: 'Boot image', says: ['The small system in which machines report their hardware and are installed. Each node has its own. ', manual('firmware#the-boot-image')] },
    howTo('See what it holds', 'Its files, with the packages that they come from.', 'sudo lpmos boot-image show'),
    howTo('Add a driver or firmware', ['For a NIC or a disk that is not found. ', manual('firmware#add-a-driver')], 'sudo lpmos boot-image build --module NAME --firmware PACKAGE'),
    howTo('Bring it to another node', 'Export it here, and import the file there.', 'sudo lpmos boot-image export boot-image.zip', 'sudo lpmos boot-image import boot-image.zip'));
}

function troubleCard() {
  return card({ title: 'When something is wrong' },
    howTo('Nobody can sign in', 'This prints a link that signs a browser in once, as an admin.', 'sudo lpmos login-link'),
    howTo('All nodes have new addresses', ['Run it on every node but one, with the cluster address of that one. ', manual('cluster#new-addresses')], 'sudo lpmos node introduce ADDRESS'),
    howTo('Report a problem', ['It writes one file with the node’s log and state, without secrets. Nothing is uploaded. ', manual('troubleshooting#report-a-problem')], 'sudo lpmos support'));
}

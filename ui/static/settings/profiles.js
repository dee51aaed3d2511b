// The profiles, and the site's own loaders for Secure Boot, which the node keeps as profiles too.

import { api, call } from '../client/api.js';
import { ask, show } from '../lib/dialogs.js';
import { field, options } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { card } from '../lib/page.js';
import { facts, mono, openWith, stackingTable } from '../lib/sheet.js';
import { bytes, stamp } from '../lib/text.js';
import { named, openForm } from './parts.js';
import { FilesField } from './profile_files.js';
import { editProfile, kinds } from './profile_form.js';
import { View } from './view.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  return new View(root, app, { role: 'admin', subjects: ['profile'], fetch: api.profiles, draw: (view) => [profilesCard(view), installersCard(), loadersCard(view)] });
}

/** @param {string} name */
const pathOf = (name) => `/profiles/${encodeURIComponent(name)}`;

/** @param {API.Profile} profile @returns {API.ProfileFile[]} */
const filesOf = (profile) => [profile.kernel, profile.bios, profile.uefi, profile.initrds, profile.files].flat().filter((file) => file !== undefined);

/** @param {API.ProfileFile} file */
function fileLine(file) {
  const signed = file.signed_by?.length ? `, signed by ${file.signed_by.join(', ')}` : '';
  return h('p', null, mono(file.name), h('span.soft', null, ` ${bytes(file.size_bytes)}${signed}`));
}

/** @param {View<API.ProfileList>} view */
function profilesCard(view) {
  const rows = view.data.profiles.filter((p) => p.kind !== 'loader').map((profile) => {
    const size = filesOf(profile).reduce((sum, file) => sum + file.size_bytes, 0);
    return [
      named(profile.name, profile.text),
      profile.built_in ? h('span.soft', null, 'Built in') : kinds[profile.kind] ?? profile.kind,
      profile.erases ? h('span.badge.warn', null, 'may erase') : h('span.badge', null, 'no writes'),
      size > 0 && bytes(size),
      !profile.built_in && profileActions(view, profile)];
  });
  const says = ['Programs that a machine can boot from the network instead of its local disk. Select a profile on the machine’s page. ', manual('profiles')];
  return card({ title: 'Boot profiles', says, actions: view.button('button.primary', 'Add a boot profile', () => editProfile(undefined, view.reload)) },
    stackingTable(['Boot profile', 'Type', 'Disks', 'Size', ''], rows));
}

/** @param {View<API.ProfileList>} view @param {API.Profile} profile */
function profileActions(view, { name }) {
  const whole = (/** @type {(profile: API.Profile) => void} */ use) => openWith([call('GET', pathOf(name))], ([profile]) => use(profile));
  const remove = () => whole(({ presets = [] }) => ask('settings', {
    title: `Remove boot profile ${name}?`, button: 'Remove boot profile', danger: true,
    says: 'The profile’s files are deleted from all nodes. Machines installed with it are not affected.'
      + (presets.length > 0 ? ` These presets use it, and cannot install until you choose another profile or an image: ${presets.join(', ')}.` : ''),
    run: () => call('DELETE', pathOf(name)), done: view.reload,
  }));
  return h('div.actions', null,
    h('button.small', { type: 'button', aria: { label: `Details for ${name}` }, onclick: () => whole((profile) => showDetails(view.app, profile)) }, 'Details'),
    view.menu(name, [
      { label: 'Edit…', hint: 'Change the files, command line and answer files', run: () => whole((profile) => editProfile(profile, view.reload)) },
      { label: 'Remove…', hint: 'Only if no machine is waiting to boot it', risky: true, run: remove }]));
}

/** @param {App} app @param {API.Profile} profile */
function showDetails(app, profile) {
  const files = filesOf(profile);
  const templates = [{ name: 'Command line', text: profile.args }, { name: 'Script', text: profile.script }, ...profile.answers ?? []];
  const dialog = show({ title: `Boot profile ${profile.name}`, cancel: 'Close', body: [
    facts([
      ['Description', profile.text],
      ['Type', kinds[profile.kind]],
      ['Disks', profile.erases ? 'May erase disks. Booting requires approval.' : 'Does not write to disks.'],
      ['Files', files.length > 0 && files.map(fileLine)],
      ['Saved', profile.by && `by ${profile.by} at ${stamp(profile.created_at, app.store.now())}`],
      ['Digest', mono(profile.digest)]]),
    templates.filter((t) => t.text).map((t) => h('div.field', null, h('h3', null, t.name), h('pre', { tabIndex: 0 }, t.text))),
    app.socket.who?.role === 'viewer' && h('p.soft', null, 'Only operators and admins can view the templates, which may contain passwords.')] });
  dialog.classList.add('settings');
}

function installersCard() {
  const says = ['Use the CLI to add installers for Ubuntu Server, Debian, RHEL-based distributions, Proxmox VE and openSUSE. ',
    manual('profiles#an-installer-from-its-iso-image', 'Add an installer')];
  return card({ title: 'Installers', says });
}

/** @param {View<API.ProfileList>} view */
function loadersCard(view) {
  const remove = (/** @type {string} */ arch) => ask('settings', {
    title: `Remove the bootloaders for ${arch}?`, button: 'Remove bootloaders', danger: true,
    says: 'Machines with Secure Boot revert to Debian’s shim and GRUB, which cannot run iPXE scripts.',
    run: () => call('DELETE', pathOf(`loader-${arch}`)), done: view.reload,
  });
  const rows = view.data.profiles.filter((p) => p.kind === 'loader').map((loader) => {
    const arch = loader.name.replace('loader-', '');
    return [named(arch), filesOf(loader).map(fileLine), h('div.actions', null, view.button('button.small', 'Remove…', () => remove(arch), `the bootloaders for ${arch}`))];
  });
  const says = ['With a signed iPXE, machines with Secure Boot download boot files over HTTP and can run iPXE scripts. ', manual('profiles#secure-boot')];
  return card({ title: 'Boot files for Secure Boot', says, actions: view.button('button', 'Add boot files', () => addLoaders(view.reload)) },
    rows.length > 0 ? stackingTable(['Architecture', 'Files', ''], rows) : h('p.soft', null, 'No custom boot files. Machines with Secure Boot use Debian’s shim and GRUB.'));
}

/** @param {() => void} done */
function addLoaders(done) {
  const arch = h('select', null, options([['amd64', 'amd64'], ['arm64', 'arm64']]));
  const files = new FilesField('files', 'Signed bootloaders', { multiple: true, hint: 'The iPXE shim and bootloader: ipxe-shim.efi and ipxe.efi. No shim is required if the firmware already trusts the bootloader.' });
  files.input.required = true;
  const replace = h('input', { type: 'checkbox' });
  const status = h('div', { role: 'status' });
  openForm({
    title: 'Add boot files', button: 'Upload bootloaders', done,
    body: [field('arch', 'Architecture', arch), files.el, h('label.check', null, replace, 'Replace the existing boot files for this architecture'), status],
    save: async (signal) => {
      const loader = { name: `loader-${arch.value}`, kind: 'loader', text: `starts ${arch.value} machines with Secure Boot`, erases: false };
      const sent = await files.send(status, signal);
      signal.throwIfAborted();
      return call('POST', '/profiles', { ...loader, replace: replace.checked, files: sent });
    },
  });
}

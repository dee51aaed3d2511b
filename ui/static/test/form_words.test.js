import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inFormWords } from '../review/form_words.js';

test('advice names fields instead of flags, and leaves commands alone', () => {
  for (const [text, want = text] of [
    ['add --mirror to replace it, or use --disk S1 to install', 'add “Mirror” to replace it, or use “Disk: S1” to install'],
    ['specify the OS disk with --disk, or two disks with --disk A,B', 'specify the OS disk with the “Disk” field, or two disks with the “Disk” field'],
    ['for example with --ssh-keys ~/.ssh/id_ed25519.pub', 'for example with the “SSH keys” field'],
    ['add --erase-others, or run lpmos erase a --disk S1; use --old-data keep',
      'add “Other disks: Erase”, or run lpmos erase a --disk S1; use “Existing data disks: keep”'],
    ['add --allow-lockout, or use --static=false, or --vlan 7', 'add “Install anyway”, or use “IP address: DHCP”, or “VLAN: 7”'],
    ['by using --without ssh-keys', 'by using an empty “SSH keys” field'],
    ['prepare it with lpmos image prepare os --mirror'],
    ['remove the overlay (hdparm --dco-restore) and erase it again'],
  ]) assert.equal(inFormWords(text), want);
});

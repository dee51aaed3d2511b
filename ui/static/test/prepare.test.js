import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prepareAdvice } from '../review/prepare.js';

const images = new Map([['os', { digest: 'a'.repeat(64) }]]);
const rows = [{ args: { image: 'os' }, prepare_flags: ['--mirror'] }, { image: 'os', prepare_flags: ['--for-metal'] }];
const commandFor = (settings) => prepareAdvice(rows, images, { machines: ['pc1', 'pc2'], settings })[1];

test('the command for an admin has the settings of the form, quoted', () => {
  assert.equal(commandFor({ image: 'os', mirror: true, disk: '>1TB', ssh_keys: ["key it's $(id)"] }),
    String.raw`keys=$(mktemp) && printf '%s\n' 'key it'\''s $(id)' >"$keys" && `
    + `sudo lpmos install pc1 pc2 --image os --mirror --disk '>1TB' --ssh-keys "$keys" --restart --prepare --wait`);
});

test('if a setting has no simple flag, the command only makes a copy', () => {
  assert.equal(commandFor({ user_data: '#cloud-config' }), 'sudo lpmos image prepare os --for-metal --mirror --as os.metal-mirror.aaaaaaaa');
});

test('there is no command for an image that fits, or that needs a package', () => {
  assert.equal(prepareAdvice([{ image: 'os' }], images), undefined);
  assert.equal(prepareAdvice([{ image: 'os', prepare_flags: ['--package NAME'] }], images), undefined);
});

test('a copy that needs another flag is made again from its source', () => {
  const [, line] = prepareAdvice([{ image: 'os.metal.aaaaaaaa', prepare_flags: ['--mirror'] }], images);
  assert.equal(line, 'sudo lpmos image prepare os --for-metal --mirror --as os.metal-mirror.aaaaaaaa');
});

test('an image whose name only resembles that of a copy is its own source', () => {
  const image = 'os.hardened.20261201';
  const stored = new Map([...images, [image, { digest: 'b'.repeat(64) }]]);
  const [, line] = prepareAdvice([{ image, prepare_flags: ['--mirror'] }], stored);
  assert.equal(line, `sudo lpmos image prepare ${image} --mirror --as ${image}.mirror.bbbbbbbb`);
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { imageName } from '../images/name.js';

test('images are named as on the command line', () => {
  const files = JSON.parse(readFileSync(new URL('fixtures/image-names.json', import.meta.url), 'utf8'));
  assert.ok(files.length > 20);
  for (const { file, name } of files) assert.equal(imageName(file), name, file);
  for (const none of ['', '/', '.raw', 'https://h.example/']) assert.equal(imageName(none), '', none);
});

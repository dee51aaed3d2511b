import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import test from 'node:test';

const root = new URL('../', import.meta.url);

/** The modules that one imports, at once or later. Types in comments do not count. @param {string} file */
function importsOf(file) {
  const code = readFileSync(new URL(file, root), 'utf8').replace(/\/\*\*.*?\*\//gs, '');
  return [...code.matchAll(/\b(?:from |import |import\()'([^']+\.js)'/g)].map((found) => posix.join(file, '..', found[1]));
}

const files = readdirSync(root, { recursive: true }).filter((file) => file.endsWith('.js') && !file.startsWith('test/'));
const imports = new Map(files.map((file) => [file, importsOf(file)]));

test('every import names a module', () => {
  assert.ok(imports.get('main.js').includes('router.js'), 'imports are not recognised');
  for (const [file, others] of imports) {
    for (const other of others) assert.ok(imports.has(other), `${file} imports ${other}, which is not there`);
  }
});

test('no imports form a circle', () => {
  const done = new Set();
  /** @param {string} file @param {string[]} way the modules that led to it */
  function walk(file, way) {
    assert.ok(!way.includes(file), [...way.slice(way.indexOf(file)), file].join(' → '));
    if (done.has(file)) return;
    for (const other of imports.get(file) ?? []) walk(other, [...way, file]);
    done.add(file);
  }
  for (const file of files) walk(file, []);
});

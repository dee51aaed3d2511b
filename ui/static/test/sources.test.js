import assert from 'node:assert/strict';
import { test } from 'node:test';
import { downloads } from '../install/sources.js';

/** @param {string} stage @param {number} [queue] @returns {any} */
const row = (stage, queue) => ({ working: true, task: { progress: { stage, details: { queue } } } });

test('a machine that waits for its first chunk is queued', () => {
  assert.equal(downloads([row('partitioning', 1), row('partitioning'), row('downloading', 2), row('downloading')]), '1 downloading · 2 queued');
});

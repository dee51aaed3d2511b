import assert from 'node:assert/strict';
import { test } from 'node:test';
import { powerAdvice, refusalAdvice } from '../machine/advice.js';

test('a power problem gets its buttons by kind, and shows no command or flag', () => {
  for (const [kind, hint, action] of [
    ['password', 'Correct it. As an admin, run: lpmos machine bmc web-1 --user USER --ask-password', 'bmc'],
    ['certificate', 'As an admin, run: lpmos machine bmc web-1 --trust sha256:ab', 'trust'],
    ['setup', 'An admin can allow the network: lpmos bmc-network add NETWORK', 'bmc_networks'],
    ['no_shutdown', 'Force it off with --hard.', 'power_off'],
    ['medium', undefined, 'medium'],
  ]) {
    const { says, actions } = powerAdvice({ kind, hint });
    assert.match(says, /^[A-Z].*\.$/);
    assert.doesNotMatch(says, /lpmos|--/);
    assert.ok(actions.includes(action), `${kind} offers ${actions}`);
  }
});

test('the node’s advice stays if it is more specific, or if the dashboard cannot do the job', () => {
  assert.equal(powerAdvice({ kind: 'unreachable', hint: 'Enable Redfish.' }).says, 'Enable Redfish.');
  assert.equal(powerAdvice({ kind: 'of_a_newer_node', hint: 'Run lpmos x' }).says, 'Run lpmos x');
  assert.equal(refusalAdvice({ kind: 'root_unknown', way_on: 'run lpmos image prepare' }).says, 'run lpmos image prepare');
});

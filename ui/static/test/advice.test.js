import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withButtons } from '../machine/advice.js';

const shown = (advice, can = () => true) => withButtons(advice, (action) => (can(action) ? { action } : null)).map((part) => (part.action ? `[${part.action}]` : part)).join('');

test('commands in the node’s advice become buttons', () => {
  for (const [advice, want] of [
    ['Check it. As an admin: lpmos machine bmc web-1 --user USER --ask-password', 'Check it. As an admin: [bmc]'],
    ['As an admin: lpmos machine bmc web-1 --trust sha256:ab', 'As an admin: [trust]'],
    ['An admin can set one: lpmos machine bmc', 'An admin can set one: [bmc]'],
    ['To have it switched on: lpmos machine bmc a --create-account --enable-ipmi. Or: lpmos machine bmc a ADDRESS --user USER --ask-password', 'To have it switched on: [create_bmc_account]. Or: [bmc]'],
    ['Look at its console, or restart it: lpmos machine power web-1 restart --hard', 'Look at its console, or restart it: [power_cycle]'],
    ['Run lpmos machine boot web-1 agent, and wait.', 'Choose [boot_agent], and wait.'],
    ['check its console (lpmos machine console MACHINE, or its screen) for a panic', 'check its console (or its screen) for a panic'],
    [undefined, ''],
  ]) assert.equal(shown(advice), want);
});

test('a command stays if the page cannot do it now', () => {
  const advice = 'To try again: lpmos task retry t-1';
  assert.equal(shown(advice, () => false), advice);
});

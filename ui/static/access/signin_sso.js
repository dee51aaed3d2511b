// Signing in through the identity provider, for this browser or for a terminal.

import { call } from '../client/api.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { open } from './signin.js';
import { frame, placeKey, providerButton, reason } from './signin_parts.js';

/** @import * as API from '../types.js' */

/** Takes the provider's answer, and says whether the dashboard can start. @param {string} query @returns {Promise<boolean>} */
export async function finish(query) {
  const place = sessionStorage.getItem(placeKey) ?? '';
  sessionStorage.removeItem(placeKey);
  history.replaceState(null, '', location.pathname + place);
  const given = new URLSearchParams(query);
  const answer = Object.fromEntries(['state', 'code', 'iss', 'error', 'error_description'].map((name) => [name, given.get(name) ?? '']));
  try {
    /** @type {API.SSOFinished} */
    const { name, code, test } = await call('POST', '/sso/finish', answer);
    if (test) showTest(test);
    else if (code) showCode(name, code);
    else return true;
  } catch (e) {
    const challenge = /^#terminal=(.*)$/.exec(place)?.[1];
    const test = /^#test=(.*)$/.exec(place)?.[1];
    if (test) await forTest(test, reason(e));
    else await (challenge ? forTerminal(challenge, reason(e)) : open(reason(e), true));
  }
  return false;
}

/** The page behind the link that lpmos login prints. @param {string} challenge @param {string} [failure] */
export async function forTerminal(challenge, failure) {
  /** @type {Partial<API.Who>} */
  const { provider } = await call('GET', '/session').catch(() => ({}));
  const wrong = h('div', { role: 'alert' }, failure && h('p.note.bad', null, failure));
  frame('Sign in to the CLI', h('div.inside-more', null,
    h('p', null, 'Continue only if you just ran ', h('code', null, 'lpmos login'), ' yourself. You will get a code to enter in the terminal.'),
    wrong, providerButton(provider ?? 'the identity provider', wrong, { challenge })));
  document.getElementById('sso')?.focus();
}

/** @param {string} name @param {string} code */
function showCode(name, code) {
  frame('Your sign-in code', h('div.inside-more', null,
    h('p', null, 'Enter this code in the terminal where ', h('code', null, 'lpmos login'), ' is waiting. The code works once and expires in 10 minutes.'),
    h('div', { id: 'terminal-code' }, command(code)),
    h('p.note', null, `The terminal will be signed in as ${name}. If someone else sent you this link, do not share the code.`)));
}

/** The page behind the link that lpmos sso test prints. @param {string} test @param {string} [failure] */
export async function forTest(test, failure) {
  /** @type {Partial<API.Who>} */
  const { provider } = await call('GET', '/session').catch(() => ({}));
  const wrong = h('div', { role: 'alert' }, failure && h('p.note.bad', null, failure));
  frame('Test single sign-on', h('div.inside-more', null,
    h('p', null, 'You and the admin who created this link will see the claims that the identity provider returns for you. The test does not sign you in to LPMOS.'),
    wrong, providerButton(provider ?? 'the identity provider', wrong, { test })));
  document.getElementById('sso')?.focus();
}

/** @param {{role?: string, notes?: string[], claims?: {in: string, name: string, value: string}[]}} test */
function showTest({ role, notes = [], claims = [] }) {
  frame(role ? `This account gets the ${role} role` : 'This account has no role', h('div.inside-more', { id: 'sso-test' },
    notes.map((note) => h('p.note', null, reason(note))),
    claims.map((claim) => h('p', null, h('span.soft', null, `${claim.in}: `), h('code', null, `${claim.name} = ${claim.value}`))),
    h('p', null, h('a', { href: '/' }, 'Go to the dashboard'))));
}

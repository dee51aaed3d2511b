// @ts-check
// The sign-in page: name and password, the identity provider, a code that came by a link,
// or the first administrator of a new cluster.

import { api, Refused } from '../client/api.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { text } from '../lib/text.js';
import { frame, providerButton, reason } from './signin_parts.js';

const words = text.signIn;

/** Whether this browser is signed in; true also when the node cannot be asked. */
export async function signedIn() {
  try {
    return Boolean((await api.whoAmI()).name);
  } catch (e) {
    return !(e instanceof Refused) || e.status !== 401;
  }
}

/** Who this browser is, or null if the node cannot be asked. @returns {Promise<any>} */
export function whoAmI() { return api.whoAmI().catch(() => null); }

/** Signs in by the code of a link. @param {string} code @returns {Promise<boolean>} */
export async function redeem(code) {
  try {
    await api.signIn({ code });
    return true;
  } catch (e) {
    if (await signedIn()) return true; // the link was used here before
    await open(e instanceof Refused && e.status === 401 ? words.oldLink : reason(e));
    return false;
  }
}

/**
 * Replaces the whole page with the sign-in form.
 * @param {string} [says] why @param {boolean} [failed] whether that is a sign-in that has failed
 */
export async function open(says = '', failed = false) {
  if (document.getElementById('signin')) return;
  document.body.dataset.link = 'signed-out';
  const who = await whoAmI() ?? {}, { offline } = who;
  const setup = who.setup && !offline, provider = offline ? '' : who.provider; // both need quorum
  if (who.by_sso && says === words.ended) { // the session goes on, with the role that other groups give
    location.reload();
    return;
  }
  /** @type {any[]} */ const fields = [];
  const field = (/** @type {string} */ name, /** @type {string} */ label, /** @type {any} */ props, hint = '') => {
    const input = h('input', { id: `d-${name}`, name, required: true, spellcheck: false, aria: { describedby: `dh-${name}` }, ...props });
    fields.push(input);
    return h('div.field', null, h('label', { htmlFor: input.id }, label), input, h('span.hint', { id: `dh-${name}` }, hint));
  };
  const wrong = h('div', { role: 'alert' }, says && h(failed ? 'p.note.bad' : 'p.note', null, says));
  const button = h(provider ? 'button' : 'button.primary', { type: 'submit' }, setup ? words.setUp : words.signIn);
  const form = h('form.inside-more', { onsubmit: async (/** @type {Event} */ e) => {
    e.preventDefault();
    const given = Object.fromEntries(fields.map((f) => [f.name, f.name === 'password' ? f.value : f.value.trim()]));
    button.disabled = true;
    wrong.replaceChildren();
    try {
      await (setup ? api.setUp(given) : api.signIn(given));
      location.reload();
    } catch (x) {
      wrong.replaceChildren(h('p.note.bad', null, x instanceof Refused && x.status === 401 ? (setup ? words.wrongCode : words.wrong) : x instanceof Error ? x.message : String(x)));
      button.disabled = false;
      fields[fields.length - 1].focus();
    }
  } },
  setup && h('p', null, words.nobody),
  setup && field('code', words.code, { autocomplete: 'off', className: 'mono', maxLength: 64 }, words.codeHint),
  field('name', words.name, { autocomplete: 'username', autocapitalize: 'none', maxLength: 64 }),
  field('password', words.password, { type: 'password', autocomplete: setup ? 'new-password' : 'current-password', maxLength: 1024 }, setup ? words.passwordHint : ''),
  !provider && wrong, h('div.actions', null, button));
  let content = form;
  if (provider) {
    content = h('div.inside-more', null, wrong, providerButton(provider, wrong), !who.local_off && [h('p.soft.or', null, 'or with a local account'), form]);
  }
  const passwordsWork = !who.local_off && !who.setup;
  if (offline) {
    const notes = [who.provider && words.offlineSSO, passwordsWork ? words.offline : words.offlineLink];
    content = h('div.inside-more', null, h('p.note', { id: 'offline' }, [words.disconnected, ...notes].filter(Boolean).join(' ')), passwordsWork ? form : wrong);
  }
  const lost = provider ? 'Locked out? Run this on the node to get a sign-in link:' : words.lost;
  frame(setup ? words.setUpTitle : words.title, content, h('section.soft', null, h('p', null, lost), command('sudo lpmos login-link')));
  (document.getElementById('sso') ?? fields[0]).focus();
}

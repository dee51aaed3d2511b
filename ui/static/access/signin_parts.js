// What the pages for signing in share: their frame, their errors, and the way to the identity provider.

import { call } from '../client/api.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { text } from '../lib/text.js';

/** @import * as API from '../types.js' */

/** An error as a sentence. @param {unknown} e */
export function reason(e) {
  const says = e instanceof Error ? e.message : String(e);
  return says.charAt(0).toUpperCase() + says.slice(1) + (says.endsWith('.') ? '' : '.');
}

/** Replaces the whole page with one card. @param {string} title @param {any} content @param {any} [below] */
export function frame(title, content, below) {
  document.body.dataset.link = 'signed-out';
  document.title = text.title;
  document.body.replaceChildren(h('main.signin', { id: 'signin' }, h('article.sheet', null,
    h('p.brand', null, h('span.mark', { aria: { hidden: 'true' } }), 'LPMOS'),
    h('section.card', null, h('h1', null, title), content), below,
    h('p', null, manual('access', 'Sign-in help')))));
}

/** Where this tab was before it left for the provider. */
export const placeKey = 'lpmos-place';

/**
 * The button that leads to the provider.
 * @param {string} provider its host @param {HTMLElement} wrong where a failure is shown @param {{challenge?: string, test?: string}} [purpose] of a terminal, or of a test
 */
export function providerButton(provider, wrong, purpose = {}) {
  const onclick = async () => {
    wrong.replaceChildren();
    try {
      /** @type {API.SSOStarted} */
      const { url } = await call('POST', '/sso/start', purpose);
      sessionStorage.setItem(placeKey, location.hash);
      location.assign(url);
    } catch (e) {
      wrong.replaceChildren(h('p.note.bad', null, reason(e)));
    }
  };
  return h('div.actions', null, h('button.primary', { id: 'sso', type: 'button', onclick }, `Sign in with ${provider}`));
}

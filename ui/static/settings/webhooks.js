// The webhooks, with how their delivery goes.

import { call } from '../client/api.js';
import { ask } from '../lib/dialogs.js';
import { h } from '../lib/html.js';
import { manual } from '../lib/manual.js';
import { rule } from '../lib/menu.js';
import { card, empty } from '../lib/page.js';
import { stackingTable } from '../lib/sheet.js';
import { plural } from '../lib/text.js';
import { named } from './parts.js';
import { View } from './view.js';
import { addWebhook, changeURL, chooseEvents, pathOf, sendTest } from './webhook_forms.js';

/** @typedef {import('./webhook_forms.js').Webhook} Webhook */

/** @param {HTMLElement} root @param {any} app */
export function open(root, app) {
  return new View(root, app, { role: 'admin', adminsOnly: 'webhooks', subjects: ['webhook'], every: 3000, fetch: () => call('GET', '/webhooks'), draw });
}

/** @param {View} view */
function draw(view) {
  /** @type {Webhook[]} */
  const hooks = view.data.webhooks;
  const head = { title: 'Webhooks', says: ['Each is sent a signed request for every event that you choose for it. ', manual('api#webhooks')] };
  const add = view.button('button.primary', 'Add a webhook', () => addWebhook(view.reload));
  if (hooks.length === 0) {
    return card(head, empty('No webhooks yet', 'Let a chat bot hear of failed installs, or keep an inventory system up to date.', add));
  }
  const rows = hooks.map((hook) => [
    named(hook.name, hook.host),
    hook.events ? h('span.words', null, hook.events.map((word) => h('span.tag', null, word))) : 'Everything',
    delivery(hook),
    h('div.actions', null, view.button('button.small', 'Test', () => sendTest(hook), hook.name), view.menu(hook.name, items(view, hook)))]);
  return card({ ...head, actions: add }, stackingTable(['Webhook', 'Events', 'Delivery', ''], rows));
}

/** @param {Webhook} hook */
function delivery(hook) {
  const waiting = plural(hook.waiting, 'change waits', 'changes wait');
  const missed = hook.missed > 0 && h('p.warn', null, `Up to ${plural(hook.missed, 'change was', 'changes were')} dropped, because too many were waiting.`);
  if (hook.problem) {
    return [h('span.badge.bad', null, 'failing'), ` ${waiting}`, h('p.soft', null, `The last attempt failed: ${hook.problem}. The next is within 5 minutes.`), missed];
  }
  if (hook.waiting > 0) return [h('span.badge', null, 'sending'), ` ${waiting}`, missed];
  return [h('span.badge.good', null, 'nothing waits'), missed];
}

/** @param {View} view @param {Webhook} hook */
function items(view, hook) {
  const remove = () => ask('settings', {
    title: `Delete the webhook ${hook.name}?`, button: 'Delete webhook', danger: true,
    says: `Nothing more is sent to ${hook.host}, not even the changes that are waiting.`,
    run: () => call('DELETE', pathOf(hook.name)), done: view.reload,
  });
  return [
    { label: 'Choose events…', hint: 'Its URL and secret stay', run: () => chooseEvents(hook, view.reload) },
    { label: 'Change URL…', hint: 'It gets a new secret too', run: () => changeURL(hook, view.reload) },
    rule,
    { label: 'Delete…', hint: 'With the changes that are waiting', risky: true, run: remove },
  ];
}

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
import { addWebhook, changeURL, chooseEvents, pathOf, sendTest, testProblems } from './webhook_forms.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {HTMLElement} root @param {App} app */
export function open(root, app) {
  return new View(root, app, { role: 'admin', adminsOnly: 'webhooks', subjects: ['webhook'], every: 3000, fetch: load, draw });
}

/** The results of tests are part of the data, so that the rows are drawn again. */
const load = async () => ({ ...await call('GET', '/webhooks'), tests: [...testProblems] });

/** @param {View<API.WebhookList>} view */
function draw(view) {
  /** @type {API.Webhook[]} */
  const hooks = view.data.webhooks;
  const head = { title: 'Webhooks', says: ['LPMOS sends each webhook a signed HTTP request for the events that you select. ', manual('api#webhooks')] };
  const add = view.button('button.primary', 'Add a webhook', () => addWebhook(view.reload));
  if (hooks.length === 0) {
    return card(head, empty('No webhooks yet', 'Notify a chat channel about failed installs, or keep an inventory system up to date.', add));
  }
  const rows = hooks.map((hook) => [
    named(hook.name, hook.host),
    hook.events ? h('span.words', null, hook.events.map((word) => h('span.tag', null, word))) : 'All events',
    delivery(hook),
    h('div.actions', null, view.button('button.small', 'Test', () => sendTest(hook), hook.name), view.menu(hook.name, items(view, hook)))]);
  return card({ ...head, actions: add }, stackingTable(['Webhook', 'Events', 'Delivery', ''], rows));
}

/** @param {API.Webhook} hook */
function delivery(hook) {
  const waiting = plural(hook.waiting, 'pending delivery', 'pending deliveries');
  const missed = hook.missed > 0 && h('p.warn', null, `Up to ${plural(hook.missed, 'event was', 'events were')} dropped because the queue was full, or rejected by the receiver.`);
  if (hook.problem) {
    return [h('span.badge.bad', null, 'failing'), ` ${waiting}`, h('p.soft', null, `The last attempt failed: ${hook.problem}. Retrying within 5 minutes.`), missed];
  }
  const testProblem = testProblems.get(hook.name);
  if (testProblem) return [h('span.badge.bad', null, 'test failed'), h('p.soft', null, `The last test failed: ${testProblem}.`), missed];
  if (hook.waiting > 0) return [h('span.badge', null, 'sending'), ` ${waiting}`, missed];
  return [h('span.badge', null, 'No pending deliveries'), missed];
}

/** @param {View<API.WebhookList>} view @param {API.Webhook} hook */
function items(view, hook) {
  const remove = () => ask('settings', {
    title: `Delete webhook ${hook.name}?`, button: 'Delete webhook', danger: true,
    says: `No more events will be sent to ${hook.host}. Pending deliveries are discarded.`,
    run: () => call('DELETE', pathOf(hook.name)), done: view.reload,
  });
  return [
    { label: 'Select events…', hint: 'Keeps the URL and secret', run: () => chooseEvents(hook, view.reload) },
    { label: 'Change URL…', hint: 'Also generates a new secret', run: () => changeURL(hook, view.reload) },
    rule,
    { label: 'Delete…', hint: 'Discards pending deliveries', risky: true, run: remove },
  ];
}

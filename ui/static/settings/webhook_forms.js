// The dialogs that add, change and test a webhook.

import { call, callIf } from '../client/api.js';
import { errorNote, show } from '../lib/dialogs.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { command } from '../lib/command.js';
import { manual } from '../lib/manual.js';
import { openWith } from '../lib/sheet.js';
import { saving, storedIn } from '../lib/conflicts.js';
import { openForm, option, refusal } from './parts.js';

/** @import * as API from '../types.js' */

/** @param {string} name */
export const pathOf = (name) => `/webhooks/${encodeURIComponent(name)}`;

/** Why the last test from this page failed, by webhook name. The node keeps no test results. @type {Map<string, string|undefined>} */
export const testProblems = new Map();

/** @param {API.Webhook} [hook] */
const savingHook = (hook) => saving({ noun: 'webhook', opened: hook, read: storedIn('webhooks'), fieldsOf, secrets: ['url'] });

/** @param {API.Webhook} hook */
const fieldsOf = ({ events }) => ({ events: events?.length ? events : ['all'] });

/** @param {(groups: API.EventGroup[]) => unknown} open */
const withGroups = (open) => openWith([call('GET', '/webhook-events')], (/** @type {API.WebhookEvents[]} */ [events]) => open(events.groups));

function urlField() {
  const input = textInput({ type: 'url', required: true, maxLength: 2000, placeholder: 'https://bot.example.net/lpmos' });
  return { input, el: field('url', 'URL', input, 'After you save, only the hostname is shown.') };
}

/** @param {API.EventGroup[]} groups @param {string[]} [chosen] none means everything */
function eventsField(groups, chosen = []) {
  const all = h('input', { type: 'radio', name: 'scope', value: 'all', checked: chosen.length === 0 });
  const some = h('input', { type: 'radio', name: 'scope', value: 'some', checked: chosen.length > 0 });
  const ticks = groups.map((group) => h('input', { type: 'checkbox', value: group.name, checked: chosen.includes(group.name) }));
  const others = textInput({ value: chosen.filter((word) => !groups.some((group) => group.name === word)).join(', '), placeholder: 'task.came_up, audit:image.*' });
  const othersField = field('events', 'Other events', others, 'Event types or audit log entry types. ');
  othersField.querySelector('.hint')?.append(manual('api#choose-the-events', 'See the list'));
  const choices = h('div.event-groups', { hidden: all.checked }, groups.map((group, i) => option(ticks[i], group.name, group.text)), othersField);
  const el = h('fieldset', { onchange: () => { choices.hidden = all.checked; } }, h('legend.label', null, 'Events'),
    option(all, 'All events', 'For syncing another system. One install sends about 20 requests.'),
    option(some, 'Selected events', 'For chat or paging alerts.'), choices);
  const read = () => {
    if (all.checked) return ['all'];
    const words = [...ticks.filter((tick) => tick.checked).map((tick) => tick.value), ...others.value.split(/[\s,]+/).filter(Boolean)];
    if (words.length === 0) throw refusal('events', 'Select at least one event.');
    return words;
  };
  return { el, read };
}

/** @param {() => void} done */
export function addWebhook(done) {
  withGroups((groups) => {
    const name = textInput({ required: true, autocapitalize: 'none', maxLength: 64 });
    const url = urlField(), events = eventsField(groups, ['failures']), save = savingHook();
    openForm({
      title: 'Add a webhook', button: 'Add webhook', wide: true,
      body: [h('div.pair', null, field('name', 'Name', name, 'Use a–z, digits, dots and dashes.'), url.el), events.el],
      save: () => {
        const chosenName = name.value.trim();
        const target = { url: url.input.value, events: events.read() };
        return save(chosenName, target, (version) => callIf(version, 'PUT', pathOf(chosenName), target));
      },
      done: (hook) => showSecret(hook, done),
    });
  });
}

/** @param {API.Webhook} hook @param {() => void} done */
export function changeURL(hook, done) {
  const url = urlField(), save = savingHook(hook);
  openForm({
    title: `Change URL for ${hook.name}`, button: 'Change URL and secret',
    body: [h('p', null, `This webhook currently sends to ${hook.host}. Changing the URL generates a new secret. Selected events and pending deliveries are kept.`), url.el],
    save: () => save(hook.name, { url: url.input.value }, (version, fields) => callIf(version, 'PUT', pathOf(hook.name), fields)),
    done: (changed) => (changed.secret ? showSecret(changed, done) : done()), // the user may have kept another user's URL
  });
}

/** @param {API.Webhook} hook @param {() => void} done */
export function chooseEvents(hook, done) {
  withGroups((groups) => {
    const events = eventsField(groups, hook.events), save = savingHook(hook);
    openForm({
      title: `Select events for ${hook.name}`, button: 'Save events', wide: true, body: [events.el], done,
      save: () => save(hook.name, { events: events.read() }, (version, fields) => callIf(version, 'PATCH', pathOf(hook.name), fields)),
    });
  });
}

/** @param {API.Webhook} hook @param {() => void} done */
function showSecret(hook, done) {
  testProblems.delete(hook.name); // it has a new URL
  done();
  const test = tester(hook, 'Send a test');
  show({ title: `Signing secret for ${hook.name}`, cancel: 'Close', buttons: [test.button], body: [
    hook.problem && h('p.note.bad', { role: 'alert' }, `The webhook was saved, but events cannot be delivered: ${hook.problem}. `, manual('images#allowed-download-addresses')),
    h('p', null, 'Use this secret to verify webhook signatures. Copy it now. It is shown only once.'),
    command(hook.secret ?? ''), test.result] });
}

/** @param {API.Webhook} hook */
export function sendTest(hook) {
  const test = tester(hook, 'Send another');
  show({ title: `Test webhook ${hook.name}`, narrow: true, cancel: 'Close', buttons: [test.button], body: test.result });
  test.button.click();
}

/** A button that sends a test, and the place for what came of it. @param {API.Webhook} hook @param {string} label */
function tester(hook, label) {
  const result = h('div', { role: 'status' });
  let running = false; // a disabled button would lose the focus
  const onclick = async () => {
    if (running) return;
    running = true;
    result.replaceChildren(h('p.note.info', null, `Waiting up to 15 seconds for ${hook.host}…`));
    result.replaceChildren(await call('POST', `${pathOf(hook.name)}/test`).then((/** @type {API.WebhookTest} */ test) => {
      testProblems.set(hook.name, test.problem);
      return outcome(test);
    }, errorNote));
    running = false;
  };
  return { result, button: h('button', { type: 'button', onclick }, label) };
}

/** @param {{delivered: boolean, host: string, node: string, status?: number, problem?: string}} test */
function outcome(test) {
  if (test.delivered) return h('p.note.good', null, h('b', null, 'Delivered. '), `${test.host} responded to node ${test.node} with HTTP ${test.status}.`);
  return h('p.note.bad', null, h('b', null, 'Not delivered. '), `The test from node ${test.node} to ${test.host} failed: ${test.problem}.`);
}

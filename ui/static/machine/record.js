// The dialog that adds one machine, or edits what people have said about it.

import { api, callIf, Refused } from '../client/api.js';
import { furtherFields } from '../client/record_fields.js';
import { settle } from '../lib/conflicts.js';
import { pendingErases, show, showWarnings } from '../lib/dialogs.js';
import { field, showError } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { openWith } from '../lib/sheet.js';

/** @import { App } from '../main.js' */
/** @import * as API from '../types.js' */

/** @param {App} app @param {{id: string}} [machine] absent to add one */
export function open(app, machine) {
  return openWith([machine && api.machine(machine.id)], (/** @type {(API.Machine|undefined)[]} */ [m]) => {
    const problem = h('div');
    const save = h('button.primary', { type: 'submit', data: { confirm: 'record' } }, m ? 'Save' : 'Add machine');
    const dialog = show({ title: m ? `Edit ${m.name}` : 'Add a machine', body: [form(m ?? {}), problem], buttons: [save] });
    dialog.querySelector('input')?.focus();
    dialog.addEventListener('input', () => showError(dialog, problem));
    dialog.addEventListener('submit', async () => {
      save.disabled = true;
      try {
        const record = changes(dialog, m ?? {});
        /** @type {API.Machine} */
        const saved = await (m ? api.putMachine(m.id, await withoutOverwriting(m, record)) : add(record));
        dialog.close();
        if (!m) app.go(`#/m/${saved.id}`);
        showWarnings(saved.name, saved.warnings);
      } catch (e) {
        save.disabled = false;
        showError(dialog, problem, e);
        /** @type {HTMLElement} */ (dialog.querySelector('[aria-invalid=true]') ?? save).focus();
      }
    });
  });
}

/** @param {Partial<API.Machine>} m empty for a new machine */
function form(m) {
  /** @param {string} name @param {string} label @param {string} [defaultValue] @param {string} [hint] */
  const entry = (name, label, defaultValue, hint, tag = 'input') => field(name, label, h(tag, { name, defaultValue, autocomplete: 'off', spellcheck: false }), hint);
  const lines = (/** @type {Record<string, string>|undefined} */ pairs) => Object.entries(pairs ?? {}).map(([key, value]) => `${key}=${value}`).join('\n');
  return [
    h('div.pair', null,
      entry('name', 'Name', m.name, 'Used as the hostname at the next install.'),
      entry('address', 'Static IP', m.address, 'Optional: 10.0.0.5 or 10.0.0.5/24.')),
    !m.inventory && h('div.pair', null,
      entry('macs', 'MAC addresses', m.ids?.macs.join(', '), 'Comma-separated, with the boot NIC first.'),
      entry('serial', 'Serial number', m.ids?.serial, 'A serial number or a MAC address is required.')),
    h('div.pair', null,
      entry('labels', 'Labels', lines(m.labels), 'One per line, such as rack=r7 or unit=12.', 'textarea'),
      entry('note', 'Note', m.note, '', 'textarea')),
    m.id && entry('out_of_service', 'Out-of-service reason', m.out_of_service, 'Installs are blocked while a reason is set. Clear it to return the machine to service.'),
    m.out_of_service && m.pool?.state === 'returning' && pendingErases([m]),
    h('details', null, h('summary', null, 'Gateway, DNS, DHCP options and disk'), h('div.pair', null,
      entry('gateway', 'Gateway', m.gateway, 'Used for static IP installs. To send it over DHCP, add the option router={gateway}.'),
      entry('dns', 'DNS servers', m.dns?.join(', '), 'Comma-separated. To send them over DHCP, add the option dns={dns}.'),
      entry('preset', 'Preset', m.preset, 'Used for reinstalls.'),
      entry('disk', 'Install disk', m.disk, 'A serial number or a rule.'),
      furtherFields.map(({ key, title, hint }) => entry(key, title, m[key], hint))),
    entry('other_addresses', 'IP addresses of additional NICs', lines(pairsOf(m, 'other_addresses')), 'One per line, as MAC=ADDRESS.', 'textarea'),
    entry('dhcp', 'DHCP options', lines(m.dhcp), 'One per line, such as hostname={name}, mtu=9000 or ntp=10.0.0.1+10.0.0.2. Valid keys: hostname, domain, search, ntp, routes, mtu and lease_time. Admins can also set router, dns, next_server, boot_file and option.NUMBER.', 'textarea')),
  ];
}

/**
 * Only what was edited, so that a colleague's changes to other fields and labels stay.
 * @param {HTMLElement} dialog @param {Partial<API.Machine>} machine as it was
 */
function changes(dialog, machine) {
  /** @type {Record<string, any>} */ const record = {};
  for (const input of [...dialog.querySelectorAll('input'), ...dialog.querySelectorAll('textarea')]) {
    const name = input.name, value = input.value.trim();
    if (value === input.defaultValue) continue;
    if (!value && ['name', 'macs', 'serial'].includes(name)) throw refusal(name, 'This field cannot be empty once it is set.');
    if (name in pairNouns) record[name] = pairChanges(name, pairsOf(machine, name), value);
    else record[name] = name === 'macs' || name === 'dns' ? value.split(/[\s,;]+/).filter(Boolean) : value;
  }
  return record;
}

/** The fields that hold key=value lines. @type {Record<string, string[]>} */
const pairNouns = { labels: ['a valid label', 'labels'], dhcp: ['a valid option', 'options'], other_addresses: ['a MAC and IP address pair', 'addresses'] };

/** @param {Partial<API.Machine>} machine @param {string} name @returns {Record<string, string>} */
function pairsOf(machine, name) {
  if (name === 'other_addresses') return { ...machine.other_addresses, ...machine.waiting_addresses };
  return (name === 'labels' ? machine.labels : machine.dhcp) ?? {};
}

/** An empty value removes a key. @param {string} name @param {Record<string, string>} before @param {string} typed */
function pairChanges(name, before, typed) {
  const [one, several] = pairNouns[name];
  const after = new Map(Object.keys(before).map((key) => [key, '']));
  for (const line of typed.split('\n').filter((l) => l.trim())) {
    const [, key, value] = /^\s*([^=\s]+)\s*=(.*)$/.exec(line) ?? [];
    if (!key) throw refusal(name, `“${line}” is not ${one}. Use the format key=value.`);
    if (/[\s,]\w+=/.test(value) && value !== before[key]) throw refusal(name, `“${line}” appears to contain multiple ${several}. Enter one per line.`);
    after.set(key, value.trim());
  }
  return Object.fromEntries([...after].filter(([key, value]) => before[key] !== value));
}

/** A record's values by field. Each label, option or address is a field of its own. @param {Record<string, any>} record */
const flat = (record) => Object.fromEntries(Object.entries(record).flatMap(([name, value]) =>
  (name in pairNouns ? Object.entries(value).map(([key, part]) => [`${name} ${key}`, part]) : [[name, value]])));

/** @param {API.Machine} m */
const flatMachine = (m) => flat({ ...m, ...m.ids, ...Object.fromEntries(Object.keys(pairNouns).map((name) => [name, pairsOf(m, name)])) });

/**
 * Leaves out the edits that the user gives up for a colleague's.
 * @param {API.Machine} opened @param {Record<string, any>} record the edits
 */
async function withoutOverwriting(opened, record) {
  const mine = flat(record);
  const merged = await settle(`machine ${opened.name}`, flatMachine(opened), mine, flatMachine(await api.machine(opened.id)));
  const kept = (/** @type {Record<string, any>} */ fields, prefix = '') => Object.fromEntries(Object.entries(fields)
    .filter(([name]) => merged[prefix + name] === mine[prefix + name]));
  return Object.fromEntries(Object.entries(kept(record)).map(([name, value]) => [name, name in pairNouns ? kept(value, `${name} `) : value]));
}

/** Declares a machine. The precondition keeps the node from changing an existing one. @param {Record<string, any>} record */
function add(record) {
  const key = record.macs?.[0] ?? record.serial;
  if (!key) throw refusal('macs', 'Enter a MAC address or a serial number to identify the machine when it boots.');
  return callIf(undefined, 'PUT', `/machines/${encodeURIComponent(key)}`, record);
}

/** @param {string} location @param {string} message */
function refusal(location, message) { return new Refused(400, { errors: [{ location, message }] }); }

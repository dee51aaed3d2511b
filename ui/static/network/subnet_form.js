// The dialogs that add, edit, reset and remove a network. Only the node validates values.

import { call } from '../client/api.js';
import { field, options, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { openWith } from '../lib/sheet.js';
import { changeDialog } from './subnet_dialog.js';
import { labelOf, pathOf, settingWords, spaced } from './subnet_parts.js';

/** @import * as API from '../types.js' */

/** @typedef {{key: string, input: HTMLInputElement|HTMLSelectElement, el: HTMLElement}} SettingField */

/** @type {Record<string, string>} */
const sources = {
  default: 'Source: default.',
  file: 'Source: configuration file.',
  cluster: 'Source: cluster, until you reset it on the network’s page.',
};
const viaHint = 'The node interfaces that the relay forwards to, by subnet, IP address or name.';

/** @param {string} text */
const items = (text) => text.split(/[\s,]+/).filter(Boolean);

/** @param {string} key @param {string} value @param {string} [source] absent for a new network @returns {SettingField} */
function settingField(key, value, source) {
  const inherit = source ? [] : [['', 'Same as the interface']];
  const input = key === 'only_listed' ? h('select', null, options([...inherit, ['false', 'No'], ['true', 'Yes']])) : textInput();
  input.value = spaced(value);
  const hint = [settingWords[key]?.hint, source && sources[source]].filter(Boolean).join(' ');
  return { key, input, el: field(`set.${key}`, labelOf(key), input, hint) };
}

/** @param {SettingField[]} fields */
const valuesOf = (fields) => Object.fromEntries(fields.map(({ key, input }) => [key, input.value.trim()]));

/** @param {string} network @param {object} change @param {number} [revision] absent for a dry run */
function patch(network, change, revision) {
  return call('PATCH', `${pathOf(network)}?dry_run=${revision === undefined}`, { ...change, if_revision: revision });
}

/** @param {string} network @param {Record<string, string>} suggested values to fill in @param {() => void} done */
export function editSubnet(network, suggested, done) {
  openWith([call('GET', pathOf(network))], (/** @type {API.Subnet[]} */ [subnet]) => {
    const fields = subnet.settings.map((s) => settingField(s.key, suggested[s.key] ?? s.value, s.source));
    const storedVia = subnet.via?.join(', ') ?? '';
    const via = textInput({ value: suggested.via ?? storedVia, required: true });
    // Untouched fields are not sent, so they keep following the file and never undo another admin's change.
    const read = () => ({
      set: valuesOf(fields.filter(({ input }, i) => spaced(input.value.trim()) !== spaced(subnet.settings[i].value))),
      via: via.value === storedVia ? undefined : items(via.value),
    });
    changeDialog({
      title: `Edit ${network}`, button: 'Save', done,
      form: h('div.subnet-fields', null, fields.map((f) => f.el), subnet.via && field('via', labelOf('via'), via, viaHint)),
      focus: suggested.via ? via : (fields.find((f) => f.key in suggested) ?? fields[0])?.input,
      read, send: (change, revision) => patch(network, change, revision),
    });
  });
}

/**
 * @param {API.Subnet[]} known
 * @param {{network?: string, via?: string[], values?: Record<string, string>}} suggested from a relay's request
 * @param {() => void} done
 */
export function addSubnet(known, suggested, done) {
  // The relay of an added network may also forward to a node in another subnet.
  const added = known.find((subnet) => subnet.network === suggested.network);
  if (added?.via) {
    editSubnet(added.network, { via: [...new Set(added.via.concat(suggested.via ?? []))].join(', ') }, done);
    return;
  }
  const uplinks = known.filter((subnet) => !subnet.relayed && ['dhcp', 'proxy'].includes(subnet.mode ?? ''));
  const onlyUplink = uplinks.length === 1 ? uplinks[0].network : '';
  const network = textInput({ value: suggested.network, required: true });
  const via = textInput({ value: suggested.via?.join(', ') ?? onlyUplink, list: 'uplinks', oninput: hideUnusedFields });
  const fields = Object.keys(settingWords).map((key) => settingField(key, suggested.values?.[key] ?? ''));

  // The network takes its interface's mode, and a proxy assigns no addresses.
  function hideUnusedFields() {
    const proxy = uplinks.find((subnet) => subnet.mode === 'proxy' && items(via.value).includes(subnet.network));
    const used = proxy ? ['relays', ...proxy.settings.map((s) => s.key)] : Object.keys(settingWords);
    for (const { key, el } of fields) el.hidden = !used.includes(key);
  }
  hideUnusedFields();

  const networkHint = suggested.network ? 'Check the prefix length. It is a guess, because relays do not send it.' : 'For example, 10.9.0.0/24.';
  changeDialog({
    title: 'Add a relayed network', button: 'Add network', adds: true, done, focus: network,
    form: h('div.subnet-fields', null,
      field('network', 'Network', network, networkHint), field('via', labelOf('via'), via, viaHint), fields.map((f) => f.el),
      h('datalist', { id: 'uplinks' }, options(uplinks.map((s) => [s.network, s.nodes.map((n) => n.name).join(', ')])))),
    read: () => ({
      network: network.value.trim(), via: items(via.value),
      set: valuesOf(fields.filter(({ input, el }) => !el.hidden && input.value.trim())),
    }),
    send: (body, revision) => call('POST', `/networks?dry_run=${revision === undefined}`, body),
  });
}

/** @param {string} network @param {string[]} keys @param {() => void} done */
export function resetSettings(network, keys, done) {
  changeDialog({
    title: `Reset ${keys.length === 1 ? 'a setting' : 'all settings'} for ${network}?`, button: 'Reset', done,
    send: (_, revision) => patch(network, { reset: keys }, revision),
  });
}

/** @param {string} network @param {() => void} done */
export function removeSubnet(network, done) {
  changeDialog({
    title: `Remove ${network}?`, button: 'Remove network', danger: true, done,
    send: (_, revision) => call('DELETE', `${pathOf(network)}?${revision === undefined ? 'dry_run=true' : `if_revision=${revision}`}`),
  });
}

// The dialogs that set the identity provider, and tie a local account to one of its users.

import { call, callIf } from '../client/api.js';
import { field, textInput } from '../lib/fields.js';
import { h } from '../lib/html.js';
import { saving } from '../lib/conflicts.js';
import { openForm, option } from './parts.js';

/** @import * as API from '../types.js' */

/** @param {string} text @param {number} rows */
const textArea = (text, rows) => h('textarea', { value: text, rows, wrap: 'off', spellcheck: false });

/** @param {HTMLTextAreaElement} area */
const linesOf = (area) => area.value.split('\n').map((line) => line.trim()).filter(Boolean);

/** @param {API.SSOStatus} sso @param {(saved: API.SSOStatus) => void} done */
export function editProvider(sso, done) {
  const issuer = textInput({ value: sso.issuer, required: true, maxLength: 512, placeholder: 'https://id.example.com' });
  const client = textInput({ value: sso.client_id, required: true, maxLength: 512 });
  const secret = textInput({ type: 'password', autocomplete: 'new-password', maxLength: 4096 });
  const noSecret = h('input', { type: 'checkbox' }), consent = h('input', { type: 'checkbox', checked: Boolean(sso.ask_consent) });
  const [admins, operators, holders, viewers] = [sso.admin_groups, sso.operator_groups, sso.holder_groups, sso.viewer_groups].map((groups) => textArea((groups ?? []).join('\n'), 2));
  const claim = textInput({ value: sso.groups_claim ?? 'groups', required: true, maxLength: 512 });
  const minutes = textInput({ type: 'number', required: true, min: 1, max: 720, value: sso.access_minutes ?? 60 });
  const scopes = textInput({ value: (sso.scopes ?? []).join(' ') }), ca = textArea(sso.ca ?? '', 3);
  const secretHint = sso.has_secret ? 'Leave empty to keep the current secret, unless you change the issuer or client ID.' : 'Leave empty for a public client. The secret is never shown again.';
  const save = saving({ noun: 'identity provider', opened: sso, read: () => call('GET', '/sso'), secrets: ['client_secret'] });
  openForm({
    title: sso.issuer ? 'Edit the identity provider' : 'Set up an identity provider', button: 'Save', wide: true, done,
    body: [
      field('issuer', 'Issuer', issuer, 'Must match the provider’s issuer URL exactly.'),
      h('div.profile-parts', null, field('client_id', 'Client ID', client), field('client_secret', 'Client secret', secret, secretHint)),
      h('div.role-groups', null, field('admin_groups', 'Admin groups', admins, 'One per line.'),
        field('operator_groups', 'Operator groups', operators), field('holder_groups', 'Holder groups', holders), field('viewer_groups', 'Viewer groups', viewers)),
      h('div.profile-parts', null, field('groups_claim', 'Groups claim', claim),
        field('access_minutes', 'Access expires after (minutes)', minutes, 'Measured from when the provider last confirmed the user.')),
      h('details', null, h('summary', null, 'CA certificate, scopes and consent'), h('div.inside-more', null,
        field('ca', 'CA certificate', ca, 'PEM format. Required only if the nodes do not trust the provider’s certificate.'),
        field('scopes', 'Scopes', scopes, 'Leave empty to request profile, email, groups and offline_access, if the provider supports them.'),
        option(consent, 'Prompt for consent at each sign-in', 'Some providers require this to issue a refresh token.'),
        sso.has_secret && option(noSecret, 'Remove the client secret', 'Use this if the client is now a public client.'))),
    ],
    save: () => save('settings', {
      issuer: issuer.value.trim(), client_id: client.value.trim(), client_secret: noSecret.checked ? '' : secret.value.trim() || undefined,
      admin_groups: linesOf(admins), operator_groups: linesOf(operators), holder_groups: linesOf(holders), viewer_groups: linesOf(viewers), groups_claim: claim.value.trim(),
      access_minutes: minutes.valueAsNumber, ca: ca.value.trim(), scopes: scopes.value.split(/[\s,]+/).filter(Boolean), ask_consent: consent.checked,
    }, (version, fields) => callIf(version, 'PUT', '/sso', fields)),
  });
}

/** @param {API.User} user a local account @param {API.User[]} others the users of the provider @param {() => void} done */
export function tieUser(user, others, done) {
  const to = h('select', null, h('option', { value: '' }, 'None'),
    others.map((other) => h('option', { value: other.id, selected: other.name === user.tied_to }, other.name)));
  openForm({
    title: `Link ${user.name} to an SSO account`, button: 'Save', done,
    body: [field('to', 'SSO account', to), h('p', null, 'Linked accounts count as one user when a plan requires two approvers. The local account keeps its password and its role.')],
    save: () => call('PUT', `/users/${encodeURIComponent(user.id)}/tie`, { to: to.value }),
  });
}

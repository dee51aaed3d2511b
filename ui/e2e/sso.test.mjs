// Signing in through npm's oidc-provider, at two real nodes, in a real Chromium.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, readFile, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { launch } from './browser.mjs';
import { clientID, clientSecret, Company, newKey } from './provider.mjs';

/** @typedef {import('playwright-core').Page} Page @typedef {import('node:test').TestContext} Test @typedef {{base: string, data: string}} Node */

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const program = fileURLToPath(new URL('../../bin/lpmos', import.meta.url));
const dir = await mkdtemp(path.join(tmpdir(), 'lpmos-sso-'));
await chmod(dir, 0o711); // a node that root starts becomes another user
const browser = await launch();
/** @type {import('node:child_process').ChildProcess[]} */ const children = [];
/** @type {Node} */ let one;
/** @type {Node} */ let two;
/** @type {Company} */ let company;

/** The environment of a host that has this data directory. @param {string} data */
const hostWith = (data) => ({ PATH: process.env.PATH, HOME: data, XDG_CONFIG_HOME: data, LPMOS_DATA_DIR: data });

/** The command line on a node's own host. @param {{data: string}} node @param {...string} args */
async function lpmos(node, ...args) {
  return (await promisify(execFile)(program, args, { env: hostWith(node.data) })).stdout.trim();
}

/** Starts the program, and waits until it has said something. @param {string} data @param {string[]} args @param {string} awaited */
async function start(data, args, awaited) {
  const child = spawn(program, args, { env: hostWith(data) });
  children.push(child);
  let said = '';
  await new Promise((ok, no) => {
    child.on('exit', () => no(new Error(said)));
    child.stderr.on('data', (b) => { said += b; if (said.includes(awaited)) ok(null); });
  });
  return { child, said };
}

/** @param {string} name @param {...string} more */
async function startNode(name, ...more) {
  const data = path.join(dir, name);
  const { said } = await start(data, ['up', '--data-dir', data, '--listen', '127.0.0.1:0', '--cluster-listen', '127.0.0.1:0', ...more], 'node is ready');
  return { data, base: `${/dashboard=(\S+)/.exec(said)?.[1]}/` };
}

before(async () => {
  one = await startNode('one');
  const [join = ''] = /--join .*/.exec(await lpmos(one, 'node', 'token')) ?? [];
  two = await startNode('two', ...join.split(' '));
  company = new Company([one, two].map((node) => `${node.base}sso/callback`));
  await company.start();
  for (const [name, groups] of Object.entries({ ada: ['staff', 'leads'], otto: ['infra'], vera: ['staff'], nina: ['sales'] })) {
    company.people.set(`id-${name}`, { preferred_username: name, groups });
  }
});
after(async () => {
  await browser.close();
  await company?.stop();
  await Promise.all(children.filter((child) => child.kill()).map((child) => once(child, 'exit')));
  await rm(dir, { recursive: true, force: true });
});

/** A browser of its own, whose console has to stay clean but for refusals. @param {Test} t @param {string} url */
async function visit(t, url) {
  const context = await browser.newContext();
  const page = await context.newPage();
  /** @type {string[]} */ const errors = [];
  page.on('pageerror', (e) => errors.push(String(e)));
  page.on('console', (m) => { if (m.type() === 'error' && !/WebSocket|ws:|status of (4|502)/.test(m.text())) errors.push(m.text()); });
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}

/** Goes to the provider and back. @param {Page} page @param {string} subject */
async function signIn(page, subject) {
  await page.click('#sso');
  await page.fill('[name=login]', subject);
  await page.click('text=Go on');
}

/** @param {Test} t @param {string} url @param {string} subject */
async function signedIn(t, url, subject) {
  const page = await visit(t, url);
  await signIn(page, subject);
  await live(page);
  return page;
}

const live = (/** @type {Page} */ page) => page.waitForSelector('body[data-link=live]', { state: 'attached' });
const refusal = async (/** @type {Page} */ page) => await page.textContent('#signin .note.bad') ?? '';
const whoIs = (/** @type {Page} */ page) => page.evaluate(async () => (await fetch('/api/v1/session')).json());

/** The role that a token has at a node, or "". @param {Node} node @param {string} key */
async function roleOf(node, key) {
  const answer = await fetch(`${node.base}api/v1/session`, { headers: { Authorization: `Bearer ${key}` } });
  return (await answer.json()).role;
}

/** @param {string} what @param {() => boolean|Promise<boolean>} holds */
async function until(what, holds) {
  for (const end = Date.now() + 120_000; !await holds(); await setTimeout(50)) assert.ok(Date.now() < end, `waited in vain until ${what}`);
}

/** Everybody can use what is on the page. @param {Page} page */
async function usable(page) {
  await page.evaluate(axe);
  const found = await page.evaluate(() => /** @type {any} */ (window).axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] }));
  assert.deepEqual(found.violations.map((/** @type {any} */ v) => `${v.id}: ${v.nodes[0].html}`), []);
}

test('an admin sets the provider up in Settings', async (t) => {
  const page = await visit(t, await lpmos(one, 'login-link'));
  await live(page);
  await page.goto(`${one.base}#/settings/sso`);
  for (const address of company.redirects) await page.waitForSelector(`code:text-is("${address}")`);
  await usable(page);
  await page.click('text=Set up a provider');
  await page.fill('#f-issuer', 'http://id.invalid');
  const fields = { client_id: clientID, client_secret: clientSecret, admin_groups: 'leads', operator_groups: 'infra', viewer_groups: 'staff\nguests', access_minutes: '1' };
  for (const [name, value] of Object.entries(fields)) await page.fill(`#f-${name}`, value);
  await page.click('dialog summary');
  await page.check('text=Prompt for consent');
  await page.click('[data-confirm=settings]');
  await page.waitForSelector('#f-issuer[aria-invalid=true]');
  await usable(page);
  assert.equal(company.requests, 0);
  await page.fill('#f-issuer', company.issuer);
  await page.click('[data-confirm=settings]');
  await page.waitForSelector('text=Local accounts are enabled');
  await usable(page);
  assert.match(await lpmos(two, 'sso', 'check'), /scopes openid profile groups offline_access$/);
  assert.ok(!(await lpmos(two, 'sso', 'show', '--json')).includes('100%'), 'the secret is never shown');
  await assert.rejects(lpmos(one, 'sso', 'local', 'off'), /could lock everyone out/);
});

test('people sign in at either node, and their groups give their roles', async (t) => {
  const ada = await signedIn(t, `${one.base}#/settings/users`, 'id-ada');
  assert.equal(ada.url(), `${one.base}#/settings/users`, 'back where she was, and without the code');
  assert.equal((await whoIs(ada)).role, 'admin');
  const ours = await ada.context().cookies(one.base);
  assert.deepEqual(ours.map((c) => [c.sameSite, c.httpOnly]), [['Strict', true]]);
  const otto = await signedIn(t, two.base, 'id-otto');
  assert.equal((await whoIs(otto)).role, 'operator');
  await ada.waitForSelector('td b:text-is("otto")');
  await usable(ada);
  await ada.goto(two.base);
  await live(ada);
});

test('without a matching group there is no role, and the page says what came', async (t) => {
  const page = await visit(t, two.base);
  await page.waitForSelector('#sso');
  await usable(page);
  await signIn(page, '');
  assert.match(await refusal(page), /rejected the sign-in.*access_denied/);
  await signIn(page, 'id-nina');
  assert.match(await refusal(page), /authenticated you as nina.*contains "sales"/);
  assert.doesNotMatch(await refusal(page), /leads/);
  assert.equal((await whoIs(page)).name, '');
  assert.doesNotMatch(await lpmos(one, 'user', 'list'), /nina/);
});

test('lpmos sso test shows the claims and the role, and signs nobody in', async (t) => {
  const trial = await start(one.data, ['sso', 'test'], '#test=');
  const printed = trial.child.stdout.toArray();
  const page = await visit(t, /http:\S+/.exec(trial.said)?.[0] ?? '');
  await signIn(page, 'id-vera');
  await page.waitForSelector('text=This account gets the viewer role');
  await usable(page);
  assert.match((await printed).join(''), /groups = \["staff"\].*role\s+viewer/s);
  assert.equal((await whoIs(page)).name, '');
  assert.doesNotMatch(await lpmos(one, 'user', 'list'), /vera/);
});

test('an expired or foreign token is refused', async (t) => {
  t.after(() => { company.spoil = undefined; });
  const page = await visit(t, one.base);
  for (const [spoil, says] of /** @type {[any, RegExp][]} */ ([
    [{ claims: { exp: Math.floor(Date.now() / 1000) - 60 } }, /ID token expired/],
    [{ claims: { iss: 'http://localhost:1' } }, /different provider/],
    [{ claims: { aud: 'another-app' } }, /expected audience/],
    [{ key: newKey('first') }, /failed to verify/],
  ])) {
    company.spoil = spoil;
    await signIn(page, 'id-vera');
    assert.match(await refusal(page), says);
    assert.equal((await whoIs(page)).name, '');
  }
});

test('a rotated key is followed', async (t) => {
  company.useKey(newKey('second'));
  assert.equal((await whoIs(await signedIn(t, one.base, 'id-vera'))).role, 'viewer');
});

test('a changed group and a removal reach an open page, a terminal and an API token', async (t) => {
  company.people.set('id-max', { preferred_username: 'max', groups: ['leads'] });
  const laptop = { data: path.join(dir, 'laptop') };
  const login = await start(laptop.data, ['login', one.base, '--sso'], 'Enter the code');
  const page = await visit(t, /http:\S+#terminal=\w+/.exec(login.said)?.[0] ?? '');
  await page.waitForSelector('#sso');
  await usable(page);
  await signIn(page, 'id-max');
  login.child.stdin.end(`${await page.textContent('#terminal-code code')}\n`);
  assert.deepEqual(await once(login.child, 'exit'), [0, null]);
  await usable(page);
  assert.equal((await whoIs(page)).name, '', 'the browser is not signed in by that');
  const key = await lpmos(laptop, '--node', one.base, 'token', 'create', 'of-max', '--role', 'admin');
  await page.goto(`${two.base}#/u`);
  await signIn(page, 'id-max');
  await page.waitForSelector('.badge:text-is("Admin")');

  company.people.set('id-max', { preferred_username: 'max', groups: ['staff'] });
  await page.waitForSelector('.badge:text-is("Viewer")');
  assert.equal(await roleOf(two, key), 'viewer');
  await assert.rejects(lpmos(laptop, '--node', one.base, 'user', 'list'), /only an admin/);

  company.people.delete('id-max');
  await page.waitForSelector('#signin');
  for (const node of [one, two]) await until('the token is refused', async () => await roleOf(node, key) === '');
  await assert.rejects(lpmos(laptop, '--node', one.base, 'machine', 'list'), /sign in first/);
  assert.match(await lpmos(one, 'audit', '--kind', 'user'), /user max lost access/);
  assert.ok(company.refreshes > 1);
  assert.equal(company.reuses, 0, 'no two nodes have used one refresh token');
});

test('with local accounts off and the provider down, people work on and the host gets in', async (t) => {
  const ada = await signedIn(t, `${one.base}#/settings/sso`, 'id-ada');
  await ada.click('text=Disable…');
  await ada.click('[data-confirm=settings]');
  await ada.waitForSelector('text=Local accounts are disabled');
  await company.stop();

  const page = await visit(t, one.base);
  await page.click('#sso');
  assert.match(await refusal(page), /cannot reach the identity provider.*login-link/);
  assert.equal(await page.locator('#d-password').count(), 0);
  await assert.rejects(lpmos(two, 'sso', 'check'), /connection refused/);
  assert.equal((await whoIs(ada)).role, 'admin');
  const host = await visit(t, await lpmos(two, 'login-link'));
  await live(host);
  assert.equal((await whoIs(host)).role, 'admin');

  await company.start();
  await signIn(page, 'id-otto');
  await live(page);
});

// Signing in to a real node in a real Chromium: the setup code, a password, a login link, and being
// signed out.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { launch } from './browser.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const program = fileURLToPath(new URL('../../bin/lpmos', import.meta.url));
let browser, node, dir, base, code;

/** The command line on the node's own host. */
const lpmos = (...args) => execFileSync(program, args, { env: { ...process.env, LPMOS_DATA_DIR: dir }, encoding: 'utf8' }).trim();

before(async () => {
  browser = await launch();
  dir = await mkdtemp(path.join(tmpdir(), 'lpmos-signin-'));
  node = spawn(program, ['up', '--data-dir', dir, '--listen', '127.0.0.1:0', '--cluster-listen', '127.0.0.1:0'], { stdio: ['ignore', 'ignore', 'pipe'] });
  let said = '';
  await new Promise((ok, no) => {
    node.on('exit', () => no(new Error(said)));
    node.stderr.on('data', (b) => { said += b; if (said.includes('node is ready')) ok(); });
  });
  base = /dashboard=(\S+)/.exec(said)[1] + '/';
  code = /[0-9A-Z-]{23}/.exec(lpmos('setup-code'))[0];
  assert.doesNotMatch(said, /([0-9A-Z]{5}-){3}/, 'a setup code is not written into a log');
  assert.ok(!said.includes('#login='), 'a link that signs in is not written into a log');
});
after(async () => {
  await browser.close();
  if (node.kill()) await once(node, 'exit');
  await rm(dir, { recursive: true, force: true });
});

/** A browser of its own, whose console has to stay clean but for refusals. */
async function visit(t, url) {
  const context = await browser.newContext();
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', (e) => { if (!String(e).includes(' ws://')) errors.push(String(e)); }); // so Firefox reports a socket that is refused or closed
  page.on('console', (m) => { if (m.type() === 'error' && !/WebSocket|status of 4/.test(m.text())) errors.push(m.text()); });
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(url);
  return page;
}
const live = (page) => page.waitForSelector('body[data-link=live]', { state: 'attached' });
const asked = (page) => page.waitForSelector('#signin');
async function signIn(page, name, password) {
  await page.fill('#d-name', name);
  await page.fill('#d-password', password);
  await page.click('#signin button');
}

/** Everybody can use what is on the page. */
async function usable(page) {
  await page.evaluate(axe);
  const found = await page.evaluate(() => window.axe.run(document, { runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] }));
  assert.deepEqual(found.violations.map((v) => `${v.id}: ${v.nodes[0].html}`), []);
}

test('the setup code makes the first administrator, who lets others in', async (t) => {
  const page = await visit(t, base);
  await asked(page);
  await usable(page);
  await page.fill('#d-code', '00000-00000-00000-00000');
  await signIn(page, 'anna', 'correct horse battery');
  await page.waitForSelector('#signin .note.bad');
  await page.fill('#d-code', code.toLowerCase());
  await page.click('#signin button');
  await live(page);
  const [cookie] = await page.context().cookies();
  assert.ok(cookie.httpOnly && cookie.sameSite === 'Strict', JSON.stringify(cookie));
  assert.equal(await page.evaluate(() => document.cookie), '', 'no script reads it');

  await page.click('#who');
  await page.click('text=Users and tokens');
  await page.click('text=Add a user');
  await page.fill('#f-name', 'vera');
  await page.check('[name=role][value=viewer]');
  await page.fill('#f-password', 'short');
  await page.click('[data-confirm=settings]');
  await page.waitForSelector('#f-password[aria-invalid=true]');
  await page.fill('#f-password', 'another horse battery');
  await page.click('[data-confirm=settings]');
  await page.waitForSelector('td b:text-is("vera")');
  await page.click('text=Create an API token');
  await page.fill('#f-name', 'ci');
  await page.click('[data-confirm=settings]');
  assert.match(await page.textContent('#t-key code'), /^lpat_[0-9a-f]{16}_[0-9a-f]{32}$/);
  await page.click('dialog:has(#t-key) footer button');
  await page.waitForSelector('td b:text-is("ci")');
  await usable(page);
  await page.click('#who');
  await page.click('[data-act=sign-out]');
  await asked(page);
  assert.ok(!(await page.textContent('body')).includes('anna'), 'nothing of what was shown is left');
});

test('who is disabled is sent away at once, whatever the page shows', async (t) => {
  const page = await visit(t, base);
  await asked(page);
  await signIn(page, 'vera', 'wrong horse battery');
  await page.waitForSelector('#signin .note.bad');
  await signIn(page, 'vera', 'another horse battery');
  await live(page);
  await page.waitForFunction(() => document.querySelector('#new-task').disabled);
  assert.match(await page.getAttribute('#new-task', 'title'), /Only an operator or admin can do this/);
  await page.goto(`${base}#/settings/webhooks`);
  await page.waitForSelector('text=Only admins can view webhooks');
  await page.click('.tabs [data-tab=policy]');
  await page.waitForSelector('#p-approval_cap:disabled');
  const began = Date.now();
  lpmos('user', 'disable', 'vera');
  await asked(page);
  t.diagnostic(`asked again ${Date.now() - began} ms after the command was begun`);
  await signIn(page, 'vera', 'another horse battery');
  await page.waitForSelector('#signin .note.bad');
});

test('a login link signs in once', async (t) => {
  const link = lpmos('login-link');
  const page = await visit(t, link);
  await live(page);
  assert.ok(!page.url().includes('login'), page.url());
  assert.equal(await page.textContent('#who'), 'local');
  const other = await visit(t, link);
  await asked(other);
  assert.match(await other.textContent('#signin'), /expired or was already used/);
  const context = other.context();
  assert.deepEqual(await context.cookies(), []);
  await other.goto(lpmos('login-link')); // in the tab where the page is open
  const deadline = Date.now() + 120_000;
  while ((await context.cookies()).length === 0) assert.ok(Date.now() < deadline, 'the new link did not set a session cookie');
  // In Firefox, Playwright's waits on a tab are unreliable after it reloads itself, so a new tab uses the session.
  let tab = other;
  if (process.env.LPMOS_BROWSER === 'firefox') {
    tab = await context.newPage();
    await tab.goto(base);
  }
  await live(tab);
});

test('a login link works when the tab gains focus while it signs in', async (t) => {
  const page = await visit(t, 'about:blank');
  await page.addInitScript(() => {
    const { fetch, WebSocket } = window;
    window.steps = [];
    window.WebSocket = class extends WebSocket {
      constructor(url) {
        super(url);
        window.steps.push('socket opened');
      }
    };
    window.fetch = async (...args) => {
      for (const type of ['focus', 'visibilitychange', 'online']) window.dispatchEvent(new Event(type));
      const response = await fetch(...args);
      window.steps.push(new URL(response.url).pathname);
      return response;
    };
  });
  await page.goto(lpmos('login-link'));
  await page.waitForSelector('body[data-link=live], #signin', { state: 'attached' });
  assert.deepEqual(await page.evaluate(() => window.steps.slice(0, 2)), ['/api/v1/session', 'socket opened']);
  await live(page);
});

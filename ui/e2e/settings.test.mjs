// The Settings page, against a node in memory. LPMOS_SHOTS names a directory for pictures.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { discardDialog } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const errors = [];
let browser, node, page;

before(async () => {
  [browser, node] = await Promise.all([launch(), startNode({ machines: 3, phase: 'discovered' })]);
  page = await browser.newPage();
  page.on('pageerror', (e) => errors.push(e.stack));
  await page.goto(`${node.url}#/settings`);
  await page.evaluate(axe);
});
after(async () => {
  await browser.close();
  assert.deepEqual(errors, []);
});

const sees = (selector, words) => page.waitForSelector(`${selector}:has-text(${JSON.stringify(words)})`);
const tab = (id) => page.click(`.tabs [data-tab=${id}]`);
const confirm = () => page.click('dialog [data-confirm]');
const closed = () => page.waitForSelector('dialog', { state: 'detached' });
const file = (name, text) => ({ name, mimeType: 'application/octet-stream', buffer: Buffer.from(text) });

async function choose(row, item) {
  await page.click(`[aria-label="More actions for ${row}"]`);
  await page.click(`.menu >> text=${item}`);
}

async function escape() {
  await page.keyboard.press('Escape');
  await closed();
}

/** Checks the dialog if one is open, and else the page. */
async function looksRight(name) {
  const part = await page.$('dialog[open]') ? 'dialog' : 'main';
  for (const width of [320, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    if (process.env.LPMOS_SHOTS) await page.screenshot({ path: `${process.env.LPMOS_SHOTS}/settings-${name}-${width}.png` });
    const tooWide = await page.$$eval('html, dialog .inside', (all) => all.filter((el) => el.scrollWidth > el.clientWidth).map((el) => el.tagName));
    assert.deepEqual(tooWide, [], `${name} scrolls sideways at ${width} px`);
  }
  const found = await page.evaluate((selector) => window.axe.run(selector), part);
  assert.deepEqual(found.violations.map((v) => `${name}: ${v.id}: ${v.nodes[0].html}`), []);
}

/** In Firefox, fill adds to what a number's field holds. */
async function typeCap(digits) {
  await page.waitForSelector('#p-approval_cap'); // the form is hidden until the policy has loaded
  await page.press('#p-approval_cap', 'Control+a');
  await page.keyboard.type(digits);
}

/** Changes the policy as another admin would. */
function putPolicy(change) {
  return node.api('policy', { approval_cap: 1000, approval_window_minutes: 1, second_approver: 'cap', ...change }, 'PUT');
}

test('a stricter policy is saved at once, and a weaker one after a question', async () => {
  await typeCap('20');
  await page.click('text=Save changes');
  await sees('[role=status]', 'Saved.');
  assert.equal((await node.api('policy')).approval_cap, 20);
  await looksRight('policy');

  await page.selectOption('#p-second_approver', 'never');
  await page.click('text=Save changes');
  await sees('dialog', 'Second approver: from “Above the cap” to “Never”');
  await looksRight('weaken');
  await escape();
  assert.equal((await node.api('policy')).second_approver, 'cap');
  await page.click('text=Discard');
  assert.equal(await page.inputValue('#p-second_approver'), 'cap');
});

test('what another admin saves meanwhile is kept, or replaced knowingly', async () => {
  await typeCap('5');
  await putPolicy({ approval_cap: 15, approval_window_minutes: 30 });
  await sees('.setting .note', 'changed this to 15 machines');
  assert.equal(await page.inputValue('#p-approval_cap'), '5');
  await page.click('text=Save changes');
  await sees('dialog', 'Overwrite another admin’s change?');

  await node.run('wait', { seconds: 1 });
  await putPolicy({ approval_cap: 15, approval_window_minutes: 40 }); // while the question is open
  await confirm();
  await sees('[role=alert]', 'Nothing was saved');
  await closed();
  await page.click('text=Save changes');
  await confirm();
  await closed();
  const policy = await node.api('policy');
  assert.deepEqual([policy.approval_cap, policy.approval_window_minutes], [5, 40]);
});

test('the first account is an admin’s, and then users and tokens are managed', async () => {
  await page.click('a:text("Create the first account")');
  await page.click('button:text("Create the first account")');
  assert.equal(await page.$('dialog [name=role]'), null);
  await page.route('**/api/v1/session', (route) => route.abort()); // this node has no sign-in
  await page.fill('#f-name', 'olga');
  await page.fill('#f-password', 'correct horse battery');
  await confirm();
  await sees('tr:has-text("olga")', 'Admin');

  await page.click('text=Add a user');
  await page.fill('#f-name', 'vera');
  await page.fill('#f-password', 'short');
  await page.check('[name=role][value=viewer]');
  await confirm();
  await page.waitForSelector('#f-password[aria-invalid=true]');
  await looksRight('add-user');
  await page.fill('#f-password', 'another horse battery');
  await confirm();
  await choose('vera', 'Disable…');
  await confirm();
  await sees('tr:has-text("vera"):has-text("Viewer")', 'disabled');
  await page.waitForFunction(() => document.activeElement.ariaLabel === 'More actions for vera');
  await looksRight('users');
});

test('a webhook is added with its events, tested, changed and deleted', async () => {
  const stored = async () => (await node.api('webhooks')).webhooks.map((hook) => [hook.name, hook.host, hook.events]);
  await tab('webhooks');
  await page.click('text=Add a webhook');
  await page.fill('#f-name', 'chat');
  await page.fill('#f-url', 'http://127.0.0.1:9000/');
  await page.fill('#f-events', 'task.exploded');
  await confirm();
  await sees('#w-events', 'unknown event "task.exploded"');
  await looksRight('add-webhook');
  await page.fill('#f-events', 'task.came_up');
  await confirm();
  await sees('dialog .note.bad', 'events cannot be delivered: 127.0.0.1 is the node itself');
  await sees('dialog .command', 'whsec_');
  await page.click('text=Send a test');
  await sees('dialog [role=status]', 'Not delivered.');
  await escape();

  await choose('chat', 'Change URL…');
  await page.fill('#f-url', 'https://chat.example/token');
  await confirm();
  await sees('dialog .command', 'whsec_');
  await escape();
  assert.deepEqual(await stored(), [['chat', 'chat.example', ['failures', 'task.came_up']]]);
  await page.click('[aria-label="Test chat"]');
  await sees('dialog .note.good', 'with HTTP 204');
  await escape();
  await looksRight('webhooks');

  await page.click('text=Add a webhook');
  await page.fill('#f-name', 'chat');
  await page.fill('#f-url', 'https://other.example/');
  await confirm();
  await sees('#w-name', 'already exists');
  await discardDialog(page);

  await choose('chat', 'Select events…');
  await page.check('[name=scope][value=all]');
  await confirm();
  await closed();
  assert.deepEqual(await stored(), [['chat', 'chat.example', undefined]]);
  await choose('chat', 'Delete…');
  await confirm();
  await sees('.empty', 'No webhooks yet');
});

test('a profile is made of files, and a change keeps those that stay', async () => {
  await tab('profiles');
  await page.click('text=Add a boot profile');
  await page.fill('#f-name', 'tool');
  await page.setInputFiles('#f-kernel', file('vmlinuz (1)', 'kernel'));
  await page.setInputFiles('#f-initrds', [file('a.img', 'first'), file('b.img', 'second'), file('c.img', 'third')]);
  await page.click('text=Add an answer file');
  await page.keyboard.type('ks.cfg');
  await page.fill('.answer-file textarea', 'hostname {{name}}');
  await confirm();
  await sees('dialog', 'answer file ks.cfg has no effect');
  await escape();
  await sees('tr:has-text("tool")', 'may erase');
  const first = await node.api('profiles/tool');
  assert.equal(first.kernel.name, 'vmlinuz__1_');
  await looksRight('profiles');

  await choose('tool', 'Edit…');
  await page.uncheck('text=Keep c.img');
  await page.setInputFiles('#f-initrds', file('a.img', 'the new first'));
  await page.fill('#f-args', 'inst.ks={{answers}}ks.cfg');
  await looksRight('change-profile');
  await node.api('profiles', { name: 'tool', replace: true, kind: 'kernel', text: 'by another admin', kernel: first.kernel, initrds: first.initrds, answers: first.answers });
  await confirm();
  await closed();
  assert.equal((await node.api('profiles/tool')).text, 'by another admin');
  const second = await node.api('profiles/tool');
  assert.deepEqual([second.kernel, second.answers], [first.kernel, [{ name: 'ks.cfg', text: 'hostname {{name}}' }]]);
  assert.deepEqual(second.initrds.map((f) => [f.name, f.size_bytes]), [['a.img', 13], ['b.img', 6]]);

  await page.click('[aria-label="Details for tool"]');
  await sees('dialog pre', 'inst.ks=');
  await looksRight('profile');
  await escape();
  await page.click('text=Add boot files');
  await page.setInputFiles('#f-files', file('ipxe.efi', 'unsigned'));
  await confirm();
  await sees('#w-files', 'is not a signed EFI program');
  await discardDialog(page);
  await choose('tool', 'Remove…');
  await confirm();
  await page.waitForSelector('tr:has-text("tool")', { state: 'detached' });
});

test('an expectation names the machines that fall short', async () => {
  await tab('expectations');
  await page.click('text=Add an expectation');
  await page.fill('#f-name', 'big');
  await page.fill('#f-select', 'lab');
  await page.fill('#f-expect', 'memory>=lots');
  await confirm();
  await page.waitForSelector('#f-expect[aria-invalid=true]');
  await page.fill('#f-expect', 'memory>=4T');
  await confirm();
  await sees('tr:has-text("3 of 3 fail")', 'lab-2');
  await looksRight('expectations');
  await choose('big', 'Delete…');
  await confirm();
  await sees('.empty', 'No expectations yet');
});

test('the trust, backup, support and account pages are accessible', async () => {
  for (const [id, words] of [['trust', 'HTTPS boot'], ['backup', 'Cluster secret'], ['support', 'Support bundle']]) {
    await tab(id);
    await sees('.card', words);
    await looksRight(id);
  }
  await page.click('#who');
  await sees('.card', 'anna');
  await looksRight('account');
});

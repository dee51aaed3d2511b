// Downloads from a real node, and the commands that dialogs build.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { discardDialog } from './act.mjs';
import { launch } from './browser.mjs';
import { startNode } from './node.mjs';

const program = fileURLToPath(new URL('../../bin/lpmos', import.meta.url));
const dir = await mkdtemp(path.join(tmpdir(), 'lpmos-jobs-'));
await chmod(dir, 0o711); // a node that root starts becomes another user
const env = { PATH: process.env.PATH, HOME: dir, LPMOS_CONFIG: '', LPMOS_DATA_DIR: path.join(dir, 'data') };
const passphrase = ' vier Wörter, "quoted" ';
const browser = await launch();
const page = await browser.newPage();
const child = spawn(program, ['up', '--listen', '127.0.0.1:0', '--cluster-listen', '127.0.0.1:0'], { env });
let base = '';

/** @param {string} file @param {...string} args */
async function run(file, ...args) {
  return (await promisify(execFile)(file, args, { env, cwd: dir })).stdout.trim();
}

before(async () => {
  let log = '';
  await new Promise((resolve, reject) => {
    child.on('exit', () => reject(new Error(log)));
    child.stderr.on('data', (text) => {
      log += text;
      if (log.includes('node is ready')) resolve(null);
    });
  });
  await run(program, 'machine', 'add', 'web-1', '--serial', 'SERIAL-1');
  const [link = ''] = /http\S+/.exec(await run(program, 'login-link')) ?? [];
  base = new URL(link).origin;
  await page.goto(link);
  await page.waitForSelector('#who');
}, { timeout: 120000 });

after(async () => {
  await browser.close();
  if (child.kill()) await once(child, 'exit');
  await rm(dir, { recursive: true, force: true });
});

/** @param {string} first */
async function submit(first, second = first) {
  await page.fill('#f-passphrase', first);
  await page.fill('#f-repeated', second);
  await page.click('dialog [data-confirm]');
}

/** @param {() => Promise<unknown>} start */
async function downloaded(start) {
  const [file] = await Promise.all([page.waitForEvent('download'), start()]);
  return readFile(await file.path());
}

test('a truncated download is not saved', async (t) => {
  const server = createServer((_, response) => {
    response.writeHead(200, { 'Content-Length': 100, 'Content-Disposition': 'attachment; filename="a.age"' });
    response.write('half', () => response.destroy());
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  await page.route('**/backup/encrypted', (route) => route.continue({ url: `http://127.0.0.1:${port}/` }));
  t.after(() => page.unroute('**/backup/encrypted'));
  await page.goto(`${base}/#/settings/backup`);
  await page.click('text=Download backup…');
  await Promise.all([once(server, 'request', { signal: AbortSignal.timeout(30000) }), submit(passphrase)]);
  await page.waitForSelector('dialog [role=alert]:has-text("no file was saved")');
  await discardDialog(page);
});

test('the support bundle has the log, the configuration and the state', async () => {
  await page.goto(`${base}/#/settings/support`);
  const text = String(await downloaded(() => page.click('text=Download support bundle')));
  const { sections, missing } = JSON.parse(text);
  assert.deepEqual(missing, {});
  assert.match(sections.log.join('\n'), /node is ready/);
  assert.equal(sections.configuration.data_dir, env.LPMOS_DATA_DIR);
  assert.equal(sections.machines[0].name, 'web-1');
});

// This stops the real node, because a restore is refused while its cluster runs.
test('a downloaded backup is encrypted, audited and can be restored', async () => {
  await page.goto(`${base}/#/settings/backup`);
  await page.waitForSelector('text=No backup has been recorded');
  await page.click('text=Download backup…');
  await submit(passphrase, 'another passphrase');
  await page.waitForSelector('#w-repeated:has-text("do not match")');
  await submit('short');
  await page.waitForSelector('#w-passphrase:has-text("at least 12")');
  const backup = await downloaded(() => submit(passphrase));
  assert.match(backup.toString(), /^age-encryption.org\/v1\n/);
  await page.waitForSelector('dt:text-is("Last backup")');
  assert.match(await run(program, 'audit'), /downloaded an encrypted backup/);

  child.kill();
  await once(child, 'exit');
  await writeFile(path.join(dir, 'passphrase'), passphrase, { mode: 0o600 });
  const restore = async (/** @type {Buffer} */ content) => {
    await writeFile(path.join(dir, 'backup'), content);
    return run(program, 'restore', 'backup', '--passphrase-file', 'passphrase', '--data-dir', 'restored');
  };
  await assert.rejects(restore(backup.subarray(0, -1)), /cannot be used/);
  assert.match(await restore(backup), /machines +1/);
});

test('a shell splits the built commands into the words that were typed', async () => {
  const node = await startNode({ machines: 1, phase: 'discovered', noImages: false });
  const words = async () => {
    const line = await page.innerText('[data-part=command] code');
    return (await run('sh', '-c', `printf '%s\\n' ${line}`)).split('\n');
  };
  await page.goto(`${node.url}#/`);
  await page.click('#more');
  await page.click('.menu >> text=Install over SSH…');
  await page.fill('#f-ssh', 'root@[2001:db8::10]:2222');
  await page.selectOption('#f-image', 'tiny');
  await page.fill('#f-ssh_keys', "~/anna's $keys.pub");
  await page.check('[value="--relay"]');
  assert.deepEqual(await words(), ['lpmos', 'install', '--ssh', 'root@[2001:db8::10]:2222', '--image', 'tiny',
    '--ssh-keys', `${dir}/anna's $keys.pub`, '--relay', '--erase-data', '--wait', '--node', new URL(node.url).origin]);
  await page.keyboard.press('Escape');

  await page.goto(`${node.url}#/m/m-1`);
  await page.click('[aria-label="More actions"]');
  await page.click('.menu >> text=Capture as image…');
  await page.fill('#f-ssh', "o'neil@pc-01");
  await page.fill('#f-as', 'lab');
  await page.check('[value="--keep /etc/shadow"]');
  assert.deepEqual(await words(), ['lpmos', 'image', 'capture', '--ssh', "o'neil@pc-01", '--as', 'lab', '--keep', '/etc/shadow',
    '--node', new URL(node.url).origin]);
  await page.keyboard.press('Escape');

  await page.goto(`${node.url}#/images`);
  await page.click('button[aria-label$=" tiny"]');
  await page.click('.menu >> text=Prepare…');
  await page.check('[value="--mirror"]');
  await page.fill('#f-as', 'tiny-2');
  assert.deepEqual(await words(), ['sudo', 'lpmos', 'image', 'prepare', 'tiny', '--for-metal', '--mirror', '--as', 'tiny-2']);
});

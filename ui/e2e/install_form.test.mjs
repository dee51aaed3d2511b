// From every starting point, the install form asks for the same plan as the matching command.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { act } from './act.mjs';
import { launch } from './browser.mjs';
import { key } from './mixed_rack.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const program = fileURLToPath(new URL('../../bin/lpmos', import.meta.url));
const dir = await mkdtemp(path.join(tmpdir(), 'lpmos-form-'));
const browser = await launch();
after(() => Promise.all([browser.close(), rm(dir, { recursive: true })]));

const keyOf = (letter) => key.replace('AECAwQF', `AECAw${letter}F`).replace('team@', `${letter}@`);
const packages = (name) => `#cloud-config\npackages: [${name}]\n`;
const networkTo = (to) => ({ static: true, routes: [{ to, via: '10.9.0.254' }] });
const typedRoute = '10.44.0.0/16 via 10.9.0.254';
await writeFile(path.join(dir, 'keys'), keyOf('T'));
await writeFile(path.join(dir, 'user-data'), packages('typed'));

/** The machines db-1 to db-3 are new. The preset web inherits its key from the default preset. */
async function startRack() {
  const node = await startNode({ machines: 0 });
  await node.run('file-servers', { machine: 1 }); // only their image, debian-13
  for (const n of [1, 2, 3]) {
    const disk = { name: 'sda', serial: `OS-${n}`, wwn: `naa.5002538e0000${n}000`, model: 'PM893', size_bytes: 480e9, logical_sector: 512, transport: 'sata', contents: {} };
    await node.run('with-disks', { machine: n, disks: [disk] });
    await node.api(`machines/m-${n}`, { name: `db-${n}`, address: `10.9.0.${n}/24`, gateway: '10.9.0.254' }, 'PUT');
  }
  const presets = {
    base: { default: true, image: 'debian-13', ssh_keys: [keyOf('A')], user_data: packages('base'), network: networkTo('10.1.0.0/16') },
    web: { image: 'debian-13', user_data: packages('web'), network: networkTo('10.2.0.0/16') },
  };
  const savePreset = (name, changes) => node.api(`presets/${name}`, { ...presets[name], ...changes }, 'PUT');
  await savePreset('base');
  await savePreset('web');
  async function install(id, request, steps = ['up']) {
    const task = await node.api('tasks', { machine_id: id, ...request });
    await node.api(`tasks/${task.id}/approve`, { approved: true, plan_hash: task.plan_hash }, 'PUT');
    for (const step of steps) await node.step(step, [id]);
  }
  return { ...node, savePreset, install };
}

const ownSettings = { image: 'debian-13', ssh_keys: [keyOf('O')], user_data: packages('own'), network: networkTo('10.3.0.0/16') };

/** Each has the key that its form must show, and what its command is called. */
const startingPoints = [
  { name: 'new', command: 'install db-1', key: 'A', source: 'From preset base', async prepare() {} },
  { name: 'installed', command: 'reinstall db-1', key: 'O', source: 'From the last install', prepare: (node) => node.install('m-1', { settings: ownSettings }) },
  ...[['install', 'reinstall db-1', 'From the last install'], ['use_preset', 'reinstall db-1 --preset web', 'From preset web']].map(([action, command, source]) => ({
    name: `drifted, by ${action}`, action, command, key: 'A', source,
    async prepare(node) {
      await node.install('m-1', { preset: 'web' });
      await node.savePreset('web', { user_data: packages('changed') });
    },
  })),
  {
    name: 'inherited keys', action: 'use_preset', command: 'reinstall db-1 --preset web', key: 'B', source: 'From the default preset base: SSH keys',
    async prepare(node) {
      await node.install('m-1', { preset: 'web' });
      await node.savePreset('base', { ssh_keys: [keyOf('B')] });
    },
  },
  {
    name: 'assigned preset', command: 'reinstall db-1', key: 'A', source: 'From preset web',
    async prepare(node) {
      await node.install('m-1', { settings: ownSettings });
      await node.api('machines/m-1', { preset: 'web' }, 'PUT');
    },
  },
  {
    name: 'spare', command: 'reinstall db-2', key: 'O', source: 'From the replaced server',
    async prepare(node) {
      await node.install('m-2', { settings: ownSettings });
      const { plan_hash } = await node.api('machines/m-2/replace', { spare: 'm-1', dry_run: true });
      await node.api('machines/m-2/replace', { spare: 'm-1', plan_hash });
    },
  },
  {
    name: 'installer', command: 'reinstall db-1', key: 'O', source: 'From the last install', fields: ['keys'],
    async prepare(node) {
      await node.api('profiles', { name: 'pve', kind: 'script', script: '#!ipxe\nchain {{answers}}ks\n', answers: [{ name: 'ks', text: 'echo {{disk}} {{name}} {{keys}} {{up}}' }] });
      await node.install('m-1', { settings: { profile: 'pve', ssh_keys: [keyOf('O')] }, without: ['user_data', 'network'] }, ['installer-starts', 'installer-reports']);
    },
  },
  {
    name: 'pool', command: 'install db-1', key: 'A', source: 'From preset base',
    async prepare(node) {
      await node.api('pools/ci', { machines: ['m-1'] }, 'PUT');
      const plans = (await node.api('pools/ci/review')).machines.map(({ machine_id, plan_hash, disks }) => ({ machine_id, plan_hash, disks }));
      await node.api('pools/ci/approve', { plans, confirm: 1 });
      await node.api('pools/ci/allocate', { count: 1, purpose: 'tests' });
    },
  },
  {
    name: 'a selection', selection: ['m-1', 'm-2'], command: 'reinstall db-1 db-2', key: 'O', source: 'From the last install',
    async prepare(node) {
      for (const id of ['m-1', 'm-2']) await node.install(id, { settings: ownSettings });
    },
  },
];

const selectors = { keys: '#f-ssh_keys', 'user data': '#f-user_data', routes: '[id="f-network.routes"]' };
const edits = [
  { field: 'keys', text: keyOf('T'), flags: ['--ssh-keys', 'keys'] },
  { field: 'keys', text: '', flags: ['--without', 'ssh-keys'] },
  { field: 'user data', text: packages('typed'), flags: ['--without', 'user-data', '--user-data', 'user-data'] },
  { field: 'user data', text: '', flags: ['--without', 'user-data'] },
  { field: 'routes', text: typedRoute, flags: ['--without', 'network', '--static', '--route', typedRoute] },
  { field: 'routes', text: '', flags: ['--without', 'network', '--static'] },
];

/** An installer that asks for a key has no plan without one. */
const hashesOf = (review) => review.machines.map((row) => row.plan_hash ?? `refused: ${row.kind}`).sort();

async function byCommand(node, command, flags = []) {
  const env = { PATH: process.env.PATH, HOME: dir, LPMOS_CONFIG: '', LPMOS_NODE: node.url, LPMOS_TOKEN: 'any' };
  // A dry run that needs an override prints its plans, and then fails.
  const { stdout, stderr } = await promisify(execFile)(program, [...command.split(' '), ...flags, '--restart', '--dry-run', '--json'], { env, cwd: dir }).catch((e) => e);
  assert.ok(stdout, stderr);
  return hashesOf(JSON.parse(stdout));
}

/** Returns the hashes of the review that follows an action. */
async function byForm(page, action) {
  const planned = page.waitForResponse('**/batches/plan');
  await action();
  await planned;
  await page.waitForSelector('dialog .review-rows[aria-busy=false]', { state: 'attached' });
  return hashesOf(await page.lastReview);
}

async function openForm(page, node, { selection, action }) {
  await page.goto(`${node.url}#/${selection ? 'machines' : 'm/m-1'}`);
  if (action === 'use_preset') return page.locator('[data-act=use_preset]').first().click();
  if (!selection) return act(page, 'install');
  for (const id of selection) await page.check(`tr[data-key="m/${id}"] input[type=checkbox]`);
  return actOnSelection(page, 'install');
}

for (const point of startingPoints) {
  test(`the form and the CLI agree: ${point.name}`, async (t) => {
    const node = await startRack(), page = await browser.newPage(), errors = [];
    t.after(() => page.close());
    page.setDefaultTimeout(15_000);
    page.on('pageerror', (e) => errors.push(e.stack));
    page.on('response', (response) => {
      if (response.url().endsWith('/batches/plan')) page.lastReview = response.json().catch(String);
    });
    await point.prepare(node);

    const untouched = await byForm(page, () => openForm(page, node, point));
    assert.doesNotMatch(untouched.join(), /refused/);
    assert.deepEqual(untouched, await byCommand(node, point.command));
    assert.equal(await page.inputValue(selectors.keys), keyOf(point.key));
    assert.match(await page.innerText('#sources'), new RegExp(point.source));

    await page.$$eval('dialog details', (all) => all.forEach((el) => { el.open = true; }));
    for (const { field, text, flags } of edits.filter((edit) => point.fields?.includes(edit.field) ?? true)) {
      const what = `${text ? 'edited' : 'cleared'} ${field}`, before = await page.inputValue(selectors[field]);
      const edited = await byForm(page, () => page.fill(selectors[field], text));
      assert.notDeepEqual(edited, untouched, what);
      assert.deepEqual(edited, await byCommand(node, point.command, flags), what);
      assert.deepEqual(await byForm(page, () => page.fill(selectors[field], before)), untouched, `${what}, and restored`);
    }
    assert.deepEqual(errors, []);
  });
}

// The machine list, the rack picture and the page's frame, in Chromium against nodes in memory.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { launch } from './browser.mjs';
import { edit, furnish, startBatch } from './furnish.mjs';
import { startNode } from './node.mjs';
import { actOnSelection } from './selection.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const errors = [];
let browser, page, furnished;
before(async () => {
  browser = await launch();
  page = await browser.newPage({ reducedMotion: 'reduce' });
  page.on('pageerror', (e) => errors.push(e.stack));
  furnished = await startNode({ machines: 24 });
  await furnish(furnished);
});
after(async () => {
  await browser.close();
  assert.deepEqual(errors, []);
});

async function visit(node, hash = '#/') {
  await page.mouse.move(0, 0);
  await page.setViewportSize({ width: 1440, height: 1300 });
  await page.goto(node.url + hash);
  await see('body[data-link=live]');
  await painted();
  return node;
}
const row = (n) => `tr[data-key="m/m-${n}"]`;
const unit = (n) => `.unit[data-key="m/m-${n}"]`;
const see = (selector) => page.locator(selector).first().waitFor();
const box = (selector) => page.locator(selector).boundingBox();
const selected = (n) => see(`#selection b:text-is("${n} selected")`);
const press = async (...keys) => { for (const key of keys) await page.keyboard.press(key); };
const painted = () => page.evaluate(async () => { for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame); });
/** The text of those elements that are too small for it. */
const clipped = (selector) => page.$$eval(selector, (all) => all.filter((el) => el.scrollWidth > el.clientWidth + 1).map((el) => el.textContent));

test('rows show marks and labels, and the way back keeps the filter', async () => {
  await visit(furnished);
  await page.setViewportSize({ width: 1440, height: 2000 }); // only rows on the screen are drawn
  await see(`${row(1)} [aria-label=Protected]`);
  await see(`${row(2)} :text("new fans in March")`);
  await see(`${row(8)} :text("out of service: bad DIMM")`);
  await see(`${row(5)} :text("not seen for")`);
  await see('tr[data-phase=expected] :text("spare")');
  await see(`.group:first-child + ${row(9)}[data-phase=failed]`);
  await page.fill('#q', 'rolle=db');
  await see('#why-empty:has-text("did you mean role=db?")');
  await page.fill('#q', 'statee:failed');
  await see('#q-problem:has-text("state:failed")');
  await press('Escape');
  await page.click(`${row(1)} [data-filter="role=db"]`);
  await page.click('#group');
  await page.click('.menu :text-is("rack")');
  assert.deepEqual(await page.locator('tr.group').allTextContents(), ['rack r1 5', 'rack r2 1']);
  await page.click(`${row(1)} .c-name a`);
  await page.waitForFunction(() => document.title.endsWith('web-1 – LPMOS'));
  await page.click('#page a:has-text("Machines")');
  await page.waitForFunction(() => document.title.endsWith('Machines: role=db – LPMOS'));
  assert.equal(await page.textContent('#group'), 'Group by rack');
});

test('a disk\'s model and a long wait in the timeline have room', async () => {
  await visit(furnished, '#/m/m-1/timeline');
  await page.locator('[data-milestone=approved] .took > span:not(.span)').evaluate((el) => { el.textContent = '59 min 59 s'; });
  assert.deepEqual(await clipped('.took'), []);
  await page.click('.tabs [data-tab=disks]');
  await see('.drive');
  assert.deepEqual(await clipped('.devices, .drive td'), []);
});

test('racks place machines by their labels, for the pointer and the keyboard', async () => {
  await visit(furnished, '#/?view=racks');
  const [low, tall, left, right] = await Promise.all([1, 20, 21, 22].map((n) => box(unit(n))));
  assert.ok(tall.y < low.y && tall.height > 2 * low.height);
  assert.ok(left.y === low.y && right.y === low.y && left.x + left.width <= right.x);
  await see(':text("More than one machine in unit 1.")');
  await see(':text("1 machine has no rack")');
  await page.getByRole('option', { name: /^lab-23 ?, no unit, lost, needs attention$/ }).waitFor();
  await furnished.step('progress', ['m-7'], { percent: 55 });
  await see(`${unit(7)}[style*="55%"]`);
  await page.click(unit(8));
  await page.click(unit(5), { modifiers: ['Shift'] });
  await press('ArrowDown', 'ArrowRight', ' ');
  await selected(5);
  await see(`.frame:focus[aria-activedescendant$="m-24"] ${unit(24)}[aria-selected=true]`);
  await press('Escape', 'Enter');
  await see('h1:has-text("lab-24")');
  await visit(furnished, '#/?view=racks&q=role=db');
  await see(`${unit(2)}[aria-disabled=true]`);
  await page.click('[data-rack=r1] input');
  await selected(5);
  await press('Escape');
});

test('list and racks fit every width, say a stall in full, and pass axe', async () => {
  await visit(furnished, '#/?q=unit=1,5,6,7,8');
  await page.evaluate(axe);
  await press('*');
  for (const [ready, widths] of [[row(6), [320, 401, 441, 721, 900, 1061, 1101, 1280, 1920]], [unit(6), [320, 1920]]]) {
    await see(ready);
    for (const width of widths) {
      await page.setViewportSize({ width, height: 1300 });
      await painted();
      assert.deepEqual(await clipped('html, .bar, #selection, tr[data-key], .in-full .c-doing'), [], `${width} px`);
      const edges = await page.$$eval('#table tbody tr', (all) => all.map((tr) => tr.getBoundingClientRect().toJSON()));
      assert.ok(edges.slice(1).every((e, i) => Math.abs(e.top - edges[i].bottom) < 1), `rows overlap or leave gaps at ${width} px`);
    }
    for (const [colorScheme, width] of [['light', 360], ['dark', 1440]]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 1300 });
      await painted();
      const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ['violations'], rules: { 'target-size': { enabled: true } } }));
      assert.deepEqual(violations.map((v) => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`), [], `${ready} ${colorScheme}`);
    }
    await press('v');
  }
});

test('an action leaves out the selected machines that the filter hides, and says so', async () => {
  const node = await visit(await startNode({ machines: 12, phase: 'discovered' }));
  assert.deepEqual(await page.locator('#chips a:visible').allTextContents(), ['12 all', '12 discovered']);
  await page.click(`${row(2)} input`);
  await page.click(`${row(9)} input`, { modifiers: ['Shift'] });
  await press('Shift+ArrowDown', 'j', 'x');
  await selected(10);
  await page.fill('#q', 'name=lab-1*');
  await see('#selection :text("8 more hidden by the filter and excluded")');
  await page.click(':text("Select all 4 matches")');
  await actOnSelection(page, 'forget');
  await page.click('dialog [data-confirm]');
  await see('#empty');
  assert.deepEqual((await node.api('machines')).machines.map((m) => m.id).sort(), [2, 3, 4, 5, 6, 7, 8, 9].map((n) => `m-${n}`));
});

test('a row stays under the pointer while others arrive', async () => {
  const node = await visit(await startNode({ machines: 2, phase: 'discovered' }));
  await page.hover(`${row(2)} button`);
  const place = await box(row(2));
  await node.run('add', { machine: 3, phase: 'failed' });
  await startBatch(node, ['m-1']);
  await see('#chips [data-phase=queued]');
  await press('Shift'); // as before a Shift-click
  await painted();
  assert.deepEqual(await box(row(2)), place);
  await page.mouse.move(0, 0);
  await see(row(3));
});

test('host lists come in by button or drop, and the filtered list goes out', async () => {
  const node = await visit(await startNode({ machines: 0 }));
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), page.click('#empty [data-do=import]')]);
  await chooser.setFiles({ name: 'a.csv', mimeType: 'text/csv', buffer: Buffer.from('name,mac\nchosen,52:54:00:00:01:01\n') });
  await see('.host-rows :text("chosen")');
  await press('Escape');
  await page.evaluate(() => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File(['name,mac\ndropped,52:54:00:00:01:02\n'], 'b.csv'));
    document.querySelector('.bar').dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true, cancelable: true }));
  });
  await see('.host-rows :text("dropped")');
  await press('Escape');
  for (const n of [1, 2]) await edit(node, `db-${n}`, { name: `db-${n}`, macs: [`52:54:00:00:02:0${n}`] });
  await page.fill('#q', 'name=db-2');
  await page.click('#more');
  await page.click('.menu [data-act=export]');
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('[data-confirm=export]')]);
  assert.deepEqual((await readFile(await download.path(), 'utf8')).match(/db-\d/g), ['db-2']);

  await page.fill('#q', 'name=db-[1-2]');
  await page.click('#more');
  await page.click('.menu [data-act=export]');
  await see('dialog h2:text-is("Export 2 machines")');
  await page.selectOption('#export-format', 'hardware');
  const [hardware] = await Promise.all([page.waitForEvent('download'), page.click('[data-confirm=export]')]);
  const [header, ...lines] = (await readFile(await hardware.path(), 'utf8')).trim().split('\n');
  assert.match(header, /\bstate\b.*\bmemory/i);
  assert.deepEqual(lines.map((line) => line.match(/db-\d/)[0]), ['db-1', 'db-2']);
});

test('a batch that waits offers its review to the second person, not the first', async () => {
  const node = await startNode({ machines: 2, phase: 'discovered' });
  await node.api('policy', { approval_cap: 1, approval_window_minutes: 10, second_approver: 'cap' }, 'PUT');
  await startBatch(node, ['m-1', 'm-2']);
  await visit(node);
  await see('#batches [data-state=waiting]');
  assert.equal(await page.locator('button:text("Review"):visible').count(), 0);
  await page.setExtraHTTPHeaders({ 'X-Test-User': 'olga' });
  await page.reload();
  await page.click('#batches :text("Review")');
  await see('dialog :text("lab-2")');
});

test('a batch is one line, and its end a notification for those who asked', async () => {
  await page.clock.install();
  const node = await visit(await startNode({ machines: 3, phase: 'discovered' }));
  await page.evaluate(() => {
    window.told = [];
    document.hasFocus = () => false;
    window.Notification = class {
      static permission = 'granted';
      static requestPermission = async () => 'granted';
      constructor(_, { body }) { window.told.push(body); }
    };
  });
  const { id } = await startBatch(node, ['m-1', 'm-2']);
  await node.step('progress', ['m-1'], { percent: 50 });
  await node.run('stall', { machine: 3 });
  await see(`${row(1)} [aria-valuenow="50"]`);
  await see(`${row(3)} .stalled`);
  await page.clock.fastForward(5000);
  await see('#batches [aria-valuenow="25"]');
  await see('#polite:has-text("lab-3 needs attention")');
  await page.click('#notify');
  await node.step('up', ['m-1', 'm-2']);
  const { summary } = await node.api(`batches/${id}`);
  await page.waitForSelector('#batches', { state: 'hidden' });
  await page.clock.fastForward(5000);
  assert.deepEqual(await page.evaluate(() => window.told), [`Batch finished: ${summary}.`]);
});

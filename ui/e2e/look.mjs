// Takes a picture of every view at three widths in both themes, and lets axe judge each. It fails on a finding,
// on an error in the page, and on a page that scrolls sideways. `make look` runs it; after the directory, it
// takes the names of views, as in: look.mjs DIR machines,racks
import { mkdir, readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { launch } from './browser.mjs';
import { views } from './look_views.mjs';

const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const [dir = 'shots', only] = process.argv.slice(2);
const windows = [{ width: 1440, height: 860 }, { width: 1920, height: 1080 }, { width: 390, height: 844 }];
const problems = [];

await mkdir(dir, { recursive: true });
const browser = await launch();
for (const [name, view] of Object.entries(views)) {
  if (only && !only.split(',').includes(name)) continue;
  const page = await browser.newPage({ viewport: windows[0] });
  page.on('pageerror', (e) => problems.push(`${name}: ${e.stack}`));
  await page.addInitScript(axe);
  await look(name, view, page).catch((e) => problems.push(`${name}: ${e}`));
  await page.close();
}
await browser.close();
console.log(problems.join('\n') || 'no problems');
process.exitCode = problems.length ? 1 : 0;

async function look(name, view, page) {
  const node = await view.node();
  await page.goto(node.url + view.at);
  await page.waitForSelector(view.ready);
  await view.then?.(page, node);
  await page.mouse.move(0, 0);
  for (const size of windows) {
    await page.setViewportSize(size);
    await view.each?.(page);
    for (const theme of ['light', 'dark']) {
      const picture = `${name}-${size.width}-${theme}`;
      await page.evaluate((t) => { document.documentElement.dataset.theme = t; }, theme);
      const found = await page.evaluate(() => window.axe.run(document, { resultTypes: ['violations'] }));
      problems.push(...found.violations.map((v) => `${picture}: ${v.id}: ${v.nodes[0].html.slice(0, 160)} ${v.nodes[0].failureSummary}`));
      if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) problems.push(`${picture} scrolls sideways`);
      await page.screenshot({ path: `${dir}/${picture}.png` });
    }
  }
}

// The browser of BenchmarkLargeFleet: node large.mjs URL SLOW-URL. It prints a line of JSON each for
// loading, for running and for loading over the slow line, and ends when its input does.
import { launch } from './browser.mjs';

const [url, slowURL] = process.argv.slice(2);
const browser = await launch();
process.stdin.resume().on('end', async () => { await browser.close(); process.exit(); });
const say = (figures) => console.log(JSON.stringify(figures));

/** Opens the dashboard with an empty cache. Times are in ms from the navigation. */
async function load(address) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.on('pageerror', (e) => { throw e; });
  const cdp = await page.context().newCDPSession(page);
  await cdp.send('Performance.enable', { timeDomain: 'threadTicks' });
  const metric = async (name) => (await cdp.send('Performance.getMetrics')).metrics.find((m) => m.name === name).value;
  await page.addInitScript(() => {
    window.loaded = new Promise((resolve, reject) => {
      let first;
      (function look() {
        const now = performance.now(), link = document.body?.dataset.link;
        if (document.querySelector('tr[data-key^="m/"]')) first ??= now;
        if (link === 'live' && document.querySelector('#chips [data-filter=""] b').textContent === '10,000') resolve({ first, whole: now });
        else if (link === 'reconnecting' || now > 120000) reject(new Error(`the page is ${link} after ${now} ms`));
        else requestAnimationFrame(look);
      })();
    });
  });
  await page.waitForTimeout(2000); // Chromium is still opening its own window, on the same cores
  await page.goto(address);
  const times = await page.evaluate(() => window.loaded);
  return { page, cdp, metric, times: { ...times, busy: await metric('TaskDuration') * 1000 } };
}

const loads = [];
while (loads.length < 3) {
  await loads.at(-1)?.page.close();
  loads.push(await load(url));
}
say(loads.map((l) => l.times).sort((a, b) => a.whole - b.whole)[1]);

const { page, cdp, metric } = loads.at(-1), seconds = 8, before = await metric('TaskDuration');
const frames = await page.evaluate(async (ms) => {
  const frame = () => new Promise(requestAnimationFrame), times = [await frame()];
  while (times.at(-1) - times[0] < ms) times.push(await frame());
  return times.slice(1).map((at, i) => at - times[i]).sort((a, b) => a - b);
}, seconds * 1000);
const busy = (await metric('TaskDuration') - before) * 1000 / seconds;
await cdp.send('HeapProfiler.collectGarbage');
say({ p95: frames.at(frames.length * 0.95), p99: frames.at(frames.length * 0.99), busy, heap: await metric('JSHeapUsedSize') / 1e6 });
await page.close();

say((await load(slowURL)).times);

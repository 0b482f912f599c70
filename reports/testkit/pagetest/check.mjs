// node check.mjs OUT FILE.html…: opens each page in a browser from a local
// server, operates its controls, and writes screenshots to OUT.
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { mkdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { chromium } from 'playwright-core';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const [out, ...files] = process.argv.slice(2);
mkdirSync(out, { recursive: true });
const server = createServer((request, response) => {
  const file = files.find((f) => '/' + basename(f) === request.url);
  response.writeHead(file ? 200 : 404, { 'Content-Type': 'text/html' });
  response.end(file ? readFileSync(file) : '');
});
await new Promise((ready) => server.listen(0, '127.0.0.1', ready));
const origin = `http://127.0.0.1:${server.address().port}`;
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM || '/usr/bin/chromium',
  args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
});
const wide = { width: 1280, height: 900 }, narrow = { width: 390, height: 844 };
const faults = [];

// These three functions run in the page.

// drawCharts scrolls to each visible chart, which draws it, and returns those that show no data.
async function drawCharts() {
  const frame = () => new Promise(requestAnimationFrame);
  const blank = [];
  await frame();
  await frame(); // a ResizeObserver runs after the callbacks of its frame
  for (const [i, at] of [...document.querySelectorAll('.chart')].entries()) {
    if (!at.checkVisibility()) continue;
    for (const end = Date.now() + 10000; !at.querySelector('svg path') && Date.now() < end; await frame()) at.scrollIntoView();
    const chart = echarts.getInstanceByDom(at), box = at.getBoundingClientRect();
    const isInside = (point) => chart.containPixel('grid', chart.convertToPixel('grid', point));
    const hasData = chart?.getOption()?.series.some((s) => s.type === 'boxplot' ? s.data.length : s.data.some((p) => p.value && isInside(p.value)));
    if (!hasData || !at.querySelector('svg path') || !box.width || !box.height) blank.push(`chart ${i} (${at.className})`);
  }
  scrollTo(0, 0);
  return blank;
}

// dropRepetitions keeps three of any siblings with the same structure, because axe's time grows with the elements.
function dropRepetitions() {
  const shape = (e) => e.tagName + (e.getAttribute('class') || '') + '(' + [...new Set([...e.children].map(shape))] + ')';
  for (const parent of document.querySelectorAll('tbody, ul, .cells svg, .cols, .rows')) {
    const seen = {};
    for (const e of [...parent.children]) if ((seen[shape(e)] = (seen[shape(e)] || 0) + 1) > 3) e.remove();
  }
}

// placeOfPoint returns where the last point of a chart's first curve is in the window.
function placeOfPoint(at) {
  at.scrollIntoView({ block: 'center' });
  const chart = echarts.getInstanceByDom(at), box = at.getBoundingClientRect();
  const [x, y] = chart.convertToPixel('grid', chart.getOption().series[0].data.at(-1).value);
  return [box.x + x, box.y + y];
}

// operate uses the controls and the pointer on the first chart of each kind.
async function operate(page, fault) {
  for (const kind of ['sizes', 'by-nodes', 'by-size']) {
    const chart = page.locator(`.chart.${kind}`).first();
    if (!await chart.count()) continue;
    const choose = (value) => page.locator(`section.group:has(.chart.${kind}) input[value=${value}]`).first().evaluate((e) => e.click());
    const before = await chart.textContent();
    await choose('time');
    if (await chart.textContent() === before) fault(`${kind}: choosing time changes nothing`);
    for (const blank of await page.evaluate(drawCharts)) fault(`time: ${blank} is blank`);
    await choose('bus');
    await page.mouse.move(...await chart.evaluate(placeOfPoint));
    await chart.getByText(/busbw \S+ GB\/s/).waitFor({ timeout: 5000 }).catch(() => fault(`${kind}: no value under the pointer`));
    await page.mouse.move(0, 0);
  }
  const select = page.locator('select').first();
  if (await select.locator('option').count() > 1) {
    const box = page.locator('.chart.dist').first();
    const had = await box.textContent();
    await select.selectOption({ index: 0 });
    if (await box.textContent() === had) fault('choosing a size changes nothing');
  }
  await page.keyboard.press('Tab');
}

// checkCertificate checks an acceptance of 16 nodes, with warnings or one failure, on a small screen and on paper.
async function checkCertificate(page, name, fault) {
  await page.setViewportSize({ width: 1200, height: 900 });
  if (await page.locator('.scroll:has(.nodes)').evaluate((e) => e.scrollWidth > e.clientWidth)) fault('the node table is wider than 1200 px');
  if (await page.locator('.figures').evaluate((e) => e.getBoundingClientRect().bottom > innerHeight)) fault('the results are not on the first screen');
  const style = await page.addStyleTag({ content: '.serials { display: none; }' });
  const pages = (await page.pdf({ path: `${out}/${name}-a4.pdf`, format: 'A4' })).toString('latin1').match(/\/Type \/Page\b/g).length;
  if (pages > 2) fault(`${pages} A4 pages without the serial numbers`);
  await page.emulateMedia({ media: 'print' });
  if (!await page.locator('.sources').evaluate((e) => e.checkVisibility())) fault('the sources of the limits are not printed');
  await page.emulateMedia({ media: null });
  await style.evaluate((e) => e.remove());
  await page.setViewportSize(wide);
}

// check opens a page once, and then changes the window and the color scheme. Layout does not depend on the scheme,
// and colors do not depend on the width.
async function check(page, file, printed) {
  const name = basename(file, '.html');
  const fault = (text) => faults.push(`${name}: ${text}`);
  page.removeAllListeners();
  page.on('console', (m) => ['error', 'warning'].includes(m.type()) && fault(`console ${m.type()}: ${m.text()}`));
  page.on('pageerror', (e) => fault(`${e}`));
  page.on('request', (r) => r.url() !== `${origin}/${name}.html` && !r.url().startsWith('data:') && fault(`it requests ${r.url()}`));
  const drawn = async (view) => {
    const blank = await page.evaluate(drawCharts);
    if (blank.length) throw new Error(`${view}: blank: ${blank.join(', ')}`);
    const over = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    if (over > 0) fault(`${view}: ${over} px wider than the window`);
  };
  const accessible = async (view, options) => {
    const found = await page.evaluate((o) => {
      o.resultTypes = ['violations'];
      return axe.run(o).then((r) => r.violations);
    }, options);
    for (const v of found) fault(`${view}: axe ${v.id}: ${v.help}: ${v.nodes.slice(0, 2).map((n) => n.target).join(' ')}`);
  };
  const shoot = (view, fullPage) => page.screenshot({ path: `${out}/${name}-${view}.png`, fullPage });

  const start = Date.now(), size = readFileSync(file).length;
  if (size > 2e6) fault('over 2 MB');
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(wide);
  await page.goto(`${origin}/${name}.html`);
  const opened = Date.now() - start;
  await drawn('light');
  await shoot('light', true);
  if (name === 'certificate' || name === 'acceptance') await checkCertificate(page, name, fault);
  await page.evaluate(() => document.querySelectorAll('details').forEach((d) => { d.open = true; }));
  await drawn('unfolded');
  await operate(page, fault);
  const charts = await page.evaluate(() => [...new Set([...document.querySelectorAll('.chart')].map((c) => c.className))].join());
  if (charts && !printed.has(charts)) {
    printed.add(charts);
    await page.pdf({ path: `${out}/${name}-print.pdf`, format: 'A4' });
  }
  await page.setViewportSize(narrow);
  await page.emulateMedia({ colorScheme: 'dark' });
  await drawn('narrow-dark');
  await shoot('narrow-dark', false);

  await page.evaluate(dropRepetitions);
  await page.evaluate(axe);
  await accessible('narrow-dark', {});
  await page.setViewportSize(wide);
  await page.emulateMedia({ colorScheme: 'light' });
  await accessible('light', { runOnly: ['color-contrast', 'link-in-text-block'] });
  console.log(`${name}: ${(size / 1e6).toFixed(2)} MB, open after ${opened} ms, checked after ${Date.now() - start} ms`);
}

// axe runs past the page's own policy; the policy's effect is checked by listening for requests.
const queue = [...files], printed = new Set();
await Promise.all([1, 2].map(async () => {
  const page = await (await browser.newContext({ bypassCSP: true })).newPage();
  for (let file; (file = queue.shift());) await check(page, file, printed).catch((e) => faults.push(`${basename(file, '.html')}: ${e.message}`));
}));
await browser.close();
server.close();
for (const f of faults) console.error(f);
process.exit(faults.length ? 1 : 0);

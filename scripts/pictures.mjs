// Takes the pictures of the page that stand in README.md, light and dark:
//
//   node scripts/pictures.mjs            .github/failure-THEME.webp, a failed call in the debugger
//   node scripts/pictures.mjs FOLDER     every screen instead, in both themes and on a phone, to look at after a change
//
// Needs target/debug/praline (or PRALINE), `npm ci` in tests/clients and a Chromium. Fonts are those of the machine: Debian's
// fonts-inter and fonts-jetbrains-mono look as on most others.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openBrowser, openPage, rpc } from '../tests/clients/page/browser.mjs';
import { compile, writeProject } from '../tests/clients/page/project.mjs';
import { serveProject } from '../tests/clients/page/served.mjs';
import { makeTraffic } from '../tests/clients/page/traffic.mjs';
import { freePorts, praline, root, start } from '../tests/clients/lib/serve.mjs';

const BYTES_MAX = 200_000;
const target = process.argv[2];
const folder = mkdtempSync(join(tmpdir(), 'praline-pictures-'));

const out = writeProject(folder, compile());
const port = await freePorts(3);
const node = `http://127.0.0.1:${port}`;
const cluster = start(praline, ['--port', `${port}`, '--allow-faults', '--artifacts', out, '--data-dir', join(folder, 'data')], { cwd: folder });
await cluster.until(/Listening on /g, 3);
const browser = await openBrowser();
const { page } = await openPage(browser, { deviceScaleFactor: 2 });

async function show(path, colorScheme, width, height, url = node) {
  await page.emulateMedia({ colorScheme });
  await page.setViewportSize({ width, height });
  await page.goto(`${url}/#/${path}`);
  await page.locator('h1').waitFor();
  await page.waitForLoadState('networkidle');
  await page.waitForTimeout(700); // until beads have run
}

/** As sharp as PNG to the eye, at a fifth of its size. */
async function webp() {
  const png = (await page.screenshot()).toString('base64');
  const canvas = await browser.newPage();
  const data = await canvas.evaluate(async (png) => {
    const image = await createImageBitmap(await (await fetch(`data:image/png;base64,${png}`)).blob());
    const canvas = Object.assign(document.createElement('canvas'), { width: image.width, height: image.height });
    canvas.getContext('2d').drawImage(image, 0, 0);
    return canvas.toDataURL('image/webp', 0.9);
  }, png);
  await canvas.close();
  return Buffer.from(data.split(',')[1], 'base64');
}

if (target) {
  mkdirSync(target, { recursive: true });
  await show('', 'light', 1280, 900);
  await page.screenshot({ path: join(target, 'first-start.png') });
  for (const rounds of [12, 17, 22]) await makeTraffic(node, rounds);
  const { swap, cocoa, reverted } = await makeTraffic(node, 5);
  const screens = { chain: '', block: 'block/9', transaction: `tx/${swap}`, reverted: `tx/${reverted}`, contract: `address/${cocoa.address}`, storage: `address/${cocoa.address}/storage`, account: 'address/0x70997970c51812dc3a010c7d01b50e0d17dc79c8', accounts: 'accounts', contracts: 'contracts', time: 'time', faults: 'faults' };
  for (const [name, path] of Object.entries(screens)) {
    for (const theme of ['light', 'dark']) {
      await show(path, theme, 1280, 900);
      await page.screenshot({ path: join(target, `${name}-${theme}.png`), fullPage: true });
      await show(path, theme, 390, 844);
      await page.screenshot({ path: join(target, `${name}-${theme}-phone.png`), fullPage: true });
    }
  }
} else {
  // The estimate of a loan fails, because the pledges are worth too little.
  const { url, from, create, encode, stop } = await serveProject('Lender.sol');
  const data = encode('Lender', 'borrow', 2000, [{ asset: 'cocoa', units: 12 }, { asset: 'milk', units: 40 }], 1);
  await rpc(url, 'eth_estimateGas', { from, to: await create('Lender'), data }).catch(() => {});
  const [{ id }] = await rpc(url, 'cluster_failedCalls');
  for (const theme of ['light', 'dark']) {
    await show(`failure/${id}`, theme, 1200, 940, url);
    const picture = await webp();
    if (picture.length > BYTES_MAX) throw new Error(`failure-${theme}.webp has ${picture.length} bytes; ${BYTES_MAX} are the most`);
    writeFileSync(join(root, `.github/failure-${theme}.webp`), picture);
  }
  await stop();
}
await browser.close();
await cluster.stop();
rmSync(folder, { recursive: true, force: true });

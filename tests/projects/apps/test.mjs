// Runs the guide for apps, with a wagmi page in a real browser.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { toEventSelector, toHex } from 'viem';
import { chromiumPath } from '../../clients/lib/chromium.mjs';
import { openBrowser } from '../../clients/page/browser.mjs';
import { pageOf } from '../guides/reader.mjs';
import { clientOf, startNode } from '../node.mjs';
import { followGuide } from './guide.mjs';
import { multicall3Bytecode } from './node_modules/viem/_esm/constants/contracts.js';

/** With an argument, the contract stores and logs it. Otherwise it returns the stored number. */
const CODE = `36602414600f575f545f5260205ff35b600435805f555f527f${toEventSelector('Set(uint256)').slice(2)}60205fa1`;
const creation = (value) =>
  `0x60${toHex(value, { size: 1 }).slice(2)}5f55603d80600d5f395ff3${CODE}`;

async function serveApp(t, { cwd }) {
  cpSync(join(import.meta.dirname, 'page.mjs'), join(cwd, 'page.mjs'));
  const { outputFiles } = await build({
    entryPoints: [join(cwd, 'page.mjs')],
    bundle: true,
    write: false,
  });
  const html =
    '<meta charset="utf-8"><p id="value"></p><p id="wallet"></p><p id="events"></p><script src="/app.js"></script>';
  const server = createServer(({ url }, response) =>
    url === '/app.js'
      ? response.end(outputFiles[0].text)
      : response.setHeader('content-type', 'text/html').end(html),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

/** Opens the page on a first deployment. `use` deploys again, and checks the page. */
async function openApp(t) {
  const guide = await followGuide(t, import.meta.dirname, ['Connecting wagmi']);
  const { call } = clientOf(guide.shell.url);
  const browser = await openBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage();
  const shows = (id, text) => page.locator(`#${id}:text-is("${text}")`).waitFor();
  const deploy = (value) => call('eth_sendTransaction', { data: creation(value) });
  const store = (value) => page.evaluate((it) => globalThis.store(it), value);

  const sent = [];
  async function use(first) {
    await deploy(first);
    await shows('value', first);
    await shows('wallet', first);
    for (const value of [first + 1, first + 2]) {
      await store(value);
      sent.push(value);
      await shows('value', value);
      await shows('events', sent.join(' '));
    }
  }

  const polled = page.waitForRequest((request) => /getFilterChanges/.test(request.postData()), {
    timeout: 60_000,
  });
  await page.goto(await serveApp(t, guide.shell));
  await polled;
  await use(1);
  return { ...guide, call, page, use };
}

test('an open page and its wallet go through five restarts and a reset', async (t) => {
  const { shell, call, use, node: first } = await openApp(t);
  let node = first;
  for (const round of [1, 2, 3, 4, 5]) {
    node.child.kill(round % 2 ? 'SIGKILL' : 'SIGINT');
    await node.ended;
    node = await shell.serve(['--keep-wallets']);
    await use(10 * round);
    await node.until(new RegExp(`raised the nonce of \\w+ from 1 to ${2 * round + 1}`, 'g'));
  }
  await call('anvil_reset');
  await use(60);
});

test('without the flag, the page keeps its old value, and the terminal names the remedy', async (t) => {
  const { shell, page, use, node: first } = await openApp(t);
  await first.stop();
  const node = await shell.serve([]);

  page.setDefaultTimeout(3000);
  await assert.rejects(use(10), /Timeout/);
  assert.equal(await page.locator('#value').innerText(), '3');
  assert.match(await page.evaluate(() => globalThis.store(11).catch(String)), /header not found/);
  await node.until(/--keep-wallets/g);
  assert.equal(node.output.match(/--keep-wallets/g).length, 1);
});

test('Multicall3 is copied from a network, and wagmi uses it', async (t) => {
  const { call, url } = await startNode(t, ['--nodes', '1']);
  await call(
    'anvil_setCode',
    '0xcA11bde05977b3631167028862bE2a173976CA11',
    await call('eth_call', { data: multicall3Bytecode }),
  );
  const sections = ['Connecting wagmi', 'Multicall3'];
  const { shell, compared } = await followGuide(t, import.meta.dirname, sections, { MAINNET: url });
  assert.equal(compared, 1);

  const config = readFileSync(join(shell.cwd, 'wagmi.mjs'), 'utf8')
    .replace(/import \{ foundry \}.*/, "import { chain } from './chain.mjs';")
    .replaceAll('foundry', 'chain');
  const reads = `import { multicall } from '@wagmi/core'; import { parseAbi } from 'viem';
    const abi = parseAbi(['function getChainId() view returns (uint256)']);
    const read = { ...chain.contracts.multicall3, abi, functionName: 'getChainId' };
    console.log(String(await multicall(config, { contracts: [read, read], allowFailure: false })));`;
  writeFileSync(join(shell.cwd, 'reads.mjs'), config + reads);
  assert.match((await shell.run('node reads.mjs')).output, /^31337,31337$/m);
});

test("the workflow's commands give each Playwright test its own chain", async (t) => {
  const { shell, node } = await followGuide(t, import.meta.dirname, [
    'Connecting wagmi',
    'A chain for each',
  ]);
  await node.stop();
  const use = {
    baseURL: await serveApp(t, shell),
    launchOptions: { executablePath: chromiumPath() },
  };
  const deploy = `cast rpc --rpc-url $URL eth_sendTransaction '{"data":"${creation(7)}"}'`;
  const files = {
    'package.json': JSON.stringify({ scripts: { deploy } }),
    'playwright.config.mjs': `export default ${JSON.stringify({ use, workers: 2, fullyParallel: true, timeout: 120_000, expect: { timeout: 30_000 } })}`,
    'app.spec.mjs': `import { expect } from '@playwright/test'; import { test } from './fixtures.mjs';
      for (const value of ['1', '2', '3']) test(value, async ({ page }) => {
        await page.goto('/');
        await expect(page.locator('#value')).toHaveText('7');
        await page.evaluate((it) => store(it), value);
        await expect(page.locator('#value')).toHaveText(value);
      });`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(shell.cwd, name), text);

  const [, start, ...rest] = pageOf('apps.md').match(/(?<=- run: ).*/g);
  const started = `NAME=$(${start.replace('npx praline-node', 'praline')} --port ${new URL(shell.url).port})`;
  const { code, output } = await shell.run(
    [started, 'trap "praline instances stop $NAME" EXIT', ...rest].join('\n'),
  );
  assert.equal(code, 0, output);
  assert.match(output, /3 passed.*branch_delete/s);
});

// The page in a cluster with several chains.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';

/** @type {import('playwright-core').Browser} */
let browser;
/** @type {import('playwright-core').Page} */
let page;
/** @type {string[]} */
let problems;
/** @type {ReturnType<typeof start>} */
let cluster;
let node = '';
/** The URL that the wallet uses, whichever one the page has asked it to add. */
let walletUrl = '';

before(async () => {
  const port = await freePorts(3);
  node = `http://127.0.0.1:${port}`;
  cluster = start(praline, ['--port', `${port}`, '--ephemeral', '--anonymous', 'cheat']);
  await cluster.until(/Listening on /g, 3);
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(() => Promise.all([browser?.close(), cluster?.stop()]));

/** @type {(selector: string, hasText: string | RegExp) => Promise<void>} */
const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

/** @param {string | RegExp} name */
async function choose(name) {
  await page.getByTitle('Switch chain').click();
  await page.getByRole('navigation', { name: 'Chains' }).getByRole('link', { name }).click();
}

test('the switch appears with the first chain, and leads to it and back', async () => {
  await page.goto(node);
  await shows('.figures', /Chain ID\s*31337/);
  assert.equal(await page.getByTitle('Switch chain').count(), 0);
  await rpc(node, 'chain_create', { name: 'side', chainId: 901 });
  const [from] = await rpc(node, 'eth_accounts');
  await choose('side');
  await shows('.figures', /Chain ID\s*901/);
  await shows('.snippet', `-r ${node}/chain/side `);
  await rpc(`${node}/chain/side`, 'eth_sendTransactionSync', { from, to: from, value: '0x1' });
  await shows('.entry', 'ETH transfer');
  // Each member reports the head of this chain.
  await page.locator('.tip .number', { hasText: /^1$/ }).nth(2).waitFor();
  await choose('main chain');
  await shows('.figures', /Chain ID\s*31337/);
  await shows('h2', 'No transactions yet');
});

test('the list has sizes and ends, and fits a phone', async () => {
  await rpc(node, 'chain_create', { name: '902', chainId: 902, ttl: 7200 });
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(`${node}/chain/902`);
  await shows('.switch', '902');
  await choose('All 3 chains');
  await shows('.chains tr', /side\s*901\s*1\s*[\d.]+ [kM]?B/);
  // The node adds an eighth to the time to live.
  await shows('.chains tr', /902\s*902\s*0\s*[\d.]+ [kM]?B\s*in 2 h 1\d min/);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await page.setViewportSize({ width: 1280, height: 900 });
});

test('the home page lists the chains, and a hash is found on any chain that the viewer may read', async () => {
  const [hash] = (await rpc(`${node}/chain/side`, 'eth_getBlockByNumber', '0x1', false)).transactions;
  const search = async () => {
    await page.getByLabel('Search').fill(hash);
    await page.keyboard.press('Enter');
  };
  await page.goto(node);
  await shows('h1', 'Three nodes, three chains');
  await shows('.chains tr', /side\s*901/);
  await search();
  await page.waitForURL(`${node}/chain/side#/tx/${hash}`);
  await page.goto(`${node}/chain/902#/tx/${hash}`);
  await page.getByRole('link', { name: 'Open it there' }).click();
  await shows('h1', 'ETH transfer');
  const { token } = await rpc(node, 'cluster_createToken', { name: 'narrow', role: 'read', only: ['902'] });
  await page.goto(`${node}/t/${token}/chain/902`);
  await search();
  await shows('.notice', 'No match');
});

test('a token stays in the URL, a branch belongs to its chain, and a wallet gets the shown chain', async () => {
  const { token } = await rpc(node, 'cluster_createToken', { name: 'team', role: 'cheat' });
  const side = `${node}/t/${token}/chain/side`;
  walletUrl = side;
  await page.exposeFunction('askNetwork', (method, params) => rpc(walletUrl, method, ...params));
  await page.addInitScript(() => {
    globalThis.ethereum = { request: async ({ method, params }) => (method.startsWith('eth_') ? globalThis.askNetwork(method, params) : (globalThis.added = params[0])) };
  });
  await page.goto(`${node}/t/${token}#/branches`);
  await choose('side');
  await page.waitForURL(`${side}#/branches`);
  await page.getByLabel('name', { exact: true }).fill('mine');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('link', { name: 'Open mine' }).click();
  await page.waitForURL(`${side}/branch/mine`);
  await shows('.figures', /Chain ID\s*901/);
  await page.getByRole('link', { name: 'chain side' }).click();
  await rpc(side, 'evm_mine');
  await page.waitForURL(side);
  await page.getByRole('button', { name: 'Add to wallet' }).click();
  await shows('.added', 'Praline side');
  const { chainId, rpcUrls } = await page.evaluate(() => globalThis.added);
  assert.deepEqual([Number(chainId), rpcUrls], [901, [side]]);
});

test('a fork warns of its chain id, and a wallet that stays on the network is no success', async (t) => {
  const [network, port] = [`${node}/chain/side`, await freePorts(1)];
  const [url, fork] = [`http://127.0.0.1:${port}`, start(praline, ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--fork-url', network, '--fork-keep-chain-id'])];
  t.after(() => page.goto('about:blank').finally(() => fork.stop()));
  await fork.until(/Listening on /g);
  await page.goto(url);
  await shows('.fork', /fork of the network with chain ID 901 at block \d/);
  await shows('.added', /real money.*--chain-id/);
  for (const [used, outcome] of [[network, 'may be on another chain'], [network, 'is on another chain'], [url, 'The wallet has this chain']]) {
    walletUrl = used;
    await page.getByRole('button', { name: 'Add to wallet' }).click();
    await shows('.added', outcome);
    await rpc(url, 'evm_mine');
    await rpc(network, 'anvil_mine', 1, 1000);
  }
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));

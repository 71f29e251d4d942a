/** The page where much is to be shown, and little works: five nodes, which let in no foreign page, and a project's artifacts. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

const ALICE = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const BOB = '0x70997970c51812dc3a010c7d01b50e0d17dc79c8';
const folder = mkdtempSync(join(tmpdir(), 'praline-page-load-'));

let browser;
let page;
let problems;
let node;
let cluster;
let crowded; // the number of the block with 1,000 transactions

before(async () => {
  const artifacts = compile();
  const out = writeProject(folder, artifacts);
  for (let at = 0; at < 300; at++) writeFileSync(join(out, `Other${at}.json`), JSON.stringify({ ...artifacts.Router, metadata: undefined, contractName: `Other${at}`, sourceName: 'O.sol' }));
  const port = await freePorts(5);
  node = `http://127.0.0.1:${port}`;
  const flags = ['--nodes', '5', '--port', `${port}`, '--allow-faults', '--no-cors', '--artifacts', out, '--data-dir', join(folder, 'data')];
  cluster = start(praline, flags, { cwd: folder });
  await cluster.until(/Listening on /g, 5);
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(async () => {
  await browser?.close();
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

const open = (path) => page.goto(`${node}/#/${path}`);
const heading = (name) => page.getByRole('heading', { name });

test('artifacts of the node lead to the line that reverted', async () => {
  const { Token } = compile();
  const word = (value) => BigInt(value).toString(16).padStart(64, '0');
  const text = (value) => word(value.length) + Buffer.from(value).toString('hex').padEnd(64, '0');
  const data = `${Token.bytecode.object}${word(96)}${word(160)}${word(5)}${text('Cocoa')}${text('COCOA')}`;
  const { contractAddress } = await rpc(node, 'eth_sendTransactionSync', { from: ALICE, data });
  const transfer = (from, value) => ({ from, to: contractAddress, gas: '0x186a0', data: `0xa9059cbb${word(BOB)}${word(value)}` });
  const { transactionHash } = await rpc(node, 'eth_sendTransactionSync', transfer(ALICE, 9));
  await open(`tx/${transactionHash}`);
  await heading('Token.transfer').waitFor();
  await page.locator('figure .here', { hasText: 'revert InsufficientBalance(from, b, value)' }).waitFor();
  // What checked arithmetic refuses has no line of its own: that of the sum is shown.
  const mint = { from: ALICE, to: contractAddress, gas: '0x186a0', data: `0x40c10f19${word(BOB)}${'f'.repeat(64)}` };
  const overflow = await rpc(node, 'eth_sendTransactionSync', mint);
  await open(`tx/${overflow.transactionHash}`);
  await page.locator('figure .here', { hasText: 'totalSupply += v' }).waitFor();
});

test('a block of 1,000 transactions and 300 artifacts make no endless lists', async () => {
  await rpc(node, 'evm_setAutomine', false);
  const calls = Array.from({ length: 1000 }, (_, nonce) => ({ jsonrpc: '2.0', id: nonce, method: 'eth_sendTransaction', params: [{ from: BOB, to: ALICE, gas: '0x5208', nonce: `0x${nonce.toString(16)}` }] }));
  await fetch(node, { method: 'POST', body: JSON.stringify(calls) });
  await open('');
  await page.getByRole('button', { name: 'Mine now' }).click();
  await page.getByText('997 more').click();
  await heading('1,000 transactions').waitFor();
  crowded = Number(await rpc(node, 'eth_blockNumber'));
  await page.getByRole('button', { name: 'Show more' }).waitFor();
  assert.equal(await page.locator('.entry').count(), 50);
  await page.getByRole('button', { name: 'Show more' }).click();
  await page.locator('.entry').nth(99).waitFor();
  await rpc(node, 'evm_setAutomine', true);
  await open('contracts');
  await page.getByLabel('Contract', { exact: true }).selectOption('Other299');
  assert.ok((await page.evaluate(() => document.querySelectorAll('*').length)) < 1500);
});

test('the overview shows what the node stores', async () => {
  await open('');
  const { snapshots, branches } = await rpc(node, 'cluster_status');
  await rpc(node, 'evm_snapshot');
  const { name } = await rpc(node, 'branch_create');
  const shown = new RegExp(`B on node1’s disk, .* ${branches + 1} branch.* ${snapshots + 1} snapshot`);
  await page.locator('.usage', { hasText: shown }).waitFor();
  await rpc(node, 'branch_delete', name);
});

test('a long chain costs what a short one does', async () => {
  await rpc(node, 'anvil_mine', 600);
  const head = Number(await rpc(node, 'eth_blockNumber'));
  const height = page.locator('.lanes .tip .number', { hasText: `${head}` }).first();
  await open('');
  await height.waitFor();
  const blocks = new Set(); // a busy page may read one again
  const note = (request) => {
    const calls = [JSON.parse(request.postData() ?? '[]')].flat();
    for (const { method, params } of calls) if (method === 'ots_getBlockDetails') blocks.add(params[0]);
  };
  page.on('request', note);
  await page.reload();
  await height.waitFor();
  await page.waitForLoadState('networkidle');
  page.off('request', note);
  assert.ok(blocks.size > 0 && blocks.size < 200, `${blocks.size} blocks`);
  await page.getByText('empty, down to').waitFor();
});

test('a chain that forks another one shows its own blocks, and those before at their numbers', async () => {
  const port = await freePorts(1);
  const forked = `http://127.0.0.1:${port}`;
  const fork = start(praline, ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--fork-url', node], { cwd: folder });
  await fork.until(/Listening on /g);
  await rpc(forked, 'eth_sendTransactionSync', { from: ALICE, to: BOB, value: '0x1' });
  await page.goto(forked);
  await page.locator('.entry', { hasText: 'ETH transfer' }).first().waitFor();
  await page.goto(`${forked}/#/block/${crowded}`);
  await heading('1,000 transactions').waitFor();
  await page.getByRole('button', { name: 'Show more' }).click();
  await page.locator('.entry').nth(99).waitFor();
  await fork.stop();
});

test('the chain goes back under the page', async () => {
  const snapshot = await rpc(node, 'evm_snapshot');
  const { transactionHash, blockNumber } = await rpc(node, 'eth_sendTransactionSync', { from: ALICE, to: BOB });
  await open('');
  const block = Number(blockNumber).toLocaleString('en');
  await page.locator('.figures', { hasText: block }).waitFor();
  await rpc(node, 'evm_revert', snapshot);
  await page.locator('.figures', { hasText: (Number(blockNumber) - 1).toLocaleString('en') }).waitFor();
  await open(`tx/${transactionHash}`);
  await heading('Transaction not found').waitFor();
  await open(`block/${Number(blockNumber)}`);
  await heading(`No block ${block}`).waitFor();
});

test('a majority is lost, and the page claims nothing else', async () => {
  await open('');
  await heading('Five nodes, one chain').waitFor();
  for (const name of ['node5', 'node4']) await rpc(node, 'cluster_kill', name);
  await heading('Two nodes are unavailable. The other three carry on').waitFor();
  await rpc(node, 'cluster_kill', 'node3');
  await heading('No quorum').waitFor();
  assert.equal(await page.locator('.member.leader').count(), 0);
  await page.locator('.entry').first().waitFor(); // what was committed is still there
  // A page that is opened now says so, and goes on by itself.
  await open('accounts');
  await page.reload();
  await page.getByText('No quorum. Writes wait').waitFor();
  await rpc(node, 'cluster_restart', 'node4');
  await page.getByRole('link', { name: 'Account 9' }).waitFor();
  await open('');
  await heading('Two nodes are unavailable. The other three carry on').waitFor();
  for (const name of ['node3', 'node5']) await rpc(node, 'cluster_restart', name);
  await heading('Five nodes, one chain').waitFor();
});

test('another member leads, and one is removed', async () => {
  await open('faults');
  const row = (name) => page.locator('tr', { has: page.getByRole('rowheader', { name }) });
  const next = row('Lead').getByRole('button').first();
  const name = await next.innerText();
  await next.click();
  await page.locator('.member.leader', { hasText: name }).waitFor();
  await row('Remove').getByRole('button', { name: 'node5' }).click();
  await row('Remove').getByRole('button', { name: 'Remove node5?' }).click();
  await heading('Four nodes, one chain').waitFor();
});

test('one node, whose chain begins late, says that it is one', async () => {
  const port = await freePorts(1);
  const alone = start(praline, ['--nodes', '1', '--port', `${port}`, '--number', '1000', '--ephemeral'], { cwd: folder });
  await alone.until(/Listening on /g);
  await page.goto(`http://127.0.0.1:${port}`);
  await heading('One node').waitFor();
  await heading('No transactions yet').waitFor();
  await page.getByRole('link', { name: 'Faults' }).click();
  await heading('Faults are disabled').waitFor();
  await alone.stop();
  await heading('The node is down').waitFor();
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));

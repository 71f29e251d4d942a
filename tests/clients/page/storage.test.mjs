// The Storage tab and the names of state changes, for an optimized contract behind a proxy whose artifact has no storage layout.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { encodeDeployData, encodeFunctionData } from 'viem';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

const from = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const TITLE = `${'A long title. '.repeat(30)}The énd`;
const folder = mkdtempSync(join(tmpdir(), 'praline-page-storage-'));
const artifacts = compile('Ledger.sol', { optimizer: { enabled: true } });
for (const artifact of Object.values(artifacts)) delete artifact.storageLayout;
const out = writeProject(folder, artifacts);
const programs = [];
let browser, page, problems, node, ledger, opened, ordered;

async function serve(...flags) {
  const port = await freePorts(1);
  programs.push(start(praline, ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--artifacts', out, ...flags], { cwd: folder }));
  await programs.at(-1).until(/Listening on /g);
  return `http://127.0.0.1:${port}`;
}

const send = (url, tx) => rpc(url, 'eth_sendTransactionSync', { from, gas: '0x600000', ...tx });
const create = async (name, ...args) => (await send(node, { data: encodeDeployData({ abi: artifacts[name].abi, bytecode: artifacts[name].bytecode.object, args }) })).contractAddress;
const write = (url, functionName, ...args) => send(url, { to: ledger, data: encodeFunctionData({ abi: artifacts.Ledger.abi, functionName, args }) });
const openStorage = (url) => page.goto(`${url}#/address/${ledger}/storage`);
const row = (hasText) => page.locator('.storage tr', { hasText });

async function shows(selector, ...texts) {
  for (const hasText of texts) await page.locator(selector, { hasText }).first().waitFor();
}

async function read(place, block = 'latest') {
  await page.getByLabel('variable or slot').fill(place);
  await page.getByLabel('block', { exact: true }).fill(String(block));
  await page.getByRole('button', { name: 'Read' }).click();
}

before(async () => {
  node = await serve();
  ledger = await create('ERC1967Proxy', await create('Ledger'), encodeFunctionData({ abi: artifacts.Ledger.abi, functionName: 'order', args: [10n] }));
  opened = await write(node, 'open', TITLE);
  await write(node, 'order', 20n);
  ordered = await write(node, 'order', 30n);
  await send(node, { to: await create('Clerk'), data: encodeFunctionData({ abi: artifacts.Clerk.abi, functionName: 'square', args: [ledger, 39n] }) });
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(async () => {
  await browser?.close();
  await Promise.all(programs.map((program) => program.stop()));
  rmSync(folder, { recursive: true, force: true });
});

test('structs, arrays and mapping entries have their values', async () => {
  await openStorage(node);
  await shows('.storage tr', /orders\[2\]\.amount\s*30\b/, /orders\[0\]\.side\s*Sell/, /orders\[1\]\.tick\s*-7/, /orders\[1\]\.owner\s*Account 0/);
  await shows('.storage tr', /_roles\[CLERK\]\.hasRole\[Account 0\]\s*true/, /notes\["a\.b\]"\]\[-3\]\[0\]\s*5/, /squares\[1\]\s*1\b/, /squares\[40\]\s*1600/);
  await shows('.storage tr', /slot 999\s*0x0{60}beef/, /implementation \(EIP-1967\)\s*Ledger/);
  assert.equal(await page.getByLabel('Other written slots').locator('tbody tr').count(), 2);
});

test('long arrays and strings load in pages, and fit a phone', async () => {
  assert.equal(await row('marks[').count(), 10);
  await row('10 of 70').getByRole('button').click();
  await row('320 of 428 bytes').getByRole('button').click();
  await shows('.storage tr', /marks\[59\]\s*159/, '60 of 70', TITLE);
  await page.setViewportSize({ width: 360, height: 800 });
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360);
  await page.setViewportSize({ width: 1280, height: 900 });
});

test('any path can be read, and a wrong path is explained', async () => {
  for (const [place, value] of [['marks[69]', /\]\s*169/], ['notes["a.b]"][-3][0]', /\]\s*5/], ['_roles[CLERK].hasRole[Account 0]', 'true'], ['orders.length', /length\s*3/], ['999', /0x0{60}beef/]]) {
    await read(place);
    await shows('[aria-label=Result] tr', value);
  }
  for (const [place, block, message] of [['orders[3]', 'latest', 'out of bounds'], ['orders[0].price', 'latest', 'has no .price'], ['', 1, 'did not exist yet'], ['', 'soon', 'Block: enter a whole number']]) {
    await read(place, block);
    await shows('.trouble', message);
  }
});

test('the table follows new blocks and a revert', async () => {
  await read('');
  const snapshot = await rpc(node, 'evm_snapshot');
  await write(node, 'square', 49n);
  await shows('.storage tr', /squares\[50\]\s*2500/);
  await rpc(node, 'evm_revert', snapshot);
  await write(node, 'square', 59n);
  await shows('.storage tr', /squares\[60\]\s*3600/, /squares\[40\]/);
  assert.equal(await row('squares[50]').count(), 0);
});

test('a branch has its parent’s entries, and a long history is searched in portions', async () => {
  const branch = `${node}/branch/${(await rpc(node, 'branch_create')).name}`;
  for (let key = 100n; key < 400n; key++) await write(branch, 'square', key);
  await openStorage(branch);
  await page.getByRole('button', { name: 'Search older transactions' }).click({ timeout: 120_000 });
  await shows('.storage tr', /squares\s*303 entries/, /squares\[40\]\s*1600/);
});

test('a fork lists its own entries, says so, and reads the others by key', async () => {
  const fork = await serve('--fork-url', node);
  await write(fork, 'square', 69n);
  await openStorage(fork);
  await shows('.storage tr', /squares\[70\]\s*4900/, /squares\s*1 entry/, /orders\[2\]\.amount\s*30\b/);
  await shows('.completeness', 'before the fork');
  await read('squares[40]');
  await shows('[aria-label=Result] tr', '1600');
});

test('after an upgrade, earlier blocks and transactions keep the names of their time', async () => {
  await write(node, 'upgrade', await create('Renamed'));
  await openStorage(node);
  await shows('.storage tr', /headline\s*A long title/);
  await read('', Number(opened.blockNumber));
  await shows('.storage tr', /title\s*A long title/, /orders\s*1 item/, /squares\s*1 entry/);
  await page.goto(`${node}#/tx/${ordered.transactionHash}`);
  await shows('.changes tr', /orders\.length\s*2\s*3/, /orders\[2\]\.amount\s*0\s*30/, /orders\[2\]\.side\s*Buy\s*Sell/);
  await page.goto(`${node}#/tx/${opened.transactionHash}`);
  await shows('.changes tr', /marks\[17\]\s*0\s*117/, /title\s*428 bytes/, /title\[0:32\]\s*A long title/, /_roles\[CLERK\]\.hasRole\[Account 0\]\s*false\s*true/);
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));

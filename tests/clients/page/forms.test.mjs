// Real data in forms and lists: what fields accept and refuse, long values, and results that are no
// success.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { formatEther } from 'viem';
import { startGateway } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';
import {
  ALICE,
  BOB,
  DESK,
  dataOf,
  deployDesk,
  eventually,
  runCommand,
  send,
  serveDesk,
} from './desk.mjs';

let browser;
let page;
let problems;
let cluster;
let node;

before(async () => {
  cluster = await serveDesk(1, '--ephemeral');
  [node] = cluster.urls;
  await deployDesk(node);
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser, {
    permissions: ['clipboard-read', 'clipboard-write'],
  }));
});

after(() => Promise.all([browser?.close(), cluster?.stop()]));

const open = (route, url = `${node}/`) => page.goto(`${url}#/${route}`);
const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const button = (name, within = page) => within.getByRole('button', { name, exact: true });

async function submit(hasText, verb, fields, outcome) {
  const form = page.locator('form.action', { hasText }).first();
  for (const [name, value] of Object.entries(fields))
    await form.locator(`[name=${name}]`).fill(value);
  await button(verb, form).click();
  await form.locator(':not(.outdated) + output', { hasText: outcome }).waitFor();
  return form;
}

test('an integer field reads what cast reads, and refuses what is ambiguous', async () => {
  await open(`address/${DESK}/read`);
  for (const [arg0, outcome] of [
    ['0x10 ether', /^16e18$/],
    ['0x10 gwei', /^16_000_000_000$/],
    ['0b101', /^5$/],
    ['1_000 wei', /^1000$/],
    ['.5 DESK', /^500_000$/],
    ['1,5 DESK', 'without commas'],
    ['0.0000001 DESK', 'at most 6 decimals'],
    ['1,000', 'without commas'],
    ['1 NONE', 'no token has the symbol NONE'],
    ['-1', 'amount: enter a whole number that fits uint256'],
  ])
    await submit('echo(', 'Read', { arg0 }, outcome);
});

test('each other field refuses in its own words', async () => {
  const height = await rpc(node, 'eth_blockNumber');
  await open('accounts');
  await submit('ETH from', 'Send', { amount: '-1', to: BOB }, 'Ether: enter an amount such as 1.5');
  await submit('ETH from', 'Send', { amount: '1,000' }, 'without commas');
  await submit(
    'ETH from',
    'Send',
    { amount: '1 ether', from: 'Nobody' },
    'Sender: enter an address',
  );
  await open('time');
  await submit('Advance the', 'Advance', { count: 'abc' }, 'Count: enter a whole number');
  await submit('Advance the', 'Advance', { count: '1800000000000' }, 'past the year 9999');
  await open(`address/${DESK}/write`);
  await shows('.field', '(address to, uint256 amount, Buy | Sell side, string note)');
  await submit(
    'place(',
    'Write',
    { arg0: `(${BOB}, 1, Hold, a)` },
    'order.side: enter one of Buy, Sell',
  );
  await submit('place(', 'Write', { arg0: '(1)' }, 'order: enter (to, amount, side, note)');
  await open(`address/${DESK}/storage`);
  await submit('at block', 'Read', { block: '99' }, 'the latest block is 1');
  assert.equal(await rpc(node, 'eth_blockNumber'), height);
});

test('a deployment takes the name of an enum’s member', async () => {
  await open('contracts');
  await page.getByLabel('Contract', { exact: true }).selectOption({ label: 'Ticket' });
  await submit('Day | Season', 'Deploy', { arg0: 'Season' }, 'Deployed at');
  const [{ contractAddress }] = await rpc(node, 'eth_getBlockReceipts', 'latest');
  assert.equal(BigInt(await rpc(node, 'eth_getStorageAt', contractAddress, '0x0', 'latest')), 1n);
});

test('a result stays with its input', async () => {
  await open(`address/${DESK}/read`);
  const form = await submit('echo(', 'Read', { arg0: '8' }, '8');
  await form.getByLabel('amount').fill('9');
  await form.getByText('from before your edit').waitFor();
  await open(`address/${DESK}/write`);
  await shows('form', 'setUri(');
  await open(`address/${DESK}/read`);
  assert.equal(await form.getByLabel('amount').inputValue(), '');
  assert.equal(await form.locator('output').textContent(), '');
});

test('long results lead to their ends', async () => {
  await send(node, { to: DESK, data: dataOf('setUri', `${'A'.repeat(589)}end`) });
  await open(`address/${DESK}/read`);
  for (const [hasText, fields, cut, end] of [
    ['uri(', {}, '592 characters', 'Aend'],
    ['count(', { arg0: '25' }, '25 in all', '777]'],
  ]) {
    const form = await submit(hasText, 'Read', fields, cut);
    await button('Show more', form).click();
    await form.getByText(end).waitFor();
  }
  await button(
    'Copy value',
    await submit('count(', 'Read', { arg0: '12000' }, '12,000 in all'),
  ).click();
  const copied = JSON.parse(await page.evaluate(() => navigator.clipboard.readText()));
  assert.deepEqual([copied.length, copied.at(-1)], [12_000, '777']);
});

test('a pending transaction is followed into its block, and a failed one says so', async () => {
  const original = await send(node, { to: DESK, data: dataOf('fill', 1n) });
  await open(`again/${original}`);
  await submit('Gas limit', 'Run', { arg0: '26' }, 'Desk.fill(count 26)');
  assert.equal(await page.locator('output .failure').count(), 0);
  await submit('Gas limit', 'Send', { gas: '3e4' }, 'but failed in block');
  await rpc(node, 'evm_setAutomine', false);
  const form = await submit('Gas limit', 'Send', { gas: '' }, 'pending');
  await form.getByRole('link', { name: 'Sent' }).click();
  await shows('.warning', 'waiting in the pool');
  assert.equal(await page.locator('.trouble').count(), 0);
  await rpc(node, 'evm_mine');
  await shows('.status', 'Succeeded');
  await shows('.trace', 'fill');
  await rpc(node, 'evm_setAutomine', true);
});

test('the history of an address, and a block, have all their transactions once', async () => {
  const quiet = `0x${'34'.repeat(20)}`;
  for (let count = 0; count < 40; count++) await send(node, { to: quiet });
  await rpc(node, 'evm_setAutomine', false);
  for (let count = 0; count < 130; count++) await send(node, { to: BOB, gas: '0x5208' });
  await rpc(node, 'evm_mine');
  await rpc(node, 'evm_setAutomine', true);
  for (const [route, counts] of [
    [`address/${quiet}`, [25, 40]],
    [`block/${Number(await rpc(node, 'eth_blockNumber'))}`, [50, 100, 130]],
  ]) {
    await open(route);
    for (const count of counts) {
      await eventually(async () => assert.equal(await page.locator('.entry').count(), count));
      if (count < counts.at(-1)) await button('Show more').dblclick();
    }
    assert.equal(
      new Set(await page.locator('a.deed').evaluateAll((links) => links.map(({ href }) => href)))
        .size,
      counts.at(-1),
    );
    assert.equal(await button('Show more').count(), 0);
  }
});

/** Answers one method in the node's place, until the test ends. */
async function intercept(context, method, handle) {
  const handler = (route) =>
    route.request().postDataJSON()?.method === method ? handle(route) : route.fallback();
  await page.route(`${node}/`, handler);
  context.after(() => page.unroute(`${node}/`, handler));
}

test('a revert that finds no snapshot, and mining that stops part-way, say so', async (context) => {
  const id = await rpc(node, 'evm_snapshot');
  await intercept(context, 'evm_revert', (route) =>
    rpc(node, 'evm_revert', id).then(() => route.continue()),
  );
  await intercept(context, 'anvil_mine', (route) =>
    rpc(node, 'anvil_mine', 3).then(() => route.abort()),
  );
  await open('time');
  await button('Revert').click();
  await shows('.pressed .trouble', 'no longer exists');
  await submit('s apart', 'Mine', { count: '10' }, 'Mined 3 of 10 blocks');
});

test('the fee has that of blobs', async () => {
  const file = join(cluster.folder, 'blob');
  writeFileSync(file, 'cocoa');
  const [{ privateKey }] = await rpc(node, 'cluster_devKeys');
  const balance = async () => BigInt(await rpc(node, 'eth_getBalance', ALICE, 'latest'));
  const atStart = await balance();
  const hash = await runCommand(
    `cast send ${BOB} --blob --path ${file} --private-key ${privateKey} --async -r ${node}`,
  );
  await open(`tx/${hash}`);
  await shows('.status', 'Succeeded');
  const paid = atStart - (await balance());
  await shows(
    '.facts',
    paid < 10n ** 12n ? `${Number(paid) / 1e9} gwei` : `${formatEther(paid)} ETH`,
  );
});

test('the search takes hex numbers, and hashes without 0x', async () => {
  const [hash] = (await rpc(node, 'eth_getBlockByNumber', '0x1', false)).transactions;
  for (const [text, heading] of [
    ['0x1', 'Block 1'],
    [hash.slice(2), 'deploy Desk'],
    ['1234567890123456', 'No block'],
  ]) {
    await page.getByLabel('Search').fill(text);
    await page.keyboard.press('Enter');
    await shows('h1', heading);
  }
});

test('an id that no failure has is explained', async () => {
  await open('failure/0000000000000000');
  await shows('h1', 'This failure has expired');
});

test('a pasted ABI gives forms, and dropped namesakes each keep their code', async () => {
  // Each code returns its own number.
  const runtime = (number) => `600${number}5f5260205ff3`;
  const creation = (number) => `0x67${runtime(number)}5f5260086018f3`;
  const [placed, pasted] = [`0x${'56'.repeat(20)}`, `0x${'78'.repeat(20)}`];
  await rpc(node, 'anvil_setCode', pasted, `0x${runtime(4)}`);
  await open(`address/${pasted}/read`);
  const abi =
    'function beta() view returns (uint256)\n\nfunction nest(((uint256 a, bool b) c, bool d) e) view';
  await submit('paste an ABI', 'Add', { abi, name: 'Pasted' }, 'Pasted added');
  await page.reload();
  await submit('beta(', 'Read', {}, /^4$/);

  const deploy = async (number) =>
    (await rpc(node, 'eth_sendTransactionSync', { from: ALICE, data: creation(number) }))
      .contractAddress;
  await rpc(node, 'anvil_setCode', placed, `0x${runtime(3)}`);
  const addresses = [await deploy(1), await deploy(2), placed];
  const files = [1, 2, 3].map((number) =>
    JSON.stringify({
      abi: [`function get${number}() view returns (uint256)`],
      bytecode: creation(number),
      deployedBytecode: `0x${runtime(number)}`,
    }),
  );
  const dataTransfer = await page.evaluateHandle((texts) => {
    const transfer = new DataTransfer();
    for (const text of texts) transfer.items.add(new File([text], 'Pool.json'));
    return transfer;
  }, files);
  await page.dispatchEvent('body', 'drop', { dataTransfer });
  await shows('.dropping', '3 artifacts loaded');
  await page.reload();
  for (const [at, address] of addresses.entries()) {
    await open(`address/${address}`);
    await shows('.facts', new RegExp(`get${at + 1}\\s*${at + 1}`));
    await shows('h1', 'Pool');
  }
});

test('a deleted chain or chaos URL says that it is gone', async () => {
  await rpc(node, 'chain_create', { name: 'demo' });
  await open('', `${node}/chain/demo`);
  await shows('h2', 'No transactions yet');
  await rpc(node, 'chain_delete', 'demo');
  await shows('h1', 'Chain demo is gone');
  const branch = await rpc(node, 'branch_create', { name: 'side' });
  await open('', (await rpc(branch.url, 'chaos_create', { name: 'shaky' })).url);
  await shows('.notice', /chaos URL shaky[^]*branch side/);
  await rpc(node, 'chaos_delete', 'shaky');
  await shows('h1', 'Chaos URL shaky is gone');
});

test('a time beyond all dates is shown as a number', async () => {
  await rpc(node, 'evm_increaseTime', 1_800_000_000 * 86_400);
  await rpc(node, 'evm_mine');
  await open('time');
  await shows('h1', 's after 1970');
  await open(`block/${Number(await rpc(node, 'eth_blockNumber'))}`);
  await shows('.facts', 's after 1970');
});

test('after a restart with other accounts and with pruning, the open page says what is left', async () => {
  await open('accounts');
  await shows('.accounts', new RegExp(ALICE, 'i'));
  await cluster.restart('--keep-history', '5', '--mnemonic', `${'abandon '.repeat(11)}about`);
  const [from] = await rpc(node, 'eth_accounts');
  await shows('.accounts', new RegExp(from, 'i'));
  await submit('ETH from', 'Send', { to: 'Account 1' }, 'succeeded');
  await open('block/1');
  await shows('h2', '1 transaction');
  await rpc(node, 'anvil_mine', 600);
  await shows('.lesson', 'has been pruned');
  await open(`address/${from}`);
  await shows('section', /Transactions before block \d+ have been pruned/);
  await open('');
  await shows('h2', 'Latest transactions');
});

test('a refused single button says why', async () => {
  await cluster.restart('--no-cheats', '--no-mining');
  await send(node, { to: BOB });
  await open('');
  await button('Mine now').click();
  await shows('.pressed .trouble', '--no-cheats');
});

test('writes through a gateway are not those of one node, and a removal is in the timeline once', async (context) => {
  const { urls, stop } = await serveDesk(3, '--ephemeral', '--allow-faults');
  const { gateway, url } = await startGateway(urls);
  context.after(() =>
    page.goto('about:blank').finally(() => Promise.all([gateway.stop(), stop()])),
  );
  await open('faults', `${url}/`);
  await button('Start writing').click();
  await shows('.probe .tip', 'ms');
  assert.deepEqual(await page.locator('.probe .member').allInnerTexts(), ['this URL']);
  await open('faults', `${urls[2]}/`);
  await shows('h1', 'Three nodes');
  await rpc(urls[0], 'cluster_removeMember', 'node3');
  await shows('.notice', 'node3, which served this page, was removed');
  const lines = await page.locator('.journal li', { hasText: 'node3' }).allInnerTexts();
  assert.equal(lines.filter((line) => line.endsWith('node3 removed')).length, 1);
  assert.doesNotMatch(lines.join(), /joined/);
});

test('nothing went wrong on the way', () => {
  // The browser itself logs a try to reconnect to a URL that a test has deleted.
  const isExpected = (problem) => /(chain\/demo|chaos\/shaky).* response code: 404$/.test(problem);
  assert.deepEqual(
    problems.filter((problem) => !isExpected(problem)),
    [],
  );
});

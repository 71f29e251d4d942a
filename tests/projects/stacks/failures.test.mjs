// The call trees of executions that are not mined: kept failures, calls, and `praline trace`.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { concat, keccak256, toBeHex } from 'ethers';
import { praline } from '../../clients/lib/serve.mjs';
import { clientOf, startNode } from '../node.mjs';
import { build, deploy } from '../shop/shop.mjs';

const artifacts = await build('hardhat');
const serve = (t, ...flags) => startNode(t, ['--nodes', '1', '--artifacts', artifacts, ...flags]);
const word = (value) => toBeHex(value, 32);
const balanceSlot = (account) => keccak256(concat([word(account), word(0)]));
const treeOf = (chain, subject, block = null, options = {}) =>
  chain.call('debug_callTree', subject, block, { width: 400, ...options });

/** Deploys the shop. `failing` goes through the bank's proxy, and fails by the token's storage. */
async function shopOn({ call }) {
  const shop = await deploy(call, artifacts);
  const { at, customer: from, encode } = shop;
  const data = encode('Dollar', 'approve', at.Bank, 10n ** 12n);
  await call('eth_sendTransactionSync', { from, to: at.Dollar, data });
  return {
    ...shop,
    failing: { from, to: at.Bank, data: encode('Bank', 'deposit', from, 10n ** 10n) },
  };
}

async function failureOf(chain, method, ...params) {
  await assert.rejects(chain.call(method, ...params), { code: 3 });
  const [newest] = await chain.call('cluster_failedCalls');
  assert.equal(newest.method, method);
  return newest.id;
}

const CHAINS = {
  'the main chain': (node) => node,
  'a branch': async (node) => clientOf((await node.call('branch_create')).url),
  'a named chain': async (node) =>
    clientOf((await node.call('chain_create', { name: 'side' })).url),
  'a fork': (node, t) => serve(t, '--fork-url', node.url),
};

for (const [name, open] of Object.entries(CHAINS)) {
  test(`${name}: links lead to failures, and their trees outlive the state`, async (t) => {
    const node = await serve(t);
    const forked = name === 'a fork' && (await shopOn(node));
    const chain = await open(node, t);
    const { at, customer, failing } = forked || (await shopOn(chain));
    const { call, program = node.program } = chain;
    const setBalance = (value) =>
      call('anvil_setStorageAt', at.Dollar, balanceSlot(customer), word(value));
    const snapshot = await call('evm_snapshot');
    await setBalance(77);

    const ids = [];
    for (const method of [
      'eth_call',
      'eth_estimateGas',
      'eth_fillTransaction',
      'eth_sendTransaction',
    ]) {
      ids.push(await failureOf(chain, method, failing));
    }
    const hash = await call('eth_sendTransaction', { ...failing, gas: '0x30000' });
    for (const route of [...ids.map((id) => `failure/${id}`), `tx/${hash}`]) {
      await program.until(new RegExp(`Debug: \\S+${route}\n`, 'g'));
      const link = new RegExp(`Debug: (\\S+${route})`).exec(program.output)[1];
      assert.equal(link, `${chain.url}/#/${route}`);
      assert.match(await (await fetch(link, { headers: { accept: 'text/html' } })).text(), /<html/);
      assert.match(
        (await treeOf(clientOf(link), route.split('/')[1])).text,
        /Bank.*deposit.*ERC20InsufficientBalance.*balance: 77\b/s,
      );
    }

    const trees = () => Promise.all(ids.map((id) => treeOf(chain, id)));
    const first = await trees();
    for (const [change, apply] of Object.entries({
      // The call succeeds from here on.
      setStorageAt: () => setBalance(10n ** 11n).then(() => call('eth_call', failing)),
      setCode: () =>
        Promise.all([at.Dollar, at.implementation].map((it) => call('anvil_setCode', it, '0x00'))),
      revert: async () => assert.ok(await call('evm_revert', snapshot)),
      reset: () => call('anvil_reset'),
    })) {
      await apply();
      await t.test(`after ${change}`, async () => assert.deepEqual(await trees(), first));
    }
  });
}

test('the oldest failures expire at the memory limit', async (t) => {
  const node = await serve(t);
  const { failing } = await shopOn(node);
  const oldest = await failureOf(node, 'eth_call', failing);
  const large = (more) => ({ ...failing, data: failing.data + '00'.repeat((1 << 20) + more) });
  // These are too few to push it out of the list of 50.
  const ids = [];
  for (let mebibytes = 1; mebibytes <= 17; mebibytes++) {
    ids.push(await failureOf(node, 'eth_call', large(mebibytes)));
    if (mebibytes === 4) assert.match((await treeOf(node, oldest)).text, /deposit/);
  }
  for (const id of [oldest, ids[0], 'f000000000000000'])
    await assert.rejects(treeOf(node, id), { code: -32001, message: /expired/ });
  assert.match((await treeOf(node, ids.at(-1))).text, /ERC20InsufficientBalance/);
});

test("a call's tree follows its overrides and its place in a block", async (t) => {
  const node = await serve(t);
  const { at, owner, customer, encode, failing } = await shopOn(node);
  const stateOverrides = { [at.Dollar]: { stateDiff: { [balanceSlot(customer)]: word(55) } } };
  const kept = await failureOf(node, 'eth_call', failing, 'latest', stateOverrides);
  for (const tree of [
    await treeOf(node, failing, 'latest', { stateOverrides }),
    await treeOf(node, kept),
  ]) {
    for (const { text } of [tree, tree.stackTrace]) assert.match(text, /balance: 55\b/);
  }
  const outputOf = async (...how) => Number((await treeOf(node, ...how)).rows[0].output);
  const to = `0x${'12'.repeat(20)}`;
  const returnsNumber = { [to]: { code: '0x435f5260205ff3' } };
  assert.equal(
    await outputOf({ to }, 'latest', {
      stateOverrides: returnsNumber,
      blockOverrides: { number: '0x99' },
    }),
    0x99,
  );

  await node.call('evm_setAutomine', false);
  for (const value of [1, 2])
    await node.call('eth_sendTransaction', {
      from: owner,
      to: at.Dollar,
      data: encode('Dollar', 'transfer', to, value),
    });
  await node.call('evm_mine');
  const balance = { to: at.Dollar, data: encode('Dollar', 'balanceOf', to) };
  const outputs = ['0x0', '0x1', undefined].map((txIndex) =>
    outputOf(balance, 'latest', { txIndex }),
  );
  assert.deepEqual(await Promise.all(outputs), [0, 1, 3]);
});

test('`praline trace ID` fits the terminal, folds libraries and tells instances apart', async (t) => {
  const node = await serve(t);
  const { at, customer, encode } = await shopOn(node);
  // The router asks a second token for a badge, which fails after the first has moved.
  await node.call('anvil_setCode', at.Badge, await node.call('eth_getCode', at.Dollar, 'latest'));
  await node.call('eth_sendTransactionSync', {
    from: customer,
    to: at.Dollar,
    data: encode('Dollar', 'approve', at.Router, 500),
  });
  const id = await failureOf(node, 'eth_estimateGas', {
    from: customer,
    to: at.Router,
    data: encode('Router', 'route', 500, 30),
  });
  async function trace(COLUMNS, ...flags) {
    const env = { ...process.env, COLUMNS, NO_COLOR: '1' };
    return (await promisify(execFile)(praline, ['trace', id, '--url', node.url, ...flags], { env }))
      .stdout;
  }
  const [wide, unfolded] = [await trace('400'), await trace('400', '--libraries')];
  assert.match(wide, /.{101}/);
  for (const columns of [60, 100]) {
    // The stack trace below the tree keeps its lines, for editors that link them.
    const [tree] = (await trace(`${columns}`, '--libraries')).split('\nreverted:');
    assert.doesNotMatch(tree, new RegExp(`.{${columns + 1}}`));
  }
  assert.match(unfolded, /_spendAllowance/);
  assert.doesNotMatch(wide, /_spendAllowance/);
  assert.match(wide, /say\(/);
  const [moved, approved, asked] = ['transferFrom', 'approve', '(?:award|0x)'].map(
    (name) => new RegExp(`(Dollar.*?)\\.${name}`).exec(wide)[1],
  );
  assert.equal(moved, approved);
  assert.notEqual(moved, asked);
});

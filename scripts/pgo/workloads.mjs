// Repeats the requests of apps, test suites and indexers on the program that PRALINE names.
// A process writes its profile only when it exits, so every node is stopped in good order.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Token } from '../../tests/clients/lib/contracts.mjs';
import { accounts, post, rpc } from '../../tests/clients/lib/nodes.mjs';
import { praline, root, serve, start } from '../../tests/clients/lib/serve.mjs';

/**
 * @typedef {object} Chain
 * @property {string} url
 * @property {(method: string, ...params: unknown[]) => Promise<any>} call
 * @property {string} token the address of a token whose supply belongs to the first account
 */

const requireClient = createRequire(`${root}tests/clients/`);
const { Interface, Wallet, toBeHex, toQuantity } = requireClient('ethers');
const WebSocket = requireClient('ws');

const erc20 = new Interface(Token.abi);
const from = accounts[0].address;
const range = (/** @type {number} */ length) => [...Array(length).keys()];
const word = (/** @type {number} */ seed) =>
  `0x${createHash('sha256').update(`${seed}`).digest('hex')}`;
const holder = (/** @type {number} */ seed) => word(seed).slice(0, 42);

/** @type {(to: string, name: string, ...values: unknown[]) => object} */
const request = (to, name, ...values) => ({
  from,
  to,
  data: erc20.encodeFunctionData(name, values),
});

/** @param {Chain} chain */
async function runApp({ url, call, token }) {
  const socket = new WebSocket(url.replace('http', 'ws'));
  await once(socket, 'open');
  for (const params of [['newHeads'], ['logs', { address: token }]]) {
    socket.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'eth_subscribe', params }));
  }

  const filter = await call('eth_newFilter', { address: token });
  for (const index of range(300)) {
    const transfer = request(token, 'transfer', holder(index), index + 1);
    const gas = await call('eth_estimateGas', transfer);
    await call(
      'eth_getTransactionReceipt',
      await call('eth_sendTransaction', { ...transfer, gas }),
    );
    await call('eth_getFilterChanges', filter);
    await call('eth_getBlockByNumber', 'latest', index % 2 === 0);
    for (const other of range(3)) {
      await call('eth_call', request(token, 'balanceOf', holder(index - other)), 'latest');
      await call('eth_getBalance', accounts[other].address, 'latest');
    }
  }
  socket.close();
}

/** @param {Chain} chain */
async function runWallets({ call }) {
  const fees = { chainId: 31337, gasLimit: 300_000, maxFeePerGas: 1e10, maxPriorityFeePerGas: 1 };
  const senders = accounts.slice(1).map(async ({ address, privateKey }) => {
    const wallet = new Wallet(privateKey);
    for (const index of range(40)) {
      const nonce = Number(await call('eth_getTransactionCount', address, 'pending'));
      const signed = await wallet.signTransaction({ ...fees, nonce, to: holder(index), value: 5 });
      await call('eth_getTransactionReceipt', await call('eth_sendRawTransaction', signed));
    }
  });
  await Promise.all(senders);
}

/** @param {Chain} chain */
async function runTests({ call, token }) {
  for (const index of range(200)) {
    const snapshot = await call('evm_snapshot');
    await call('hardhat_setBalance', holder(index), toQuantity(1e15));
    await call('hardhat_setStorageAt', token, word(index), word(-index));
    await call('evm_increaseTime', 60);
    await call('evm_mine');
    await call('eth_sendTransaction', request(token, 'approve', holder(index), 9));
    await assert.rejects(
      call('eth_call', request(token, 'transferFrom', holder(index), from, 9)),
      /reverted/,
    );
    await call('evm_revert', snapshot);
  }
}

/** @param {Chain} chain */
async function runIndexer({ url, call, token }) {
  await call('evm_setAutomine', false);
  for (const round of range(4)) {
    const batch = range(60).flatMap((index) => [
      {
        method: 'eth_sendTransaction',
        params: [{ ...request(token, 'transfer', holder(index), 1), gas: '0x50000' }],
      },
      ...range(4).map((slot) => ({
        method: 'anvil_setStorageAt',
        params: [holder(index), word(slot), word(round)],
      })),
    ]);
    const { text } = await post(
      url,
      JSON.stringify(batch.map((entry, id) => ({ jsonrpc: '2.0', id, ...entry }))),
    );
    assert.doesNotMatch(text, /"error"/);
    await call('evm_mine');

    for (const { transactionHash } of await call('eth_getBlockReceipts', 'latest')) {
      await call('debug_traceTransaction', transactionHash, { tracer: 'callTracer' });
      await call('trace_transaction', transactionHash);
    }
    for (const tracer of [undefined, 'prestateTracer'])
      await call('debug_traceBlockByNumber', 'latest', { tracer });
    for (const index of range(20)) {
      await call('eth_getLogs', {
        fromBlock: '0x0',
        address: token,
        topics: index % 2 ? [] : [null, null, toBeHex(holder(index), 32)],
      });
      await call('eth_call', request(token, 'balanceOf', from), toQuantity(5 + index));
    }
  }
  await call('evm_setAutomine', true);
}

/** @param {Chain} chain */
async function runLargeState({ call }) {
  const storage = Object.fromEntries(range(3000).map((slot) => [word(slot), word(-slot)]));
  const state = range(3000).map((index) => [
    holder(-index),
    { nonce: 1, balance: '0x5', code: '0x00', storage: index === 0 ? storage : {} },
  ]);
  await call(
    'anvil_loadState',
    `0x${Buffer.from(JSON.stringify({ accounts: Object.fromEntries(state) })).toString('hex')}`,
  );
  await call('anvil_mine', '0x200');
  await call('anvil_loadState', await call('anvil_dumpState'));
}

/**
 * Runs the arithmetic, transient storage, DUP and SWAP, because a token uses few of these opcodes.
 * @param {Chain} chain
 */
async function runOpcodes({ call }) {
  const push = (/** @type {number} */ bytes) =>
    (0x5f + bytes).toString(16) + word(bytes).slice(2, 2 + 2 * bytes);

  for (const [first, last] of [
    [0x01, 0x0b],
    [0x10, 0x1d],
    [0x5c, 0x5d],
    [0x80, 0x9f],
  ]) {
    for (let opcode = first; opcode <= last; opcode += 1) {
      const uses = range(200).map(
        (index) =>
          push(32) + push(32 - (index % 17)) + push(1 + (index % 32)) + toBeHex(opcode).slice(2),
      );
      await call('eth_call', { data: `0x${push(1).repeat(16)}${uses.join('')}` });
    }
  }
}

/** @param {Chain} chain */
async function runPrecompiles({ call }) {
  // These are the generators of bn254's two groups (EIP-197).
  const first = [1n, 2n];
  const second = [
    0x198e9393920d483a7260bfb731fb5d25f1aa493335a9e71297e485b7aef312c2n,
    0x1800deef121f1e76426a00665e5c4479674322d4f75edadd46debd5cd992f6edn,
    0x090689d0585ff075ec9e99ad690c3395bc4b313370b38ef355acdadcd122975bn,
    0x12c85ea5db8c6deb4aab71808dcb408fe3d1e7690c43d37b4ce6cc0166fa7daan,
  ];
  // This is the generator of P-256. A wrong signature takes as long to check as a right one.
  const key = [
    0x6b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296n,
    0x4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5n,
  ];

  for (const index of range(10)) {
    const words = range(6).map((offset) => word(index + offset));
    const inputs = {
      1: [words[0], 28, words[1], words[2]],
      2: words,
      3: words,
      5: [64, 64, 64, ...words],
      6: [...first, ...first],
      7: [...first, words[0]],
      8: [...first, ...second],
      256: [...words.slice(0, 3), ...key],
    };
    for (const [number, values] of Object.entries(inputs)) {
      const data = `0x${values.map((value) => toBeHex(value, 32).slice(2)).join('')}`;
      await call('eth_call', { to: toBeHex(number, 20), data });
    }
    await call('eth_call', { to: toBeHex(9, 20), data: toBeHex(1200, 4) + '01'.repeat(209) });
  }
}

/** @param {Chain} chain */
async function runInspectors({ call, token }) {
  const tracer = `{
    costs: {},
    step(log) { const name = log.op.toString(); this.costs[name] = (this.costs[name] || 0) + log.getCost() + log.stack.length(); },
    fault() {},
    result(context) { return [toHex(context.from), this.costs]; },
  }`;
  for (const index of range(20)) {
    const transfer = request(token, 'transfer', holder(index), 1);
    await call('eth_createAccessList', transfer);
    await call('eth_simulateV1', { blockStateCalls: [{ calls: [transfer] }] });
    await call('trace_call', transfer, ['trace', 'vmTrace', 'stateDiff'], 'latest');
    await call('debug_callTree', transfer);
    await call('debug_traceCall', transfer, 'latest', { tracer });
  }
}

/** @param {string} url */
async function runAll(url) {
  /** @type {Chain['call']} */
  const call = (method, ...params) => rpc(url, method, params);
  const data = Token.bytecode + erc20.encodeDeploy([10n ** 24n]).slice(2);
  const { contractAddress: token } = await call('eth_sendTransactionSync', { from, data });

  for (const run of [
    runApp,
    runWallets,
    runTests,
    runIndexer,
    runLargeState,
    runOpcodes,
    runPrecompiles,
    runInspectors,
  ]) {
    await run({ url, call, token });
  }
}

for (const flags of [[], ['--nodes', '1'], ['--nodes', '1', '--ephemeral']]) {
  const node = start(praline, ['--port', '0', '--write-timeout', '60000', ...flags]);
  await node.until(/Listening on .*\n/g);
  await runAll(`http://${/Listening on (.*)/.exec(node.output)?.[1]}`);
  await node.stop();
}

for (const target of ['gateway', 'branch']) {
  const { urls, stop } = await serve(target);
  await runAll(urls[0]);
  await stop();
}

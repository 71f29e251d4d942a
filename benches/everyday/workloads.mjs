// The everyday operations that main.mjs times and instructions.mjs counts. Each checks its results, so an error is never a gain.

import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import { post, rpc } from '../growth/node.mjs';

/**
 * @typedef {object} Workload
 * @property {string} title `N` stands for the size.
 * @property {number[]} sizes The sizes beside anvil.
 * @property {number} [anvilMax] Above this size anvil would take minutes, and is left out.
 * @property {number} [counted] The size under valgrind, if the workload runs there.
 * @property {(url: string, size: number) => Promise<() => Promise<unknown>>} prepare Sets up a new chain, and returns the work.
 */

const hex = (/** @type {number} */ number, digits = 1) => `0x${number.toString(16).padStart(digits, '0')}`;
const word = (/** @type {number} */ number) => hex(number, 64);
const address = (/** @type {number} */ index) => hex(0x100000 + index, 40);
const range = (/** @type {number} */ length) => Array.from({ length }, (_, index) => index);

const from = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const COUNTER = hex(0xc0de, 40);
/** Adds one to slot 0, and logs and returns the sum. */
const COUNTER_CODE = '0x5f54600101805f555f5260205fa060205ff3';
const INCREMENT = { from, to: COUNTER, gas: hex(100_000) };
/** Only the workloads with failures load this, because it needs a Solidity compiler. */
const COOP = '../../tests/projects/stacks/why/coop.mjs';
const NEIGHBOURS = 300;
const [BATCH_CALLS, CLIENTS] = [100, 16];

/** @type {(times: number, action: (index: number) => Promise<unknown>) => Promise<void>} */
async function repeat(times, action) {
  for (const index of range(times)) await action(index);
}

/** @type {(url: string, request: object) => Promise<void>} */
async function transact(url, request) {
  const hash = await rpc(url, 'eth_sendTransaction', [request]);
  // anvil may respond before it has mined.
  let receipt;
  for (let attempt = 0; !receipt && attempt < 10_000; attempt += 1) receipt = await rpc(url, 'eth_getTransactionReceipt', [hash]);
  assert.equal(receipt?.status, '0x1');
}

/**
 * Repeats a failure of a contract whose sources the node knows. The first one loads them, and is not counted.
 * @type {(method: string, name: string, argument: number, fields?: object) => Workload['prepare']}
 */
const failing = (method, name, argument, fields) => async (url, size) => {
  const { deployCoop } = await import(COOP);
  const { request, send } = await deployCoop((/** @type {string} */ own, /** @type {unknown[]} */ ...params) => rpc(url, own, params));
  await send('join', NEIGHBOURS);
  const fail = (own = argument) => rpc(url, method, [{ ...request(name, own), ...fields }]).then(({ status }) => assert.equal(status, '0x0'), ({ message }) => assert.match(message, /reverted/));
  await fail(NEIGHBOURS);
  // The counted failures find their variable's writer among the transactions of a large block.
  await rpc(url, 'evm_setAutomine', [false]);
  await repeat(NEIGHBOURS, (index) => send('join', index));
  await rpc(url, 'evm_mine');
  await rpc(url, 'evm_setAutomine', [true]);
  return () => repeat(size, () => fail());
};

const deployCounter = (/** @type {string} */ url) => rpc(url, 'anvil_setCode', [COUNTER, COUNTER_CODE]);

/** Mines one block of increments, and returns their hashes. @type {(url: string, size: number) => Promise<string[]>} */
async function mineBlock(url, size) {
  await deployCounter(url);
  await rpc(url, 'evm_setAutomine', [false]);
  await repeat(size, (nonce) => rpc(url, 'eth_sendTransaction', [{ ...INCREMENT, nonce: hex(nonce) }]));
  await rpc(url, 'evm_mine');
  const { transactions } = await rpc(url, 'eth_getBlockByNumber', ['latest', false]);
  assert.equal(transactions.length, size);
  return transactions;
}

/** Repeats an action on a chain with the counter. @type {(action: (url: string) => Promise<unknown>) => Workload['prepare']} */
const repeated = (action) => async (url, size) => {
  await deployCounter(url);
  return () => repeat(size, () => action(url));
};

/** @typedef {(url: string, hash: string) => Promise<{output: string}>} Tracer */
/** @type {Tracer} */
const parityTrace = async (url, hash) => (await rpc(url, 'trace_transaction', [hash]))[0].result;
/** @type {Tracer} */
const callTrace = (url, hash) => rpc(url, 'debug_traceTransaction', [hash, { tracer: 'callTracer' }]);

/** Traces every `step`th transaction of a block. @type {(trace: Tracer, step: number) => Workload['prepare']} */
const traced = (trace, step) => async (url, size) => {
  const hashes = await mineBlock(url, size);
  return () => repeat(size / step, async (index) => assert.equal((await trace(url, hashes[index * step])).output, word(index * step + 1)));
};

/** @type {Record<string, Workload>} */
export const workloads = {
  cheats: {
    title: `N \`anvil_setStorageAt\` in batches of ${BATCH_CALLS}`,
    sizes: [1000],
    counted: 200,
    prepare: async (url, size) => async () => {
      const calls = range(size).map((id) => ({ jsonrpc: '2.0', id, method: 'anvil_setStorageAt', params: [COUNTER, word(id), word(id + 1)] }));
      while (calls.length > 0) for (const { error } of await post(url, calls.splice(0, BATCH_CALLS))) assert.ifError(error);
      assert.equal(await rpc(url, 'eth_getStorageAt', [COUNTER, word(size - 1), 'latest']), word(size));
    },
  },
  'single-cheats': {
    title: 'N `anvil_setBalance`, one by one',
    sizes: [1000],
    counted: 300,
    prepare: async (url, size) => async () => {
      await repeat(size, (index) => rpc(url, 'anvil_setBalance', [address(0), hex(index + 1)]));
      assert.equal(await rpc(url, 'eth_getBalance', [address(0), 'latest']), hex(size));
    },
  },
  'some-traces': { title: "`trace_transaction` for every fifth of a block's N transactions", sizes: [100], prepare: traced(parityTrace, 5) },
  traces: { title: "`trace_transaction` for each of a block's N transactions", sizes: [100, 1000], counted: 100, prepare: traced(parityTrace, 1) },
  'call-traces': { title: "`callTracer` for each of a block's N transactions", sizes: [100, 1000], anvilMax: 100, prepare: traced(callTrace, 1) },
  load: {
    title: 'loading N accounts and N slots, and the next block',
    sizes: [50_000],
    counted: 2000,
    async prepare(url, size) {
      const account = { nonce: 1, balance: '0x1', code: '0x', storage: {} };
      const accounts = Object.fromEntries(range(size).map((index) => [address(index), account]));
      const storage = Object.fromEntries(range(size).map((slot) => [word(slot), word(slot + 1)]));
      accounts[COUNTER] = { ...account, code: COUNTER_CODE, storage };
      const dump = `0x${gzipSync(JSON.stringify({ block: null, best_block_number: null, accounts })).toString('hex')}`;
      return async () => {
        await rpc(url, 'anvil_loadState', [dump]);
        // anvil hashes the loaded state only for this block.
        await rpc(url, 'evm_mine');
        assert.equal(await rpc(url, 'eth_getBalance', [address(size - 1), 'latest']), '0x1');
        assert.equal(await rpc(url, 'eth_getStorageAt', [COUNTER, word(size - 1), 'latest']), word(size));
      };
    },
  },
  slots: {
    title: 'five transactions that each change N slots',
    sizes: [5000],
    counted: 500,
    async prepare(url, size) {
      // Stores the block's number in the slots from the input down to 1.
      await rpc(url, 'anvil_setCode', [COUNTER, '0x5f355b438155600190038060025700']);
      return async () => {
        await repeat(5, () => transact(url, { from, to: COUNTER, data: word(size), gas: hex(150_000_000) }));
        assert.equal(await rpc(url, 'eth_getStorageAt', [COUNTER, word(size), 'latest']), word(5));
      };
    },
  },
  execution: {
    title: 'N transactions that each compute with 14 million gas',
    sizes: [10],
    async prepare(url, size) {
      // Squares a number 360,000 times.
      await rpc(url, 'anvil_setCode', [COUNTER, '0x62057e405b80800250600190038060045700']);
      return () => repeat(size, () => transact(url, { from, to: COUNTER, gas: hex(20_000_000) }));
    },
  },
  'many-logs': {
    title: 'N transactions that each emit 1,000 logs',
    sizes: [100],
    async prepare(url, size) {
      await rpc(url, 'anvil_setCode', [COUNTER, '0x6103e85b808060205fa26001900380600357']);
      return () => repeat(size, () => transact(url, { from, to: COUNTER, gas: hex(5_000_000) }));
    },
  },
  snapshots: {
    title: 'N × snapshot, transaction, revert',
    sizes: [150],
    counted: 100,
    prepare: repeated(async (url) => {
      const snapshot = await rpc(url, 'evm_snapshot');
      await transact(url, INCREMENT);
      assert.equal(await rpc(url, 'evm_revert', [snapshot]), true);
    }),
  },
  balances: {
    title: `N \`eth_getBalance\` from each of ${CLIENTS} clients`,
    sizes: [1000],
    counted: 100,
    async prepare(url, size) {
      await rpc(url, 'anvil_setBalance', [address(0), '0x7']);
      const read = async () => assert.equal(await rpc(url, 'eth_getBalance', [address(0), 'latest']), '0x7');
      return () => Promise.all(range(CLIENTS).map(() => repeat(size, read)));
    },
  },
  transfers: {
    title: 'N transfers with their receipts',
    sizes: [300],
    counted: 100,
    prepare: repeated((url) => transact(url, { from, to: address(0), value: '0x1', gas: hex(300_000) })),
  },
  block: { title: 'a block of N transactions', sizes: [100], counted: 100, prepare: async (url, size) => () => mineBlock(url, size) },
  mining: { title: 'N `evm_mine`', sizes: [300], counted: 200, prepare: repeated((url) => rpc(url, 'evm_mine')) },
  calls: {
    title: 'N `eth_call`',
    sizes: [2000],
    counted: 500,
    prepare: repeated(async (url) => assert.equal(await rpc(url, 'eth_call', [INCREMENT, 'latest']), word(1))),
  },
  estimates: {
    title: 'N `eth_estimateGas`',
    sizes: [1000],
    counted: 300,
    prepare: repeated(async (url) => assert.ok(Number(await rpc(url, 'eth_estimateGas', [{ from, to: COUNTER }])) > 40_000)),
  },
  'failed-calls': { title: 'N failing `eth_call`', sizes: [], counted: 100, prepare: failing('eth_call', 'leave', 3) },
  'failed-loops': { title: 'N `eth_call` that fail in round 500', sizes: [], counted: 10, prepare: failing('eth_call', 'count', 500) },
  'failed-sends': { title: 'N failing transactions', sizes: [], counted: 100, prepare: failing('eth_sendTransactionSync', 'leave', 3) },
  'failed-estimates': { title: 'N sends whose estimate fails in round 500', sizes: [], counted: 10, prepare: failing('eth_sendTransaction', 'count', 500, { gas: undefined }) },
  logs: {
    title: 'N `eth_getLogs` of N logs',
    sizes: [200],
    counted: 100,
    async prepare(url, size) {
      await mineBlock(url, size);
      return () => repeat(size, async () => assert.equal((await rpc(url, 'eth_getLogs', [{ fromBlock: '0x0', address: COUNTER }])).length, size));
    },
  },
};

/** @type {(workload: Workload, size: number) => string} */
export const titleOf = ({ title }, size) => title.replace(/\bN\b/g, size.toLocaleString('en'));

/** Returns the named workloads, or all known ones without a name. Exits at an unknown name. */
export function choose(/** @type {string[]} */ names, known = Object.keys(workloads)) {
  if (names.some((name) => !known.includes(name))) {
    console.error(`the workloads are ${known.join(', ')}`);
    process.exit(2);
  }
  return (names.length > 0 ? names : known).map((name) => workloads[name]);
}

// The collections that grow, each with the requests that are measured on it.

import assert from 'node:assert/strict';

/** @typedef {import('./node.mjs').Node} Node */
/** @typedef {() => Promise<unknown>} Request */
/**
 * What is measured on a filled node, by name and in this order.
 * @typedef {object} Requests
 * @property {Record<string, Request>} [items] Requests that name one item. They are repeated.
 * @property {Record<string, Request>} [walks] Work over the whole collection. It is done once.
 */
/**
 * @typedef {object} Scene
 * @property {string} name Its name on the command line.
 * @property {string} unit What it has many of.
 * @property {number} size The smaller of its two sizes.
 * @property {(node: Node, size: number) => Promise<Requests>} fill
 * @property {string[]} [flags]
 * @property {boolean} [forks] Whether the node forks another one.
 */

const hex = (/** @type {number} */ number) => `0x${number.toString(16)}`;
const word = (/** @type {number} */ number) => `0x${number.toString(16).padStart(64, '0')}`;
const address = (/** @type {number} */ number) => `0x5e${number.toString(16).padStart(38, '0')}`;

const from = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const to = '0x70997970c51812dc3a010c7d01b50e0d17dc79c8';
const transfer = { from, to, value: '0x1', gas: '0x5208' };
const withoutGas = { from, to, value: '0x1' };
const CONTRACT = '0x000000000000000000000000000000000000c0de';
/** `SSTORE(0, NUMBER)` and a log with the number as its topic. */
const LOGGER = '0x435f55435f5fa100';
/** For each i from the first word of the input to before the second: `SSTORE(i, i)`, and 1 wei to `2^64 + i`. */
const FILLER = '0x5f355b8060203511600c57005b8080555f5f5f5f600185600160401b015af150600101600256';

/**
 * Makes requests that are one call each. A name begins with its method.
 * @param {Node} node
 * @param {Record<string, unknown[]>} params
 * @returns {Record<string, Request>}
 */
function calls(node, params) {
  const entries = Object.entries(params).map(([name, list]) => {
    const [method, ...rest] = name.split(' ');
    const request = async () => assert.ok((await node.call(method, ...list)) !== null || method.startsWith('anvil_'), name);
    return [[`\`${method}\``, ...rest].join(' '), request];
  });
  return Object.fromEntries(entries);
}

/**
 * @param {number} count
 * @param {(index: number) => Promise<unknown>} step
 */
async function repeat(count, step) {
  for (let index = 0; index < count; index += 1) await step(index);
}

/**
 * Writes that name one item, whatever the chain has much of.
 * @param {Node} node
 * @returns {Record<string, Request>}
 */
const writes = (node) => ({
  ...calls(node, { eth_sendTransaction: [transfer], anvil_setBalance: [to, '0xffff'], evm_mine: [] }),
  'a snapshot, a transfer and a revert': async () => {
    const id = await node.call('evm_snapshot');
    await node.call('eth_sendTransaction', transfer);
    assert.equal(await node.call('evm_revert', id), true);
  },
});

/**
 * @param {Node} node
 * @returns {Record<string, Request>}
 */
function dumpAndLoad(node) {
  let dump = '';
  return {
    '`anvil_dumpState`': async () => (dump = await node.call('anvil_dumpState')),
    '`anvil_reset` and `anvil_loadState`': async () => {
      await node.call('anvil_reset');
      await node.call('anvil_loadState', dump);
      // A large load writes a part of its archive meanwhile, and a small one all of it later.
      await node.rest();
    },
  };
}

/**
 * Mines blocks with one call each.
 * @param {Node} node
 * @param {number} size
 */
async function mineCalls(node, size) {
  await node.call('anvil_setCode', CONTRACT, LOGGER);
  await repeat(size, () => node.call('eth_sendTransaction', { from, to: CONTRACT, gas: '0x20000' }));
  const proof = (/** @type {number} */ number) => node.call('eth_getProof', CONTRACT, [word(0)], hex(number));
  return {
    items: calls(node, {
      'eth_getBalance at block 2': [from, '0x2'],
      'eth_getStorageAt at block 2': [CONTRACT, '0x0', '0x2'],
      'eth_call at block 2': [{ to: CONTRACT }, '0x2'],
      'eth_getProof at block 2': [CONTRACT, [word(0)], '0x2'],
      'eth_getAccount at block 2': [CONTRACT, '0x2'],
      'eth_simulateV1 at block 2': [{ blockStateCalls: [{ calls: [withoutGas] }] }, '0x2'],
    }),
    walks: {
      '`eth_getProof` at every tenth block, upwards': () => repeat(size / 10, (index) => proof(10 * index + 1)),
      '`eth_getProof` at every tenth block, downwards': () => repeat(size / 10, (index) => proof(size - 10 * index)),
    },
  };
}

/** @type {Scene['fill']} */
async function blocks(node, size) {
  const old = await mineCalls(node, size);
  const { hash, transactions } = await node.call('eth_getBlockByNumber', '0x2', false);
  const [mined] = transactions;
  const all = { fromBlock: '0x0', toBlock: 'latest' };
  const items = calls(node, {
    eth_getBlockByNumber: ['0x2', true],
    eth_getBlockByHash: [hash, true],
    eth_getBlockReceipts: ['0x2'],
    eth_getTransactionByHash: [mined],
    eth_getTransactionReceipt: [mined],
    eth_getTransactionBySenderAndNonce: [from, '0x1'],
    'eth_getLogs of one block': [{ fromBlock: '0x2', toBlock: '0x2' }],
    'eth_feeHistory of ten blocks': ['0xa', 'latest', [50]],
    debug_traceTransaction: [mined],
    trace_transaction: [mined],
    'debug_executionWitness of block 2': ['0x2'],
    'debug_getModifiedAccountsByNumber of block 2': ['0x2'],
    'ots_searchTransactionsBefore for one page': [from, 0, 5],
  });
  const rollback = async () => {
    await node.call('eth_sendTransaction', transfer);
    await node.call('anvil_rollback', 1);
  };
  return {
    items: { ...items, ...old.items, ...writes(node), 'a transfer and `anvil_rollback`': rollback },
    walks: {
      // First, so that the caches are empty at both sizes.
      'a restart': () => node.restart(),
      ...calls(node, { 'eth_getLogs of all': [all], 'eth_getLogs of one among all': [{ ...all, topics: [word(2)] }] }),
      ...old.walks,
      ...dumpAndLoad(node),
    },
  };
}

/** @type {Scene['fill']} */
async function emptyBlocks(node, size) {
  const id = await node.call('evm_snapshot');
  await node.call('anvil_mine', hex(size));
  return { items: writes(node), walks: calls(node, { 'evm_revert of all': [id] }) };
}

/** @type {Scene['fill']} */
async function state(node, size) {
  await node.call('anvil_setCode', CONTRACT, FILLER);
  await node.call('anvil_setBalance', CONTRACT, '0xffffffff');
  const step = size / 10;
  await repeat(10, (index) => {
    const data = word(1 + index * step) + word(1 + (index + 1) * step).slice(2);
    return node.call('eth_sendTransaction', { from, to: CONTRACT, gas: hex(900_000_000), data });
  });
  assert.equal(await node.call('eth_getStorageAt', CONTRACT, hex(size), 'latest'), word(size));
  await node.call('evm_mine');
  let value = 0;
  return {
    items: {
      ...calls(node, {
        eth_getBalance: [to, 'latest'],
        eth_getStorageAt: [CONTRACT, '0x1', 'latest'],
        eth_getProof: [CONTRACT, [word(1)], 'latest'],
        eth_getAccount: [CONTRACT, 'latest'],
        eth_estimateGas: [withoutGas],
        'debug_storageRangeAt for one page': ['0xb', '0x0', CONTRACT, '0x80', 10],
      }),
      '`anvil_setStorageAt`': () => node.call('anvil_setStorageAt', CONTRACT, '0x1', word((value += 1))),
      ...writes(node),
    },
    walks: { 'a restart': () => node.restart(), ...dumpAndLoad(node) },
  };
}

/** @type {Scene['fill']} */
async function snapshots(node, size) {
  // Snapshots with a pool have a limit of their own.
  await node.call('eth_sendTransaction', { ...transfer, from: to, nonce: '0x9' });
  const first = await node.call('evm_snapshot');
  await repeat(size, () => node.call('evm_snapshot'));
  return {
    items: writes(node),
    walks: { 'a restart': () => node.restart(), ...calls(node, { 'evm_revert to the first': [first] }) },
  };
}

/** @type {Scene['fill']} */
async function pending(node, size) {
  await node.call('evm_setAutomine', false);
  await repeat(size, () => node.call('eth_sendTransaction', transfer));
  return {
    items: calls(node, {
      'eth_getBalance of `pending`': [to, 'pending'],
      'eth_getTransactionCount of `pending`': [from, 'pending'],
      'eth_call on `pending`': [withoutGas, 'pending'],
      eth_estimateGas: [withoutGas],
      'eth_sendTransaction without `gas`': [withoutGas],
    }),
  };
}

/**
 * Makes a scene with a pooled transaction of each of many senders.
 * @param {number} nonce With 0 they wait for a block, and otherwise behind a gap.
 * @returns {Scene['fill']}
 */
const senders = (nonce) => async (node, size) => {
  await node.call('evm_setAutomine', nonce > 0);
  await node.call('anvil_autoImpersonateAccount', true);
  let hash = '';
  await repeat(size, async (index) => {
    await node.call('anvil_setBalance', address(index), '0xffffffffffffffff');
    hash = await node.call('eth_sendTransaction', { ...transfer, from: address(index), nonce: hex(nonce) });
  });
  const reads = { txpool_status: [], txpool_contentFrom: [address(0)], eth_getTransactionByHash: [hash] };
  const drop = async () => node.call('anvil_dropTransaction', await node.call('eth_sendTransaction', transfer));
  const mineAll = async () => {
    while ((await node.call('txpool_status')).pending !== '0x0') await node.call('evm_mine');
  };
  const walks = calls(node, { txpool_content: [], txpool_inspect: [] });
  if (nonce > 0) return { items: { ...calls(node, { ...reads, eth_estimateGas: [withoutGas] }), ...writes(node) }, walks };
  return {
    items: { ...calls(node, reads), 'a transfer and `anvil_dropTransaction`': drop },
    walks: { ...walks, '`evm_mine` of all': mineAll },
  };
};

/** @type {Scene['fill']} */
async function filters(node, size) {
  await repeat(size, () => node.call('eth_newFilter', { address: CONTRACT }));
  const id = await node.call('eth_newBlockFilter');
  return {
    items: {
      ...calls(node, { eth_getFilterChanges: [id] }),
      '`eth_newFilter` and `eth_uninstallFilter`': async () => node.call('eth_uninstallFilter', await node.call('eth_newFilter', {})),
      'a transfer and its block from a filter': async () => {
        await node.call('eth_sendTransaction', transfer);
        assert.equal((await node.call('eth_getFilterChanges', id)).length, 1);
      },
    },
  };
}

/** @type {Scene['fill']} */
async function branches(node, size) {
  await repeat(size, () => node.call('branch_create'));
  const cycle = async () => node.call('branch_delete', (await node.call('branch_create')).name);
  return { items: { '`branch_create` and `branch_delete`': cycle, ...writes(node) } };
}

/** @type {Scene[]} */
export const scenes = [
  { name: 'blocks', unit: 'blocks with a call', size: 2000, fill: blocks },
  { name: 'empty', unit: 'empty blocks', size: 5000, fill: emptyBlocks },
  { name: 'state', unit: 'accounts and slots', size: 10_000, fill: state, flags: ['--gas-limit', '1000000000'] },
  { name: 'snapshots', unit: 'snapshots', size: 1000, fill: snapshots },
  { name: 'pending', unit: 'pending transfers of one sender', size: 120, fill: pending },
  { name: 'senders', unit: 'senders with a pending transfer', size: 1000, fill: senders(0) },
  { name: 'gaps', unit: 'senders behind a nonce gap', size: 500, fill: senders(1) },
  { name: 'filters', unit: 'filters', size: 900, fill: filters },
  { name: 'branches', unit: 'branches', size: 200, fill: branches },
  { name: 'fork-blocks', unit: 'blocks with a call on a fork', size: 500, fill: mineCalls, forks: true },
  { name: 'fork-pending', unit: 'pending transfers on a fork', size: 120, fill: pending, forks: true },
];

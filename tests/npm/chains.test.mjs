// Named chains, sets of their branches, and forks that move.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { api, quiet, rpc } from './project.mjs';

/** @typedef {import('../../src/npm/index.d.cts').Provider} Provider */

const [ALICE, BOB] = ['a1', 'b0'].map((byte) => `0x${byte.repeat(20)}`);
const DAY = 86_400;

/** @type {(provider: Provider, method: string, ...params: unknown[]) => Promise<number>} */
const number = async (provider, method, ...params) => Number(await provider.send(method, params));
/** @param {Provider[]} providers */
const heads = (...providers) => Promise.all(providers.map((provider) => number(provider, 'eth_blockNumber')));

/**
 * Mines a block, and returns the days by which it is ahead of the clock.
 * @param {Provider} provider
 */
async function daysAhead(provider) {
  await provider.send('evm_mine');
  const { timestamp } = await provider.send('eth_getBlockByNumber', ['latest', false]);
  return Math.abs(Math.round((Number(timestamp) - Date.now() / 1000) / DAY));
}

/** @type {(t: import('node:test').TestContext, options: object) => Provider} */
function providerOf(t, options) {
  const provider = api.provider({ ...quiet, ...options });
  t.after(() => provider.disconnect());
  return provider;
}

test('chains are configured, created, listed and deleted', async (t) => {
  const node = providerOf(t, { chains: [901] });
  const side = await node.chain(901);
  await side.send('evm_mine');
  const copy = await node.createChain({ name: 'copy', from: '901', chainId: 902 });
  assert.deepEqual(await heads(node, side, copy, await copy.chain('main')), [0, 1, 1, 0]);
  assert.equal(await rpc(copy.url, 'eth_chainId'), '0x386');
  assert.deepEqual(await side.send('eth_accounts'), Object.keys(side.getInitialAccounts()));
  assert.deepEqual(await node.increaseTime(DAY, ['copy']), ['copy']);
  assert.deepEqual(await node.increaseTime(DAY), ['main', '901', 'copy']);
  assert.deepEqual(await Promise.all([node, side, copy].map(daysAhead)), [1, 1, 2]);

  await copy.disconnect();
  const listed = (await node.listChains()).map(({ name, url, chainId, configured }) => [name, url, chainId, configured]);
  assert.deepEqual(listed, [['901', side.url, 901, true], ['copy', copy.url, 902, false]]);
  assert.deepEqual([await node.deleteChain('copy'), await node.deleteChain('copy')], [true, false]);
  await assert.rejects(node.chain('copy'), /no chain `copy`, only main, 901/);
});

test('a set of branches has one clock, and is reset and deleted as one', async (t) => {
  const node = providerOf(t, { chains: [901, 902] });
  const [side, set] = [await node.chain('901'), await node.branch({ chains: ['901'] })];
  const member = await set.chain('901');
  assert.deepEqual(Object.keys(set.chains), ['901', 'main']);
  assert.equal(set.chains.main, set);
  await assert.rejects(set.chain('902'), /this branch has no chain `902`/);
  await member.increaseTime(DAY);
  assert.deepEqual(await Promise.all([set, member, side].map(daysAhead)), [1, 1, 0]);

  const child = await member.branch();
  await set.reset();
  assert.deepEqual(await heads(set, member, child), [0, 0, 1]);
  await member.close();
  for (const { url } of [set, member]) assert.equal((await fetch(url, { method: 'POST' })).status, 404);
  assert.equal(await number(child, 'eth_chainId'), 901);
  await child.close();
  assert.deepEqual(await side.send('branch_list'), []);
});

test('a cluster forks a network by its name, and the fork moves with its changes', async (t) => {
  const network = await providerOf(t, { chainId: 8453 }).chain('main');
  await network.send('anvil_mine', [2]);
  const cluster = await api.cluster({ chains: ['base@1'], networks: { base: new URL(network.url) }, cluster: { writeTimeoutMs: 20_000 } });
  t.after(() => cluster.close());
  const [base, other] = await Promise.all([0, 2].map((index) => cluster.providers[index].chain('base')));
  assert.deepEqual([await number(base, 'eth_chainId'), ...(await heads(base))], [313378453, 1]);
  await base.send('anvil_setBalance', [ALICE, '0x5']);
  for (const account of [ALICE, BOB]) await network.send('anvil_setBalance', [account, '0x7']);
  await network.send('evm_mine');

  await assert.rejects(base.refreshFork({ dryrun: true }), { option: 'dryrun' });
  assert.equal((await base.refreshFork({ block: 2n, dryRun: true })).toBlock, 2);
  const { fromBlock, toBlock, conflicts } = await base.refreshFork();
  assert.deepEqual([fromBlock, toBlock], [1, 3]);
  assert.deepEqual(conflicts, [{ address: ALICE, field: 'balance', slot: null, before: '0x0', network: '0x7', kept: '0x5' }]);
  assert.deepEqual(await Promise.all([ALICE, BOB].map((account) => number(other, 'eth_getBalance', account, 'latest'))), [5, 7]);
});

test('wrong chains and networks are errors that show no URL', () => {
  assert.throws(() => api.provider({ chains: 'base' }), /`cluster.chains`: "base" is not a list/);
  assert.throws(() => api.provider({ networks: { base: undefined } }), /`base` has no URL/);
  assert.throws(() => api.provider({ networks: 'base=http://127.0.0.1/KEY' }), /`cluster.networks`: is not an object with a URL for each name$/);
});

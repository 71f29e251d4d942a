// Forks, dumps, genesis files and flags through the API, and what ganache's users expect of it.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { api, installed, project, quiet } from './project.mjs';

const RICH = '0x00000000000000000000000000000000000000aa';

function providerOf(t, options) {
  const made = api.provider({ ...quiet, ...options });
  t.after(() => made.disconnect());
  return made;
}

/** Starts a chain in which RICH has 1 wei at block 1, 2 at block 2, and 3 from block 3 on. */
async function liveNetwork(t) {
  const server = api.server({ ...quiet, chain: { chainId: 77 } });
  t.after(() => server.close());
  await server.listen(0);
  const [from] = await server.provider.send('eth_accounts');
  for (let count = 0; count < 3; count += 1) await server.provider.send('eth_sendTransaction', [{ from, to: RICH, value: '0x1' }]);
  return { url: `http://127.0.0.1:${server.address().port}`, provider: server.provider };
}

const balanceAt = (provider) => provider.send('eth_getBalance', [RICH, 'latest']);

test("a fork takes each of ganache's forms, and keeps its chain id", async (t) => {
  const { url, provider } = await liveNetwork(t);
  for (const [options, balance] of [
    [{ fork: url }, '0x3'],
    [{ fork: `${url}@1` }, '0x1'],
    [{ fork: url, fork_block_number: 2 }, '0x2'],
    [{ fork: { url, preLatestConfirmations: 2, jwt: 'a.b.c', headers: [{ name: 'X-One', value: '1' }] } }, '0x1'],
    [{ fork: provider }, '0x3'],
    [{ fork: { provider, blockNumber: 2 } }, '0x2'],
  ]) {
    const fork = providerOf(t, options);
    assert.equal(await balanceAt(fork), balance);
    assert.equal(await fork.send('eth_chainId'), '0x539');
    assert.equal(Object.keys(fork.getInitialAccounts()).length, 10);
    await fork.disconnect();
  }
});

test('a cluster forks a provider', async (t) => {
  const { provider } = await liveNetwork(t);
  const cluster = await api.cluster({ fork: { provider }, miner: { coinbase: 1 } });
  try {
    assert.equal(await balanceAt(cluster.providers[2]), '0x3');
    assert.equal(await cluster.providers[1].send('eth_chainId'), '0x7a69');
    assert.equal(await cluster.providers[1].send('eth_coinbase'), Object.keys(cluster.getInitialAccounts())[1]);
  } finally {
    await cluster.close();
  }
});

test('a dump is written at the end, and starts other chains', async (t) => {
  const file = join(project, 'fixture.json');
  const first = providerOf(t, { state: { dump: file } });
  await first.send('anvil_setBalance', [RICH, '0x9']);
  await first.disconnect();
  assert.equal(await balanceAt(providerOf(t, { state: { load: file } })), '0x9');
  for (const state of [{ load: file, dump: file }, { file }]) {
    const kept = providerOf(t, { state });
    assert.equal(await balanceAt(kept), '0x9');
    assert.equal(existsSync(join(project, '.fixture.json.praline')), 'file' in state);
    await kept.disconnect();
  }
});

test('a genesis file and flags reach the node', async (t) => {
  const genesis = join(project, 'genesis.json');
  const alloc = { [RICH]: { balance: '0x5' } };
  writeFileSync(genesis, JSON.stringify({ config: { chainId: 4242 }, gasLimit: '0x1c9c380', difficulty: '0x1', alloc }));
  const provider = providerOf(t, { chain: { genesis }, flags: ['--no-mining'] });
  assert.deepEqual([await provider.send('eth_chainId'), await balanceAt(provider)], ['0x1092', '0x5']);
  assert.equal(await provider.send('anvil_getAutomine'), false);
});

test('accounts can be locked, have no given key, and be the coinbase by number', async (t) => {
  const accounts = [{ balance: 10n ** 18n }, { balance: 10n ** 18n }];
  const provider = providerOf(t, { wallet: { accounts, lock: true, unlockedAccounts: [1] }, miner: { coinbase: 1 } });
  const [locked, unlocked] = await provider.send('eth_accounts');
  assert.equal(await provider.send('eth_coinbase'), unlocked);
  await provider.send('eth_sendTransaction', [{ from: unlocked, to: RICH, value: '0x1' }]);
  await assert.rejects(provider.send('eth_sendTransaction', [{ from: locked, to: RICH, value: '0x1' }]), /unlock/);
  await provider.send('personal_unlockAccount', [locked, '']);
  await provider.send('eth_sendTransaction', [{ from: locked, to: RICH, value: '0x1' }]);
  assert.equal(await balanceAt(provider), '0x2');
});

test('`once` returns a promise, and a busy port is EADDRINUSE', async (t) => {
  const server = api.server(quiet);
  t.after(() => server.close());
  await Promise.all([server.once('open'), server.listen(0)]);
  await server.provider.send('eth_subscribe', ['newHeads']);
  const [message] = await Promise.all([server.provider.once('message'), server.provider.send('evm_mine')]);
  assert.equal(message.data.result.number, '0x1');
  await assert.rejects(api.server(quiet).listen(server.address().port), { code: 'EADDRINUSE' });
});

test("the README's examples compile strictly, and the provider has viem's type", () => {
  const blocks = [...readFileSync(join(installed, 'README.md'), 'utf8').matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code);
  assert.ok(blocks.length >= 3);
  const more = `import type { EthereumProvider } from 'praline-node';
import type { EIP1193Provider } from 'viem';
const typed: EthereumProvider = provider;
export const ofViem: EIP1193Provider = typed;
export const chainId: string = (await typed.once('connect')).chainId;
import { chainsFixture, startNode } from 'praline-node/vitest';
export const base: string = (await startNode({ chains: ['base', 901], networks: { base: 'https://base.example' } })).chains.base;
await chainsFixture(async (url) => new URL(url))({ task: {} }, async (chains) => void chains.base.port);
export const kept: string = (await (await typed.chain('base')).refreshFork({ dryRun: true })).conflicts[0].kept;`;
  // A block that begins with a file's name is a program of its own.
  const isWhole = (code) => code.startsWith('// ');
  const programs = [[...blocks.filter((code) => !isWhole(code)), more].join('\n'), ...blocks.filter(isWhole)];
  const files = programs.map((_, index) => `readme${index}.mts`);
  files.forEach((file, index) => writeFileSync(join(project, file), programs[index]));
  const flags = [...'--noEmit --strict --skipLibCheck --target es2022 --module nodenext --types node'.split(' '), ...files];
  const { status, stdout } = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc', ...flags], { cwd: project, encoding: 'utf8' });
  assert.equal(status, 0, stdout);
});

test("flags win over the package's defaults", async (t) => {
  const JUNK = 'test test test test test test test test test test test junk';
  const FIRST = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
  const ether = (count) => BigInt(count) * 10n ** 18n;
  for (const [flags, chainId, balance, code] of [
    [['--like', 'hardhat'], '0x7a69', ether(10_000), 3],
    [['--like=anvil'], '0x7a69', ether(10_000), 3],
    [['--mnemonic', JUNK], '0x539', ether(1000), -32000],
    [['-m', JUNK, '--chain-id', '5', '--balance', '7', '--errors', 'geth'], '0x5', ether(7), 3],
  ]) {
    const node = providerOf(t, { flags });
    assert.equal(await node.send('eth_chainId'), chainId);
    assert.equal((await node.send('eth_accounts'))[0], FIRST);
    assert.equal(BigInt(await node.send('eth_getBalance', [FIRST, 'latest'])), balance);
    assert.equal(node.getInitialAccounts()[FIRST].balance, balance);
    await assert.rejects(node.send('eth_call', [{ data: '0x60015ffd' }, 'latest']), { code });
  }
  assert.notEqual((await providerOf(t, {}).send('eth_accounts'))[0], FIRST);
});

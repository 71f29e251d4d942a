// Compares the effect of each of ganache's options with the real ganache: in JavaScript and as a flag, after some blocks, on a new
// chain and on a fork. An option of the table without a sample fails the test.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { praline } from '../../clients/lib/serve.mjs';
import { MNEMONIC, program, requesterOf } from './nodes.mjs';
import { OPTIONS, chainAt, dayOf, observed, ourProvider, ours, realProvider, scratch, succeeds } from './providers.mjs';

const OTHER = `0x${'56'.repeat(20)}`;
const KEY = `0x${'42'.repeat(32)}`;
const newPath = () => join(mkdtempSync(join(scratch, 'option-')), 'file');

const upstream = ours.provider({ chain: { chainId: 5, networkId: 777, hardfork: 'shanghai' }, logging: { quiet: true } });
let lastHeaders;
const gateway = createServer(async (request, response) => {
  lastHeaders = request.headers;
  upstream.sendAsync(await json(request), (_, answer) => response.end(JSON.stringify(answer)));
});
const upstreamUrl = () => `http://127.0.0.1:${gateway.address().port}`;
before(() => Promise.all([once(gateway.listen(0, '127.0.0.1'), 'listening'), upstream.send('anvil_mine', [9])]));
after(() => (gateway.close().closeAllConnections(), upstream.disconnect()));

const result = (...call) => ({ rpc }) => rpc(...call);
const ofHead = (field) => async ({ head }) => (await head())[field];
const ofSent = (field, fields) => async ({ sent }) => (await sent(fields))[field];
const header = (name) => () => lastHeaders[name];
const balances = ({ rpc, accounts }) => Promise.all(accounts.map(async (account) => [account, await rpc('eth_getBalance', account)]));
const deploys = (data) => async ({ rpc, send }) => (await rpc('eth_getTransactionReceipt', await send({ to: undefined, data, gas: '0x989680' }))).status;
const height = result('eth_blockNumber');

/** Each sample has an option, its value, the observation, and other options. `flags` is the spelling if it is not the obvious one. */
const SAMPLES = [
  ['chain.allowUnlimitedContractSize', true, deploys('0x6170006000f3')],
  ['chain.allowUnlimitedInitCodeSize', true, deploys(`0x${'00'.repeat(50_000)}`)],
  ['chain.chainId', 99, async ({ rpc, evaluate }) => [await rpc('eth_chainId'), await evaluate('46')], { flags: ['--chainId', '99'] }],
  // On a fork, ganache ignores this option, while Praline's releases apply it.
  ['chain.networkId', 98, result('net_version'), { isPlain: true }],
  ['chain.time', 1544616000000, async ({ head }) => dayOf(await head())],
  ['chain.time', 'Dec 12 2018 12:00:00 GMT+0100', async ({ head }) => dayOf(await head())],
  ['chain.hardfork', 'berlin', async ({ head }) => 'baseFeePerGas' in (await head()), { isPlain: true }],
  ['chain.vmErrorsOnRPCResponse', true, ({ send }) => send({ to: undefined, data: '0xfe' }).catch(({ message }) => message)],
  ['fork.url', upstreamUrl, async ({ rpc }) => [await rpc('net_version'), await rpc('eth_chainId'), await rpc('eth_blockNumber')]],
  ['fork.provider', () => ({ send: (call, done) => upstream.sendAsync(call, done) }), result('net_version'), { beside: { 'fork.url': undefined } }],
  ['fork.blockNumber', 3, height],
  ['fork.preLatestConfirmations', 2, height],
  ['fork.headers', [{ name: 'X-Team', value: 'blue' }], header('x-team'), { flags: ['--fork.headers', 'X-Other: 1', 'X-Team: blue'] }],
  ['fork.userAgent', 'Tests/1', header('user-agent')],
  ['fork.origin', 'http://localhost', header('origin')],
  ['fork.jwt', 'token', header('authorization')],
  ['fork.username', 'name', header('authorization'), { beside: { 'fork.password': 'word' } }],
  ['fork.password', 'other', header('authorization'), { beside: { 'fork.username': 'name' } }],
  ['database.dbPath', newPath, ({ value }) => readdirSync(value).length > 0],
  ['miner.blockTime', 3600, ofSent('blockNumber')],
  ['miner.timestampIncrement', 7, async ({ head, mined }) => -((await head()).timestamp - (await mined()).timestamp)],
  ['miner.defaultGasPrice', 3e9, result('eth_gasPrice'), { flags: ['-g', '3e9'] }],
  ['miner.defaultGasPrice', 4e9, ofSent('gasPrice'), { beside: { 'chain.hardfork': 'berlin' }, isPlain: true }],
  ['miner.blockGasLimit', 7_000_000, ofHead('gasLimit')],
  ['miner.defaultTransactionGasLimit', 'estimate', ofSent('gas')],
  ['miner.defaultTransactionGasLimit', 50_000, ofSent('gas')],
  ['miner.difficulty', 4, ofHead('totalDifficulty'), { beside: { 'chain.hardfork': 'london' }, isPlain: true }],
  ['miner.callGasLimit', 100_000, ({ evaluate }) => evaluate('5a')],
  ['miner.instamine', 'strict', ({ send }) => succeeds(send({ nonce: '0x5' }))],
  ['miner.coinbase', 1, ofHead('miner')],
  ['miner.coinbase', OTHER, ofHead('miner')],
  ['miner.extraData', '0xc0de', ofHead('extraData')],
  [
    'miner.priceBump',
    50,
    async ({ rpc, send }) => {
      await rpc('miner_stop');
      const bid = (gwei) => succeeds(send({ nonce: '0x0', gasPrice: `0x${(gwei * 1e9).toString(16)}` }));
      return [await bid(10), await bid(13), await bid(16)];
    },
  ],
  ['wallet.accounts', [{ secretKey: KEY, balance: '0x7' }], balances, { flags: ['--account', `${KEY},7`], beside: { 'wallet.mnemonic': undefined } }],
  // Praline applies the balance of an account without a key, as ganache 6 does. ganache 7 ignores it.
  ['wallet.accounts', [{ balance: '0x5' }, { secretKey: KEY, balance: '0x7' }, { balance: '0x9' }], result('eth_accounts'), { flags: null }],
  ['wallet.accounts', [], balances, { flags: null }],
  ['wallet.totalAccounts', 3, balances],
  ['wallet.deterministic', true, balances, { beside: { 'wallet.mnemonic': undefined } }],
  ['wallet.seed', '1234', balances, { beside: { 'wallet.mnemonic': undefined } }],
  ['wallet.mnemonic', 'any text', balances],
  ['wallet.unlockedAccounts', ['0', OTHER], result('eth_accounts')],
  [
    'wallet.lock',
    true,
    async ({ accounts, send }) => [await succeeds(send()), await succeeds(send({ from: accounts[1] }))],
    { beside: { 'wallet.unlockedAccounts': ['1'] } },
  ],
  ['wallet.accountKeysPath', newPath, ({ value }) => JSON.parse(readFileSync(value, 'utf8'))],
  ['wallet.defaultBalance', 1e9, balances, { flags: ['-e', '1e9'] }],
  ['wallet.hdPath', "m/44'/1'/0'/0", balances],
  [
    'logging.file',
    newPath,
    async ({ value }) => {
      for (let polls = 0; polls < 3000 && !readFileSync(value, 'utf8').includes('evm_mine'); polls++) await setTimeout(10);
      return readFileSync(value, 'utf8').includes('evm_mine');
    },
  ],
];

/** These change Praline's own output, its sockets or its traffic, and not the chain. `tests/npm` and `tests/cluster` test them. */
const OUTSIDE_THE_CHAIN = /^(server\.|logging\.(debug|quiet|verbose|logger)|fork\.(requestsPerSecond|disableCache))/;

test('each option that has an effect has a sample', () => {
  const needed = OPTIONS.filter(({ name, ignored, refused }) => !ignored && !refused && !OUTSIDE_THE_CHAIN.test(name));
  assert.deepEqual(new Set(SAMPLES.map(([name]) => name)), new Set(needed.map(({ name }) => name)));
});

function grouped(entries) {
  const options = {};
  for (const [option, value] of entries) (options[option.split('.')[0]] ??= {})[option.split('.')[1]] = value;
  return options;
}

async function withFlags(flags, observe) {
  const node = await program(praline, ['--like', 'ganache', '--write-timeout', '30000', ...flags]);
  return chainAt(requesterOf(node)).then(observe).finally(node.stop);
}

for (const [name, sample, observe, { beside, flags, isPlain } = {}] of SAMPLES) {
  for (const isFork of name.startsWith('fork.') ? [true] : isPlain ? [false] : [false, true]) {
    test(`${name} ${JSON.stringify(sample) ?? ''}${isFork ? ' on a fork' : ''}`, async () => {
      function run(start) {
        const value = typeof sample === 'function' ? sample() : sample;
        const fork = isFork && { 'fork.url': upstreamUrl(), 'fork.disableCache': true, 'fork.preLatestConfirmations': name === 'fork.blockNumber' ? undefined : 0 };
        const entries = Object.entries({ 'wallet.mnemonic': MNEMONIC, ...fork, ...beside, [name]: value }).filter(([, given]) => given !== undefined);
        return start(entries, async (chain) => (await chain.mined({ blocks: 3 }), observe({ ...chain, value })));
      }
      const wanted = await run((entries, look) => observed(realProvider(grouped(entries)), look));
      assert.notEqual(wanted, undefined);
      assert.deepEqual(await run((entries, look) => observed(ourProvider(grouped(entries)), look)), wanted, 'in JavaScript');
      if (flags === null || !OPTIONS.find((row) => row.name === name).flag) return;
      const spelled = ([option, value]) => (option === name && flags) || [`--${option}`, ...[value].flat().map(String)];
      assert.deepEqual(await run((entries, look) => withFlags(entries.flatMap(spelled), look)), wanted, 'as a flag');
    });
  }
}

test('without `--like`, `time` starts the clock of a provider, a fork and a cluster', async () => {
  const options = { time: new Date('2099-12-12T12:00Z'), quiet: true };
  const day = async ({ mined }) => dayOf(await mined());
  assert.equal(await observed(ours.provider({ ...options, time: new Date('2018-12-12T12:00Z') }), day), '2018-12-12');
  assert.equal(await observed(ours.provider({ ...options, fork: upstreamUrl() }), day), '2099-12-12');
  const cluster = await ours.cluster({ ...options, time: new Date('2018-12-12T12:00Z') });
  assert.equal(await observed(cluster.providers[1], day).finally(() => cluster.close()), '2018-12-12');
});

test('the flat options of ganache 6 are accepted', async () => {
  const flat = { seed: 1234, hdPath: "m/44'/60'/0'/0/", locked: false, keepAliveTimeout: 1, forkCacheSize: 1, _chainId: 7, _chainIdRpc: 7, ws: false };
  assert.equal(await observed(ourProvider(flat), result('eth_chainId')), '0x7');
});

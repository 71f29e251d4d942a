// Runs small programs on a real dev node and on Praline's likeness of it, and compares what they observe.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MNEMONIC, requesterOf, withPair } from './nodes.mjs';
import { chainAt, dayOf, observed, ourProvider, ours, realProvider, succeeds } from './providers.mjs';

const OTHER = `0x${'56'.repeat(20)}`;
const NOON_IN_2018 = 1_544_616_000;
const refusal = (promise) => promise.then(assert.fail, ({ message }) => message);
const inOrder = async (items, action) => {
  const results = [];
  for (const item of items) results.push(await action(item));
  return results;
};

/** Stores a value, logs the number 7 on the console, and delegates to `OTHER`. */
const CALLER = `0x600160005563f82c50f16000526007602052600060006024601c6a636f6e736f6c652e6c6f675afa600080808073${OTHER.slice(2)}5af400`;

const SHARED = {
  'the key `gasLimit`': async ({ sent }) => (await sent({ gasLimit: '0x12345' })).gas === '0x12345',
  'logs beyond the head': async ({ rpc, send }) => {
    await send({ to: undefined, data: '0x600080a0', gas: '0x20000' });
    return inOrder([{ fromBlock: '0x2' }, { fromBlock: '0x0', toBlock: '0x999' }], async (range) => (await rpc('eth_getLogs', range)).length);
  },
  'cheap calls and estimates': ({ rpc, evaluate, accounts: [from] }) =>
    inOrder([{}, { gasPrice: '0x1' }, { maxFeePerGas: '0x1' }, { maxPriorityFeePerGas: '0x1' }], async (fees) => [
      await evaluate('48', { from, ...fees }),
      await succeeds(rpc('eth_estimateGas', { from, to: OTHER, ...fees })),
    ]),
};
const goesBack = async ({ rpc, mined }) => {
  await mined();
  await rpc('evm_setTime', NOON_IN_2018 * 1000);
  await rpc('evm_increaseTime', 86_400);
  return [dayOf(await mined()), dayOf(await mined())];
};
const sendsWithCode = (cheat) => async ({ rpc, send, accounts }) => (await rpc(cheat, accounts[0], '0x600160005500'), succeeds(send()));
const signsBytes = ({ rpc, accounts: [from] }) => rpc('eth_signTransaction', { from, to: OTHER, nonce: '0x0', gas: '0x5208', gasPrice: '0x77359400' });

/** Each program may have ganache's options as its first element. */
const OF_GANACHE = {
  ...SHARED,
  'the clock goes back': goesBack,
  'the ids of snapshots': ({ rpc }) =>
    inOrder([0, 0, 0, 2, 0, 2, 2, 3, 0, 0, 1, 0], (id) => (id ? rpc('evm_revert', id) : rpc('evm_snapshot'))),
  'events come before their receipts': async ({ rpc, send, provider }) => {
    let events = 0;
    provider.on('message', () => events++);
    await rpc('eth_subscribe', 'logs', {});
    const rounds = await inOrder(Array(60).keys(), async () => {
      await rpc('eth_getTransactionReceipt', await send({ to: undefined, data: '0x600080a0' }));
      return events;
    });
    return rounds.filter((count, round) => count <= round);
  },
  'stray options': [{ Chain: {}, server: { http: true }, default_ether_balance: 5 }, ({ rpc, accounts }) => rpc('eth_getBalance', accounts[0])],
  'a tip above the fee cap': async ({ rpc, send }) =>
    (await rpc('eth_getTransactionReceipt', await send({ maxFeePerGas: '0x77359400', maxPriorityFeePerGas: '0x9502f900' }))).effectiveGasPrice,
  'a block with a time in the past': async ({ mined }) => [(await mined(NOON_IN_2018)).timestamp, dayOf(await mined())],
  'cheats of time with a fixed step': [
    { chain: { time: NOON_IN_2018 * 1000 }, miner: { timestampIncrement: 5 } },
    ({ rpc, mined }) =>
      inOrder([['evm_increaseTime', 100], ['evm_setTime', 1.6e12], ['evm_setTime', 1.5e12]], async (cheat) => [
        await rpc(...cheat),
        (await mined()).timestamp,
        (await mined()).timestamp,
      ]),
  ],
  'a signed transaction is its bytes': signsBytes,
  'a passphrase signs for a locked account': async ({ rpc }) => {
    const from = await rpc('personal_importRawKey', `0x${'42'.repeat(32)}`, 'right');
    const sign = (passphrase) => rpc('personal_signTransaction', { from, to: OTHER, nonce: '0x0', gas: '0x5208', gasPrice: '0x1' }, passphrase);
    return [await sign('right'), await refusal(sign('wrong'))];
  },
  'the default fees': async ({ rpc, sent }) => [
    (await sent()).maxFeePerGas,
    await rpc('miner_setGasPrice', '0xffffffff'),
    await rpc('eth_gasPrice'),
    (await sent({ type: '0x0' })).gasPrice,
  ],
  'the default price': [{ chain: { hardfork: 'berlin' } }, async ({ rpc, sent }) => (await rpc('miner_setGasPrice', '0xffffffff'), (await sent()).gasPrice)],
  'the miner stops and starts': [
    { miner: { blockTime: 3600 } },
    async ({ rpc, sent }) => [await inOrder(['eth_mining', 'miner_stop', 'eth_mining', 'miner_start', 'eth_mining'], rpc), (await sent()).blockNumber],
  ],
  'each transaction gets a block': async ({ rpc, send, accounts }) => (await Promise.all(accounts.map((from) => send({ from }))), rpc('eth_blockNumber')),
  'a miner gets no reward': [{ chain: { hardfork: 'berlin' } }, async ({ rpc, mined }) => rpc('eth_getBalance', (await mined()).miner)],
  'evm_mine reports a failed transaction': [
    { chain: { vmErrorsOnRPCResponse: true } },
    async ({ rpc, send }) => (await rpc('miner_stop'), await send({ to: undefined, data: '0xfe' }), succeeds(rpc('evm_mine'))),
  ],
  'loose input': async ({ rpc, sent }) => [
    (await sent({ to: undefined })).to,
    await rpc('eth_getTransactionReceipt', '0x1'),
    await rpc('eth_getLogs', { blockHash: '0x1234' }),
    await rpc('eth_getStorageAt', OTHER, `0x1${'0'.repeat(64)}`),
    (await rpc('eth_feeHistory', '0x0', 'latest', [])).oldestBlock,
  ],
  'parameters of other types': async ({ rpc, sent, mined }) => {
    const { value, input } = await sent({ value: 7n, data: Buffer.from([1, 2]) });
    await rpc('evm_setTime', new Date('2099-01-01T12:00Z'));
    return [value, input, dayOf(await mined())];
  },
  'constant results': ({ rpc }) => inOrder(['bzz_info', 'shh_version', 'shh_newGroup', 'eth_getCompilers', 'eth_protocolVersion', 'rpc_modules'], rpc),
  'the words of errors': ({ rpc, accounts: [from] }) =>
    inOrder(
      [
        ['evm_revert', null],
        ['eth_accounts', 1],
        ['eth_getBalance'],
        ['eth_call', { to: OTHER, gas: '0x1' }],
        ['eth_call', { to: OTHER }, 'latest', { [OTHER]: { state: {}, stateDiff: {} } }],
        ['eth_feeHistory', '0x1', '0x99', []],
        ['eth_sendTransaction', { from, gas: '0x989680', data: `0x${'00'.repeat(50_000)}` }],
      ],
      (call) => refusal(rpc(...call)),
    ),
  'an event follows the response to its transaction': async ({ rpc, send, provider }) => {
    await rpc('eth_subscribe', 'newHeads');
    const order = [];
    const remove = provider.on('message', () => order.push('event'));
    for (let round = 0; round < 30; round++) {
      if (round === 20) remove();
      await send();
      order.push('response');
      await provider.once('message');
    }
    return order;
  },
  'the events of the EVM': async ({ rpc, send, provider }) => {
    const [to, events] = [`0x${'78'.repeat(20)}`, []];
    await rpc('evm_setAccountCode', to, CALLER);
    await rpc('evm_setAccountCode', OTHER, '0x600060005500');
    for (const kind of ['before', 'after', 'console.log']) provider.on(`ganache:vm:tx:${kind}`, ({ logs }) => events.push([kind, logs]));
    provider.on('ganache:vm:tx:step', ({ data: { account, memory, ...step } }) =>
      // ganache allocates memory in large pages, and before the instruction that needs it.
      events.push({ ...step, memoryWordCount: undefined, codeHash: account.codeHash, memory: memory.toString('hex').replace(/0+$/, '') }),
    );
    await send({ to });
    await rpc('eth_call', { to, gas: '0x20000' });
    assert.ok(events.length > 50);
    const isLog = ([kind]) => kind === 'console.log';
    return [events.filter((event) => !Array.isArray(event) || !isLog(event)), events.filter(Array.isArray).filter(isLog)];
  },
};

describe('ganache', () => {
  for (const [name, program] of Object.entries(OF_GANACHE)) {
    test(name, { timeout: 300_000 }, async () => {
      const [given, observe] = Array.isArray(program) ? program : [{}, program];
      const options = { ...given, wallet: { mnemonic: MNEMONIC } };
      const wanted = await observed(realProvider(options), observe);
      assert.deepEqual(await observed(ourProvider(options), observe), wanted);
    });
  }

  test('the events of the EVM cover a fork and its interval, and cost nothing without a listener', { timeout: 300_000 }, () =>
    observed(ourProvider({}), async (network) => {
      await network.rpc('evm_setAccountCode', OTHER, '0x600160005500');
      const lines = [];
      const fork = ours.provider({ fork: network.provider, blockTime: 0.05, logger: { log: (line) => lines.push(line) } });
      await observed(fork, async ({ rpc, send, provider }) => {
        const step = provider.once('ganache:vm:tx:step');
        await send({ to: OTHER });
        assert.equal((await step).data.opcode.name, 'PUSH1');
        await rpc('eth_call', { to: OTHER });
      });
      assert.ok(lines.includes('debug_traceTransaction') && !lines.includes('debug_traceCall'), lines.join('\n'));
    }),
  );
});

const OF_SERVERS = {
  anvil: {
    'the clock goes back': async ({ rpc, mined }) => (await mined(), await rpc('evm_setTime', NOON_IN_2018), [dayOf(await mined()), dayOf(await mined())]),
    'a sender with code': sendsWithCode('anvil_setCode'),
    'the texts of panics and custom errors': ({ rpc }) =>
      inOrder(['4e487b71600052600160', '4e487b71600052603260', '12345678600052604160', 'f2345678600052604160', '1234567860005260ff60'], (code) => refusal(rpc('eth_call', { data: `0x63${code}20526024601cfd` }))),
    'the refusals of a simulation': ({ rpc }) =>
      inOrder([{ gas: '0x64' }, { value: '0x1' }], (fields) => refusal(rpc('eth_simulateV1', { blockStateCalls: [{ calls: [{ from: OTHER, to: OTHER, ...fields }] }] }))),
    'a dump clears the slots that its chain has cleared since the last reset': async ({ rpc }) => {
      const store = (slot, digit) => rpc('anvil_setStorageAt', OTHER, slot, `0x${digit.repeat(64)}`);
      await store('0x2', '1');
      await rpc('anvil_reset');
      await rpc('anvil_setCode', OTHER, '0x00');
      await inOrder(['1', '0'], (digit) => store('0x1', digit));
      const dump = await rpc('anvil_dumpState');
      await inOrder(['0x1', '0x2'], (slot) => store(slot, '7'));
      await rpc('anvil_loadState', dump);
      return inOrder(['0x1', '0x2'], (slot) => rpc('eth_getStorageAt', OTHER, slot, 'latest'));
    },
    'a creation without data': ({ send }) => succeeds(send({ to: undefined })),
    'a signed transaction is its bytes': signsBytes,
  },
  hardhat: {
    ...SHARED,
    'a sender with code': sendsWithCode('hardhat_setCode'),
    'the random fields of blocks': async ({ rpc, mined }) => {
      const fields = async () => (({ mixHash, parentBeaconBlockRoot }) => [mixHash, parentBeaconBlockRoot])(await mined());
      return [await fields(), await fields(), await rpc('hardhat_setPrevRandao', `0x${'77'.repeat(32)}`), await fields(), await fields()];
    },
    'the pending block': async ({ rpc }) => (({ miner, mixHash }) => [miner, mixHash])(await rpc('eth_getBlockByNumber', 'pending', false)),
    'the percentiles of tips': async ({ rpc, send }) => {
      await rpc('evm_setAutomine', false);
      for (const gasPrice of ['0xffffffff', '0xfffffffff']) await send({ gasPrice, gas: '0x5208' });
      await rpc('evm_mine');
      return (await rpc('eth_feeHistory', '0x1', 'latest', [0, 10, 100])).reward;
    },
    'the metadata of a chain that is not a fork': async ({ rpc }) => 'forkedNetwork' in (await rpc('hardhat_metadata')),
    'the words of errors': ({ rpc }) =>
      inOrder(
        [
          ['eth_getBalance', OTHER, '0x9'],
          ['eth_feeHistory', '0x1', '0x9', []],
          ['eth_call', { to: OTHER, maxFeePerGas: '0x1', maxPriorityFeePerGas: '0x2' }],
          ['eth_call', { to: OTHER }, 'latest', { [OTHER]: { state: {}, stateDiff: {} } }],
          ['debug_traceTransaction', `0x${'12'.repeat(32)}`],
          ['evm_setBlockGasLimit', '0x0'],
        ],
        (call) => refusal(rpc(...call)),
      ),
  },
};

for (const [tool, programs] of Object.entries(OF_SERVERS)) {
  describe(tool, () => {
    for (const [name, observe] of Object.entries(programs)) {
      test(name, () =>
        withPair(tool, async (servers) => {
          const [wanted, got] = await inOrder(servers, async (server) => observe(await chainAt(requesterOf(server))));
          assert.deepEqual(got, wanted);
        }),
      );
    }
  });
}

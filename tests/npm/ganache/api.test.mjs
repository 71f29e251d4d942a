// Runs each program with a real ganache and with its stand-in, and compares what they observe.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import WebSocket from 'ws';
import { freePorts } from '../../clients/lib/serve.mjs';
import { ours, real } from './packages.mjs';

function compare(name, title, observe) {
  test(`${name}: ${title}`, { timeout: 120_000 }, async (t) => {
    const wanted = await observe(real(name), t);
    assert.deepEqual(await observe(ours(name), t), wanted);
  });
}

const mnemonic = 'test test test test test test test test test test test junk';
const from = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const to = `0x${'12'.repeat(20)}`;
/** Reverts with the reason "no". */
const REVERT = '0x6308c379a060005260206020526002604052616e6f60f01b6060526064601cfd';
const LOG = '0x60006000a0';

const calledBack = (begin) => new Promise((resolve) => begin((...args) => resolve(args)));
const stop = (provider) => provider.disconnect?.() ?? calledBack(provider.close);

function chainOf(ganache, t, options) {
  const provider = ganache.provider({ mnemonic, logger: { log() {} }, ...options });
  t.after(() => stop(provider));
  const send = (method, ...params) =>
    calledBack((done) => provider.send({ id: 1, jsonrpc: '2.0', method, params }, done));
  async function rpc(...call) {
    const [error, { result }] = await send(...call);
    assert.ifError(error);
    return result;
  }
  return { provider, send, rpc };
}

for (const name of ['ganache', 'ganache-core']) {
  compare(name, 'sends that nobody awaits keep their order', async (ganache, t) => {
    const { rpc } = chainOf(ganache, t);
    await rpc('eth_accounts');
    const sends = Array.from({ length: 30 }, (_, index) =>
      rpc('eth_sendTransaction', { from, to, data: `0x${'00'.repeat(index % 2 ? 1 : 5000)}` }),
    );
    return Promise.all(
      sends.map(async (hash) => (await rpc('eth_getTransactionByHash', await hash)).nonce),
    );
  });

  test(`${name}: a client need not wait for listen, and sees a clean end`, async (t) => {
    const [server, port] = [ours(name).server({ mnemonic, quiet: true }), await freePorts(1)];
    t.after(() => server.close());
    server.listen(port);
    const socket = new WebSocket(`ws://127.0.0.1:${port}`);
    await once(socket, 'open');
    socket.send(JSON.stringify({ id: 1, jsonrpc: '2.0', method: 'eth_accounts' }));
    assert.equal(JSON.parse((await once(socket, 'message'))[0]).result[0], from);
    server.close();
    assert.equal((await once(socket, 'close'))[0], 1000);
  });

  test(`${name}: a failed start and an early close free the port`, async () => {
    const port = await freePorts(1);
    const [error] = await calledBack((done) =>
      ours(name).server({ hardfork: 'none' }).listen(port, done),
    );
    assert.match(error.message, /cannot start.*none/s);
    const server = ours(name).server({ quiet: true });
    server.listen(port);
    await server.close();
    await assert.rejects(once(net.connect(port, '127.0.0.1'), 'connect'), { code: 'ECONNREFUSED' });
  });
}

for (const instamine of ['eager', 'strict']) {
  test(`ganache: with ${instamine} mining, an event precedes its receipt`, async (t) => {
    const { provider, rpc } = chainOf(ours('ganache'), t, { instamine });
    let events = 0;
    provider.on('message', () => events++);
    await rpc('eth_subscribe', 'logs', {});
    for (let round = 1; round <= 300; round++) {
      const hash = await rpc('eth_sendTransaction', { from, data: LOG });
      while (!(await rpc('eth_getTransactionReceipt', hash)));
      assert.equal(events, round);
    }
  });
}

compare('ganache', 'the names of errors, also in their stacks', (ganache, t) => {
  const { send } = chainOf(ganache, t, { vmErrorsOnRPCResponse: true });
  return Promise.all(
    ['eth_sendTransaction', 'eth_call', 'eth_estimateGas', 'unknown'].map(async (method) => {
      const [{ name, stack }] = await send(method, { from, data: REVERT });
      return [name, stack.split('\n')[0]];
    }),
  );
});

test('ganache: a caller that pins no old version gets numbers on the stack', async (t) => {
  const { provider, rpc } = chainOf(ours('ganache'), t);
  const stacks = [];
  provider.on('ganache:vm:tx:step', ({ data }) => stacks.push(data.stack));
  await rpc('eth_sendTransaction', { from, data: '0x61010200' });
  assert.deepEqual(stacks, [[], [258n]]);
});

for (const options of [
  {},
  { _chainId: 1337 },
  { _chainId: 1 },
  { _chainId: 5, _chainIdRpc: 5 },
  { chainId: 7, locked: true, fork: false, seed: 'overruled', time: null },
  {
    gasLimit: '0xfffffffffff',
    gasPrice: 0,
    default_balance_ether: 1e9,
    defaultTransactionGasLimit: '0x20000',
  },
  { accounts: [{ balance: '0xffffffffffffffffff' }], total_accounts: 3, hardfork: 'istanbul' },
]) {
  compare('ganache-core', `the chain with ${JSON.stringify(options)}`, async (ganache, t) => {
    const { rpc } = chainOf(ganache, t, options);
    const { gas, gasPrice } = await rpc(
      'eth_getTransactionByHash',
      await rpc('eth_sendTransaction', { from, to }),
    );
    const { gasLimit } = await rpc('eth_getBlockByNumber', 'latest', false);
    const ids = [await rpc('eth_chainId'), await rpc('eth_call', { data: '0x4660005260206000f3' })];
    return {
      gas,
      gasPrice,
      gasLimit,
      ids,
      accounts: await rpc('eth_accounts'),
      balance: await rpc('eth_getBalance', from),
    };
  });
}

test('ganache-core: two chain ids of your own become one, with a warning', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const { rpc } = chainOf(ours('ganache-core'), t, { _chainId: 5, _chainIdRpc: 6 });
  assert.match(warn.mock.calls[0].arguments[0], /both are 6/);
  assert.equal(await rpc('eth_chainId'), '0x6');
});

for (const vmErrorsOnRPCResponse of [undefined, false]) {
  compare(
    'ganache-core',
    `errors with vmErrorsOnRPCResponse: ${vmErrorsOnRPCResponse}`,
    (ganache, t) => {
      const { send } = chainOf(ganache, t, { vmErrorsOnRPCResponse });
      return Promise.all(
        ['eth_sendTransaction', 'eth_call', 'eth_estimateGas', 'unknown'].map(async (method) => {
          const [error, response] = await send(method, { from, data: REVERT });
          const results = error?.hashes?.map((hash) => error.results[hash]);
          // The node does not report where a call has failed.
          if (method === 'eth_call') delete results?.[0].program_counter;
          return [
            error?.message,
            Object.keys(error ?? {}).sort(),
            results,
            response.result?.length,
            response.error?.code,
          ];
        }),
      );
    },
  );
}

compare('ganache-core', 'it is silent, and answers a batch', async (ganache, t) => {
  const log = t.mock.method(console, 'log');
  const { sendAsync, close, request } = ganache.provider();
  const answer = await calledBack((done) =>
    sendAsync(
      ['evm_mine', 'eth_chainId'].map((method, id) => ({
        id,
        jsonrpc: '2.0',
        method,
        params: [],
      })),
      done,
    ),
  );
  await calledBack(close);
  return [answer, request, ganache.version, log.mock.callCount()];
});

compare('ganache-core', 'a read waits for an earlier write', (ganache, t) => {
  const { rpc } = chainOf(ganache, t);
  return Promise.all([rpc('evm_mine'), rpc('eth_blockNumber')]);
});

test('ganache-core: a log follows the response', { timeout: 120_000 }, async (t) => {
  const { provider, rpc } = chainOf(ours('ganache-core'), t);
  await rpc('eth_subscribe', 'logs', {});
  for (let round = 0; round < 20; round++) {
    const hash = await rpc('eth_sendTransaction', { from, data: LOG });
    const event = calledBack((done) => provider.once('data', done));
    await rpc('eth_blockNumber');
    assert.equal((await event)[1].params.result.transactionHash, hash);
  }
});

compare('ganache-core', 'a head precedes the response', async (ganache, t) => {
  const { provider, rpc } = chainOf(ganache, t);
  const seen = [];
  provider.on('data', (error, { method, params }) =>
    seen.push([error, method, params.result.number]),
  );
  await rpc('eth_subscribe', 'newHeads');
  for (let round = 0; round < 50; round++)
    seen.push(typeof (await rpc('eth_sendTransaction', { from, to })));
  return seen;
});

compare('ganache-core', "the server's callbacks and events", async (ganache) => {
  const server = ganache.server({ mnemonic, network_id: 9, secure: true, unlocked_accounts: [1] });
  const seen = [];
  for (const event of ['listening', 'close']) server.on(event, () => seen.push(event));
  const [error, state] = await calledBack((done) => server.listen(0, '127.0.0.1', done));
  const { secretKey, account } = state.accounts[from];
  seen.push(
    error,
    server.listening,
    secretKey,
    account.balance,
    Object.keys(state.unlocked_accounts),
    state.mnemonic,
    state.net_version,
    state.wallet_hdpath,
  );
  const second = ganache.server();
  await calledBack((done) => second.provider.send({ method: 'eth_accounts' }, done));
  second.listen(server.address().port, '127.0.0.1', () => seen.push('called back'));
  seen.push((await once(second, 'error'))[0].code);
  await stop(second.provider);
  await Promise.all([calledBack(server.close), once(server, 'close')]);
  return [...seen, server.listening];
});

for (const name of ['waffle-3', 'waffle-4']) {
  compare(
    name,
    'the history has inner calls, and a revert its reason',
    async ({ MockProvider }, t) => {
      const log = t.mock.method(console, 'log');
      const provider = new MockProvider();
      t.after(() => stop(provider.provider));
      const [wallet] = provider.getWallets();
      // This code stores four bytes, and sends them with CALL and then with STATICCALL.
      const data = `0x63aabbccdd600052600060006004601c600073${to.slice(2)}5af1600060006002601e73${to.slice(2)}5afa00`;
      await wallet.sendTransaction({ data, gasLimit: 200_000 });
      const history = [...provider.callHistory];
      assert.deepEqual(history.map((call) => call.data).slice(1), ['0xaabbccdd', '0xccdd']);
      const error = await wallet.sendTransaction({ data: REVERT }).catch((failure) => failure);
      return [
        history,
        error.receipt?.revertString ?? /"message":".*?"}/.exec(error.message)[0],
        log.mock.callCount(),
      ];
    },
  );
}

compare('ganache', 'a subscription after a missing receipt gets one head', async (ganache, t) => {
  // While a provider waits for a request's lines, the node would nearly always finish mining.
  const { provider, rpc } = chainOf(ganache, t, { instamine: 'strict', quiet: true });
  const heads = [];
  provider.on('message', ({ data }) => heads.push(data.result.number));
  for (let subscriptions = 0; subscriptions < 20;) {
    const hash = await rpc('eth_sendTransaction', { from, to });
    if (await rpc('eth_getTransactionReceipt', hash)) continue;
    const [id] = await Promise.all([rpc('eth_subscribe', 'newHeads'), provider.once('message')]);
    await rpc('eth_unsubscribe', id);
    subscriptions++;
  }
  return [heads.length, new Set(heads).size];
});

for (const name of ['ganache', 'ganache-core']) {
  compare(name, 'logs a request before its response', async (ganache, t) => {
    const lines = [];
    const server = ganache.server({ mnemonic, logger: { log: (line) => lines.push(line) } });
    t.after(() => server.close());
    const port = await freePorts(1);
    await calledBack((done) => server.listen(port, '127.0.0.1', done));
    const payload = {
      id: 1,
      jsonrpc: '2.0',
      method: 'eth_sendTransaction',
      params: [{ from, to }],
    };
    const request = { method: 'POST', body: JSON.stringify(payload) };
    const counts = [];
    for (let round = 0; round < 10; round++) {
      if (round % 2) await (await fetch(`http://127.0.0.1:${port}`, request)).json();
      else await calledBack((done) => server.provider.send(payload, done));
      counts.push(lines.join('\n').match(/Transaction: 0x/g).length);
    }
    return counts;
  });

  compare(name, 'needs a sender', async (ganache, t) => {
    const [error] = await chainOf(ganache, t).send('eth_sendTransaction', { to });
    return error.message;
  });
}

compare('ganache', 'takes odd digits, and a list as a filter', async (ganache, t) => {
  const { rpc } = chainOf(ganache, t);
  return [await rpc('web3_sha3', '0x123'), await rpc('eth_getLogs', [])];
});

compare('ganache', 'runs one request at a time on demand', async (ganache, t) => {
  const { rpc } = chainOf(ganache, t, { chain: { asyncRequestProcessing: false } });
  return Promise.all([rpc('evm_mine', { blocks: 20 }), rpc('eth_blockNumber')]);
});

compare(
  'ganache',
  'delivers events to iterators and to listeners of any event',
  async (ganache, t) => {
    const { provider, rpc } = chainOf(ganache, t);
    await rpc('eth_subscribe', 'newHeads');
    const [names, messages] = [[], provider.events('message')];
    const off = provider.onAny((name) => names.push(name));
    const all = provider.anyEvent();
    await rpc('evm_mine');
    const [{ value }, first] = [await messages.next(), await all.next()];
    await rpc('eth_chainId');
    off();
    await messages.return();
    return [value.data.result.number, first.value[0], names, (await messages.next()).done];
  },
);

test("Praline's own provider keeps the order of writes, and answers reads beside them", async (t) => {
  const { rpc } = chainOf(ours('praline-node'), t, { quiet: true });
  for (let round = 0; round < 5; round++) {
    const sends = [
      { from, data: LOG },
      { from, to, gas: '0x5208' },
    ];
    const [first] = await Promise.all(sends.map((fields) => rpc('eth_sendTransaction', fields)));
    assert.equal(Number((await rpc('eth_getTransactionByHash', first)).nonce), 2 * round);
  }
  await rpc('eth_subscribe', 'newHeads');
  const mining = rpc('evm_mine', { blocks: 2500 });
  const heights = new Set();
  while (!heights.has(2510)) heights.add(Number(await rpc('eth_blockNumber')));
  await mining;
  assert.ok(heights.size > 3, `the reads saw only the blocks ${[...heights]}`);
});

// Tests `--keep-wallets` together with mining modes, imitation, forks and dumps.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { JsonRpcProvider, Wallet, toQuantity } from 'ethers';
import { startGateway } from '../../clients/lib/serve.mjs';
import { adminUrl } from '../../clients/lib/serve.mjs';
import { shellOf } from '../guides/reader.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';

const wallet = Wallet.fromPhrase(`${'test '.repeat(11)}junk`);

async function start(t, flags) {
  const shell = await shellOf(t, { variables: { XDG_STATE_HOME: temporary(t) } });
  const { call } = clientOf(shell.url);
  const chain = {
    call,
    url: shell.url,
    node: await shell.serve(flags),
    head: async () => Number(await call('eth_blockNumber')),
    async send(nonce) {
      const transfer = {
        to: wallet.address,
        nonce,
        chainId: 31337,
        gasLimit: 21_000,
        gasPrice: 1e10,
      };
      return call('eth_sendRawTransaction', await wallet.signTransaction(transfer));
    },
    mined: (hash) => chain.node.until(new RegExp(`Transaction: ${hash}`, 'g')),
    /** Returns the URL of a node, counted from 0. */
    urlOf: (index) => shell.url.replace(/\d+$/, (port) => Number(port) + index),
    async restart(signal, whileDown, nextFlags = flags) {
      chain.node.child.kill(signal);
      await chain.node.ended;
      whileDown?.();
      chain.node = await shell.serve(nextFlags);
    },
  };
  return chain;
}

for (const mode of ['--nodes 3', '--block-time 1', '--like hardhat']) {
  test(`${mode}: late transactions are all mined, and only a lasting gap is closed`, async (t) => {
    const { send, mined, node } = await start(t, ['--keep-wallets', ...mode.split(' ')]);
    const hashes = [];
    for (const nonce of [21, 20, 9, 8, 7, 1, 2, 3, 4, 5, 6, 0]) {
      hashes.push(await send(nonce));
      await setTimeout(250);
    }
    await Promise.all(hashes.map(mined));
    assert.deepEqual(node.output.match(/from \d+ to \d+/g), ['from 10 to 20']);
  });

  test(`${mode}: without the flag, a stale nonce gets the advice`, async (t) => {
    const { send, node } = await start(t, mode.split(' '));
    await Promise.allSettled([send(5)]);
    await node.until(/nonce that is too high.*--keep-wallets/g);
  });
}

for (const mode of ['--nodes 1', '--state chain.json', '--fork-url']) {
  test(`${mode}: block numbers only grow, except by a revert`, async (t) => {
    const network = mode === '--fork-url' ? [(await startNode(t, ['--nodes', '1'])).url] : [];
    const { call, head, restart, send, mined } = await start(t, [
      '--keep-wallets',
      ...mode.split(' '),
      ...network,
    ]);
    const snapshot = await call('evm_snapshot');
    await call('hardhat_mine', 1000);
    await call('evm_revert', snapshot);
    assert.equal(await head(), 0);
    await mined(await send(3));

    await restart('SIGKILL');
    assert.equal(await head(), 1001);
    await call('anvil_reset', network[0] ? { forking: { jsonRpcUrl: network[0] } } : {});
    assert.equal(await head(), 1002);
    await restart('SIGINT');
    const { number, timestamp } = await call('eth_getBlockByNumber', 'latest', false);
    assert.equal(Number(number), 1003);
    assert.ok(timestamp - Date.now() / 1000 < 10);
  });
}

test('only a sender who asks for a lost block makes the node mine', async (t) => {
  const { url, node } = await start(t, ['--keep-wallets', '--anonymous', 'read']);
  const { call } = clientOf(adminUrl(url));
  const head = async () => Number(await call('eth_blockNumber'));
  await call('anvil_mine', 20);
  const falls = [
    ['anvil_rollback', () => 10, 'eth_getBalance', (block) => [wallet.address, block]],
    ['debug_setHead', () => 5, 'eth_getBlockByNumber', (block) => [block, false]],
    ['evm_revert', (id) => id, 'eth_getLogs', (block) => [{ fromBlock: block }]],
  ];
  for (const [fall, argumentOf, read, paramsOf] of falls) {
    const snapshot = await call('evm_snapshot');
    await call('anvil_mine', 3);
    const highest = await head();
    await call(fall, argumentOf(snapshot));
    const lowered = await head();

    const params = paramsOf(toQuantity(highest));
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: read, params });
    // Without the token, this client may only read.
    await fetch(url, { method: 'POST', body });
    assert.equal(await call('eth_getBlockByNumber', toQuantity(highest + 1), false), null);
    assert.ok(lowered < highest);
    assert.equal(await head(), lowered);

    assert.notEqual(await call(read, ...params), null);
    assert.equal(await head(), highest + 1);
    await node.until(new RegExp(`mined up to block ${highest + 1}, because`, 'g'));
  }
});

test('no read sees the number fall during a reset, after a revert or to a fork', async (t) => {
  const network = await startNode(t, ['--nodes', '1']);
  const { all, call } = await startNode(t, ['--keep-wallets', '--ephemeral'], { count: 3 });
  const numberAt = async (node) => Number(await node.call('eth_blockNumber'));

  const forking = { forking: { jsonRpcUrl: network.url } };
  for (const options of [{}, forking]) {
    await call('anvil_reset', options);
    await call('anvil_mine', 50);
    for (let round = 0; round < 6; round++) {
      const snapshot = await call('evm_snapshot');
      await call('anvil_mine', 5);
      if (round % 2 === 1) await call('evm_revert', snapshot);
      const before = await numberAt(all[0]);

      let isDone = false;
      const reset = call('anvil_reset', options).finally(() => (isDone = true));
      const read = async (node) => {
        do {
          const number = await numberAt(node);
          const place = `${JSON.stringify(options)}, round ${round}`;
          assert.ok(number >= before, `${place}: ${number} follows ${before}`);
        } while (!isDone);
      };
      await Promise.all([reset, ...all.map(read)]);
    }
  }
});

test('a node that is cut off waits for a reset only once', { timeout: 60_000 }, async (t) => {
  const flags = ['--keep-wallets', '--reads', 'local', '--allow-faults'];
  const { call, urlOf } = await start(t, flags);
  const third = clientOf(urlOf(2));
  await call('anvil_mine', 50);
  while ((await third.call('eth_blockNumber')) !== '0x32') await setTimeout(10);
  await call('cluster_partition', [['node1', 'node2'], ['node3']], 300);
  await call('anvil_reset');

  // If each read waited for two seconds, these would exceed the test's timeout.
  for (let read = 0; read < 40; read++) assert.equal(await third.call('eth_blockNumber'), '0x32');
});

test('concurrent resets add one block each, and no transaction comes below them', async (t) => {
  const { call, head, urlOf } = await start(t, ['--keep-wallets']);
  const [second, third] = [1, 2].map((index) => clientOf(urlOf(index)));
  await call('anvil_mine', 130);
  for (let round = 0; round < 15; round++) {
    await Promise.all([call('anvil_reset'), second.call('anvil_reset')]);
  }
  assert.equal(await head(), 160);

  const payment = { to: wallet.address, gas: '0x5208' };
  for (let round = 0; round < 10; round++) {
    const [, receipt] = await Promise.all([
      call('anvil_reset'),
      third.call('eth_sendTransactionSync', payment, 500).catch(() => null),
    ]);
    assert.ok(receipt === null || Number(receipt.blockNumber) > 160, receipt?.blockNumber);
  }
});

test('a stored chain continues above another project, but not above itself', async (t) => {
  const { call, head, restart } = await start(t, ['--keep-wallets', '--data-dir', 'first']);
  await call('anvil_mine', 5);
  await restart('SIGINT');
  assert.equal(await head(), 5);

  await restart('SIGINT', undefined, ['--keep-wallets']);
  await call('anvil_mine', 100);
  await restart('SIGINT');
  assert.equal(await head(), 107);
});

test("a fork continues above its own network's forks, and no other's", async (t) => {
  const networks = [];
  for (const [id, height] of [
    ['8001', 5000],
    ['8002', 40],
  ]) {
    networks.push(await startNode(t, ['--nodes', '1', '--chain-id', id]));
    await networks.at(-1).call('anvil_mine', height);
  }
  const [high, low] = networks.map(({ url }) => url);
  const flagsOf = (url) => ['--keep-wallets', '--chain-id', '31337', '--fork-url', url];
  const chain = await start(t, flagsOf(high));
  await chain.call('anvil_mine', 10);

  await chain.restart('SIGKILL', undefined, flagsOf(low));
  assert.equal(await chain.head(), 40);
  assert.match(chain.node.output, /stays at its network's block 40.*remember block 5010/);
  assert.equal(await chain.call('eth_getBlockByNumber', toQuantity(5010), false), null);

  for (const [jsonRpcUrl, expected] of [
    [high, 5011],
    [low, 41],
  ]) {
    await chain.call('anvil_reset', { forking: { jsonRpcUrl } });
    assert.equal(await chain.head(), expected);
  }
});

test('a listener of ethers 6 hears the next chain', { timeout: 60_000 }, async (t) => {
  const { call, restart, url, node } = await start(t, ['--keep-wallets']);
  const provider = new JsonRpcProvider(url, 31337, { staticNetwork: true, pollingInterval: 100 });
  t.after(() => provider.destroy());
  const heard = new Promise((resolve) => provider.on({ topics: [] }, resolve));
  await node.until(/eth_getFilterChanges[^]*eth_blockNumber[^]*eth_blockNumber/g);

  await restart('SIGKILL');
  const hash = await call('eth_sendTransaction', { data: '0x5f5fa0' });
  assert.equal((await heard).transactionHash, hash);
});

for (const nodes of [1, 3]) {
  test(`--nodes ${nodes}: a restored filter delivers each event once, at any node`, async (t) => {
    const { call, restart, urlOf } = await start(t, ['--keep-wallets', '--nodes', `${nodes}`]);
    const filter = await call('eth_newFilter', {});
    await restart('SIGKILL');

    for (const turn of [0, 1, 2, 3]) {
      const hash = await call('eth_sendTransaction', { data: '0x5f5fa0' });
      const logs = await clientOf(urlOf(turn % nodes)).call('eth_getFilterChanges', filter);
      assert.deepEqual(
        logs.map(({ transactionHash }) => transactionHash),
        [hash],
      );
    }
  });
}

test('a gateway takes requests to the next chain, unless they may have happened', async (t) => {
  const { call, restart, urlOf } = await start(t, []);
  const { gateway, url } = await startGateway([0, 1, 2].map(urlOf));
  t.after(() => gateway.stop());
  const app = clientOf(url);

  const waiting = { to: wallet.address, nonce: '0x9' };
  const begun = assert.rejects(
    app.call('eth_sendTransactionSync', waiting),
    /started a new cluster.*may have the write/,
  );
  while ((await call('txpool_status')).queued === '0x0') await setTimeout(10);
  let read;
  await restart('SIGKILL', () => (read = app.call('eth_blockNumber')));

  assert.equal(await read, '0x0');
  await begun;
  assert.equal((await call('txpool_status')).queued, '0x0');
});

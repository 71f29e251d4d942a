// viem 2 against every node: public, wallet and test client, typed errors, watching over HTTP and WebSocket.

import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import {
  BaseError,
  ContractFunctionRevertedError,
  InsufficientFundsError,
  NonceTooLowError,
  createPublicClient,
  createTestClient,
  createWalletClient,
  fallback,
  http,
  keccak256,
  parseEther,
  publicActions,
  recoverMessageAddress,
  recoverTypedDataAddress,
  sidecarsToVersionedHashes,
  toHex,
  walletActions,
  webSocket,
} from 'viem';
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts';
import { foundry } from 'viem/chains';
import { blobs } from '../lib/blobs.mjs';
import { Counter, Environment, Reverter, Token } from '../lib/contracts.mjs';
import { accounts, agree, event, pralineOnly, restoreMining, rpc, urls, webSocketUrls, wrongInAnvil } from '../lib/nodes.mjs';
import { serve } from '../lib/serve.mjs';

// Under qemu, a node takes most of a minute for the cell proofs of one blob.
const timeout = process.env.PRALINE_TEST_SYSTEM ? 600_000 : 60_000;

const to = '0x00000000000000000000000000000000000f1e3a';
const account = privateKeyToAccount(accounts[3].privateKey);
const clientOn = (node, key = account) =>
  createTestClient({ mode: 'anvil', chain: foundry, transport: http(urls[node], { timeout }), account: key, pollingInterval: 25, cacheTime: 0 })
    .extend(publicActions)
    .extend(walletActions);
const clients = urls.map((_, node) => clientOn(node));
/** A socket that stays closed when it is closed. */
const once = { reconnect: false, keepAlive: false };
/** Closes the socket of a client, after what `unwatch` sends: viem would open another one for it. */
async function close(client) {
  for (let step = 0; step < 3; step += 1) await client.getChainId();
  (await client.transport.getRpcClient()).close();
}
const next = (node) => clients[(node + 1) % clients.length];

async function readEverywhere(read, expected) {
  for (const [node, client] of clients.entries()) assert.deepEqual(await read(client), expected, `read on node ${node}`);
}

async function deploy(client, contract, args = [], value) {
  const hash = await client.deployContract({ abi: contract.abi, bytecode: contract.bytecode, args, value });
  const receipt = await client.waitForTransactionReceipt({ hash });
  assert.equal(receipt.status, 'success');
  return receipt.contractAddress;
}

describe('viem: contracts and transactions', () => {
  for (const node of urls.keys()) {
    test(`deploy, write and read through node ${node}`, async () => {
      const address = await deploy(clients[node], Token, [1000n]);
      const { request, result } = await clients[node].simulateContract({
        address,
        abi: Token.abi,
        functionName: 'transfer',
        args: [to, 10n],
      });
      assert.equal(result, true);
      const hash = await clients[node].writeContract(request);
      const receipt = await clients[node].waitForTransactionReceipt({ hash });
      assert.equal(receipt.status, 'success');
      assert.equal(receipt.type, 'eip1559');
      await readEverywhere((client) => client.readContract({ address, abi: Token.abi, functionName: 'balanceOf', args: [to] }), 10n);
      await readEverywhere(async (client) => (await client.getTransactionReceipt({ hash })).logs, receipt.logs);
      await readEverywhere((client) => client.getCode({ address }), Token.deployedBytecode);
    });

    test(`every transaction type through node ${node}`, async () => {
      const client = clients[node];
      const legacy = await client.sendTransaction({ to, value: 1n, type: 'legacy' });
      const access = await client.sendTransaction({
        to,
        value: 1n,
        type: 'eip2930',
        gasPrice: 3_000_000_000n,
        accessList: [{ address: to, storageKeys: [`0x${'00'.repeat(32)}`] }],
      });
      const dynamic = await client.sendTransaction({ to, value: 1n, type: 'eip1559' });
      const sent = [[legacy, 'legacy'], [access, 'eip2930'], [dynamic, 'eip1559']];
      // anvil 1.7.1 panics in the `eth_fillTransaction` that viem sends for blobs.
      if (!wrongInAnvil) {
        const sidecars = blobs.map(({ data, commitment, proof }) => ({ blob: toHex(data), commitment, proof }));
        const blob = await client.sendTransaction({
          to,
          value: 1n,
          type: 'eip4844',
          sidecars,
          blobVersionedHashes: sidecarsToVersionedHashes({ sidecars }),
          maxFeePerBlobGas: parseEther('1', 'gwei'),
        });
        sent.push([blob, 'eip4844']);
      }
      for (const [hash, type] of sent) {
        const receipt = await client.waitForTransactionReceipt({ hash });
        assert.deepEqual([receipt.type, receipt.status], [type, 'success']);
        await readEverywhere(async (other) => (await other.getTransaction({ hash })).type, type);
      }

      const delegate = await deploy(client, Counter, [0n]);
      const authority = privateKeyToAccount(generatePrivateKey());
      const authorization = await authority.signAuthorization({ address: delegate, chainId: 31337, nonce: 0 });
      const hash = await client.writeContract({
        address: authority.address,
        abi: Counter.abi,
        functionName: 'setNumber',
        args: [5n],
        authorizationList: [authorization],
        gas: 1_000_000n,
      });
      assert.equal((await client.waitForTransactionReceipt({ hash })).type, 'eip7702');
      await readEverywhere((other) => other.readContract({ address: authority.address, abi: Counter.abi, functionName: 'number' }), 5n);
    });

    test(`an unlocked account through node ${node}`, async () => {
      const wallet = createWalletClient({ chain: foundry, transport: http(urls[node]) });
      assert.equal((await wallet.getAddresses()).length, 10);
      const hash = await wallet.sendTransaction({ account: accounts[4].address, to, value: 2n });
      await readEverywhere(async (client) => (await client.waitForTransactionReceipt({ hash })).status, 'success');
    });

    test(`proofs and fee history on node ${node}`, async () => {
      const address = await deploy(clients[node], Counter, [9n]);
      const slot = `0x${'00'.repeat(32)}`;
      const proof = await clients[node].getProof({ address, storageKeys: [slot] });
      assert.equal(proof.storageProof[0].value, 9n);
      assert.equal(proof.codeHash, keccak256(Counter.deployedBytecode));
      const block = await clients[node].getBlock();
      assert.equal(keccak256(proof.accountProof[0]), block.stateRoot);
      await readEverywhere(async (client) => (await client.getProof({ address, storageKeys: [slot] })).storageHash, proof.storageHash);
      const history = await clients[node].getFeeHistory({ blockCount: 3, rewardPercentiles: [25, 75] });
      assert.equal(history.baseFeePerGas.length, history.gasUsedRatio.length + 1);
      assert.ok(history.reward.every((rewards) => rewards.length === 2));
      await readEverywhere((client) => client.getFeeHistory({ blockCount: 3, rewardPercentiles: [25, 75] }), history);
      const fees = await clients[node].estimateFeesPerGas();
      assert.ok(fees.maxFeePerGas > block.baseFeePerGas);
    });
  }

  test('a fallback transport over all nodes', async () => {
    const client = createPublicClient({ chain: foundry, transport: fallback(urls.map((url) => http(url))) });
    assert.equal(await client.getChainId(), 31337);
  });

  // It kills a node, so it has a cluster of its own, and runs for one target only.
  test('a fallback transport sends through the kill of the leader', { skip: pralineOnly || urls.length !== 3 }, async () => {
    const cluster = await serve('three');
    try {
      const over = (nodes) =>
        createWalletClient({ account, chain: foundry, transport: fallback(nodes.map((url) => http(url, { timeout }))), pollingInterval: 25, cacheTime: 0 })
          .extend(publicActions);
      const send = async (client) => client.waitForTransactionReceipt({ hash: await client.sendTransaction({ to, value: 1n }) });
      await send(over(cluster.urls));
      const { leader: name } = await rpc(cluster.urls[0], 'cluster_status');
      const leader = ['node1', 'node2', 'node3'].indexOf(name);
      const client = over([cluster.urls[leader], ...cluster.urls.toSpliced(leader, 1)]);
      await send(client);
      cluster.programs[leader].child.kill('SIGKILL');
      await cluster.programs[leader].ended;
      for (let step = 0; step < 2; step += 1) assert.equal((await send(client)).status, 'success');
      assert.equal(await client.getBalance({ address: to }), 4n);
      assert.equal(await client.getTransactionCount({ address: account.address }), 4);
    } finally {
      await cluster.stop();
    }
  });

  test('an access list is made, and pays', async () => {
    const address = await deploy(clients[0], Token, [1000n]);
    for (const client of clients) {
      const { accessList, gasUsed } = await client.createAccessList({
        account,
        to: address,
        data: `0xa9059cbb${to.slice(2).padStart(64, '0')}${'1'.padStart(64, '0')}`,
      });
      assert.ok(gasUsed > 21_000n);
      assert.equal(accessList.find((entry) => entry.address === address.toLowerCase())?.storageKeys.length, 2);
    }
  });
});

describe('viem: errors', () => {
  test('reverts are decoded on every node', async () => {
    const address = await deploy(clients[0], Reverter);
    const expected = [
      ['withReason', [], (error) => assert.equal(error.reason, 'boom')],
      ['withCustomError', [], (error) => assert.deepEqual([error.data.errorName, error.data.args], ['Boom', [7n, 'seven']])],
      ['withOverflow', [1n], (error) => assert.deepEqual([error.data.errorName, error.data.args], ['Panic', [17n]])],
      ['withNothing', [], (error) => assert.equal(error.data, undefined)],
    ];
    for (const client of clients) {
      for (const [functionName, args, check] of expected) {
        const request = { address, abi: Reverter.abi, functionName, args, account };
        for (const attempt of [() => client.simulateContract(request), () => client.estimateContractGas(request)]) {
          const error = await attempt().then(() => assert.fail('must fail'), (error) => error);
          assert.ok(error instanceof BaseError, error);
          const reverted = error.walk((cause) => cause instanceof ContractFunctionRevertedError);
          assert.ok(reverted, error.message);
          check(reverted);
        }
      }
    }
  });

  test('nonce too low and insufficient funds have their types', async () => {
    for (const client of clients) {
      const low = await client.sendTransaction({ to, nonce: 0, gas: 21_000n }).then(() => assert.fail('must fail'), (error) => error);
      assert.ok(low.walk((cause) => cause instanceof NonceTooLowError), low.message);
      const poor = privateKeyToAccount(generatePrivateKey());
      const broke = await client.sendTransaction({ account: poor, to, value: 1n, gas: 21_000n }).then(() => assert.fail('must fail'), (error) => error);
      assert.ok(broke.walk((cause) => cause instanceof InsufficientFundsError), broke.message);
    }
  });
});

describe('viem: signing by the node', () => {
  for (const node of urls.keys()) {
    test(`message, typed data and transaction on node ${node}`, async () => {
      const client = clientOn(node, accounts[3].address);
      const message = 'sign me';
      assert.equal(await recoverMessageAddress({ message, signature: await client.signMessage({ message }) }), account.address);
      const typed = {
        domain: { name: 'Praline', chainId: 31337 },
        types: { Vote: [{ name: 'for', type: 'string' }, { name: 'weights', type: 'uint8[2]' }] },
        primaryType: 'Vote',
        message: { for: 'Raft', weights: [1, 2] },
      };
      assert.equal(await recoverTypedDataAddress({ ...typed, signature: await client.signTypedData(typed) }), account.address);
    });
  }
});

describe('viem: the test client', () => {
  after(restoreMining);

  for (const node of urls.keys()) {
    test(`cheats through node ${node} are seen on every node`, async () => {
      const client = clients[node];
      const other = next(node);
      const address = privateKeyToAccount(generatePrivateKey()).address;
      await client.setBalance({ address, value: parseEther('3') });
      await readEverywhere((each) => each.getBalance({ address }), parseEther('3'));
      await client.setNonce({ address, nonce: 42 });
      await readEverywhere((each) => each.getTransactionCount({ address }), 42);
      await client.setCode({ address: to, bytecode: Counter.deployedBytecode });
      await readEverywhere((each) => each.getCode({ address: to }), Counter.deployedBytecode);
      await client.setStorageAt({ address: to, index: 0, value: toHex(321n, { size: 32 }) });
      await readEverywhere((each) => each.readContract({ address: to, abi: Counter.abi, functionName: 'number' }), 321n);

      await client.impersonateAccount({ address });
      const hash = await other.sendTransaction({ account: address, to: account.address, value: 1n });
      assert.equal((await other.waitForTransactionReceipt({ hash })).from, address.toLowerCase());
      await readEverywhere((each) => each.getTransactionCount({ address }), 43);
      await client.stopImpersonatingAccount({ address });
      await assert.rejects(other.sendTransaction({ account: address, to: account.address, value: 1n }));
      await client.setCode({ address: to, bytecode: '0x' });
      await agree();
    });

    test(`time and mining through node ${node}`, async () => {
      const client = clients[node];
      const before = await client.getBlock();
      await client.mine({ blocks: 3, interval: 10 });
      const mined = await next(node).getBlock();
      assert.equal(mined.number, before.number + 3n);
      const earlier = await client.getBlock({ blockNumber: mined.number - 1n });
      assert.equal(mined.timestamp - earlier.timestamp, 10n);
      await client.increaseTime({ seconds: 3600 });
      await next(node).mine({ blocks: 1 });
      const later = await client.getBlock();
      assert.ok(later.timestamp >= mined.timestamp + 3600n && later.timestamp < mined.timestamp + 3660n, `${later.timestamp - mined.timestamp}`);
      await client.setNextBlockTimestamp({ timestamp: later.timestamp + 100n });
      await next(node).mine({ blocks: 1 });
      await readEverywhere(async (each) => (await each.getBlock()).timestamp, later.timestamp + 100n);
      await agree();
    });

    test(`a snapshot taken through node ${node} is reverted to through another`, async () => {
      const client = clients[node];
      const address = await deploy(client, Counter, [1n]);
      const head = await client.getBlock();
      const id = await client.snapshot();
      const hash = await next(node).writeContract({ address, abi: Counter.abi, functionName: 'setNumber', args: [2n] });
      await next(node).waitForTransactionReceipt({ hash });
      await client.setBalance({ address: to, value: 1n });
      await next(node).revert({ id });
      await readEverywhere((each) => each.readContract({ address, abi: Counter.abi, functionName: 'number' }), 1n);
      await readEverywhere(async (each) => (await each.getBlock()).hash, head.hash);
      await assert.rejects(client.getTransactionReceipt({ hash }));
      await agree();
    });

    test(`pool without automining, through node ${node}`, async () => {
      const client = clients[node];
      const other = next(node);
      await client.setAutomine(false);
      try {
        for (const each of clients) assert.equal(await each.getAutomine(), false);
        const nonce = await client.getTransactionCount({ address: account.address });
        const first = await client.sendTransaction({ to, value: 1n, nonce });
        const gap = await other.sendTransaction({ to, value: 1n, nonce: nonce + 2, gas: 21_000n });
        await readEverywhere((each) => each.getTxpoolStatus(), { pending: 1, queued: 1 });
        const content = await other.getTxpoolContent();
        const inPool = Object.entries(content.pending).find(([sender]) => sender.toLowerCase() === account.address.toLowerCase());
        assert.equal(inPool[1][nonce].hash, first);
        await agree();
        const second = await client.sendTransaction({ to, value: 1n, nonce: nonce + 1 });
        await readEverywhere((each) => each.getTxpoolStatus(), { pending: 3, queued: 0 });
        await other.mine({ blocks: 1 });
        const block = await client.getBlock();
        assert.deepEqual(block.transactions, [first, second, gap]);
        await readEverywhere((each) => each.getTxpoolStatus(), { pending: 0, queued: 0 });
      } finally {
        await client.setAutomine(true);
      }
    });
  }

  test('interval mining makes blocks by itself, on all nodes the same', async () => {
    const socket = createPublicClient({ chain: foundry, transport: webSocket(webSocketUrls.at(-1), once) });
    const start = await socket.getBlockNumber();
    const heard = event('two blocks');
    const unwatch = socket.watchBlockNumber({ onBlockNumber: (number) => number >= start + 2n && heard.resolve() });
    await clients[0].setIntervalMining({ interval: 1 });
    await heard.promise;
    await restoreMining();
    unwatch();
    await close(socket);
    await agree();
  });
});

describe('viem: watching', () => {
  for (const [name, transports] of [['HTTP polling', urls.map((url) => http(url))], ['WebSocket', webSocketUrls.map((url) => webSocket(url, once))]]) {
    for (const node of urls.keys()) {
      test(`blocks, events and pending transactions by ${name} on node ${node}`, async () => {
        const watcher = createPublicClient({ chain: foundry, transport: transports[node], pollingInterval: 25, cacheTime: 0 });
        const address = await deploy(next(node), Counter, [0n]);
        const start = await watcher.getBlockNumber({ cacheTime: 0 });
        const [block, log, pending] = [event('block'), event('log'), event('pending transaction')];
        const stops = [
          watcher.watchBlocks({ onBlock: (seen) => seen.number > start && block.resolve(seen), onError: (error) => block.resolve(error) }),
          watcher.watchContractEvent({ address, abi: Counter.abi, eventName: 'Changed', onLogs: ([seen]) => log.resolve(seen), onError: log.resolve }),
          watcher.watchPendingTransactions({ onTransactions: ([hash]) => pending.resolve(hash), onError: pending.resolve }),
        ];
        // By HTTP the filters are made by requests that viem does not show: the first poll after them gives them away.
        let hash;
        for (let value = 1n; value <= 50n; value += 1n) {
          hash = await next(node).writeContract({ address, abi: Counter.abi, functionName: 'setNumber', args: [value] });
          await next(node).waitForTransactionReceipt({ hash });
          const all = Promise.all([block.promise, log.promise, pending.promise]);
          if (await Promise.race([all.then(() => true), watcher.getChainId().then(() => false)])) break;
        }
        const [seenBlock, seenLog, seenPending] = await Promise.all([block.promise, log.promise, pending.promise]);
        assert.ok(seenBlock.hash, `${seenBlock}`);
        assert.equal(seenLog.args?.by, account.address, `${seenLog}`);
        assert.match(seenPending, /^0x[0-9a-f]{64}$/);
        stops.forEach((stop) => stop());
        if (name === 'WebSocket') await close(watcher);
      });
    }
  }
});

test('viem: a contract records the block that it was mined in', async () => {
  const address = await deploy(clients[0], Environment);
  const hash = await clients.at(-1).writeContract({ address, abi: Environment.abi, functionName: 'record' });
  const receipt = await clients.at(-1).waitForTransactionReceipt({ hash });
  const block = await clients[0].getBlock({ blockHash: receipt.blockHash });
  await readEverywhere((client) => client.readContract({ address, abi: Environment.abi, functionName: 'number' }), block.number);
  await readEverywhere((client) => client.readContract({ address, abi: Environment.abi, functionName: 'timestamp' }), block.timestamp);
  await readEverywhere((client) => client.readContract({ address, abi: Environment.abi, functionName: 'randao' }), block.mixHash);
});

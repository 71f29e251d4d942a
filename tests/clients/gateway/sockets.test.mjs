// Tests the WebSockets of a gateway, by comparing them with those of a member that does not fail.

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { getCreateAddress } from 'ethers';
import { accounts, rpc } from '../lib/nodes.mjs';
import { Cluster, FAULTS, openSocket, until } from './cluster.mjs';

const LOGGER = `0x${'aa'.repeat(20)}`;
const TWO_LOGS = '0x5f5fa05f5fa0';
const TOPICS = [
  ['newHeads'],
  ['logs', { address: LOGGER }],
  ['newPendingTransactions'],
  ['transactionReceipts'],
  ['newPendingTransactions', true],
];
const from = accounts[0].address;
const emit = (url) => rpc(url, 'eth_sendTransaction', [{ from, to: LOGGER }]);

const memberBehind = async (call) => Number((await call('cluster_status')).node.at(-1)) - 1;

async function listen(url) {
  const { subscribe, call, closed } = await openSocket(url);
  await call('eth_blockNumber');
  return { lists: await Promise.all(TOPICS.map((topic) => subscribe(...topic))), call, closed };
}

for (const path of ['', '/chain/side']) {
  test(`reverts and reorgs during a move arrive once at ${path || 'the main chain'} (safety)`, async (t) => {
    const cluster = await Cluster.start(t);
    if (path) await rpc(cluster.url, 'chain_create', [{ name: 'side' }]);
    await rpc(cluster.url + path, 'anvil_setCode', [LOGGER, TWO_LOGS]);
    const { lists, call } = await listen(cluster.url + path);

    for (const fault of FAULTS) {
      const used = await memberBehind(call);
      const steady = cluster.members[(used + 2) % 3] + path;
      const direct = await listen(steady);
      const snapshot = await rpc(steady, 'evm_snapshot');
      await emit(steady);

      // The gateway sleeps, so that it has certainly not moved before the chain changes.
      cluster.gateway.child.kill('SIGSTOP');
      const repair = await cluster.strike(fault, used);
      await emit(steady);
      await rpc(steady, 'evm_revert', [snapshot]);
      await emit(steady);
      await rpc(steady, 'anvil_reorg', [1, []]);
      cluster.gateway.child.kill('SIGCONT');

      const last = await rpc(steady, 'eth_sendTransaction', [{ from, to: LOGGER, value: '0x1' }]);
      await until(() =>
        [lists, direct.lists].every((all) => all[3].at(-1)?.[0].transactionHash === last),
      );
      assert.equal(lists[1].filter((log) => log.removed).length, 6);
      assert.deepEqual(
        lists.map((list) => list.splice(0)),
        direct.lists,
        fault,
      );
      await repair();
    }
  });
}

test('pipelined calls keep their order and happen once (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { call, events } = await openSocket(cluster.url);
  await call('eth_unsubscribe', await call('eth_subscribe', 'newHeads'));
  for (const fault of FAULTS) {
    const used = await memberBehind(call);
    const first = Number(await call('eth_blockNumber')) + 1;
    const heights = Array.from({ length: 200 }, async (_, index) => {
      const write = index % 2 ? call('evm_mine') : call('eth_sendTransaction', { from, to: from });
      return Number((await Promise.all([write, call('eth_blockNumber')]))[1]);
    });
    await heights[10];
    const repair = await cluster.strike(fault, used);
    assert.deepEqual(
      await Promise.all(heights),
      heights.map((_, index) => first + index),
      fault,
    );
    await repair();
  }
  assert.deepEqual(events, {});

  await call('evm_setAutomine', false);
  const [receipt] = await Promise.all([
    call('eth_sendTransactionSync', { from, to: from }),
    call('evm_mine'),
  ]);
  assert.equal(receipt.status, '0x1');
});

test('concurrent sends share entries, and keep their order through faults (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { call } = await openSocket(cluster.url);
  await call('anvil_setCode', LOGGER, TWO_LOGS);
  const newLeader = async (used, step) => {
    await rpc(cluster.members[used], 'cluster_transferLeader', [`node${((used + step) % 3) + 1}`]);
  };

  for (const fault of ['none', 'new leader', 'lost leader', ...FAULTS]) {
    const used = await memberBehind(call);
    await newLeader(used, 1);
    await rpc(cluster.members[used], 'cluster_delay', [40]);
    const first = Number(await call('eth_getTransactionCount', from));
    const { appliedIndex } = await call('cluster_status');
    const sends = [];
    let striking;
    for (let index = 0; index < 200; index += 1) {
      const request = index < 150 ? { to: from } : { to: LOGGER, gas: '0x10000' };
      sends.push(call('eth_sendTransaction', { from, ...request }));
      if (fault === 'none' || index % 10) continue;
      await sleep(20);
      if (index !== 100) continue;
      if (fault === 'new leader') striking = newLeader(used, 2);
      else if (fault === 'lost leader') striking = cluster.strike('kill', (used + 1) % 3);
      else striking = cluster.strike(fault, used);
    }

    const hashes = await Promise.all(sends);
    const entries = (await call('cluster_status')).appliedIndex - appliedIndex;
    assert.ok(entries < 150, `${fault}: ${entries} entries`);
    const found = await Promise.all(hashes.map((hash) => call('eth_getTransactionByHash', hash)));
    assert.deepEqual(
      found.map(({ nonce }) => Number(nonce)),
      hashes.map((_, index) => first + index),
      fault,
    );
    const repair = await striking;
    await repair?.();
    await rpc(cluster.url, 'cluster_heal');
  }
});

test('concurrent cheats leave the last value of each slot, through faults (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { call } = await openSocket(cluster.url);
  const word = (number) => `0x${number.toString(16).padStart(64, '0')}`;
  let value = 0;
  let balance = 0;

  for (const fault of ['none', ...FAULTS]) {
    const used = await memberBehind(call);
    await rpc(cluster.members[used], 'cluster_transferLeader', [`node${((used + 1) % 3) + 1}`]);
    await rpc(cluster.members[used], 'cluster_delay', [25]);
    const wanted = [];
    const cheats = [];
    let striking;
    for (let index = 0; index < 120; index += 1) {
      wanted[index % 40] = word(++value);
      cheats.push(call('anvil_setStorageAt', LOGGER, word(index % 40), word(value)));
      if (index % 20) continue;
      cheats.push(call('anvil_addBalance', LOGGER, '0x1'));
      balance += 1;
      await sleep(20);
      if (fault !== 'none' && index === 60) striking = cluster.strike(fault, used);
    }

    await Promise.all(cheats);
    const read = (_, slot) => call('eth_getStorageAt', LOGGER, word(slot), 'latest');
    assert.deepEqual(await Promise.all(wanted.map(read)), wanted, fault);
    assert.equal(Number(await call('eth_getBalance', LOGGER, 'latest')), balance, fault);
    const repair = await striking;
    await repair?.();
    await rpc(cluster.url, 'cluster_heal');
  }
});

test('a send sees the effects of the sends before it', async (t) => {
  const cluster = await Cluster.start(t);
  const { call } = await openSocket(cluster.url);
  await call('cluster_delay', 40);
  const poor = `0x${'bb'.repeat(20)}`;
  await call('anvil_impersonateAccount', poor);
  const contract = getCreateAddress({ from, nonce: 1 });
  const hashes = await Promise.all(
    [
      { from, to: poor, value: `0x${'f'.repeat(16)}` },
      { from: poor, to: from, value: '0x1' },
      // This deploys TWO_LOGS.
      { from, data: `0x65${TWO_LOGS.slice(2)}5f526006601af3`, gas: '0x30000' },
      { from, to: contract },
    ].map((request) => call('eth_sendTransaction', request)),
  );
  const receipts = await Promise.all(hashes.map((hash) => call('eth_getTransactionReceipt', hash)));
  assert.deepEqual(
    receipts.map(({ status, logs }) => `${status} ${logs.length}`),
    ['0x1 0', '0x1 0', '0x1 0', '0x1 2'],
  );

  const half = { from: poor, to: from, value: `0x${'8'.repeat(16)}` };
  await Promise.all([
    call('eth_sendTransaction', half),
    assert.rejects(call('eth_sendTransaction', half), /insufficient funds/),
  ]);

  // In a shared block, the higher tips would come first.
  const rising = accounts.map(({ address }, index) =>
    call('eth_sendTransaction', {
      from: address,
      to: from,
      maxPriorityFeePerGas: `0x${index + 1}000000`,
    }),
  );
  const places = [];
  for (const hash of await Promise.all(rising)) {
    const { blockNumber, transactionIndex } = await call('eth_getTransactionReceipt', hash);
    places.push(Number(blockNumber) + Number(transactionIndex) / 100);
  }
  assert.deepEqual(
    places,
    places.toSorted((a, b) => a - b),
  );
});

test('an injected fault moves the app, unless no member is healthy', async (t) => {
  const cluster = await Cluster.start(t);
  const { url, members } = cluster;
  const { call } = await openSocket(url);
  const inject = (index, fault) => rpc(url, 'cluster_rpcFault', [`node${index + 1}`, fault]);
  for (const fault of [
    { status: 503 },
    { status: 429 },
    { hang: true },
    { closeWebSockets: true },
  ]) {
    const used = await memberBehind(call);
    const height = Number(await call('eth_blockNumber'));
    await inject(used, fault);
    await Promise.all([call('evm_mine'), rpc(url, 'evm_mine'), openSocket(url)]);
    assert.equal(Number(await call('eth_blockNumber')), height + 2);
    assert.match(await (await fetch(`${members[used]}/readyz`)).text(), /injected fault/);
    await until(async () => (await cluster.memberInUse()) !== used);
    await rpc(url, 'cluster_heal');
    await cluster.untilReady();
  }

  for (const index of [0, 1, 2]) await inject(index, { status: 429 });
  const response = await fetch(url, { method: 'POST', body: '{"id":1,"method":"eth_chainId"}' });
  assert.equal(response.status, 429);
  await assert.rejects(call('eth_chainId'), /injected fault/);
});

test('a branch outlasts a stall of its member', async (t) => {
  const cluster = await Cluster.start(t);
  const { url } = await rpc(cluster.url, 'branch_create', [{ name: 'b' }]);
  const { call } = await openSocket(url);
  const thaw = await cluster.strike('freeze', await cluster.memberInUse());
  const mined = [call('evm_mine'), rpc(url, 'evm_mine')];
  await cluster.gateway.until(/is unavailable: .*timed out/g);
  mined.push(rpc(url, 'evm_mine'));
  await sleep(2000);
  await Promise.all([thaw(), ...mined]);
  assert.equal(await call('eth_blockNumber'), '0x3');
});

test('large messages pass in both directions at once', async (t) => {
  const { call } = await openSocket((await Cluster.start(t)).url);
  const data = `0x${'00'.repeat(1_000_000)}`;
  const echo = () => call('eth_call', { to: `0x${'4'.padStart(40, '0')}`, data });
  assert.ok(
    (await Promise.all(Array.from({ length: 12 }, echo))).every((result) => result === data),
  );
});

test('without a majority, calls fail and the socket waits', async (t) => {
  const cluster = await Cluster.start(t);
  const { call, subscribe } = await openSocket(cluster.url);
  const heads = await subscribe('newHeads');
  const repairs = [await cluster.strike('kill', 0), await cluster.strike('kill', 1)];
  await assert.rejects(call('eth_blockNumber'), { code: -32002 });
  await assert.rejects(call('evm_mine'), /the write will not happen/);
  await assert.rejects(
    rpc(cluster.url, 'evm_mine'),
    /stopped: node1, node2\); start them; the write will not happen/,
  );
  assert.doesNotMatch(cluster.programs[2].output, /(start them[^]*){3}/);
  assert.equal((await rpc(cluster.url, 'cluster_status')).node, 'node3');

  await Promise.all(repairs.map((repair) => repair()));
  await call('evm_mine');
  await until(() => heads.length > 0);
  assert.equal(await call('eth_blockNumber'), '0x1');

  const thaws = await Promise.all([0, 1, 2].map((index) => cluster.strike('freeze', index)));
  await Promise.all(
    [call('evm_mine'), rpc(cluster.url, 'evm_mine')].map((write) =>
      assert.rejects(write, /may still happen/),
    ),
  );
  await Promise.all(thaws.map((thaw) => thaw()));
});

test('a socket that cannot continue is closed with the reason', async (t) => {
  const cluster = await Cluster.start(t);
  const { url, members, gateway } = cluster;
  await rpc(url, 'chain_create', [{ name: 'side' }]);
  const named = await listen(`${url}/chain/side`);
  await rpc(url, 'chain_delete', ['side']);
  assert.match(await named.closed, /deleted/);

  const used = await cluster.memberInUse();
  const owner = (used + 2) % 3;
  await rpc(members[owner], 'branch_create', [{ name: 'b' }]);
  const branch = await openSocket(`${url}/branch/b`);
  await (
    await cluster.strike('kill', used)
  )();
  const heal = await cluster.strike('partition', owner);
  await branch.call('evm_mine');
  assert.equal(await rpc(`${url}/branch/b`, 'eth_blockNumber'), '0x1');
  await heal();
  await (
    await cluster.strike('kill', owner)
  )();
  assert.match(await branch.closed, /member .* is lost/);

  const restartAll = async (meanwhile) => {
    await Promise.all([0, 1, 2].map((index) => cluster.strike('stop', index)));
    meanwhile?.();
    [0, 1, 2].forEach(cluster.restart);
    await Promise.all(cluster.programs.map((program) => program.until(/Listening on/g)));
  };
  const missing = await listen(url);
  gateway.child.kill('SIGSTOP');
  await restartAll();
  await rpc(members[0], 'evm_mine');
  await Promise.all(members.map((member) => rpc(member, 'eth_blockNumber')));
  gateway.child.kill('SIGCONT');
  assert.match(await missing.closed, /without a gap/);

  const replaced = await listen(url);
  await restartAll(() => rmSync(join(cluster.folder, '.praline'), { recursive: true }));
  assert.match(await replaced.closed, /replaced/);
  await cluster.untilReady();
  assert.equal(await rpc(url, 'eth_blockNumber'), '0x0');
});

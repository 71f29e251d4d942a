// Tests the WebSockets of a gateway, by comparing them with those of a member that does not fail.

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { accounts, rpc } from '../lib/nodes.mjs';
import { Cluster, FAULTS, openSocket, until } from './cluster.mjs';

const LOGGER = `0x${'aa'.repeat(20)}`;
const TWO_LOGS = '0x5f5fa05f5fa0';
const TOPICS = [
  ['newHeads'],
  ['logs', { address: LOGGER }],
  ['newPendingTransactions'],
  ['transactionReceipts'],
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
  await assert.rejects(rpc(cluster.url, 'evm_mine'), /the write will not happen/);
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

// Tests that an attempt which the gateway has given up has no effect when it arrives after all.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { accounts, rpc } from '../lib/nodes.mjs';
import { Cluster, openSocket, REVERTS, until } from './cluster.mjs';

const cluster = await Cluster.startWithLinks({ after });
const { url, members, gatewayLinks, peerLinks } = cluster;
const from = accounts[0].address;
const DOOR = `0x${'dd'.repeat(20)}`;
const sentCount = (member) => rpc(member, 'eth_getTransactionCount', [from, 'pending']);

const transports = {
  HTTP: async () => ({ call: (method, ...params) => rpc(url, method, params) }),
  'a socket': () => openSocket(url),
};

/** Each begins to hold up the requests to a member, and returns the function that delivers them. */
const delays = {
  'a cut link': (used) => {
    gatewayLinks[used].cut();
    return () => gatewayLinks[used].mend();
  },
  'a link that is reset while its bytes travel': (used) => {
    gatewayLinks[used].cut();
    sleep(200).then(() => gatewayLinks[used].resetClients());
    return () => gatewayLinks[used].mend();
  },
  'a frozen member': (used) => cluster.strike('freeze', used),
  'a queue in the member': async (used) => {
    await rpc(members[used], 'cluster_rpcFault', [`node${used + 1}`, { hang: true }]);
    return () => rpc(members[used], 'cluster_heal');
  },
};

for (const [transport, open] of Object.entries(transports)) {
  for (const [delay, begin] of Object.entries(delays)) {
    test(`calls over ${transport} do not act after ${delay} (safety)`, async () => {
      const used = await cluster.memberInUse();
      const steady = members[(used + 1) % 3];
      const { call, socket } = await open();
      await call('anvil_setCode', DOOR, REVERTS);
      const filter = await call('eth_newBlockFilter');
      const sent = await sentCount(steady);
      await call('evm_mine');
      const tooDeep = Number(await call('eth_blockNumber')) + 2;

      const deliver = await begin(used);
      const [, first] = await Promise.all([
        assert.rejects(call('eth_sendTransaction', { from, to: DOOR }), /execution reverted/),
        call('eth_getFilterChanges', filter),
        assert.rejects(call('anvil_rollback', tooDeep)),
      ]);
      assert.equal(first.length, 1);

      // From here on, each of these calls would have an effect.
      await rpc(steady, 'anvil_setCode', [DOOR, '0x']);
      await rpc(steady, 'anvil_mine', [3]);
      const height = await rpc(steady, 'eth_blockNumber');
      await deliver();
      await cluster.untilReady();

      await rpc(members[used], 'anvil_setCode', [DOOR, '0x']);
      assert.equal(await sentCount(members[used]), sent);
      assert.equal(await call('eth_blockNumber'), height);
      assert.equal((await call('eth_getFilterChanges', filter)).length, 3);
      socket?.close();
    });
  }

  test(`a refused send over ${transport} is not mined when its first member reaches the leader (safety)`, async () => {
    const used = await cluster.memberInUse();
    const leader = (used + 1) % 3;
    await rpc(url, 'cluster_transferLeader', [`node${leader + 1}`]);
    await rpc(url, 'anvil_setCode', [DOOR, '0x']);
    const sent = await sentCount(url);
    const { call, socket } = await open();

    // Only the transaction is this large, so the link fails after the estimate.
    const toLeader = peerLinks[used][leader];
    toLeader.cutAtBytes = 3000;
    const data = `0x${'01'.repeat(3000)}`;
    const sending = call('eth_sendTransaction', { from, to: DOOR, data });
    await until(() => toLeader.isCut);
    await rpc(members[leader], 'anvil_setCode', [DOOR, REVERTS]);
    await assert.rejects(sending, /execution reverted/);

    await toLeader.mend();
    await cluster.untilReady();
    assert.equal(await sentCount(members[used]), sent);
    socket?.close();
  });

  test(`a slow call over ${transport} outlasts a silent gateway`, async () => {
    const { call, socket } = await open();
    await call('evm_setAutomine', false);
    const mining = call('eth_sendTransactionSync', { from, to: from });
    await until(async () => (await rpc(members[0], 'txpool_status')).pending === '0x1');

    cluster.gateway.child.kill('SIGSTOP');
    await sleep(2000);
    await rpc(members[0], 'evm_mine');
    cluster.gateway.child.kill('SIGCONT');
    assert.equal((await mining).status, '0x1');
    await call('evm_setAutomine', true);
    await cluster.untilReady();
    socket?.close();
  });
}

test('the fence adds no entry to the log', async () => {
  const entriesOfSend = async (target) => {
    const committed = async () => (await rpc(target, 'cluster_status')).appliedIndex;
    await sentCount(target);
    const before = await committed();
    await rpc(target, 'eth_sendTransaction', [{ from, to: from }]);
    return (await committed()) - before;
  };
  assert.deepEqual([await entriesOfSend(members[0]), await entriesOfSend(url)], [1, 1]);
});

test('the gateway names a member whose link is too slow for the fence', async () => {
  gatewayLinks[1].delayMs = 900;
  await cluster.gateway.until(/node2 takes longer than 600 ms/g);
  gatewayLinks[1].delayMs = 0;
});

// Tests apps without a gateway: the manual's recipes as they are printed, and what they rely on.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as ethers from 'ethers';
import { http } from 'viem';
import { accounts, rpc } from '../lib/nodes.mjs';
import { freePorts, praline, root, start } from '../lib/serve.mjs';
import { ethersApp, pythonApp, survive, viemApp } from './apps.mjs';
import { Cluster, until } from './cluster.mjs';

function recipesFor({ members }) {
  const ports = members.map((url) => new URL(url).port).join(', ');
  const page = readFileSync(`${root}docs/failover.md`, 'utf8').replaceAll(
    '8545, 8546, 8547',
    ports,
  );
  const code = (language) =>
    page
      .split(`\`\`\`${language}\n`)
      .slice(1)
      .map((rest) => rest.split('```')[0])
      .join('\n');
  const run = new Function(
    '{ http, FetchRequest, JsonRpcProvider, toUtf8Bytes }',
    `${code('js')} return { post, transport, provider };`,
  );
  return { ...run({ ...ethers, http }), python: code('python') };
}

test('the recipes lose and double nothing (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { transport, provider, python } = recipesFor(cluster);
  const apps = {
    viem: viemApp(transport),
    ethers: ethersApp(ethers, provider),
    'web3.py': pythonApp(python),
  };

  await survive(t, cluster, apps, async (untilProgress) => {
    for (let step = 0; step < 10; step += 1) {
      const repair = await cluster.strike(step % 3 ? 'kill' : 'stop', 0);
      await untilProgress();
      await repair();
    }
  });
});

test('a graceful stop keeps the filters that are being polled (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { post } = recipesFor(cluster);
  const steady = cluster.members[1];
  const filters = await Promise.all(
    Array.from({ length: 8 }, () => rpc(steady, 'eth_newBlockFilter')),
  );
  const counts = filters.map(() => 0);
  const poll = async (id, index) => {
    const text = await post(
      JSON.stringify({ id: 1, method: 'eth_getFilterChanges', params: [id] }),
    );
    counts[index] += (JSON.parse(text).result ?? assert.fail(text)).length;
  };

  let isBusy = true;
  const repeat = async (work) => {
    while (isBusy) await work();
  };
  const stops = async () => {
    for (let round = 0; round < 4; round += 1) {
      const before = counts[0];
      await until(() => counts[0] > before + 10);
      await (
        await cluster.strike('stop', 0)
      )();
    }
  };
  await Promise.all([
    stops().finally(() => (isBusy = false)),
    repeat(() => rpc(steady, 'evm_mine')),
    ...filters.map((id, index) => repeat(() => poll(id, index))),
  ]);

  await Promise.all(filters.map(poll));
  assert.deepEqual(new Set(counts), new Set([Number(await rpc(steady, 'eth_blockNumber'))]));
});

test('a signed send that is repeated at once after a failure gets its hash', async (t) => {
  const cluster = await Cluster.start(t);
  const { address, privateKey } = accounts[0];
  for (let nonce = 0; nonce < 8; nonce += 1) {
    const signed = await new ethers.Wallet(privateKey).signTransaction({
      to: address,
      nonce,
      chainId: 31337,
      gasLimit: 21000,
      gasPrice: 1e10,
    });
    const sendAt = (index) => rpc(cluster.members[index], 'eth_sendRawTransaction', [signed]);
    // A restarted member is ready once it reaches the leader, and node2 may connect to it later.
    await until(async () => {
      const { members } = await rpc(cluster.members[1], 'cluster_status');
      return members.every(({ reachable }) => reachable);
    });
    await rpc(cluster.members[1], 'cluster_transferLeader', [`node${1 + (nonce % 3)}`]);
    const hash = await sendAt(0);
    await assert.rejects(sendAt(1), /nonce too low/);

    // The repeat does not wait for the end of a killed process.
    const fault = nonce % 2 ? 'freeze' : 'kill';
    const striking = cluster.strike(fault, 0);
    if (fault === 'freeze') await striking;
    assert.equal(await sendAt(1), hash);
    const repair = await striking;
    await repair();
  }
});

test('one process reports a lost member, the new leader and the return, each once', async (t) => {
  const port = await freePorts(3);
  const program = start(praline, ['--port', `${port}`, '--allow-faults']);
  t.after(() => program.stop());
  await program.until(/Listening on/g, 3);
  const survivor = `http://127.0.0.1:${port + 2}`;
  await rpc(survivor, 'cluster_transferLeader', ['node1']);

  await rpc(survivor, 'cluster_kill', ['node1']);
  await program.until(/node1 is gone[^]*node[23] leads/g);
  await rpc(survivor, 'cluster_restart', ['node1']);
  await program.until(/node1 is back/g);
  assert.deepEqual(program.output.match(/node1 is (gone|back)/g), [
    'node1 is gone',
    'node1 is back',
  ]);
});

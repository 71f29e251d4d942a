// Stops the other members while clients with their default settings write at a follower, without a
// gateway. PRALINE_STALLS sets the number of stalls.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { JsonRpcProvider } from 'ethers';
import { createTestClient, http, numberToHex, walletActions } from 'viem';
import { foundry } from 'viem/chains';
import { accounts, rpc } from '../lib/nodes.mjs';
import { serve, start } from '../lib/serve.mjs';
import { until } from './cluster.mjs';

const stallCount = Number(process.env.PRALINE_STALLS ?? 3);
/** A stall up to this length must give no error. */
const SHORT_SECONDS = 3;
const SECONDS = [2, 3, 12, 1, 6, 2.6, 20, 1.4, 4.8, 9.5, 5.2, 15, 3, 7, 10];

/** Returns the writes of each library. All but `mine` give one wei to an address. */
function writesAt(url) {
  const viem = createTestClient({ mode: 'anvil', chain: foundry, transport: http(url) }).extend(
    walletActions,
  );
  const ethers = new JsonRpcProvider(url);
  const payment = (sender, to) => ({ from: accounts[sender].address, to, value: '0x1' });
  return {
    'viem cheat': (to) => viem.request({ method: 'anvil_addBalance', params: [to, '0x1'] }),
    'viem mine': () => viem.mine({ blocks: 1 }),
    'viem payment': (to) =>
      viem.sendTransaction({ account: accounts[0].address, to, value: 1n, gas: 300_000n }),
    'ethers cheat': (to) => ethers.send('anvil_addBalance', [to, '0x1']),
    'ethers payment': (to) => ethers.send('eth_sendTransaction', [payment(1, to)]),
  };
}

/** Returns the same for web3.py, which runs in a process for each kind of write. */
function pythonWrite(t, url, kind) {
  const script = join(import.meta.dirname, 'writer.py');
  const args = ['-u', script, url, kind, accounts[2].address];
  const program = start(process.env.PRALINE_PYTHON, args, { stdio: 'pipe' });
  t.after(() => program.stop());
  return async (to) => {
    program.output = '';
    program.child.stdin.write(`${to}\n`);
    await program.until(/^(done|failed.*)\n/gm);
    if (!program.output.includes('done\n')) throw new Error(program.output);
  };
}

test('no write acts twice, and a short stall gives no error (safety)', async (t) => {
  const { urls, programs, stop } = await serve('three', { nodeFlags: [] });
  t.after(stop);
  const [url] = urls;
  const writes = {
    ...writesAt(url),
    'web3.py cheat': pythonWrite(t, url, 'cheat'),
    'web3.py mine': pythonWrite(t, url, 'mine'),
    'web3.py payment': pythonWrite(t, url, 'payment'),
  };
  const signalOthers = (signal) => programs.slice(1).forEach(({ child }) => child.kill(signal));
  const isFollower = async () => {
    await rpc(url, 'cluster_transferLeader', ['node2']).catch(() => {});
    return (await rpc(url, 'cluster_status')).leader === 'node2';
  };
  let addressCount = 0;
  let errorCount = 0;

  for (let turn = 0; turn < stallCount; turn += 1) {
    await until(isFollower);
    const firstBlock = Number(await rpc(url, 'eth_blockNumber'));
    const calls = [];
    let isOver = false;
    const writers = Object.entries(writes).map(async ([name, write]) => {
      while (!isOver) {
        addressCount += 1;
        const to = numberToHex(0x1000_0000 + addressCount, { size: 20 });
        const error = await write(to).then(
          () => null,
          (failure) => failure,
        );
        calls.push({ name, to, error });
        await sleep(20);
      }
    });
    await until(() => new Set(calls.map(({ name }) => name)).size === writers.length);

    const seconds = SECONDS[turn % SECONDS.length];
    signalOthers('SIGSTOP');
    await sleep(seconds * 1000);
    signalOthers('SIGCONT');
    isOver = true;
    await Promise.all(writers);
    await until(isFollower);

    const failed = calls.filter(({ error }) => error);
    errorCount += failed.length;
    if (seconds <= SHORT_SECONDS) assert.deepEqual(failed, [], `after ${seconds} s`);
    await assertOneEffectEach(url, calls, firstBlock);
  }
  t.diagnostic(`${addressCount} writes, ${errorCount} errors, ${stallCount} stalls`);
});

async function assertOneEffectEach(url, calls, firstBlock) {
  const mines = calls.filter(({ name }) => name.endsWith('mine'));
  for (const { name, to, error } of calls.filter((call) => !mines.includes(call))) {
    const balance = Number(await rpc(url, 'eth_getBalance', [to, 'latest']));
    assert.ok(balance === 1 || (error && balance === 0), `${name} has acted ${balance} times`);
  }

  let emptyBlocks = 0;
  const head = Number(await rpc(url, 'eth_blockNumber'));
  for (let number = firstBlock + 1; number <= head; number += 1) {
    const count = await rpc(url, 'eth_getBlockTransactionCountByNumber', [numberToHex(number)]);
    if (Number(count) === 0) emptyBlocks += 1;
  }
  const sure = mines.filter(({ error }) => !error).length;
  assert.ok(emptyBlocks >= sure && emptyBlocks <= mines.length, `${emptyBlocks} empty blocks`);
}

// Failures keep their explanations beside reverts, are counted in bulk, and say why they have none.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { id, toBeHex } from 'ethers';
import { startNode, temporary } from '../node.mjs';

const LOOP = `0x${'c0de'.padStart(40, '0')}`;
/** Counts from 0 to its input, and reverts. */
const LOOP_CODE = '0x5f5b600101805f35116001575f5ffd';
const ECHO = `0x${'ec40'.padStart(40, '0')}`;
/** Reverts with its input. */
const ECHO_CODE = '0x365f5f37365ffd';

async function serve(t, ...flags) {
  const node = await startNode(t, ['--nodes', '1', ...flags], { cwd: temporary(t) });
  await node.call('anvil_setCode', LOOP, LOOP_CODE);
  await node.call('anvil_setCode', ECHO, ECHO_CODE);
  return node;
}

async function failAll({ url }, inputs) {
  const calls = inputs.map((data, index) => ({
    jsonrpc: '2.0',
    id: index,
    method: 'eth_call',
    params: [{ to: ECHO, data }],
  }));
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(calls) });
  assert.ok((await response.json()).every(({ error }) => error.code === 3));
}

const errorWith = (name, number) => id(name).slice(0, 10) + toBeHex(number, 32).slice(2);
const count = (text, pattern) => [...text.matchAll(pattern)].length;

test('a burst explains each kind once, and keeps the links and the newest failures', async (t) => {
  const node = await serve(t);
  // The first failures are explained, which can keep a busy machine below the rate.
  let sent = 0;
  while (!node.program.output.includes('A failure of this kind')) {
    assert.ok(sent < 50_000, 'no burst began');
    await failAll(
      node,
      Array.from({ length: 500 }, () => errorWith('Common', sent++)),
    );
  }
  const last = errorWith('Common', 1e9);
  await failAll(node, [last, errorWith('Rare', 1), ...Array(20).fill(last)]);

  const [newest, rare] = await node.call('cluster_failedCalls');
  assert.deepEqual([newest.input, newest.count, rare.input], [last, 21, errorWith('Rare', 1)]);
  assert.equal((await node.call('debug_callTree', newest.id)).stackTrace.data, last);

  await node.program.until(/Further failures: \d+\n/g);
  await node.program.until(/RPC request failed/g, sent + 22);
  const { output } = node.program;
  assert.ok(output.includes(`#/failure/${rare.id}`));
  const links = output.matchAll(/of this kind was explained earlier: \S+\/failure\/(\w+)/g);
  for (const link of new Set([...links].map(([, own]) => own))) {
    const { stackTrace } = await node.call('debug_callTree', link);
    assert.equal(stackTrace.data.slice(0, 10), last.slice(0, 10));
  }
});

test('another client’s reverts take no explanation away', async (t) => {
  const { call, program } = await serve(t);
  const [from] = await call('eth_accounts');
  let isDone = false;
  const reverting = (async () => {
    while (!isDone) {
      const snapshot = await call('evm_snapshot');
      await call('eth_sendTransaction', { from, to: from });
      await call('evm_revert', snapshot);
    }
  })();
  for (let round = 0; round < 30; round++) {
    const data = toBeHex(20_000 + round, 32);
    await assert.rejects(call('eth_call', { to: LOOP, data }), /reverted/);
  }
  isDone = true;
  await reverting;

  const listed = await call('cluster_failedCalls');
  assert.deepEqual(
    listed.map((failure) => failure.count),
    Array(30).fill(1),
  );
  await program.until(/Debug: \S+#\/failure\//g, 30);
  assert.equal(count(program.output, /No explanation/g), 0);
});

test('a failure that is too large to record says so', async (t) => {
  const config = join(temporary(t), 'small.toml');
  writeFileSync(config, '[server]\nresponse_bytes_max = 1000000\n');
  const { call, program } = await serve(t, '--config', config);
  await assert.rejects(call('eth_call', { to: LOOP, data: toBeHex(400_000, 32) }), /reverted/);
  await program.until(/No explanation for this eth_call: .*1000000/g);
});

test('a block with more failures than are explained says so', async (t) => {
  const { call, program } = await serve(t, '--no-mining');
  const [from] = await call('eth_accounts');
  for (let index = 0; index < 65; index++)
    await call('eth_sendTransaction', { from, to: ECHO, gas: '0xffff' });
  await call('evm_mine');
  await program.until(/No explanation for some failures of block 1: only the first 64/g);
});

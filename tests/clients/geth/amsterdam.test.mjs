// Forks a real geth around its activation of Amsterdam, with Praline's default flags.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accounts, receiptOf, refused, rpc } from '../lib/nodes.mjs';
import { serve } from '../lib/serve.mjs';

const from = accounts[0].address;
/** Reads a word far out in memory, which takes 132 million gas. */
const HEAVY = { from, data: '0x627f000051' };
let newAccounts = 0;

async function start(t, target) {
  const { urls, programs, stop } = await serve(target);
  t.after(stop);
  return { fork: urls[1], geth: /http:.*/.exec(programs[0].output)[0] };
}

async function gasOfANewAccount(fork) {
  const to = `0x${`${++newAccounts}`.padStart(40, 'a')}`;
  const hash = await rpc(fork, 'eth_sendTransaction', [{ from, to, value: '0x1' }]);
  const { status, gasUsed } = await receiptOf(fork, hash);
  assert.equal(status, '0x1');
  return Number(gasUsed);
}

async function readsAsGeth({ fork, geth }, block = 'latest') {
  const gasOf = async (url) =>
    (await rpc(url, 'debug_traceCall', [HEAVY, block, { tracer: 'callTracer' }])).gasUsed;
  assert.equal(await gasOf(fork), await gasOf(geth));
  assert.equal(await rpc(fork, 'eth_call', [HEAVY, block]), '0x');
  await refused(rpc(fork, 'eth_estimateGas', [HEAVY]), -32000, /exceeds allowance/);
}

test('a new fork has the new rules, and answers what its provider answers', async (t) => {
  const nodes = await start(t, 'after-amsterdam');
  await readsAsGeth(nodes);
  await readsAsGeth(nodes, '0x1');
  assert.equal(await gasOfANewAccount(nodes.fork), 204_600);
});

for (const keepChanges of [true, false]) {
  test(`an older fork keeps its rules until a ${keepChanges ? 'refresh' : 'reset'}`, async (t) => {
    const nodes = await start(t, 'before-amsterdam');
    const { fork, geth } = nodes;
    await readsAsGeth(nodes);
    await rpc(geth, 'dev_wait', [60]);
    await rpc(fork, 'evm_increaseTime', [120]);
    for (let sends = 0; sends < 3; sends++) assert.equal(await gasOfANewAccount(fork), 21_000);
    const { url: branch } = await rpc(fork, 'branch_create');

    await rpc(fork, 'anvil_reset', [{ forking: { blockNumber: 2 }, keepChanges }]);
    assert.equal(Number(await rpc(fork, 'eth_getTransactionCount', [from])), keepChanges ? 3 : 0);
    await readsAsGeth(nodes);
    assert.equal(await gasOfANewAccount(fork), 204_600);
    assert.equal(await gasOfANewAccount(branch), 21_000);

    await rpc(fork, 'anvil_reset', [{ forking: { blockNumber: 1 } }]);
    assert.equal(await gasOfANewAccount(fork), 21_000);
  });
}

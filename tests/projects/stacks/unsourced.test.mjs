// What a fork without sources says about a failure, and when: after the response, in order, and
// whatever happens to the chain meanwhile.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { id, toBeHex } from 'ethers';
import { explanations } from '../../../src/npm/lib/explanations.cjs';
import { praline } from '../../clients/lib/serve.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';
import { deployCoop } from './why/coop.mjs';

const HINT = /pass `--fork-sources`/;
const serve = (t, ...flags) => startNode(t, ['--no-artifacts', ...flags], { cwd: temporary(t) });
const serveOne = (t, ...flags) => serve(t, '--nodes', '1', ...flags);
const count = (text, pattern) => text.match(pattern)?.length ?? 0;

/** Returns a fork with a contract whose explanations cannot end before `release` is called. */
async function stalledFork(t) {
  const { promise, resolve: release } = Promise.withResolvers();
  const sourcify = createServer((_, response) => promise.then(() => response.end('{}')));
  await once(sourcify.listen(0, '127.0.0.1'), 'listening');
  t.after(() => sourcify.close().closeAllConnections());

  const network = await serveOne(t);
  const coop = await deployCoop(network.call);
  const sources = `http://127.0.0.1:${sourcify.address().port}`;
  const fork = await serveOne(t, '--fork-url', network.url, '--fork-sources', sources);
  return { ...fork, ...coop, release };
}

test('the hint appears once in a process, below the first failure in a forked contract', async (t) => {
  const network = await serveOne(t);
  const { request } = await deployCoop(network.call);
  const flags = ['--no-artifacts', '--fork-url', network.url];
  const { all, call, program } = await startNode(t, flags, { cwd: temporary(t), count: 3 });

  const own = `0x${'c'.repeat(40)}`;
  await call('anvil_setCode', own, '0x5f5ffd');
  await assert.rejects(call('eth_call', { to: own }));
  for (const node of all) await assert.rejects(node.call('eth_call', request('pay')));
  const params = [await call('eth_sendTransaction', request('pay'))];
  const failed = { call, kind: 'transaction', title: 'transaction', params };
  assert.match((await explanations([failed, { ...failed }])).at(-1), HINT);
  await program.until(/Debug: \S+\/tx\//g);
  await program.stop();

  const [before, ...after] = program.output.split(HINT);
  assert.deepEqual([count(before, /RPC request failed/g), after.length], [2, 1]);
});

test('a symbol costs no facts, and only a forked token has one', async (t) => {
  // Returns slots 0 to 2 for `symbol()`, and reverts otherwise.
  const code = `0x5f3560e01c63${id('symbol()').slice(2, 10)}146011575f5ffd5b5f545f5260015460205260025460405260605ff3`;
  const deploy = async ({ call }, address, symbol) => {
    await call('anvil_setCode', address, code);
    const text = `0x${Buffer.from(symbol).toString('hex').padEnd(64, '0')}`;
    for (const [slot, word] of [32, symbol.length, text].entries())
      await call('anvil_setStorageAt', address, toBeHex(slot), toBeHex(word, 32));
  };
  const [token, forger, own] = ['1', '2', '3'].map((digit) => `0x${digit.repeat(40)}`);
  const network = await serveOne(t);
  await deploy(network, token, 'USDC.e');
  await deploy(network, forger, 'A"\nat Vault');
  await network.call('evm_mine');
  const fork = await serveOne(t, '--fork-url', network.url);
  await deploy(fork, own, 'MINE');

  const frameOf = async (chain, to) =>
    (await chain.call('debug_stackTrace', { to })).explanation.split('\n')[1].trim();
  await fork.call('eth_getCode', token, 'latest');
  const branch = clientOf((await fork.call('branch_create')).url);
  assert.equal(await frameOf(branch, token), `at "USDC.e"@${token}`);
  assert.equal(await frameOf(fork, forger), `at ${forger}`);
  assert.equal(await frameOf(fork, own), `at ${own}`);

  await network.program.stop();
  assert.equal(await frameOf(fork, token), `at "USDC.e"@${token}`);
  const dump = await fork.call('anvil_dumpState');
  assert.ok(
    !gunzipSync(Buffer.from(dump.slice(2), 'hex')).includes(Buffer.from('USDC.e').toString('hex')),
  );
});

test('an explanation follows the response, and keeps its state and its place', async (t) => {
  const { call, program, request, release } = await stalledFork(t);
  const snapshot = await call('evm_snapshot');
  await call('eth_sendTransaction', request('setFee', 5));
  await assert.rejects(call('eth_call', request('pay')), /reverted/);
  await call('evm_revert', snapshot);
  await call('eth_sendTransaction', request('setFee', 6));
  await assert.rejects(call('eth_estimateGas', request('pay')), /reverted/);
  assert.doesNotMatch(program.output, /RPC request failed/);

  const listing = call('cluster_failedCalls');
  release();
  assert.deepEqual(
    (await listing).map(({ method }) => method),
    ['eth_estimateGas', 'eth_call'],
  );
  await program.until(/Debug: \S+failure/g, 2);
  const lines = program.output.match(/^evm_revert$|(?<=slot 0x0 +)\d, written by .* in block \d/gm);
  assert.deepEqual(
    lines.map((line) => line.split(',')[0]),
    ['5', 'evm_revert', '6'],
  );
});

test('a full queue makes the client wait, and a stopping node finishes what is due', async (t) => {
  const { call, program, request, release } = await stalledFork(t);
  const fail = (round) => assert.rejects(call('eth_call', request('count', round)), /reverted/);
  for (let round = 1; round <= 16; round++) await fail(round);

  let isAnswered = false;
  const waiting = fail(17).then(() => (isAnswered = true));
  await call('eth_blockNumber');
  await call('eth_blockNumber');
  assert.equal(isAnswered, false);
  release();
  await waiting;

  await fail(30_000);
  await program.stop();
  assert.equal(count(program.output, /Debug: \S+failure/g), 18);
});

test('a transaction that has caught a failure lists it only on demand', async (t) => {
  const { call } = await serveOne(t);
  const [from] = await call('eth_accounts');
  const [outer, inner] = ['a', 'b'].map((digit) => `0x${digit.repeat(40)}`);
  await call('anvil_setCode', inner, '0x5f5ffd');
  await call('anvil_setCode', outer, `0x5f5f5f5f5f73${inner.slice(2)}5af1`);
  const hash = await call('eth_sendTransaction', { from, to: outer });

  assert.equal(await call('debug_stackTrace', hash, null, { items: true }), null);
  const { kind, causedBy, alsoFailed } = await call('debug_stackTrace', hash, null, {
    caught: true,
  });
  assert.deepEqual(
    [kind, causedBy, alsoFailed[0].frames],
    ['failedItems', [], [{ address: inner }]],
  );
});

test('`praline trace` prints the failure behind a failure', async (t) => {
  const { call, url } = await serveOne(t);
  const [from] = await call('eth_accounts');
  const [outer, inner] = ['a', 'b'].map((digit) => `0x${digit.repeat(40)}`);
  await call('anvil_setCode', inner, '0x60015ffd');
  // This calls the inner contract, and reverts with other data if that call has failed.
  await call('anvil_setCode', outer, `0x5f5f5f5f5f73${inner.slice(2)}5af160235760025ffd5b`);
  const hash = await call('eth_sendTransaction', { from, to: outer, gas: '0x20000' });

  const { explanation } = await call('debug_stackTrace', hash);
  assert.match(explanation, /caused by/);
  const { stdout } = await promisify(execFile)(praline, ['trace', hash, '--url', url]);
  assert.ok(stdout.endsWith(`\n${explanation}\n`), stdout);
});

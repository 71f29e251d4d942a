// Compares the causes and stack traces of failing calls with those of Hardhat's node.
//
// With the optimizer Hardhat often names a function that did not run. So the true frames are Hardhat's for the plain build, and
// every build is compared with them.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { failingCalls } from './cases.js';
import { clientOf, startNode, temporary } from '../node.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));

/** @returns {Record<string, {message: string, frames: string[]}>} */
const ofHardhat = (/** @type {string} */ build) =>
  JSON.parse(execFileSync(process.execPath, ['reference.mjs'], { cwd: here, env: { ...process.env, BUILD: build }, encoding: 'utf8' }));

const truth = ofHardhat('plain');
/** Hardhat has no frame here. */
const OWN_FRAMES = new Map([['out of gas', ['spin:129']]]);

const INNER_CALL = 'reverted with TooSmall(given: 3, least: 10)\n    at Vault.take (sources/Failing.sol:50)\n    at Router.swap (sources/Failing.sol:149)';

const lines = readFileSync(`${here}sources/Failing.sol`, 'utf8').split('\n');

/** Returns whether a frame is the first line of a function that ran, or of its block of assembly. */
function isDeclarationIn(/** @type {string} */ frame, /** @type {string[]} */ expected) {
  const [name, line] = frame.split(':');
  return expected.some((it) => it.startsWith(`${name}:`)) && new RegExp(`^\\s*((function |modifier )?${name}\\(|assembly )`).test(lines[Number(line) - 1]);
}

/** The least number of calls with Hardhat's top frame. The others must have a true frame, or no line. */
const FLOORS = { plain: 42, optimized: 42, ir: 33 };

for (const [build, floor] of Object.entries(FLOORS)) {
  test(`${build}: causes and frames are those of Hardhat's node`, async (t) => {
    if (build !== 'plain') ofHardhat(build);
    const artifacts = `${here}artifacts/${build}`;
    const node = await startNode(t, ['--like', 'hardhat', '--artifacts', artifacts]);
    const [wrong, less] = [/** @type {string[]} */ ([]), /** @type {string[]} */ ([])];
    const calls = Object.entries(await failingCalls(node, artifacts));
    for (const [name, call] of calls) {
      const { message } = await node.call('eth_call', call).then(() => assert.fail(name), (error) => error);
      const trace = await node.call('debug_stackTrace', call);
      const placed = trace.frames.filter((/** @type {any} */ it) => it.line);
      const frames = placed.map((/** @type {any} */ it) => `${it.function ?? 'unrecognized-selector'}:${it.line}`);
      const expected = OWN_FRAMES.get(name) ?? truth[name].frames;
      const isTrue = frames.every((/** @type {string} */ frame) => expected.includes(frame) || isDeclarationIn(frame, expected));
      const told = `${name}: ${message} at ${frames}; expected ${truth[name].message} at ${expected}`;
      if (!isTrue || (message !== truth[name].message && trace.kind !== 'noReason')) wrong.push(told);
      else if (frames[0] !== expected[0] || message !== truth[name].message) less.push(told);
    }
    t.diagnostic(`${calls.length - wrong.length - less.length} of ${calls.length} equal; less is said of:\n${less.join('\n')}`);
    assert.deepEqual(wrong, []);
    assert.ok(calls.length - less.length >= floor, less.join('\n'));
  });
}

test('a failed call, estimate and transaction print their stack traces, and keep their errors', async (t) => {
  const artifacts = `${here}artifacts/plain`;
  const node = await startNode(t, ['--nodes', '1', '--artifacts', artifacts]);
  const call = (await failingCalls(node, artifacts))['inner call'];
  const text = INNER_CALL;
  const methods = ['eth_call', 'eth_estimateGas', 'eth_fillTransaction', 'eth_signTransaction', 'eth_sendTransaction'];
  for (const method of methods) await assert.rejects(node.call(method, call), { code: 3, message: 'execution reverted' });
  methods.push('eth_createAccessList');
  assert.match((await node.call('eth_createAccessList', call)).error, /revert/);
  const hash = await node.call('eth_sendTransaction', { ...call, gas: '0x30000' });
  const printed = text.replace(':50)', '$&\n    if (amount < 10) revert TooSmall(amount, 10);\n      amount  3, an argument of take');
  await node.program.until(new RegExp(printed.replace(/[()]/g, '\\$&'), 'g'), methods.length + 1);
  assert.equal((await node.call('debug_stackTrace', hash)).text, text);
  const listed = await node.call('cluster_failedCalls');
  assert.deepEqual(listed.map((/** @type {any} */ it) => [it.method, it.text]), methods.toReversed().map((method) => [method, text]));
  assert.equal(await node.call('debug_stackTrace', { to: `0x${'12'.repeat(20)}` }), null);
});

test('a call that fails in a sequence has a stack trace, on the state that the sequence has reached', async (t) => {
  const artifacts = `${here}artifacts/plain`;
  const node = await startNode(t, ['--nodes', '1', '--artifacts', artifacts]);
  const call = (await failingCalls(node, artifacts))['inner call'];
  const signed = await node.call('eth_signTransaction', { ...call, gas: '0x30000' });
  await node.call('eth_callBundle', { txs: [signed.raw ?? signed], blockNumber: '0x99', stateBlockNumber: 'latest' });
  // From here on, only the sequences have the router's code.
  const stateOverrides = { [call.to]: { code: await node.call('eth_getCode', call.to, 'latest') } };
  await node.call('anvil_setCode', call.to, '0x');
  await node.call('eth_simulateV1', { blockStateCalls: [{ stateOverrides }, { calls: [call] }] });
  await node.call('eth_callMany', [{ transactions: [{ to: call.from }, call] }], null, stateOverrides);
  const listed = (await node.call('cluster_failedCalls')).map(({ method, text }) => [method, text]);
  assert.deepEqual(listed, ['eth_callMany', 'eth_simulateV1', 'eth_callBundle'].map((method) => [method, INNER_CALL]));
  await node.program.until(/at Router\.swap/g, 3);
});

test('like Hardhat, it finds the artifacts of a project that is compiled after the start', async (t) => {
  const cwd = temporary(t);
  writeFileSync(join(cwd, 'hardhat.config.js'), '');
  const node = await startNode(t, ['--like', 'hardhat'], { cwd });
  const call = (await failingCalls(node, `${here}artifacts/plain`))['unknown selector'];
  await assert.rejects(node.call('eth_call', call), { message: 'Transaction reverted without a reason string' });
  cpSync(`${here}artifacts/plain`, join(cwd, 'build/artifacts'), { recursive: true });
  const { message } = truth['unknown selector'];
  await assert.rejects(node.call('eth_call', call), { message });
  await assert.rejects(node.call('eth_sendTransaction', { ...call, gas: '0x30000' }), { message });
  const halt = { code: 3, message: 'VM Exception while processing transaction: invalid opcode', data: '0x' };
  await assert.rejects(node.call('eth_sendTransaction', { data: '0xfe' }), halt);
});

test('forks and branches explain their failures', async (t) => {
  const artifacts = `${here}artifacts/plain`;
  const network = await startNode(t, ['--nodes', '1']);
  const call = (await failingCalls(network, artifacts))['inner call'];
  // Each has to fetch the contracts.
  const forked = () => startNode(t, ['--nodes', '1', '--fork-url', network.url, '--artifacts', artifacts]);
  const [fork, parent] = await Promise.all([forked(), forked()]);
  await parent.call('branch_create', { name: 'one' });
  for (const [chain, { program }] of /** @type {const} */ ([[fork, fork], [clientOf(`${parent.url}/branch/one`), parent]])) {
    assert.equal((await chain.call('debug_stackTrace', call)).text, INNER_CALL);
    await assert.rejects(chain.call('eth_call', call), { code: 3 });
    const hash = await chain.call('eth_sendTransaction', { ...call, gas: '0x30000' });
    assert.equal((await chain.call('debug_stackTrace', hash)).text, INNER_CALL);
    await program.until(/at Router\.swap/g, 2);
  }
  const hash = await network.call('eth_sendTransaction', { ...call, gas: '0x30000' });
  const replay = await startNode(t, ['--nodes', '1', '--fork-url', network.url, '--fork-transaction-hash', hash, '--artifacts', artifacts]);
  assert.equal((await replay.call('debug_stackTrace', hash)).text, INNER_CALL);
});

test('a call that fails only until a fork has fetched its facts is not reported', async (t) => {
  const network = await startNode(t, ['--nodes', '1']);
  const to = `0x${'12'.repeat(20)}`;
  // Reverts while slot 0 is zero.
  await network.call('anvil_setCode', to, '0x5f546008575f5ffd5b');
  await network.call('anvil_setStorageAt', to, '0x0', `0x${'01'.repeat(32)}`);
  await network.call('evm_mine');
  const fork = await startNode(t, ['--nodes', '1', '--fork-url', network.url, '--artifacts', `${here}artifacts/plain`]);
  // With the code at hand, only the call itself fetches the slot.
  await fork.call('eth_getCode', to);
  assert.equal(await fork.call('eth_call', { to }), '0x');
  assert.deepEqual(await fork.call('cluster_failedCalls'), []);
});

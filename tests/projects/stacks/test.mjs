// Compares the causes and stack traces of failing calls with those of Hardhat's node.
//
// With the optimizer Hardhat often names a function that did not run. So the true frames are Hardhat's for the plain build, and
// every build is compared with them.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { failingCalls } from './cases.js';
import { startNode } from '../node.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));

/** @returns {Record<string, {message: string, frames: string[]}>} */
const ofHardhat = (/** @type {string} */ build) =>
  JSON.parse(execFileSync(process.execPath, ['reference.mjs'], { cwd: here, env: { ...process.env, BUILD: build }, encoding: 'utf8' }));

const truth = ofHardhat('plain');
/** Hardhat has no frame here. */
const OWN_FRAMES = new Map([['out of gas', ['spin:129']]]);

const lines = readFileSync(`${here}sources/Failing.sol`, 'utf8').split('\n');

/** Returns whether a frame is the first line of a function that ran, or of its block of assembly. */
function isDeclarationIn(/** @type {string} */ frame, /** @type {string[]} */ expected) {
  const [name, line] = frame.split(':');
  return expected.some((it) => it.startsWith(`${name}:`)) && new RegExp(`^\\s*((function |modifier )?${name}\\(|assembly )`).test(lines[Number(line) - 1]);
}

/** The least number of calls with Hardhat's top frame. The others must have a true frame, or no line. */
const FLOORS = { plain: 42, optimized: 42, ir: 31 };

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
  const text = 'reverted with TooSmall(given: 3, least: 10)\n    at Vault.take (sources/Failing.sol:50)\n    at Router.swap (sources/Failing.sol:149)';
  const methods = ['eth_call', 'eth_estimateGas', 'eth_sendTransaction'];
  for (const method of methods) await assert.rejects(node.call(method, call), { code: 3, message: 'execution reverted' });
  const hash = await node.call('eth_sendTransaction', { ...call, gas: '0x30000' });
  await node.program.until(new RegExp(text.replace(/[()]/g, '\\$&'), 'g'), 4);
  assert.equal((await node.call('debug_stackTrace', hash)).text, text);
  const listed = await node.call('cluster_failedCalls');
  assert.deepEqual(listed.map((/** @type {any} */ it) => [it.method, it.text]), methods.toReversed().map((method) => [method, text]));
  assert.equal(await node.call('debug_stackTrace', { to: `0x${'12'.repeat(20)}` }), null);
});

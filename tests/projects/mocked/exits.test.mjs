// Checks that the exit code of each runner tells the truth.
//
//   node tests/projects/alone.mjs mocked/exits.test.mjs

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { HOSTS, countsOf, hardhats } from './hosts.mjs';

const REPLACED = 'sockets,fetch,timers';

for (const [host, run] of Object.entries(HOSTS).filter(([name]) => !/DOM|workers/.test(name))) {
  test(`${host}: the exit code follows the tests, which leave a listener and a request`, async () => {
    const passed = await run({ REPLACED });
    assert.deepEqual([passed.code, countsOf(passed.output)], [0, [2, 0]], passed.output);

    const failed = await run({ REPLACED, FAIL: '1' });
    assert.deepEqual([failed.code, countsOf(failed.output)], [1, [1, 1]], failed.output);
  });
}

/** Runs one test of mocha in Hardhat, with `provider` and without a time limit. */
function runTest(version, body) {
  const text = `it('waits', async function () {
    const { provider } = await require('./specs/connect.cjs')();
    this.test.clearTimeout();
    ${body}
  });`;
  writeFileSync(join(hardhats[version].folder, 'waits.cjs'), text);
  return hardhats[version].run(['test', '--no-compile', 'waits.cjs']);
}

for (const version of [2, 3]) {
  test(`Hardhat ${version}: a run that waits for nothing fails`, async () => {
    const { code, output } = await runTest(
      version,
      "await provider.send('eth_blockNumber'); await new Promise(() => {});",
    );
    assert.notEqual(code, 0, output);
    assert.match(output, /ended before its tests had finished|unsettled top-level await/);
  });
}

// Nothing mines this transaction, so the node answers only when the request's time limit has
// passed.
const SLOW_REQUEST = `await provider.send('evm_setAutomine', [false]);
  const { Wallet } = require('ethers');
  const wallet = new Wallet('0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80');
  const signed = await wallet.signTransaction({ to: wallet.address, chainId: 31337, gasLimit: 21000, gasPrice: 1e10 });
  const send = (ms) => provider.send('eth_sendRawTransactionSync', [signed, ms]).catch(() => {});`;

test('a slow request keeps Hardhat 2 running', async () => {
  const { code, output } = await runTest(2, `${SLOW_REQUEST} await send(500);`);
  assert.deepEqual([code, countsOf(output)], [0, [1, 0]], output);
});

test('an unanswered request does not hold back the exit code of Hardhat 2', async () => {
  const { code, output } = await runTest(
    2,
    `${SLOW_REQUEST} send(60_000).then(() => console.log('answered')); throw new Error('wrong');`,
  );
  assert.deepEqual([code, countsOf(output)], [1, [0, 1]], output);
  assert.doesNotMatch(output, /answered/);
});

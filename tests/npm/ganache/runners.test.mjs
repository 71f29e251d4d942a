// Runs the packages under each common test runner, which must end by itself and succeed.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { scratch } from './packages.mjs';

/** As in many suites, the provider prints its lines and is never closed. */
const suiteOf = (name) => `
  it('serves and closes', async () => {
    const server = require('${name}').server();
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    await server.close();
  });
  it('ends with a transaction', async () => {
    const provider = require('${name}').provider({ logger: console });
    await provider.initialize?.();
    const send = require('node:util').promisify(provider.send.bind(provider));
    const ask = async (method, ...params) => (await send({ method, params })).result;
    const [from] = await ask('eth_accounts');
    for (let count = 0; count < 30; count++) await ask('eth_blockNumber');
    await ask('eth_sendTransaction', { from, to: from });
  });`;

const bin = (name) => join(scratch, 'node_modules/.bin', name);
const RUNNERS = {
  jest: [
    [
      bin('jest'),
      '--runInBand',
      '--detectOpenHandles',
      '--testTimeout=60000',
      '--transform={}',
      '--cacheDirectory=cache',
    ],
    /6 passed/,
  ],
  mocha: [[bin('mocha'), '--timeout=60000', '*.test.js'], /6 passing/],
  vitest: [[bin('vitest'), 'run', '--globals', '--testTimeout=60000', '--no-cache'], /6 passed/],
  node: [['--test'], /pass 6/, "const { it } = require('node:test');"],
};

for (const [runner, [args, summary, preamble = '']] of Object.entries(RUNNERS)) {
  test(`${runner} exits with 0, without late lines or open handles`, async () => {
    const cwd = join(scratch, 'ours', runner);
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'package.json'), '{}');
    for (const name of ['ganache', 'ganache-core', 'praline-node']) {
      writeFileSync(join(cwd, `${name}.test.js`), preamble + suiteOf(name));
    }
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined, NO_COLOR: '1' };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, {
      cwd,
      env,
      timeout: 180_000,
    });
    assert.match(stdout + stderr, summary);
    assert.doesNotMatch(
      stdout + stderr,
      /Cannot log after|open handle|did not exit|close timed out/,
    );
  });
}

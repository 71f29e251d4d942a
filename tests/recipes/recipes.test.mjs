// Runs the recipes of docs/branches.md against a node with a deployed token, and checks that the page shows these files.
//
//   node --test tests/recipes/recipes.test.mjs
//
// Needs `npm ci` here and in ../clients. PRALINE: the program. PRALINE_PYTHON: a Python with web3.py and pytest-xdist.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { encodeDeployData } from 'viem';
import { Token } from '../clients/lib/contracts.mjs';
import { accounts, rpc } from '../clients/lib/nodes.mjs';
import { root, serve, start } from '../clients/lib/serve.mjs';

const here = join(root, 'tests/recipes');
const python = process.env.PRALINE_PYTHON;
let node;
let env;

before(async () => {
  node = await serve('one');
  const [url] = node.urls;
  const data = encodeDeployData({ ...Token, args: [1000n] });
  const hash = await rpc(url, 'eth_sendTransaction', [{ from: accounts[0].address, data }]);
  const { contractAddress } = await rpc(url, 'eth_getTransactionReceipt', [hash]);
  env = { ...process.env, RPC_URL: url, TOKEN: contractAddress, NO_COLOR: '1' };
});
after(() => node.stop());

/** Runs a recipe, whose eight tests must pass and leave nothing behind. */
async function check(command, args, folder) {
  const runner = start(command, args, { cwd: join(here, folder), env });
  assert.equal((await runner.ended).code, 0, runner.output);
  assert.match(runner.output, /8 passed/);
  assert.equal(await rpc(env.RPC_URL, 'eth_blockNumber'), '0x1');
  assert.deepEqual(await rpc(env.RPC_URL, 'branch_list'), []);
}

test('vitest', () => check(process.execPath, [join(here, 'node_modules/vitest/vitest.mjs'), 'run', '--dir', 'vitest'], '.'));

test('pytest-xdist', { skip: !python && 'needs PRALINE_PYTHON' }, () =>
  check(python, ['-m', 'pytest', '-n', '4', '-p', 'no:cacheprovider'], 'pytest'),
);

test('the page shows the recipes that run', () => {
  const page = readFileSync(join(root, 'docs/branches.md'), 'utf8');
  for (const file of ['vitest/chain.mjs', 'pytest/conftest.py']) {
    assert.ok(page.includes(readFileSync(join(here, file), 'utf8')), file);
  }
});

// Runs the recipes of the manual from the pages' own text. A block of code whose first line is a comment with a file name is that file.
//
//   node --test tests/recipes/recipes.test.mjs
//
// Needs `npm ci` here and in ../clients. PRALINE: the program. PRALINE_PYTHON: a Python with web3.py and pytest-xdist.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { Token } from '../clients/lib/contracts.mjs';
import { rpc } from '../clients/lib/nodes.mjs';
import { praline, root, serve, start } from '../clients/lib/serve.mjs';

const here = join(root, 'tests/recipes');
const python = process.env.PRALINE_PYTHON;
const VITEST = [join(here, 'node_modules/vitest/vitest.mjs'), 'run'];

/** Creates a project with the files of a page, the packages that it installs, and a compiled token. */
function projectOf(t, page) {
  const project = mkdtempSync(join(tmpdir(), 'praline-recipe-'));
  t.after(() => rmSync(project, { recursive: true, force: true }));
  const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^```\w+\n((?:\/\/|#) (\S+\.\w+)\n.*?)^```/gms);
  mkdirSync(join(project, 'src'));
  for (const [, text, name] of blocks) writeFileSync(join(project, name), text);
  mkdirSync(join(project, 'node_modules'));
  cpSync(join(root, 'src/npm'), join(project, 'node_modules/praline-node'), { recursive: true });
  for (const name of ['viem', 'vitest', 'ws']) symlinkSync(join(here, 'node_modules', name), join(project, 'node_modules', name));
  mkdirSync(join(project, 'out/Token.sol'), { recursive: true });
  const artifact = { abi: Token.abi, bytecode: { object: Token.bytecode }, deployedBytecode: { object: Token.deployedBytecode } };
  writeFileSync(join(project, 'out/Token.sol/Token.json'), JSON.stringify(artifact));
  writeFileSync(join(project, 'foundry.toml'), '');
  return project;
}

/** Runs a command in a project, and returns its output and its exit code. */
async function run(cwd, command, args, variables = {}) {
  const { NODE_TEST_CONTEXT: _, RPC_URL: __, ...inherited } = process.env;
  const runner = start(command, args, { cwd, env: { ...inherited, PRALINE_BINARY: praline, NO_COLOR: '1', ...variables } });
  const { code } = await runner.ended;
  return { code, output: runner.output };
}

async function passes(expected, ...command) {
  const { code, output } = await run(...command);
  assert.equal(code, 0, output);
  assert.match(output, expected);
  assert.ok(output.split('\n').length < 60, output);
}

async function startNode(t) {
  const node = await serve('one');
  t.after(() => node.stop());
  return node.urls[0];
}

function replaceIn(file, pattern, replacement) {
  const text = readFileSync(file, 'utf8');
  assert.match(text, pattern);
  writeFileSync(file, text.replace(pattern, replacement));
}

test("vitest with the package's node", (t) => passes(/Tests {2}8 passed \(8\)/, projectOf(t, 'docs/viem.md'), process.execPath, VITEST));

test('vitest with a running node keeps the chain of the failed test alone', async (t) => {
  const [project, url] = [projectOf(t, 'docs/viem.md'), await startNode(t)];
  replaceIn(join(project, 'token.test.mjs'), /toBe\(1000n\)/, 'toBe(index === 3 ? 0n : 1000n)');
  const { output } = await run(project, process.execPath, VITEST, { RPC_URL: url });
  assert.match(output, /1 failed \| 7 passed/);
  assert.match(output, /praline: using the node at RPC_URL/);
  assert.equal(await rpc(/stays at (\S+)/.exec(output)[1], 'eth_blockNumber'), '0x2');
  assert.equal(await rpc(url, 'eth_blockNumber'), '0x1');
  assert.equal((await rpc(url, 'branch_list')).length, 1);
});

test('vitest leaves another client at RPC_URL alone, and says so', async (t) => {
  const methods = [];
  const other = createServer(async (request, response) => {
    methods.push((await json(request)).method);
    response.end('{"jsonrpc":"2.0","id":1,"result":"anvil/v1.7.1"}');
  });
  await once(other.listen(0, '127.0.0.1'), 'listening');
  t.after(() => other.close().closeAllConnections());
  const project = projectOf(t, 'docs/viem.md');
  replaceIn(join(project, 'token.test.mjs'), /toBe\(1000n\)/, 'toBe(index === 3 ? 0n : 1000n)');
  const { output } = await run(project, process.execPath, VITEST, { RPC_URL: `http://127.0.0.1:${other.address().port}/API-KEY` });
  assert.match(output, /1 failed \| 7 passed/);
  assert.match(output, /no Praline answers at RPC_URL/);
  assert.doesNotMatch(output, /API-KEY|stays at/);
  assert.deepEqual(methods, ['web3_clientVersion']);
});

test('vitest explains a failed test by its own chain, also with the node for debugging', async (t) => {
  const project = projectOf(t, 'docs/viem.md');
  const tests = `const send = async (chain, amount, gas) => {
      const [account, to] = await chain.getAddresses();
      return chain.writeContract({ ...token, account, functionName: 'transfer', args: [to, amount], gas });
    };
    test.concurrent('expected', ({ chain }) => expect(send(chain, 1001n)).rejects.toThrow());
    test.concurrent('refused', ({ chain }) => send(chain, 1002n));
    test.concurrent('mined', async ({ chain }) => {
      expect((await chain.waitForTransactionReceipt({ hash: await send(chain, 1003n, 90_000n) })).status).toBe('success');
    });`;
  replaceIn(join(project, 'token.test.mjs'), /^test\.concurrent.*/ms, tests);
  const node = start(praline, ['--port', '0'], { cwd: project });
  t.after(() => node.stop());
  await node.until(/Listening on \S+\n/g, 3);
  for (const variables of [{}, { RPC_URL: `http://${/Listening on (\S+)/.exec(node.output)[1]}` }]) {
    const { output } = await run(project, process.execPath, VITEST, variables);
    assert.match(output, /2 failed \| 1 passed/);
    const causes = [...output.matchAll(/chain of this test:\n(\w+) .*reverted with InsufficientBalance\(.*needed: (\d+)\)/g)];
    assert.deepEqual(causes.map(([, kind, amount]) => `${kind} ${amount}`), ['eth_sendTransaction 1002', 'transaction 1003'], output);
    assert.doesNotMatch(output, /needed: 1001/);
  }
});

/**
 * Starts a network behind a proxy, which notes the requests for state.
 * @param {import('node:test').TestContext} t
 * @param {number} chainId
 */
async function countedNetwork(t, chainId) {
  const node = await serve('one', { chainId });
  t.after(() => node.stop());
  await rpc(node.urls[0], 'evm_mine');
  /** @type {string[]} */
  const facts = [];
  const proxy = createServer(async (request, response) => {
    const body = await json(request);
    for (const { method, params } of [body].flat()) {
      if (/^eth_get(Balance|Code|TransactionCount|StorageAt|Proof|Account)/.test(method)) facts.push(`${method} ${JSON.stringify(params)}`);
    }
    const answer = await fetch(node.urls[0], { method: 'POST', body: JSON.stringify(body) });
    response.writeHead(answer.status, { 'content-type': 'application/json' }).end(await answer.text());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close().closeAllConnections());
  return { url: `http://127.0.0.1:${proxy.address().port}`, facts };
}

/**
 * Creates the project of the guide for bridges, and its two networks.
 * @param {import('node:test').TestContext} t
 */
async function bridgeOf(t) {
  const project = projectOf(t, 'docs/chains.md');
  const sources = { 'src/Bridge.sol': { content: readFileSync(join(project, 'src/Bridge.sol'), 'utf8') } };
  const input = { language: 'Solidity', sources, settings: { outputSelection: { '*': { '*': ['abi', 'evm.bytecode.object'] } } } };
  const solc = createRequire(join(root, 'tests/clients/package.json'))('solc');
  const { abi, evm } = JSON.parse(solc.compile(JSON.stringify(input))).contracts['src/Bridge.sol'].Bridge;
  mkdirSync(join(project, 'out/Bridge.sol'));
  writeFileSync(join(project, 'out/Bridge.sol/Bridge.json'), JSON.stringify({ abi, bytecode: { object: `0x${evm.bytecode.object}` } }));
  const networks = await Promise.all([1, 8453].map((chainId) => countedNetwork(t, chainId)));
  return { project, networks, variables: { MAINNET_URL: networks[0].url, BASE_URL: networks[1].url, XDG_CACHE_HOME: join(project, 'cache') } };
}

test('eight workers relay deposits between two forks, and each fact is fetched once', async (t) => {
  const { project, networks, variables } = await bridgeOf(t);
  for (let copy = 1; copy < 8; copy++) cpSync(join(project, 'bridge.test.mjs'), join(project, `bridge${copy}.test.mjs`));
  await passes(/Tests {2}16 passed \(16\)/, project, process.execPath, [...VITEST, '--maxWorkers=8'], variables);
  for (const { facts } of networks) {
    // Only the branches read this account.
    assert.ok(facts.some((fact) => /0a11ce"/i.test(fact)), facts.join('\n'));
    assert.deepEqual(facts, [...new Set(facts)]);
  }
});

test("a bridge passes with the networks of foundry.toml, and its failed test names the chain that refused", async (t) => {
  const { project, variables } = await bridgeOf(t);
  writeFileSync(join(project, 'foundry.toml'), '[rpc_endpoints]\nmainnet = "${MAINNET_URL}"\nbase = "${BASE_URL}"\n');
  replaceIn(join(project, 'setup.mjs'), /{ networks, /, '{ ');
  await passes(/Tests {2}2 passed \(2\)/, project, process.execPath, VITEST, variables);
  replaceIn(join(project, 'bridge.test.mjs'), /25 \* 3600/, "here === 'base' ? 25 * 3600 : 3600");
  const { output } = await run(project, process.execPath, VITEST, variables);
  assert.match(output, /1 failed \| 1 passed/);
  assert.deepEqual([...output.matchAll(/Failures on the chain (\w+) of this test:\n.*too early/g)].map(([, name]) => name), ['base'], output);
});

test('pytest-xdist', { skip: !python && 'needs PRALINE_PYTHON' }, async (t) => {
  const [project, url] = [projectOf(t, 'docs/branches.md'), await startNode(t)];
  cpSync(join(here, 'pytest'), project, { recursive: true });
  await passes(/8 passed/, project, python, ['-m', 'pytest', '-n', '4', '-p', 'no:cacheprovider'], { RPC_URL: url });
  assert.equal(await rpc(url, 'eth_blockNumber'), '0x0');
  assert.deepEqual(await rpc(url, 'branch_list'), []);
});

test('the indexer passes, and fails if it asks for a range', async (t) => {
  const project = projectOf(t, 'docs/chaos.md');
  const command = [project, process.execPath, ['--test', '--test-reporter=tap']];
  await passes(/# pass 3/, ...command);
  const naive = `let next = 0n;
    const add = async () => {
      const head = await client.getBlockNumber({ cacheTime: 0 });
      if (head < next) return;
      blocks.push({ logs: await client.getLogs({ fromBlock: next, toBlock: head }) });
      next = head + 1n;
    };
`;
  replaceIn(join(project, 'indexer.test.mjs'), /async function add.*?\n {2}}\n/s, naive);
  const { code, output } = await run(...command);
  assert.equal(code, 1, output);
  assert.match(output, /missing/);
});

test("the examples of the package's README", async (t) => {
  const project = projectOf(t, 'src/npm/README.md');
  await passes(/# pass 1/, project, process.execPath, ['--test', '--test-reporter=tap']);
  await passes(/\/chain\/copy\/branch\//, project, process.execPath, ['chains.mjs']);
  await passes(/\/chaos\//, project, process.execPath, ['chaos.mjs']);
  await passes(/http:/, project, process.execPath, ['failover.mjs']);
});

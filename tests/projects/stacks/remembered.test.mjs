// Tests what a cluster remembers of a real project, and who can read it. It starts from the build `plain`, which `test.mjs` makes.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { failingCalls } from './cases.js';
import { foundry, freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { clientOf, startNode, temporary } from '../node.mjs';

/** @typedef {import('node:test').TestContext} Test */
/** @typedef {ReturnType<typeof clientOf>} Client */

const here = fileURLToPath(new URL('.', import.meta.url));
const plain = `${here}artifacts/plain`;
const INNER_CALL = /^reverted with TooSmall\(given: 3, least: 10\)\n {4}at Vault\.take \(sources\/Failing\.sol:\d+\)\n {4}at Router\.swap /;

const run = async (/** @type {string} */ command, /** @type {string[]} */ args, cwd = root) => (await promisify(execFile)(command, args, { cwd })).stdout;
const compile = (/** @type {string} */ project) => run(process.execPath, [`${here}../node_modules/.bin/hardhat`, 'build'], project);
if (!existsSync(plain)) await compile(here);

/** Returns a compiled copy of this project. */
function copyOfProject(/** @type {Test} */ t) {
  const project = temporary(t);
  for (const path of ['hardhat.config.js', 'package.json', 'sources', 'artifacts/plain']) cpSync(here + path, join(project, path), { recursive: true });
  symlinkSync(`${here}../node_modules`, join(project, 'node_modules'));
  return project;
}

/** Returns the texts of the stack traces of some calls. */
async function traces(/** @type {Client} */ node, /** @type {object[]} */ calls) {
  const texts = [];
  for (const call of calls) texts.push((await node.call('debug_stackTrace', call)).text);
  return texts;
}

/** Repeats a check until it passes: no event says that a contract is remembered. */
async function eventually(/** @type {() => Promise<unknown>} */ check) {
  for (const end = Date.now() + 30_000; ; await sleep(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

test('old and new contracts keep their stack traces without the project, on a new member and in a backup', async (t) => {
  const [project, home, port] = [copyOfProject(t), temporary(t), await freePorts(8)];
  let config = readFileSync(join(root, 'chain-config/cluster.toml'), 'utf8');
  for (const step of [0, 1, 2]) config = config.replace(`:${8545 + step}"`, `:${port + step}"`).replace(`:${30545 + step}"`, `:${port + 4 + step}"`);
  writeFileSync(join(home, 'cluster.toml'), config);
  const member = async (/** @type {number} */ index, /** @type {string} */ file, /** @type {string} */ cwd, /** @type {string[]} */ ...flags) => {
    const name = `node${index + 1}`;
    const program = start(praline, ['node', '--config', join(home, file), '--node', name, '--write-timeout', '30000', ...flags], { cwd });
    t.after(() => program.stop());
    await program.until(/Listening on /g);
    return { ...clientOf(`http://127.0.0.1:${port + index}`), name, program };
  };
  const nodes = await Promise.all([0, 1, 2].map((index) => member(index, 'cluster.toml', project, ...(index === 2 ? ['--no-artifacts'] : []))));
  const [first, , blind] = nodes;
  assert.match(first.program.output, /Artifacts: +\d+ in artifacts.plain\n/);
  assert.doesNotMatch(blind.program.output, /Artifacts/);

  const old = Object.values(await failingCalls(blind, plain));
  const source = join(project, 'sources/Failing.sol');
  writeFileSync(source, `// Two more\n// lines.\n${readFileSync(source, 'utf8')}`);
  const settings = join(project, 'hardhat.config.js');
  writeFileSync(settings, readFileSync(settings, 'utf8').replace('plain: {}', "plain: { outputSelection: { '*': { '*': ['metadata'] } } }"));
  await compile(project);
  const calls = [...old, ...Object.values(await failingCalls(blind, join(project, 'artifacts/plain')))];

  // `test.mjs` compares the traces of a node with these files with Hardhat's.
  const reference = await startNode(t, ['--nodes', '1', '--ephemeral', '--artifacts', plain]);
  const before = await traces(reference, Object.values(await failingCalls(reference, plain)));
  assert.equal(before.filter((text) => /\n {4}at \w+.*\(sources\/Failing\.sol:\d+\)/.test(text)).length, 42);
  const after = before.map((text) => text.replace(/(?<=\.sol:)\d+/g, (/** @type {string} */ line) => `${Number(line) + 2}`));
  // The last call creates a contract whose code has no hash of its source, so both versions are the same.
  assert.deepEqual(old.at(-1), calls.at(-1));
  const expected = [...before.slice(0, -1), ...after.slice(-1), ...after];
  // The second deployment has other addresses.
  const plainly = (/** @type {string[]} */ texts) => texts.map((text) => text.replace(/0x[\da-f]{40}\b/gi, 'ADDRESS'));
  const check = async (/** @type {Client} */ node) => assert.deepEqual(plainly(await traces(node, calls)), plainly(expected));
  await eventually(async () => assert.deepEqual(await traces(blind, [calls[42], calls[83]]), [after[0], after[41]]));

  rmSync(project, { recursive: true });
  const { leader } = await blind.call('cluster_status');
  const killed = nodes.find((node) => node.name === leader);
  killed?.program.child.kill('SIGKILL');
  const { url, call } = nodes.find((node) => node !== killed) ?? first;
  await call('evm_mine');
  await run(praline, ['keys', '--out', 'node4.key'], home);
  const addresses = ['--peer', `127.0.0.1:${port + 7}`, '--rpc', `127.0.0.1:${port + 3}`];
  await run(praline, ['member', 'add', '--config', 'cluster.toml', '--name', 'node4', ...addresses, '--key-file', 'node4.key', '--out', 'node4.toml'], home);
  const late = await member(3, 'node4.toml', home);
  await eventually(() => check(late));
  const matchOf = async (/** @type {any} */ { to }) => /** @type {any} */ (await (await fetch(`${late.url}/v2/contract/31337/${to}`)).json()).match;
  assert.deepEqual([await matchOf(calls[0]), await matchOf(calls[42])], ['match', 'exact_match']);

  await run(praline, ['backup', '--url', url, 'chain.backup'], home);
  const restored = await startNode(t, ['--nodes', '1', '--restore', 'chain.backup'], { cwd: home });
  assert.deepEqual(await traces(restored, [calls[0], calls[42]]), [before[0], after[0]]);
});

test('a published project is read by cast, and by a fork that asks once', async (t) => {
  const cwd = temporary(t);
  const network = await startNode(t, ['--nodes', '1', '--ephemeral', '--chain-id', '4242', '--anonymous', 'cheat'], { cwd });
  const call = /** @type {{to: string}} */ ((await failingCalls(network, plain))['inner call']);
  const token = (await network.call('cluster_createToken', { name: 'ci', role: 'cheat' })).token;
  const url = `${network.url}/t/${token}`;
  assert.match(await run(praline, ['publish', plain, '--url', url]), /^Published (\d+) contracts, \1 new\n/);
  assert.match(await run(praline, ['publish', plain, '--url', url]), /, 0 new\n/);
  await assert.rejects(run(praline, ['publish', cwd, '--url', url]), /has no compiled contracts/);

  const verified = /** @type {any} */ (await (await fetch(`${url}/v2/contract/4242/${call.to}?fields=compilation.name`)).json());
  assert.deepEqual([verified.match, verified.compilation], ['match', { name: 'Router' }]);
  const explorer = ['--explorer-api-url', `${url}/api`, '--explorer-url', url, '--etherscan-api-key', 'any'];
  assert.ok((await run(foundry('cast'), ['source', call.to, ...explorer], cwd)).includes(readFileSync(`${here}sources/Failing.sol`, 'utf8')));

  const flags = ['--nodes', '1', '--data-dir', 'fork', '--chain-id', '7', '--fork-url', network.url, '--fork-sources', url];
  const fork = await startNode(t, flags, { cwd });
  assert.match((await traces(fork, [call]))[0], INNER_CALL);
  await network.call('cluster_forgetContracts');
  assert.match((await traces(fork, [call]))[0], INNER_CALL);
  await eventually(async () => {
    await run(praline, ['backup', '--url', fork.url, 'fork.backup'], cwd);
    const has = readFileSync(join(cwd, 'fork.backup'), 'latin1').match(/"name":"(Router|Vault)","source"/g);
    rmSync(join(cwd, 'fork.backup'));
    assert.equal(has?.length, 2);
  });
  fork.program.child.kill('SIGKILL');
  await fork.program.ended;
  assert.match((await traces(await startNode(t, flags, { cwd }), [call]))[0], INNER_CALL);
});

test('a directory that is absent or has no artifacts gets a warning', async (t) => {
  const cwd = temporary(t);
  mkdirSync(join(cwd, 'src'));
  writeFileSync(join(cwd, 'src/package.json'), '{}');
  writeFileSync(join(cwd, 'foundry.toml'), '');
  for (const [flags, warning] of /** @type {[string[], RegExp][]} */ ([
    [['--artifacts', 'nope'], /`nope` is no directory; `--artifacts` takes/g],
    [['--artifacts', 'src'], /`src` has no artifacts/g],
    [[], /`out` does not exist yet; contracts get their names once the project is compiled/g],
  ])) await (await startNode(t, ['--nodes', '1', '--ephemeral', ...flags], { cwd })).program.until(warning);
});

// Tries an installed Praline on any system: sends at one port and reads at another, restarts on the same data, runs an
// instance in the background, and starts the simulator.
//
//   node scripts/smoke.mjs [--no-simulator] COMMAND [ARGUMENT…]
//
// Exits with 1 at the first failure. It needs no packages, and leaves nothing behind.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const RECIPIENT = '0x00000000000000000000000000000000000000aa';
const LIMIT_MS = 120_000;

const words = process.argv.slice(2);
const hasSimulator = words[0] !== '--no-simulator';
const [command, ...first] = hasSimulator ? words : words.slice(1);
if (!command) {
  console.error('usage: node scripts/smoke.mjs [--no-simulator] COMMAND [ARGUMENT…]');
  process.exit(2);
}
// The command may be a Windows program under Wine.
const isWindows = process.platform === 'win32' || process.env.PRALINE_TEST_SYSTEM === 'windows';
const folder = mkdtempSync(join(tmpdir(), 'praline-smoke-'));
const options = { env: { ...process.env, XDG_STATE_HOME: folder }, timeout: LIMIT_MS };

/**
 * @param {string} address
 * @param {string} method
 * @param {...unknown} params
 * @returns {Promise<any>}
 */
async function call(address, method, ...params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const response = await fetch(`http://${address}`, { method: 'POST', body, signal: AbortSignal.timeout(LIMIT_MS) });
  const { result, error } = /** @type {{result?: unknown, error?: unknown}} */ (await response.json());
  assert.equal(error, undefined, method);
  return result;
}

/**
 * Runs a command to its end, and returns its output. That goes through a file, because on Windows an instance in the
 * background would hold a pipe open.
 *
 * @param {...string} args
 */
async function run(...args) {
  const file = join(mkdtempSync(join(folder, 'output-')), 'stdout');
  const output = openSync(file, 'w');
  const [code] = await once(spawn(command, [...first, ...args], { ...options, stdio: ['ignore', output, 'inherit'] }), 'exit');
  closeSync(output);
  assert.equal(code, 0, args.join(' '));
  return readFileSync(file, 'utf8').trim();
}

/**
 * Runs three nodes on disk while `use` works with their addresses.
 *
 * @param {(addresses: string[]) => Promise<void>} use
 */
async function withCluster(use) {
  const args = ['--nodes', '3', '--port', '0', '--data-dir', join(folder, 'data'), '--exit-with-stdin'];
  const child = spawn(command, [...first, ...args], { ...options, stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  try {
    const addresses = [];
    for await (const line of createInterface(child.stdout)) {
      const address = /^Listening on (\S+)/.exec(line)?.[1];
      if (address && addresses.push(address) === 3) break;
    }
    child.stdout.resume();
    assert.equal(new Set(addresses).size, 3, 'three nodes listen');
    await use(addresses);
  } finally {
    // Windows has no SIGTERM. A wrapper such as npm's does not pass its input on.
    child.stdin.end();
    if (!isWindows) child.kill('SIGTERM');
    await ended;
  }
  assert.equal(child.exitCode, 0, 'the cluster stops cleanly');
}

try {
  const version = await run('--version');
  await withCluster(async ([one, , three]) => {
    const [from] = await call(one, 'eth_accounts');
    await call(one, 'eth_sendTransaction', { from, to: RECIPIENT, value: '0x7' });
    assert.equal(await call(three, 'eth_getBalance', RECIPIENT, 'latest'), '0x7');
  });
  await withCluster(async ([, two]) => assert.equal(await call(two, 'eth_getBalance', RECIPIENT, 'latest'), '0x7'));

  const dump = join(folder, 'dump.json');
  const name = await run('--nodes', '1', '--port', '0', '--ephemeral', '--dump-state', dump, '--detach');
  try {
    const { rpc } = JSON.parse(await run('instances', 'list', '--json'));
    assert.equal(await call(new URL(rpc[0]).host, 'eth_chainId'), '0x7a69');
  } finally {
    await run('instances', 'stop', name);
  }
  assert.ok(existsSync(dump), 'a stopped instance writes its dump');

  if (hasSimulator) assert.match(await run('sim', '--seed', '7', '--steps', '20'), /seed 7/);
  console.log(`${version} works on ${process.env.PRALINE_TEST_SYSTEM ?? `${process.platform}-${process.arch}`}`);
} finally {
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}

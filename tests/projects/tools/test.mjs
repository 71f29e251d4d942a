// Runs Truffle, Hardhat Ignition, Ponder, Brownie and viem's batches against Praline, each as its users do.
//
// Needs `npm ci` in this folder. BROWNIE_PYTHON: a Python with `requirements.txt`; without it Brownie is skipped.

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { createWalletClient, http, toFunctionSelector } from 'viem';
import { foundry } from 'viem/chains';
import { freePorts, start } from '../../clients/lib/serve.mjs';
import { linkAs, startNode, temporary } from '../node.mjs';

/** @typedef {import('node:test').TestContext} Test */

const here = fileURLToPath(new URL('.', import.meta.url));
const SOMEONE = /** @type {const} */ (`0x${'12'.repeat(20)}`);
const put = (/** @type {number} */ value) => toFunctionSelector('put(uint256)') + value.toString(16).padStart(64, '0');

/** Copies a project to a place from which it finds the packages, and returns a function that starts a tool there. */
function project(/** @type {Test} */ t, /** @type {string} */ name, /** @type {Record<string, string>} */ variables) {
  const folder = mkdtempSync(join(here, '.run-'));
  const home = temporary(t);
  /** @type {ReturnType<typeof start>[]} */
  const started = [];
  t.after(async () => {
    await Promise.all(started.map((program) => program.stop()));
    rmSync(folder, { recursive: true, force: true });
  });
  cpSync(join(here, name), folder, { recursive: true });
  cpSync(join(here, 'truffle/contracts'), join(folder, 'contracts'), { recursive: true });
  const env = { ...process.env, HOME: home, XDG_CONFIG_HOME: home, PONDER_TELEMETRY_DISABLED: 'true', HARDHAT_DISABLE_TELEMETRY: 'true', ...variables };
  const tool = (/** @type {string} */ command, /** @type {string[]} */ ...args) => {
    const program = start(process.execPath, [join(here, 'node_modules/.bin', command), ...args], { cwd: folder, env, stdio: 'pipe' });
    started.push(program);
    return program;
  };
  return { folder, tool };
}

/** Returns the output of a program that has succeeded. */
async function finished(/** @type {ReturnType<typeof start>} */ program) {
  assert.equal((await program.ended).code, 0, program.output);
  return program.output;
}

for (const flags of [['--nodes', '1'], ['--like', 'ganache']]) {
  test(`Truffle tests and debugs with ${flags.join(' ')}`, async (t) => {
    const artifacts = join(temporary(t), 'contracts');
    const node = await startNode(t, [...flags, '--artifacts', artifacts]);
    const { folder, tool } = project(t, 'truffle', { PRALINE_URL: node.url });
    assert.match(await finished(tool('truffle', 'test', '--stacktrace')), /1 passing/);
    await finished(tool('truffle', 'compile'));
    cpSync(join(folder, 'build/contracts'), artifacts, { recursive: true });
    const [from] = await node.call('eth_accounts');
    const { bytecode } = JSON.parse(readFileSync(join(artifacts, 'Box.json'), 'utf8'));
    const creation = await node.call('eth_sendTransaction', { from, data: bytecode, gas: '0x100000' });
    const to = (await node.call('eth_getTransactionReceipt', creation)).contractAddress;
    const { text } = await node.call('debug_stackTrace', { to, data: put(700) });
    assert.equal(text, 'reverted with "too large"\n    at Checks.small (contracts/Checks.sol:6)\n    at Box.put (contracts/Box.sol:10)');
    const debug = tool('truffle', 'debug', await node.call('eth_sendTransaction', { from, to, data: put(7) }));
    await debug.until(/debug\(development/g, 1, 120_000);
    /** @type {any} */ (debug.child.stdin).write('c\n');
    await debug.until(/Transaction completed successfully/g);
  });
}

test('Ignition deploys again after a reset', async (t) => {
  const node = await startNode(t, ['--nodes', '3'], { count: 3 });
  const { tool } = project(t, 'ignition', { PRALINE_URL: node.url });
  const deploy = () => finished(tool('hardhat', 'ignition', 'deploy', 'modules/box.js', '--network', 'cluster'));
  const [, address] = /Boxes#Box - (0x\w+)/.exec(await deploy()) ?? [];
  assert.match(await deploy(), /Nothing new to deploy/);
  await node.all[1].call('anvil_reset');
  await deploy();
  assert.notEqual(await node.call('eth_getCode', address), '0x');
});

test('Ponder indexes call traces from block 0', async (t) => {
  const node = await startNode(t, ['--nodes', '1']);
  const [from] = await node.call('eth_accounts');
  await node.call('anvil_setCode', SOMEONE, '0x00');
  await node.call('eth_sendTransaction', { from, to: SOMEONE, data: put(7) });
  // Ponder backfills only blocks that it takes for final.
  await node.call('anvil_mine', 100);
  const { tool } = project(t, 'ponder', { PRALINE_URL: node.url, BOX: SOMEONE });
  const ponder = tool('ponder', 'start', '--schema', 'test', '--hostname', '127.0.0.1', '--port', String(await freePorts(1)));
  await ponder.until(/indexed put\(7\)/g, 1, 180_000);
});

test('Brownie starts it as ganache', { skip: !process.env.BROWNIE_PYTHON && 'BROWNIE_PYTHON is not set' }, async (t) => {
  const PATH = dirname(linkAs(t, 'ganache-cli')) + delimiter + process.env.PATH;
  const args = [join(here, 'brownie/launch.py'), String(await freePorts(1))];
  const output = await finished(start(process.env.BROWNIE_PYTHON, args, { env: { ...process.env, PATH, HOME: temporary(t) } }));
  assert.match(output, /result: 0x66aB6D9362d4F35596279692F0251Db635165871 600 1000/);
});

test('viem sends a batch at one node, and waits for it at another', async (t) => {
  const node = await startNode(t, ['--nodes', '3'], { count: 3 });
  const [first, second] = node.all.map(({ url }) => createWalletClient({ chain: foundry, transport: http(url) }));
  const [account] = await first.getAddresses();
  const { id } = await first.sendCalls({ account, calls: [{ to: SOMEONE, value: 1n }, { to: SOMEONE, value: 2n }] });
  const { status, receipts } = await second.waitForCallsStatus({ id });
  assert.deepEqual([status, receipts?.map((receipt) => receipt.status)], ['success', ['success', 'success']]);
  const order = { account, id: 'order-7', forceAtomic: true, calls: [{ to: SOMEONE, value: 4n }] };
  assert.equal((await second.sendCalls(order)).id, order.id);
  const own = await first.waitForCallsStatus({ id: order.id });
  assert.deepEqual([own.status, own.atomic], ['success', true]);
  await assert.rejects(first.sendCalls(order), /another batch has this id/);
  await assert.rejects(first.sendCalls({ ...order, id: undefined, calls: [...order.calls, ...order.calls] }), /does not support atomic/);
  assert.equal(await node.call('eth_getBalance', SOMEONE), '0x7');
});

// Measures single costs, each beside its peer or its base case, and fails above a floor. Linux only.
//
//   node benches/costs/main.mjs [start|transfer|sync|idle|artifacts|chains]…

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { foundry, freePorts, praline, root, start } from '../../tests/clients/lib/serve.mjs';
import { rpc } from '../growth/node.mjs';

const SENDER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
const CONTRACT = `0x${'cc'.repeat(20)}`;
const ANVIL = [foundry('anvil'), '--hardfork', 'cancun', '--prune-history'];
const directories = mkdtempSync(join(tmpdir(), 'praline-costs-'));
process.once('exit', () => rmSync(directories, { recursive: true, force: true }));

/** @param {number[]} values */
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/**
 * Returns the milliseconds that some work takes.
 * @param {() => Promise<unknown>} work
 */
async function timed(work) {
  const before = performance.now();
  await work();
  return performance.now() - before;
}

/**
 * Starts a program, and waits until it serves a block. Only in a project does it print, because it then explains failures.
 * @param {string[]} command
 * @param {string} [project]
 */
async function serve([program, ...flags], project) {
  const cwd = project ?? mkdtempSync(join(directories, 'run-'));
  const port = await freePorts(6);
  const url = `http://127.0.0.1:${port}`;
  const before = performance.now();
  const running = start(program, [...flags, ...(project ? [] : ['--silent']), '--port', `${port}`], { cwd });
  while (!(await rpc(url, 'eth_blockNumber').catch(() => false))) {
    assert.equal(running.child.exitCode, null, running.output);
    await sleep(1);
  }
  const tasks = `/proc/${running.child.pid}/task`;
  const cpuMs = () =>
    readdirSync(tasks).reduce((sum, id) => sum + Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, 'utf8')) / 1e6, 0);
  return { url, startMs: performance.now() - before, cpuMs, stop: () => running.stop() };
}

/** @param {string} url */
async function transfer(url) {
  const hash = await rpc(url, 'eth_sendTransaction', [{ from: SENDER, to: `0x${'aa'.repeat(20)}`, value: '0x1', gas: '0x5208' }]);
  while (!(await rpc(url, 'eth_getTransactionReceipt', [hash])));
}

/**
 * Returns the median time of a transfer on each command's chain, measured by turns.
 * @param {string[][]} commands
 * @param {number} count
 */
async function transfers(commands, count) {
  const nodes = await Promise.all(commands.map((command) => serve(command)));
  const times = nodes.map(() => /** @type {number[]} */ ([]));
  for (let turn = 0; turn < count / 10; turn++) {
    for (const [index, { url }] of nodes.entries()) {
      for (let sent = 0; sent < 10; sent++) times[index].push(await timed(() => transfer(url)));
    }
  }
  await Promise.all(nodes.map((node) => node.stop()));
  return times.map(median);
}

/**
 * Prints a figure beside its base.
 * @param {string} what
 * @param {number[]} figures
 */
function compare(what, [own, base], floor = Infinity) {
  console.log(`| ${what} | ${own.toFixed(2)} | ${base.toFixed(2)} | ${(own / base).toFixed(2)} |`);
  if (own / base > floor) process.exitCode = 1;
}

/**
 * Writes a Foundry project whose contracts all revert, and returns its directory and the code of the first.
 * @param {number} count
 */
function compile(count) {
  const directory = mkdtempSync(join(directories, 'project-'));
  const write = (/** @type {string} */ path, /** @type {string} */ text) => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  };
  const source = (/** @type {number} */ index) => [`src/C${index}.sol`, { content: `contract C${index} { fallback() external { revert("${index}"); } }` }];
  const sources = Object.fromEntries(Array.from({ length: count }, (_, index) => source(index)));
  const settings = { outputSelection: { '*': { '': ['id'], '*': ['abi', 'metadata', 'evm.bytecode', 'evm.deployedBytecode'] } } };
  const solc = createRequire(join(root, 'tests/clients/'))('solc');
  const output = JSON.parse(solc.compile(JSON.stringify({ language: 'Solidity', sources, settings })));
  for (const [path, { content }] of Object.entries(sources)) {
    const [[name, { abi, metadata, evm }]] = Object.entries(output.contracts[path]);
    const [bytecode, deployedBytecode] = [evm.bytecode, evm.deployedBytecode].map(({ object, sourceMap }) => ({ object: `0x${object}`, sourceMap }));
    write(path, content);
    write(`out/${name}.sol/${name}.json`, JSON.stringify({ abi, bytecode, deployedBytecode, metadata: JSON.parse(metadata), id: output.sources[path].id }));
  }
  write('foundry.toml', '');
  return { directory, code: `0x${output.contracts['src/C0.sol'].C0.evm.deployedBytecode.object}` };
}

/**
 * Returns the CPU time of a failing call among some artifacts: without a pause between calls, and with one of 50 ms.
 * @param {number} count
 */
async function failingCall(count) {
  const { directory, code } = compile(count);
  const node = await serve([praline, '--nodes', '1'], directory);
  await rpc(node.url, 'anvil_setCode', [CONTRACT, code]);
  const fail = () => assert.rejects(rpc(node.url, 'eth_call', [{ to: CONTRACT }]), /reverted/);
  assert.match(JSON.stringify(await rpc(node.url, 'debug_stackTrace', [{ to: CONTRACT }])), /src\/C0\.sol/);
  const costs = [];
  for (const [calls, pauseMs] of [[5000, 0], [200, 50]]) {
    await fail();
    await sleep(3000);
    const before = node.cpuMs();
    for (let call = 0; call < calls; call++) await Promise.all([fail(), pauseMs && sleep(pauseMs)]);
    costs.push((node.cpuMs() - before) / calls);
  }
  await node.stop();
  return costs;
}

/** @type {Record<string, () => Promise<void>>} */
const scenes = {
  async start() {
    const times = [[praline], ANVIL].map((command) => ({ command, all: /** @type {number[]} */ ([]) }));
    for (let round = 0; round < 15; round++) {
      for (const { command, all } of times) {
        const node = await serve(command);
        all.push(node.startMs);
        await node.stop();
      }
    }
    compare('start of the default command, ms; anvil', times.map(({ all }) => median(all)));
  },

  async transfer() {
    compare('its transfer to the receipt, ms; anvil', await transfers([[praline], ANVIL], 1000));
  },

  async sync() {
    const traced = (/** @type {number} */ ms) => [
      ...'strace -DD -f --seccomp-bpf -o /dev/null -e trace=fsync,fdatasync'.split(' '),
      `--inject=fsync,fdatasync:delay_exit=${ms * 1000}`,
      praline,
    ];
    compare('the same where a sync takes 20 ms; a fast disk', await transfers([traced(20), traced(0)], 500), 1.2);
  },

  async idle() {
    const nodes = await Promise.all([[praline, '--nodes', '1'], [praline]].map((command) => serve(command)));
    // Idle threads end after ten seconds.
    await sleep(12_000);
    const before = nodes.map((node) => node.cpuMs());
    await sleep(10_000);
    compare('CPU of three idle nodes, ms a second; one node', nodes.map((node, index) => (node.cpuMs() - before[index]) / 10).reverse());
    await Promise.all(nodes.map((node) => node.stop()));
  },

  async artifacts() {
    const [many, few] = [await failingCall(1500), await failingCall(2)];
    compare('CPU of a failing call among 1,500 artifacts, ms; among two', [many[0], few[0]], 1.5);
    compare('the same with a call every 50 ms', [many[1], few[1]], 1.5);
  },

  async chains() {
    const node = await serve([praline, '--data-dir', 'data', '--chains', '1,2', '--hardfork', 'prague']);
    const [heavy, other] = [1, 2].map((name) => `${node.url}/chain/${name}`);
    // An endless loop of jumps.
    await rpc(heavy, 'anvil_setCode', [CONTRACT, '0x5b5f56']);
    const [beside, alone] = /** @type {number[][]} */ ([[], []]);
    for (let round = 0; round < 21; round++) {
      alone.push(await timed(() => transfer(other)));
      let [isMining, longest] = [true, 0];
      const mined = rpc(heavy, 'eth_sendTransaction', [{ from: SENDER, to: CONTRACT, gas: `0x${(30e6).toString(16)}` }]);
      void mined.finally(() => (isMining = false));
      while (isMining) longest = Math.max(longest, await timed(() => transfer(other)));
      beside.push(longest);
    }
    compare("the slowest transfer beside another chain's block of 30 million gas, ms; alone", [beside, alone].map(median));
    const [before, count] = [node.cpuMs(), 200];
    for (let index = 0; index < count; index++) await rpc(node.url, 'chain_create', [{ name: `c${index}` }]);
    const between = node.cpuMs();
    for (let index = 0; index < count; index++) await transfer(other);
    compare('CPU of `chain_create` on three nodes, ms; a transfer', [(between - before) / count, (node.cpuMs() - between) / count]);
    await node.stop();
  },
};

console.log('| | figure | beside | ratio |\n| --- | --: | --: | --: |');
for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(scenes)) await scenes[name]();
process.exit();

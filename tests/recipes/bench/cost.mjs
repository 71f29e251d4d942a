// Measures what a branch costs on a chain with 100,000 accounts and slots and 10,000 blocks, and prints a Markdown table.
//
//   node tests/recipes/bench/cost.mjs
//
// Times are the CPU time of the node's process, with its HTTP server. Linux only. PRALINE: the program.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { toHex } from 'viem';
import { accounts, rpc } from '../../clients/lib/nodes.mjs';
import { freePorts, praline, start } from '../../clients/lib/serve.mjs';

const COUNT = 1000;
const folder = mkdtempSync(join(tmpdir(), 'praline-branches-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

const numbers = Array.from({ length: 100_000 }, (_, index) => 0x10000 + index);
const alloc = Object.fromEntries(numbers.map((number) => [toHex(number, { size: 20 }), { balance: '0x1' }]));
const storage = Object.fromEntries(numbers.map((number) => [toHex(number, { size: 32 }), toHex(1, { size: 32 })]));
alloc[toHex(0xc0de, { size: 20 })] = { balance: '0x0', code: '0x00', storage };
const state = { accounts: Object.fromEntries(Object.entries(alloc).map(([key, it]) => [key, { nonce: 0, code: '0x', storage: {}, ...it }])) };
writeFileSync(join(folder, 'state.json'), JSON.stringify(state));

const port = await freePorts(1);
const url = `http://127.0.0.1:${port}`;
const node = start(praline, ['--nodes', '1', '--ephemeral', '--port', `${port}`, '--load-state', 'state.json'], { cwd: folder });
await node.until(/Listening on /g, 1, 600_000);
await rpc(url, 'anvil_mine', [10_000]);

const proc = `/proc/${node.child.pid}`;
const cpuMs = () => {
  // The sum over all threads, also ended ones, in hundredths of a second.
  const fields = readFileSync(`${proc}/stat`, 'utf8').split(') ')[1].split(' ');
  return 10 * (Number(fields[11]) + Number(fields[12]));
};
const memoryKiB = () => Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`${proc}/status`, 'utf8'))[1]);

/** Waits until the node has stored its chain and rests. */
async function rest() {
  for (let before = -Infinity; cpuMs() - before > 30; ) {
    before = cpuMs();
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
}

async function row(name, call) {
  await rest();
  const [cpu, memory] = [cpuMs(), memoryKiB()];
  for (let index = 0; index < COUNT; index += 1) await call(index);
  console.log(`| ${name} | ${((cpuMs() - cpu) / COUNT).toFixed(2)} | ${((memoryKiB() - memory) / COUNT).toFixed(0)} |`);
}

const transfer = (at) => rpc(at, 'eth_sendTransaction', [{ from: accounts[0].address, to: accounts[1].address, value: '0x1', gas: '0x5208' }]);
console.log(`| each of ${COUNT} calls | CPU, ms | added memory, KiB |\n| --- | --: | --: |`);
await row('`branch_create`', (index) => rpc(url, 'branch_create', [{ name: `${index}` }]));
await row('the first transfer in each branch', (index) => transfer(`${url}/branch/${index}`));
await row('a transfer in one branch', () => transfer(`${url}/branch/0`));
await row('a transfer on the main chain, in memory', () => transfer(url));
assert.equal((await rpc(url, 'branch_list')).length, COUNT);
await node.stop();

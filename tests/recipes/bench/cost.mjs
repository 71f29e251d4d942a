// Measures what a branch costs on a chain with 100,000 accounts and slots and 10,000 blocks, and prints a Markdown table.
//
//   node tests/recipes/bench/cost.mjs
//
// CPU is that of the node's process, with its HTTP server. Linux only. PRALINE: the program.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { toHex } from 'viem';
import { accounts, rpc } from '../../clients/lib/nodes.mjs';
import { freePorts, praline, start } from '../../clients/lib/serve.mjs';

const COUNT = 1000;
const TURNS = 2;
/** The time in which the main chain stores its new blocks, which is a part of their cost. */
const STORE_MS = 1200;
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

/** Prints a row for each call. The calls take turns, so that all meet the same machine. */
async function rows(calls) {
  const sums = Object.entries(calls).map(([name, call]) => ({ name, call, cpu: 0, memory: 0, times: [] }));
  for (let turn = 1; turn <= TURNS; turn += 1) {
    for (const sum of sums) {
      const [cpu, memory] = [cpuMs(), memoryKiB()];
      while (sum.times.length < (COUNT / TURNS) * turn) {
        const begun = performance.now();
        await sum.call(sum.times.length);
        sum.times.push(performance.now() - begun);
      }
      await sleep(STORE_MS);
      sum.cpu += cpuMs() - cpu;
      sum.memory += memoryKiB() - memory;
    }
  }
  for (const { name, cpu, memory, times } of sums) {
    const median = times.toSorted((a, b) => a - b)[COUNT / 2];
    console.log(`| ${name} | ${(cpu / COUNT).toFixed(2)} | ${median.toFixed(2)} | ${(memory / COUNT).toFixed(0)} |`);
  }
}

const payment = { from: accounts[0].address, to: accounts[1].address, value: '0x1', gas: '0x5208' };
const transfer = (at) => rpc(at, 'eth_sendTransaction', [payment]);
const height = async (at) => Number(await rpc(at, 'eth_blockNumber'));
const first = await height(url);
// The node stores its chain, and its allocator returns what the dump took. Branches would otherwise get that for free.
await sleep(10_000);
console.log('| 100,000 accounts and slots, 10,000 blocks; each of 1,000 calls | CPU, ms | median time, ms | added memory, KiB |');
console.log('| --- | --: | --: | --: |');
await rows({ '`branch_create`, until 1,000 are live': (index) => rpc(url, 'branch_create', [{ name: `${index}` }]) });
await rows({ 'the first transfer in each branch': (index) => transfer(`${url}/branch/${index}`) });
await rows({
  'a transfer in one branch': () => transfer(`${url}/branch/0`),
  'a transfer on the main chain of one node in memory': () => transfer(url),
});
assert.equal((await rpc(url, 'branch_list')).length, COUNT);
const heights = await Promise.all([url, `${url}/branch/0`, `${url}/branch/1`].map(height));
assert.deepEqual(heights, [first + COUNT, first + COUNT + 1, first + 1]);
await node.stop();

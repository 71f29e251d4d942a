// Measures how long the client of a failing call waits, and the server's CPU for a burst of small
// ones. anvil and Praline run in an empty directory, with their default output. The call counts up,
// and then reverts.
//
//   PRALINE=PROGRAM node benches/everyday/failures.mjs

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { foundry, praline } from '../../tests/clients/lib/serve.mjs';
import { post, rpc } from '../growth/node.mjs';
import { withServer } from './server.mjs';
import { rest, usage } from './usage.mjs';

const ROUNDS = 5;
const CALLS = 20;
const BURST_CALLS = 5000;
/** A person or a page leaves the node time for the explanation between two failures. */
const PAUSE_MS = 100;
const COUNTER = `0x${'c0de'.padStart(40, '0')}`;
/** Counts from 0 to its input, and reverts. */
const CODE = '0x5f5b600101805f35116001575f5ffd';
const GAS_PER_ROUND = 31;

/** @type {Record<string, string[]>} */
const COMMANDS = {
  anvil: [foundry('anvil')],
  'one node': [praline, '--nodes', '1'],
  default: [praline],
};

/** @type {(samples: number[]) => number} */
const median = (samples) => samples.toSorted((one, other) => one - other)[samples.length >> 1];

/**
 * Returns the milliseconds of each call.
 * @type {(command: string[], gas: number) => Promise<number[]>}
 */
const waits = (command, gas) =>
  withServer(command, async ({ url }) => {
    await rpc(url, 'anvil_setCode', [COUNTER, CODE]);
    const data = `0x${Math.round(gas / GAS_PER_ROUND)
      .toString(16)
      .padStart(64, '0')}`;
    const samples = [];
    for (let call = 0; call < CALLS; call++) {
      await sleep(PAUSE_MS);
      const start = performance.now();
      await assert.rejects(rpc(url, 'eth_call', [{ to: COUNTER, data }, 'latest']), /reverted/);
      samples.push(performance.now() - start);
    }
    return samples;
  });

/**
 * Returns the milliseconds of CPU for a burst, with the work that follows its last response.
 * @type {(command: string[], batch: number) => Promise<number[]>}
 */
const burstCpu = (command, batch) =>
  withServer(command, async ({ url, pid }) => {
    await rpc(url, 'anvil_setCode', [COUNTER, CODE]);
    await rest(pid);
    const { cpuMs } = await usage(pid, async () => {
      for (let first = 0; first < BURST_CALLS; first += batch) {
        const calls = Array.from({ length: batch }, (_, id) => {
          const data = `0x${'3'.padStart(64, '0')}${(first + id).toString(16).padStart(8, '0')}`;
          return { jsonrpc: '2.0', id, method: 'eth_call', params: [{ to: COUNTER, data }] };
        });
        const responses = await post(url, batch === 1 ? calls[0] : calls);
        for (const { error } of [responses].flat()) assert.match(error.message, /reverted/);
      }
      await sleep(1500);
    });
    return [cpuMs];
  });

/**
 * Measures the servers by turns, and prints a row for each size.
 * @type {(title: string, sizes: number[], measure: typeof waits) => Promise<void>}
 */
async function compare(title, sizes, measure) {
  console.log(`\n| ${title} | anvil, ms | one node ÷ anvil | default ÷ anvil |`);
  console.log('| --: | --: | --: | --: |');
  for (const size of sizes) {
    const samples = Object.values(COMMANDS).map(() => /** @type {number[]} */ ([]));
    for (let round = 0; round < ROUNDS; round++) {
      for (const [index, command] of Object.values(COMMANDS).entries())
        samples[index].push(...(await measure(command, size)));
    }
    const [anvil, ...own] = samples.map(median);
    const cells = [anvil, ...own.map((ms) => ms / anvil)].map((figure) => figure.toFixed(2));
    console.log(`| ${size.toLocaleString('en')} | ${cells.join(' | ')} |`);
  }
}

await compare(`CPU for ${BURST_CALLS} calls, in batches of`, [1, 100], burstCpu);
await compare('wait for a call with this gas', [190_000, 14_000_000], waits);

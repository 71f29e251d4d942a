// Measures how long the client of a failing call waits, on anvil and on Praline, in an empty
// directory and with each server's default output. The call counts up, and then reverts.
//
//   PRALINE=PROGRAM node benches/everyday/failures.mjs

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { foundry, praline } from '../../tests/clients/lib/serve.mjs';
import { rpc } from '../growth/node.mjs';
import { withServer } from './server.mjs';

const ROUNDS = 5;
const CALLS = 20;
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

console.log('| gas of the call | anvil, ms | one node ÷ anvil | default ÷ anvil |');
console.log('| --: | --: | --: | --: |');
for (const gas of [190_000, 14_000_000]) {
  const samples = Object.values(COMMANDS).map(() => /** @type {number[]} */ ([]));
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, command] of Object.values(COMMANDS).entries())
      samples[index].push(...(await waits(command, gas)));
  }
  const [anvil, ...own] = samples.map(median);
  const cells = [anvil, ...own.map((ms) => ms / anvil)].map((figure) => figure.toFixed(2));
  console.log(`| ${gas.toLocaleString('en')} | ${cells.join(' | ')} |`);
}

// Measures how long a client waits for `baseline_restore` after ten transactions, on a small and a
// large chain. anvil has no baseline, so it reverts and takes a new snapshot.
//
//   PRALINE=PROGRAM node benches/everyday/restores.mjs

import assert from 'node:assert/strict';
import { foundry, praline } from '../../tests/clients/lib/serve.mjs';
import { post, rpc } from '../growth/node.mjs';
import { withServer } from './server.mjs';

const ROUNDS = 40;
const TRANSACTIONS = 10;
const BATCH = 1000;
const SENDER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';

/** @type {(number: number) => string} */
const address = (number) => `0xac${number.toString(16).padStart(38, '0')}`;

/** @typedef {(url: string) => Promise<() => Promise<unknown>>} Save Returns what restores. */

/** @type {Save} */
async function saveSnapshot(url) {
  let id = await rpc(url, 'evm_snapshot');
  return async () => {
    await rpc(url, 'evm_revert', [id]);
    id = await rpc(url, 'evm_snapshot');
  };
}

/** @type {Save} */
async function saveBaseline(url) {
  await rpc(url, 'baseline_save');
  return () => rpc(url, 'baseline_restore');
}

/**
 * Returns the median wait in milliseconds.
 * @type {(command: string[], save: Save, accounts: number) => Promise<number>}
 */
const wait = (command, save, accounts) =>
  withServer(command, async ({ url }) => {
    for (let first = 0; first < accounts; first += BATCH) {
      const calls = Array.from({ length: BATCH }, (_, id) => {
        const params = [address(first + id), '0x1'];
        return { jsonrpc: '2.0', id, method: 'anvil_setBalance', params };
      });
      await post(url, calls);
    }
    await rpc(url, 'evm_mine');
    const restore = await save(url);
    const samples = [];
    for (let round = 0; round < ROUNDS; round++) {
      for (let sent = 0; sent < TRANSACTIONS; sent++) {
        const payment = { from: SENDER, to: address(sent * 97), value: '0x1' };
        await rpc(url, 'eth_sendTransactionSync', [payment]);
      }
      const start = performance.now();
      await restore();
      samples.push(performance.now() - start);
      assert.equal(await rpc(url, 'eth_getBalance', [address(0), 'latest']), '0x1');
    }
    return samples.toSorted((one, other) => one - other)[ROUNDS >> 1];
  });

console.log('| accounts | anvil, ms | one node, ms | default, ms |\n| --: | --: | --: | --: |');
for (const accounts of [1000, 100_000]) {
  const waits = [
    await wait([foundry('anvil'), '--quiet'], saveSnapshot, accounts),
    await wait([praline, '--nodes', '1', '--quiet'], saveBaseline, accounts),
    await wait([praline, '--quiet'], saveBaseline, accounts),
  ];
  const cells = waits.map((ms) => ms.toFixed(2));
  console.log(`| ${accounts.toLocaleString('en')} | ${cells.join(' | ')} |`);
}

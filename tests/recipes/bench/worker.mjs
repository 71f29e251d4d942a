// One file of the benchmark's suite: eight tests, each on a clean chain. `run.mjs` describes the environment.

import { appendFileSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { createTestClient, erc20Abi, http, publicActions, walletActions } from 'viem';
import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest';

const { url, isolation, token, router, owner, waits, loaded, workers } = JSON.parse(process.env.BENCH);
const connect = (at) =>
  createTestClient({ mode: 'anvil', cacheTime: 0, transport: http(at, { timeout: 120_000 }) })
    .extend(publicActions)
    .extend(walletActions);
const instance = `${url}/${process.env.VITEST_POOL_ID}`;
const [main, own] = [connect(url), connect(instance)];

/** The ways to a clean chain: each returns a client, and what is left to do after the test. */
const ISOLATIONS = {
  async branch() {
    const made = await main.request({ method: 'branch_create' });
    return [connect(made.url), () => main.request({ method: 'branch_delete', params: [made.name] })];
  },
  async instance() {
    return [own, async () => expect((await fetch(`${instance}/stop`)).status).toBe(200)];
  },
  async snapshot() {
    const id = await own.snapshot();
    return [own, () => own.revert({ id })];
  },
};

let chain;
let release;
let waited;
// Workers that still load their modules, or Node's HTTP client, would take the cores and be measured as a wait for a chain.
beforeAll(async () => {
  await (await fetch(`${url}/healthcheck`)).text();
  appendFileSync(loaded, '.');
  while (statSync(loaded).size < workers) await sleep(20);
});
beforeEach(async () => {
  const begun = performance.now();
  [chain, release] = await ISOLATIONS[isolation]();
  await chain.getBlockNumber();
  waited = performance.now() - begun;
});
afterEach(async () => {
  const begun = performance.now();
  await release();
  appendFileSync(waits, `${waited + performance.now() - begun}\n`);
});

const sending = { chain: null, account: owner, pollingInterval: 5, timeout: 60_000 };

async function transfer() {
  const [contract, to] = [{ address: token, abi: erc20Abi }, `0x${'ab'.repeat(20)}`];
  await chain.writeContractSync({ ...contract, ...sending, functionName: 'transfer', args: [to, 5n] });
  expect(await chain.readContract({ ...contract, functionName: 'balanceOf', args: [to] })).toBe(5n);
}

async function swap() {
  // The proxies ignore a failure, so anvil's estimate would leave no gas for the swap.
  await chain.sendTransactionSync({ ...sending, to: router, gas: 1_000_000n });
  expect(BigInt(await chain.getStorageAt({ address: router, slot: '0x80' }))).toBe(1n);
}

export function defineTests() {
  for (let index = 0; index < 8; index += 1) test(`test ${index}`, token ? transfer : swap);
}

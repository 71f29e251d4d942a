// `chaos(node, options)`: a URL that misbehaves, with real clients.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { JsonRpcProvider } from 'ethers';
import { createPublicClient, http } from 'viem';
import { api } from './project.mjs';

let provider;
before(async () => {
  provider = api.provider({ logging: { quiet: true } });
  const [from] = await provider.request({ method: 'eth_accounts' });
  // A constructor that logs.
  for (let block = 0; block < 3; block += 1) await provider.request({ method: 'eth_sendTransaction', params: [{ from, data: '0x60006000a0' }] });
});
after(() => provider.disconnect());

test("viem retries a 429, and its logs are checked against the true chain", async () => {
  const faulty = await api.chaos(provider, { profile: 'alchemy', seed: 7, backends: [1], logs: { pastHead: 'empty' } });
  await faulty.next('rateLimit', 'eth_getLogs');
  const seen = await createPublicClient({ transport: http(faulty.url) }).getLogs({ fromBlock: 0n, toBlock: 3n });
  assert.deepEqual((await faulty.journal()).map(({ fault }) => fault), ['rateLimit', 'behind', 'pastHead']);
  const { missing, doubled, removed } = await faulty.check({ filter: { fromBlock: 1 }, seen });
  assert.deepEqual([missing.map((log) => log.blockNumber), doubled, removed], [['0x3'], [], []]);
  await faulty.delete();
  assert.equal((await fetch(faulty.url, { method: 'POST', body: '{}' })).status, 404);
});

test('a URL makes one, too, and the logs of ethers can be checked', async () => {
  const { url } = await api.chaos(provider);
  const faulty = await api.chaos(url, { errors: 1 });
  await faulty.set({ errors: null, seed: 3 });
  assert.equal(faulty.seed, 3);
  const reader = new JsonRpcProvider(faulty.url);
  const seen = await reader.getLogs({ fromBlock: 0 });
  reader.destroy();
  assert.equal((await faulty.check({ seen: [...seen, seen[0]] })).doubled.length, 1);
  const damaged = await faulty.check({ seen: [{ ...seen[0], data: '0x01' }, ...seen.slice(1)] });
  assert.deepEqual([damaged.missing.length, damaged.removed.map((log) => log.data)], [1, ['0x01']]);
  await assert.rejects(faulty.set({ error: 1 }), { name: 'ProviderRpcError', message: /unknown key "error"/ });
});

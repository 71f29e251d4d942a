// `branch(options)`: a chain for each test.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { api, quiet, rpc } from './project.mjs';

const head = async (provider) => Number(await provider.request({ method: 'eth_blockNumber' }));
const mine = (provider, count) => provider.request({ method: 'anvil_mine', params: [count] });

test('a branch has a provider and a URL, is reset, and is deleted on disposal', async () => {
  const node = api.provider(quiet);
  await mine(node, 3);
  const [chain, early] = await Promise.all([node.branch(), node.branch({ name: 'early', block: 1 })]);
  await mine(chain, 2);
  const child = await chain.branch();
  assert.deepEqual(await Promise.all([node, chain, early, child].map(head)), [3, 5, 1, 5]);
  assert.equal(await rpc(chain.url, 'eth_blockNumber'), '0x5');
  assert.deepEqual(chain.getInitialAccounts(), node.getInitialAccounts());

  await chain.reset();
  assert.equal(await head(chain), 3);
  await chain[Symbol.asyncDispose]();
  assert.equal((await fetch(chain.url, { method: 'POST' })).status, 404);
  assert.equal(await head(child), 5);
  await child.close();
  assert.deepEqual((await node.request({ method: 'branch_list' })).map(({ name }) => name), ['early']);
  await node.disconnect();
  await early.close();
});

test('a server and a cluster have branches', async () => {
  const server = api.server(quiet);
  await server.listen(0);
  assert.equal(new URL((await server.branch()).url).port, `${server.address().port}`);
  await server.close();

  const cluster = await api.cluster({ nodes: 3, cluster: { writeTimeoutMs: 20_000 } });
  try {
    const chain = await cluster.branch({}, 2);
    await Promise.all([cluster.kill(0), cluster.kill(1)]);
    await mine(chain, 1);
    assert.equal(await head(chain), 1);
  } finally {
    await cluster.close();
  }
});

import { createTestClient, http, publicActions, walletActions } from 'viem';
import { foundry } from 'viem/chains';
import { test as base } from 'vitest';

const connect = (url) =>
  createTestClient({ chain: foundry, mode: 'anvil', transport: http(url) }).extend(publicActions).extend(walletActions);
const node = connect(process.env.RPC_URL);

export const test = base.extend({
  chain: async ({ task }, use) => {
    const { name, url } = await node.request({ method: 'branch_create' });
    await use(connect(url));
    if (task.result?.state === 'fail') console.log(`The chain of this test stays at ${url}`);
    else await node.request({ method: 'branch_delete', params: [name] });
  },
});

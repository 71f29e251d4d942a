// Gives each test of vitest a chain of its own, and explains a failed test by what that chain has seen.

import { NodeProcess } from './lib/node-process.cjs';

/** The variable by which the global setup names the node to the workers. */
const NODE = 'PRALINE_VITEST_URL';
/** The number of a branch's newest blocks that are searched for failed transactions. */
const BLOCKS_MAX = 256;

/** @type {(url: string, method: string, ...params: unknown[]) => Promise<any>} */
async function call(url, method, ...params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const { result, error } = /** @type {any} */ (await (await fetch(url, { method: 'POST', body })).json());
  if (error) throw new Error(`praline: ${method}: ${error.message}`);
  return result;
}

/** @type {typeof import('./vitest.d.mts').startNode} */
export async function startNode({ flags = [] } = {}) {
  const { RPC_URL } = process.env;
  const node = RPC_URL ? undefined : new NodeProcess(['--nodes', '1', '--port', '0', '--ephemeral', ...flags]);
  const url = (process.env[NODE] = RPC_URL || `http://${await node?.started}`);
  node?.hold(false);
  return { url, close: async () => void (await node?.stop()) };
}

/**
 * Returns the stack traces of a branch: its failed transactions after block `start`, then its failed calls.
 * @type {(url: string, start: number) => Promise<string[]>}
 */
async function failuresOf(url, start) {
  const head = Number(await call(url, 'eth_blockNumber'));
  const texts = [];
  for (let number = Math.max(start, head - BLOCKS_MAX) + 1; number <= head; number++) {
    for (const { status, transactionHash: hash } of await call(url, 'eth_getBlockReceipts', `0x${number.toString(16)}`)) {
      if (status === '0x0') texts.push(`transaction ${hash} ${(await call(url, 'debug_stackTrace', hash))?.text ?? 'failed'}`);
    }
  }
  for (const { method, text } of (await call(url, 'cluster_failedCalls')).reverse()) texts.push(`${method} ${text}`);
  // Clients repeat a failed request.
  return [...new Set(texts)];
}

/** @type {typeof import('./vitest.d.mts').branchFixture} */
export function branchFixture(connect) {
  // vitest reads this pattern to find the fixture's needs.
  return async ({ task }, use) => {
    const node = process.env[NODE];
    if (!node) throw new Error("praline: call `startNode` in vitest's `globalSetup`");
    const { name, url } = await call(node, 'branch_create');
    const start = Number(await call(url, 'eth_blockNumber'));
    // The errors of earlier attempts stay in the list.
    const earlier = task.result?.errors?.length ?? 0;
    await use(await connect(url));
    const error = task.result?.errors?.[earlier];
    const stays = error && process.env.RPC_URL;
    if (error) {
      const failures = await failuresOf(url, start).catch(({ message }) => [message]);
      if (failures.length > 0) error.message += `\n\nFailures on the chain of this test:\n${failures.join('\n')}`;
      if (stays) error.message += `\n\nThe chain of this test stays at ${url}`;
    }
    if (!stays) await call(node, 'branch_delete', name);
  };
}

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
export async function startNode({ flags = [], chains = [], networks = {} } = {}) {
  const { RPC_URL } = process.env;
  const args = ['--nodes', '1', '--port', '0', '--ephemeral', ...chains.map((chain) => `--chains=${chain}`), ...flags];
  const urls = Object.entries(networks).map(([name, url]) => {
    if (!url && !RPC_URL) throw new Error(`praline: the network \`${name}\` has no URL`);
    return `${name}=${url}`;
  });
  // A variable keeps the keys in these URLs out of the process list.
  const node = RPC_URL ? undefined : new NodeProcess(args, { env: urls.length > 0 ? { PRALINE_NETWORKS: urls.join(',') } : {} });
  const url = (process.env[NODE] = RPC_URL || `http://${await node?.started}`);
  node?.hold(false);
  /** @type {{ name: string, url: string }[]} */
  const named = await call(url, 'chain_list').catch((error) => {
    // A running node may be of an earlier version.
    if (RPC_URL && chains.length === 0) return [];
    throw error;
  });
  const all = Object.fromEntries([['main', url], ...named.map((chain) => [chain.name, chain.url])]);
  const missing = chains.map((chain) => String(chain).split('@')[0]).filter((name) => !Object.hasOwn(all, name));
  if (RPC_URL && missing.length > 0) throw new Error(`praline: start the node of RPC_URL with --chains ${chains.join(',')}`);
  return { url, chains: all, close: async () => void (await node?.stop()) };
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

/**
 * Returns a fixture that gives a test what `connect` makes of the result of `branch_create`.
 * @template Value
 * @param {{ chains?: true }} options
 * @param {(made: { url: string, chains: Record<string, string> }) => Value | Promise<Value>} connect
 * @returns {ReturnType<typeof import('./vitest.d.mts').branchFixture<Value>>}
 */
function fixture(options, connect) {
  // vitest reads this pattern to find the fixture's needs.
  return async ({ task }, use) => {
    const node = process.env[NODE];
    if (!node) throw new Error("praline: call `startNode` in vitest's `globalSetup`");
    const made = await call(node, 'branch_create', options);
    /** @type {[title: string, url: string][]} */
    const branches = made.chains ? Object.entries(made.chains).map(([name, url]) => [`chain ${name}`, url]) : [['chain', made.url]];
    const starts = await Promise.all(branches.map(([, url]) => call(url, 'eth_blockNumber')));
    // The errors of earlier attempts stay in the list.
    const earlier = task.result?.errors?.length ?? 0;
    await use(await connect(made));
    const error = task.result?.errors?.[earlier];
    const stays = error && process.env.RPC_URL;
    if (error) {
      for (const [index, [title, url]] of branches.entries()) {
        const failures = await failuresOf(url, Number(starts[index])).catch(({ message }) => [message]);
        if (failures.length > 0) error.message += `\n\nFailures on the ${title} of this test:\n${failures.join('\n')}`;
      }
      if (stays) error.message += `\n${branches.map(([title, url]) => `\nThe ${title} of this test stays at ${url}`).join('')}`;
    }
    if (!stays) await call(node, 'branch_delete', made.name);
  };
}

/** @type {typeof import('./vitest.d.mts').branchFixture} */
export const branchFixture = (connect) => fixture({}, ({ url }) => connect(url));

/** @type {typeof import('./vitest.d.mts').chainsFixture} */
export const chainsFixture = (connect) =>
  fixture({ chains: true }, async ({ chains }) =>
    Object.fromEntries(await Promise.all(Object.entries(chains).map(async ([name, url]) => [name, await connect(url, name)]))),
  );

// Gives each test of vitest a chain of its own, and explains a failed test by what that chain has seen.

import { branchWarnings, portFlags, storageFlags } from './lib/branch-flags.cjs';
import { callTrees, isTracing, startTracing } from './lib/call-trees.cjs';
import { explanations } from './lib/explanations.cjs';
import { NodeProcess } from './lib/node-process.cjs';
import { privatePath } from './lib/secrets.cjs';

/** The variable by which the global setup names the node to the workers. */
const NODE = 'PRALINE_VITEST_URL';
/** The variable with the JSON of what else the workers need: the suite's `chains`, and whether the node `outlivesRun`. */
const SUITE = 'PRALINE_VITEST_SUITE';
/** The time that the server at `RPC_URL` gets to name itself. */
const PROBE_LIMIT_MS = 10_000;
/** The number of a branch's newest blocks that are searched for failed transactions. */
const BLOCKS_MAX = 256;

/** @type {(url: string, method: string, ...params: unknown[]) => Promise<any>} */
async function call(url, method, ...params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const { result, error } = /** @type {any} */ (await (await fetch(url, { method: 'POST', body })).json());
  if (error) throw new Error(`praline: ${method}: ${error.message}`);
  return result;
}

/** Returns `RPC_URL` if a Praline answers there. That variable often names a live network, with a key in its path. */
async function runningNode() {
  const { RPC_URL } = process.env;
  if (!RPC_URL) return undefined;
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'web3_clientVersion', params: [] });
  /** @type {any} */
  const answer = await fetch(RPC_URL, { method: 'POST', body, signal: AbortSignal.timeout(PROBE_LIMIT_MS) })
    .then((response) => (response.ok ? response.json() : { problem: `status ${response.status}` }))
    .catch(() => ({ problem: 'no answer' }));
  if (/\bpraline\//i.test(answer?.result)) return RPC_URL;
  console.warn(`praline: starting a new node, because no Praline answers at RPC_URL (${answer?.problem ?? 'another client'})`);
  return undefined;
}

/** @type {(flags: string[], chains: readonly (string | number)[], networks: object) => NodeProcess} */
function spawnNode(flags, chains, networks) {
  const urls = Object.entries(networks).map(([name, url]) => {
    if (!url) throw new Error(`praline: the network \`${name}\` has no URL`);
    return `--networks=${name}=${url}`;
  });
  const args = ['--nodes', '1', ...portFlags(flags), ...storageFlags(flags), ...chains.map((chain) => `--chains=${chain}`), ...urls, ...flags];
  for (const warning of branchWarnings(flags)) console.warn(`praline: ${warning}`);
  return new NodeProcess(args, { path: privatePath(flags) });
}

/** @type {typeof import('./vitest.d.mts').startNode} */
export async function startNode({ flags: given = [], chains = [], networks = {}, trace = false } = {}) {
  if (isTracing() || trace) startTracing();
  const flags = given.map(String);
  const running = await runningNode();
  if (running) {
    const ignored = flags.length + Object.keys(networks).length > 0 ? '; it keeps its own flags and networks' : '';
    console.warn(`praline: using the node at RPC_URL (${new URL(running).host})${ignored}`);
  }
  const node = running ? undefined : spawnNode(flags, chains, networks);
  const url = running ?? `http://${await node?.started}`;
  node?.hold(false);
  /** @type {{ name: string, url: string, configured: boolean }[]} */
  const named = await call(url, 'chain_list').catch((error) => {
    // A running node may be of an earlier version.
    if (running && chains.length === 0) return [];
    throw error;
  });
  const all = Object.fromEntries([['main', url], ...named.map((chain) => [chain.name, chain.url])]);
  const names = chains.map((chain) => String(chain).split('@')[0]);
  if (running && names.some((name) => !Object.hasOwn(all, name))) {
    throw new Error(`praline: start the node of RPC_URL with --chains ${chains.join(',')}`);
  }
  process.env[NODE] = url;
  // On a shared node, the other chains belong to other jobs, and a branch would wake them and renew their lifetime.
  const ours = names.length > 0 ? names : ['main', ...named.filter(({ configured }) => configured).map(({ name }) => name)];
  process.env[SUITE] = JSON.stringify({ chains: running ? ours : true, outlivesRun: Boolean(running) });
  return { url, chains: all, close: async () => void (await node?.stop()) };
}

/**
 * Returns the stack traces of a branch: its failed transactions after block `start`, then its failed calls.
 * Adds these calls and all its transactions to `executions`.
 * @type {(url: string, start: number, executions: import('./lib/call-trees.cjs').Execution[]) => Promise<string[]>}
 */
async function failuresOf(url, start, executions) {
  const ask = call.bind(null, url);
  const head = Number(await call(url, 'eth_blockNumber'));
  for (let number = Math.max(start, head - BLOCKS_MAX) + 1; number <= head; number++) {
    for (const { status, transactionHash: hash } of await call(url, 'eth_getBlockReceipts', `0x${number.toString(16)}`)) {
      executions.push({ call: ask, kind: 'transaction', title: `transaction ${hash}`, params: [hash], hasFailed: status === '0x0' });
    }
  }
  for (const { id, method, text } of (await call(url, 'cluster_failedCalls')).reverse()) {
    executions.push({ call: ask, kind: 'call', title: method, params: [id], hasFailed: true, text });
  }
  return explanations(executions);
}

/**
 * Returns a fixture that gives a test what `connect` makes of the result of `branch_create`.
 * @template Value
 * @param {(chains: true | string[]) => object} optionsFor the options of `branch_create`, given the suite's chains
 * @param {(made: { url: string, chains: Record<string, string> }) => Value | Promise<Value>} connect
 * @returns {ReturnType<typeof import('./vitest.d.mts').branchFixture<Value>>}
 */
function fixture(optionsFor, connect) {
  // vitest reads this pattern to find the fixture's needs.
  return async ({ task }, use) => {
    const node = process.env[NODE];
    if (!node) throw new Error("praline: call `startNode` in vitest's `globalSetup`");
    const { chains = true, outlivesRun } = JSON.parse(process.env[SUITE] ?? '{}');
    const made = await call(node, 'branch_create', optionsFor(chains));
    /** @type {[title: string, url: string][]} */
    const branches = made.chains ? Object.entries(made.chains).map(([name, url]) => [`chain ${name}`, url]) : [['chain', made.url]];
    const starts = await Promise.all(branches.map(([, url]) => call(url, 'eth_blockNumber')));
    // The errors of earlier attempts stay in the list.
    const earlier = task.result?.errors?.length ?? 0;
    await use(await connect(made));
    const error = task.result?.errors?.[earlier];
    const stays = error && outlivesRun;
    if (error) {
      for (const [index, [title, url]] of branches.entries()) {
        /** @type {import('./lib/call-trees.cjs').Execution[]} */
        const executions = [];
        const failures = await failuresOf(url, Number(starts[index]), executions).catch(({ message }) => [message]);
        if (failures.length > 0) error.message += `\n\nFailures on the ${title} of this test:\n${failures.join('\n')}`;
        const trees = isTracing() && (await callTrees(executions));
        if (trees) error.message += `\n\nCall trees on the ${title} of this test:${trees}`;
      }
      if (stays) error.message += `\n${branches.map(([title, url]) => `\nThe ${title} of this test stays at ${url}`).join('')}`;
    }
    if (!stays) await call(node, 'branch_delete', made.name);
  };
}

/** @type {typeof import('./vitest.d.mts').branchFixture} */
export const branchFixture = (connect) => fixture(() => ({}), ({ url }) => connect(url));

/** @type {typeof import('./vitest.d.mts').chainsFixture} */
export const chainsFixture = (connect, names = []) =>
  fixture((chains) => ({ chains: names.length > 0 ? names.map(String) : chains }), async ({ chains }) =>
    Object.fromEntries(await Promise.all(Object.entries(chains).map(async ([name, url]) => [name, await connect(url, name)]))),
  );

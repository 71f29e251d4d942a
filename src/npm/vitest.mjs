// Gives each test of vitest a chain of its own, and explains a failed test by what that chain has seen.

import { branchWarnings, portFlags, storageFlags } from './lib/branch-flags.cjs';
import { callTrees, isTracing, startTracing } from './lib/call-trees.cjs';
import { explanations } from './lib/explanations.cjs';
import { post } from './lib/network.cjs';
import { NodeProcess } from './lib/node-process.cjs';
import { privatePath } from './lib/secrets.cjs';

/** The variable with the URL of the newest node. */
const NODE = 'PRALINE_VITEST_URL';
/** The variable by which the global setups, which share a process, list their nodes for the workers. */
const SUITES = 'PRALINE_VITEST_SUITES';
/** The time that the server at `RPC_URL` gets to name itself. */
const PROBE_LIMIT_MS = 10_000;
/** The number of a branch's newest blocks that are searched for failed transactions. */
const BLOCKS_MAX = 256;

/** @typedef {{url: string, project?: string, chains: true | string[], outlivesRun: boolean}} Suite */

/** @returns {Suite[]} */
const listedSuites = () => JSON.parse(process.env[SUITES] ?? '[]');

/** Returns the node for the tests of a project. Only a run without projects has no name for it. */
function suiteOf(/** @type {string | undefined} */ project) {
  const own = listedSuites().findLast((suite) => project && suite.project === project);
  if (own) return own;

  const shared = listedSuites().filter((suite) => suite.project === undefined);
  if (shared.length === 0) throw new Error("praline: call `startNode` in vitest's `globalSetup`");
  if (project && new Set(shared.map((suite) => JSON.stringify(suite))).size > 1) {
    throw new Error(
      `praline: this run has several nodes, and none is known to belong to the project \`${project}\`. ` +
        'In each global setup, pass its argument on: `(project) => startNode({ project })`',
    );
  }
  return shared[shared.length - 1];
}

/** @type {(url: string, method: string, ...params: unknown[]) => Promise<any>} */
async function call(url, method, ...params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const { status, text } = await post(url, body);
  if (!text.startsWith('{')) throw new Error(`praline: ${method}: status ${status}: ${text}`);
  const { result, error } = JSON.parse(text);
  if (error) throw new Error(`praline: ${method}: ${error.message}`);
  return result;
}

/** Returns `RPC_URL` if a Praline answers there. That variable often names a live network, with a key in its path. */
async function runningNode() {
  const { RPC_URL } = process.env;
  if (!RPC_URL) return undefined;
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'web3_clientVersion', params: [] });
  /** @type {any} */
  const answer = await post(RPC_URL, body, { limitMs: PROBE_LIMIT_MS })
    .then(({ status, text }) => (status === 200 ? JSON.parse(text) : { problem: `status ${status}` }))
    .catch(() => ({ problem: 'no answer' }));
  if (/\bpraline\//i.test(answer?.result)) return RPC_URL;
  console.warn(`praline: starting a new node, because no Praline answers at RPC_URL (${answer?.problem ?? 'another client'})`);
  return undefined;
}

/** @type {(flags: string[], chains: readonly (string | number)[], networks: object) => InstanceType<typeof NodeProcess>} */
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
export async function startNode({ flags: given = [], chains = [], networks = {}, trace = false, project } = {}) {
  if (project !== undefined && typeof project?.config !== 'object') {
    throw new TypeError("praline: `project` must be the argument of vitest's global setup");
  }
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
  const named = await call(url, 'chain_list');
  const all = Object.fromEntries([['main', url], ...named.map((chain) => [chain.name, chain.url])]);
  const names = chains.map((chain) => String(chain).split('@')[0]);
  if (running && names.some((name) => !Object.hasOwn(all, name))) {
    throw new Error(`praline: start the node of RPC_URL with --chains ${chains.join(',')}`);
  }
  process.env[NODE] = url;
  // On a shared node, the other chains belong to other jobs, and a branch would wake them and renew their lifetime.
  const ours = names.length > 0 ? names : ['main', ...named.filter(({ configured }) => configured).map(({ name }) => name)];
  /** @type {Suite} */
  const suite = {
    url,
    // The setup of the root serves every project.
    project: project?.isRootProject?.() ? undefined : project?.config.name || undefined,
    chains: running ? ours : true,
    outlivesRun: Boolean(running),
  };
  process.env[SUITES] = JSON.stringify([...listedSuites(), suite]);

  async function close() {
    process.env[SUITES] = JSON.stringify(listedSuites().filter((other) => other.url !== url || other.project !== suite.project));
    await node?.stop();
  }
  return { url, chains: all, close };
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
    const { url: node, chains, outlivesRun } = suiteOf(task.file?.projectName);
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
      let text = '';
      for (const [index, [title, url]] of branches.entries()) {
        /** @type {import('./lib/call-trees.cjs').Execution[]} */
        const executions = [];
        const failures = await failuresOf(url, Number(starts[index]), executions).catch(({ message }) => [message]);
        if (failures.length > 0) text += `\n\nFailures on the ${title} of this test:\n${failures.join('\n')}`;
        const trees = isTracing() && (await callTrees(executions));
        if (trees) text += `\n\nCall trees on the ${title} of this test:${trees}`;
      }
      if (stays) text += `\n${branches.map(([title, url]) => `\nThe ${title} of this test stays at ${url}`).join('')}`;
      error.message += text;
      // vitest shows only one of the errors that have equal stacks, as the rows of `test.for` do.
      if (error.stack) error.stack += text;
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

// Starts a real dev node and Praline's likeness of it, each with a new chain and the usual accounts.

import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { foundry, praline, root, start } from '../../clients/lib/serve.mjs';

export const MNEMONIC = `${'test '.repeat(11)}junk`;
/** @typedef {{url: string, banner?: string, stop(): Promise<unknown>, settle?(method?: string, result?: unknown): Promise<void>, poolSize?(): number, breaksBatches?: boolean, hasRandomIds?: boolean}} Server */

/** @returns {Promise<Server>} */
export async function program(command, args) {
  const node = start(command, ['--port', '0', ...args]);
  await node.until(/Listening on \S+\n/g);
  return { url: `http://${/Listening on (\S+)/.exec(node.output)[1]}`, banner: node.output, stop: () => (node.child.kill('SIGKILL'), node.ended) };
}

let hre;

/** @type {Record<string, (flags?: string[]) => Promise<Server>>} */
export const PEERS = {
  // The server of `hardhat node`, without a new process for each chain.
  async hardhat() {
    hre ??= await (await import('hardhat/hre')).createHardhatRuntimeEnvironment({}, {}, join(root, 'tests/projects'));
    const server = await hre.network.createServer({ network: 'node', override: { initialDate: new Date() } }, '127.0.0.1', 0);
    return { url: `http://127.0.0.1:${(await server.listen()).port}`, stop: () => server.close() };
  },
  async anvil(flags = []) {
    const server = await program(foundry('anvil'), flags);
    // anvil's automine works after the response, and some transactions stay in its pool.
    async function settle() {
      for (let polls = 0; polls < 500; polls++, await setTimeout(2)) {
        const [automine, pool] = await send(server, ['anvil_getAutomine'], ['txpool_status']);
        if (!automine.result || pool.result.pending === '0x0') return;
      }
    }
    return { ...server, settle, hasRandomIds: true };
  },
  async ganache() {
    const server = createRequire(import.meta.url)('ganache').server({ wallet: { mnemonic: MNEMONIC }, logging: { quiet: true } });
    await server.listen(0, '127.0.0.1');
    return { url: `http://127.0.0.1:${server.address().port}`, stop: () => server.close() };
  },
  async 'ganache-6'() {
    const folder = mkdtempSync(join(tmpdir(), 'praline-ganache-'));
    const { prepareStackTrace } = Error;
    // This gas price is the default of the command, which `--like` imitates.
    const server = createRequire(import.meta.url)('ganache-cli').server({ mnemonic: MNEMONIC, gasPrice: 20e9, db_path: folder });
    // Otherwise, every error of this process would go through ganache's large source map.
    Error.prepareStackTrace = prepareStackTrace;
    await promisify(server.listen)(0, '127.0.0.1');
    const url = `http://127.0.0.1:${server.address().port}`;
    async function settle(method, result) {
      // These two lines avoid bugs that edge-cases.md describes.
      if (method === 'eth_newBlockFilter') await send({ url }, ['eth_getFilterChanges', result]);
      if (method === 'evm_revert') server.provider.engine._blockTracker._currentBlock = undefined;
      // Logs are collected after the response, and any request about a filter waits for that.
      await send({ url }, ['eth_uninstallFilter', '0xfff']);
    }
    const stop = () => promisify(server.close)().finally(() => rmSync(folder, { recursive: true }));
    // ganache 6 has no method that shows its pool.
    const poolSize = () => server.provider.engine.manager.state.blockchain.pending_transactions.length;
    return { url, settle, stop, poolSize, breaksBatches: true };
  },
};

const KINDS = ['newHeads', 'logs', 'newPendingTransactions'];

/**
 * The kinds of subscription whose events a real node delivers in the same way in every run.
 * @typedef {object} EventRules
 * @property {string[]} ordered in a fixed order, even across subscriptions
 * @property {string[]} timed on a fixed side of the response to the request that caused them
 * @property {string[]} prompt before the response to the next request
 */

/** @type {Record<string, EventRules>} */
export const EVENT_RULES = {
  hardhat: { ordered: [], timed: KINDS, prompt: KINDS },
  anvil: { ordered: [], timed: [], prompt: [] },
  ganache: { ordered: KINDS, timed: KINDS, prompt: KINDS },
  'ganache-6': { ordered: ['newHeads'], timed: ['newHeads'], prompt: ['newHeads'] },
};

/** Whether each real node meets a second one of its kind, which shows what is random in it. */
export const IS_CONTROL = Boolean(process.env.PRALINE_LIKE_CONTROL);

export const likeness = (/** @type {string} */ name, flags = []) =>
  program(praline, ['--like', name, '--mnemonic', MNEMONIC, '--ephemeral', '--no-artifacts', '--write-timeout', '30000', ...flags]);

/**
 * Runs an action with a real node and its likeness.
 * @template T
 * @param {string} name
 * @param {(servers: Server[]) => Promise<T>} action
 * @param {string[]} flags for anvil and its likeness
 */
export async function withPair(name, action, flags = []) {
  const starts = [PEERS[name](flags), IS_CONTROL ? PEERS[name](flags) : likeness(name, flags)];
  try {
    return await action(await Promise.all(starts));
  } finally {
    await Promise.allSettled(starts.map(async (started) => (await started).stop()));
  }
}

/**
 * Sends calls as one batch, and returns their responses.
 * @param {Server} server
 * @param {[string, ...unknown[]][]} calls
 * @returns {Promise<{result?: any, error?: {code: number, message: string}}[]>}
 */
export async function send({ url, breaksBatches }, ...calls) {
  // In ganache 6, one error spoils the other responses of a batch.
  if (breaksBatches) return (await Promise.all(calls.map((call) => send({ url }, call)))).flat();
  const body = JSON.stringify(calls.map(([method, ...params], id) => ({ jsonrpc: '2.0', id, method, params })));
  const response = await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body, signal: AbortSignal.timeout(60_000) });
  return (await response.json()).sort((a, b) => a.id - b.id);
}

/** Returns an EIP-1193 `request` for a server. */
export const requesterOf = (server) => async ({ method, params }) => {
  const [{ result, error }] = await send(server, [method, ...params]);
  if (error) throw Object.assign(new Error(error.message), error);
  return result;
};

/** Returns those of these methods that the real node has. */
export async function methodsOf(name, methods) {
  const server = await PEERS[name]();
  // Too many parameters keep a method from running.
  const responses = await send(server, ...methods.map((method) => [method, ...Array(9).fill({})])).finally(server.stop);
  return methods.filter((_, index) => !/not supported|does not exist|method not found/i.test(responses[index].error?.message));
}

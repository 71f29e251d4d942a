// The plugin for Hardhat 3: answers the requests of each connection to an `edr-simulated` network with a chain of Praline.

import { HardhatChain } from './lib/hardhat/chain.cjs';
import { isOff, readPluginOptions } from './lib/hardhat/options.cjs';
import { FLAGS, withReports } from './lib/hardhat/reports.cjs';
import { warn } from './lib/hardhat/settings.cjs';
import { hex } from './lib/hardhat/traces.cjs';

/** @typedef {{id: unknown, method: string, params?: any}} Request */
/** @typedef {(context: any, connection: any, ...rest: any[]) => Promise<any>} Hook */

const CONFIG = 'hardhat/config';
/** Hardhat exports no decoder of `console.log`. The path is relative to `CONFIG`. */
const CONSOLE_LOGGER = 'internal/builtin-plugins/network-manager/edr/utils/console-logger.js';

const { overrideTask } = await import(CONFIG);

const projectOf = (/** @type {any} */ { config, userConfig }) => ({
  root: config.paths.root,
  ...readPluginOptions(userConfig.praline),
  decodeLogs: async (/** @type {Buffer[]} */ inputs) =>
    (await import(new URL(CONSOLE_LOGGER, import.meta.resolve(CONFIG)).href)).ConsoleLogger.getDecodedLogs(inputs),
});

/**
 * Replaces the configuration variables in a setting by their values.
 * @type {(value: any) => Promise<any>}
 */
async function revealed(value) {
  if (value?._type === 'ResolvedConfigurationVariable') return value.get();
  if (Array.isArray(value)) return Promise.all(value.map(revealed));
  if (value?.constructor !== Object) return value;
  return Object.fromEntries(await Promise.all(Object.entries(value).map(async ([key, inner]) => [key, await revealed(inner)])));
}

/** Returns why a connection needs Hardhat's own network, if it does. */
function reasonToStay(/** @type {any} */ { globalOptions }, /** @type {any} */ { chainType, networkConfig }) {
  if (globalOptions.coverage) return '`--coverage` needs it; Praline has `--praline-cov`';
  if (globalOptions.gasStats || globalOptions.gasStatsJson) return '`--gas-stats` needs it; Praline has `--praline-gas`';
  if (chainType === 'op' && !networkConfig.forking?.enabled) return "Praline has the OP Stack's predeploys only on a fork";
  return undefined;
}

/** A suite may drop a connection without closing it. */
const dropped = new FinalizationRegistry((/** @type {HardhatChain} */ chain) => chain.close().catch(() => {}));

/** Passes a chain's events on, without keeping the provider alive. */
function forward(/** @type {HardhatChain} */ chain, /** @type {WeakRef<any>} */ provider) {
  for (const event of ['message', 'notification']) chain.on(event, (value) => provider.deref()?.emit(event, value));
}

/** @type {(context: any, connection: any) => Promise<HardhatChain | undefined>} */
async function chainFor(context, connection) {
  const { networkName, networkConfig, chainType, provider } = connection;
  if (networkConfig.type !== 'edr-simulated' || isOff()) return undefined;
  const reason = reasonToStay(context, connection);
  if (reason) return void warn(`the network ${networkName} stays Hardhat's own: ${reason}`);
  const { accounts, forking } = networkConfig;
  const network = {
    ...networkConfig,
    ...(await revealed({ accounts, forking: forking?.enabled ? forking : undefined })),
    chainType,
    hasHardforkHistory: Object.values(context.userConfig.chainDescriptors ?? {}).some((chain) => chain.hardforkHistory),
  };
  const chain = new HardhatChain(networkName, network, projectOf(context));
  forward(chain, new WeakRef(provider));
  dropped.register(connection, chain);
  return chain;
}

/**
 * Adds the network's sender, gas and price to a request. Hardhat's hook for that comes after those of plugins.
 * @type {(chain: HardhatChain, network: any, request: Request) => Promise<any[]>}
 */
async function completed(chain, { from, gas, gasMultiplier, gasPrice }, { method, params = [] }) {
  const isSend = method === 'eth_sendTransaction';
  if (!(isSend || method === 'eth_call' || method === 'eth_estimateGas') || !params[0]) return params;
  const request = { ...params[0] };
  request.from ??= from ?? (await chain.request({ method: 'eth_accounts' }))[0];
  if (isSend && gasPrice !== 'auto' && !request.maxFeePerGas && !request.maxPriorityFeePerGas) request.gasPrice ??= hex(gasPrice);
  if (isSend && gas !== 'auto') request.gas ??= hex(gas);
  if (isSend && request.gas === undefined) {
    request.gas = await chain.request({ method: 'eth_estimateGas', params: [request] });
    if (gasMultiplier !== 1) {
      const { gasLimit } = await chain.request({ method: 'eth_getBlockByNumber', params: ['latest', false] });
      request.gas = hex(Math.min(Math.floor(request.gas * gasMultiplier), Number(gasLimit)));
    }
  }
  return [request, ...params.slice(1)];
}

/** @returns {Promise<Record<string, Hook>>} */
async function networkHooks() {
  /** @type {WeakMap<object, Promise<HardhatChain | undefined>>} */
  const chains = new WeakMap();
  return {
    async onRequest(context, connection, request, next) {
      if (!chains.has(connection)) chains.set(connection, chainFor(context, connection));
      const chain = await chains.get(connection);
      if (!chain) return next(context, connection, request);
      const params = await completed(chain, connection.networkConfig, request);
      return { jsonrpc: '2.0', id: request.id, result: await chain.request({ method: request.method, params }) };
    },
    async closeConnection(context, connection, next) {
      await (await chains.get(connection))?.close();
      return next(context, connection);
    },
  };
}

/** @type {(flags: any, hre: any, runSuper: (flags: any) => Promise<unknown>) => Promise<unknown>} */
const testAction = (flags, hre, runSuper) => withReports(flags, projectOf(hre), () => runSuper(flags));

const test = overrideTask('test');
for (const [name, description] of Object.entries(FLAGS)) test.addFlag({ name, description });

export default {
  id: 'praline',
  npmPackage: 'praline-node',
  hookHandlers: { network: async () => ({ default: networkHooks }) },
  tasks: [test.setAction(async () => ({ default: testAction })).build()],
};

// The plugin for Hardhat 3: answers the requests of each connection to an `edr-simulated` network with a chain of Praline.

import { AsyncLocalStorage } from 'node:async_hooks';
import { existsSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { isTracing, startTracing, warnOfOtherNetwork } from './lib/call-trees.cjs';
import { HardhatChain, chainBehind, serveNextChain, servedChain } from './lib/hardhat/chain.cjs';
import { TESTING, watchMocha, watchNodeTest } from './lib/hardhat/failed-tests.cjs';
import { isOff, readPluginOptions } from './lib/hardhat/options.cjs';
import { FLAGS, withReports } from './lib/hardhat/reports.cjs';
import { guarded, isPublic, withGuard } from './lib/hardhat/server.cjs';
import { warn } from './lib/hardhat/settings.cjs';
import { checkVersion } from './lib/hardhat/version.cjs';

/** @typedef {(context: any, connection: any, ...rest: any[]) => Promise<any>} Hook */

const CONFIG = 'hardhat/config';
/** Hardhat exports no decoder of `console.log`. The path is relative to `CONFIG`. */
const CONSOLE_LOGGER = 'internal/builtin-plugins/network-manager/edr/utils/console-logger.js';

checkVersion(3);

const { overrideTask } = await import(CONFIG);

const projectOf = (/** @type {any} */ { config, userConfig }) => ({
  paths: config.paths,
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
const dropped = new FinalizationRegistry((/** @type {InstanceType<typeof HardhatChain>} */ chain) => chain.close().catch(() => {}));

/** Passes a chain's events on, without keeping the provider alive. */
function forward(/** @type {InstanceType<typeof HardhatChain>} */ chain, /** @type {WeakRef<any>} */ provider) {
  for (const event of ['message', 'notification']) chain.on(event, (value) => provider.deref()?.emit(event, value));
}

/** @type {(context: any, connection: any) => Promise<InstanceType<typeof HardhatChain> | undefined>} */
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
 * Returns Hardhat's own network hooks, which add the sender, the gas and the fees to a request. They come after those of plugins.
 * @type {(context: any) => Promise<Record<string, Hook>>}
 */
async function builtInHooks({ config }) {
  const manager = config.plugins.find((/** @type {{id: string}} */ { id }) => id === 'builtin:network-manager');
  return (await manager.hookHandlers.network()).default();
}

/** @type {(chain: InstanceType<typeof HardhatChain>, request: {id: unknown, method: string, params?: any}) => Promise<object>} */
async function respond(chain, request) {
  const result = await chain.request(request);
  // Hardhat keeps only the second part of the client's version.
  return { jsonrpc: '2.0', id: request.id, result: request.method === 'web3_clientVersion' ? result.replace(/\/.*\/praline\//, '/praline-') : result };
}

/** @type {AsyncLocalStorage<{provider?: any}>} Receives the provider that `createServer` opens, and keeps to itself. */
const opening = new AsyncLocalStorage();

/** Guards the servers of `network.createServer`, which early releases lack. */
function guardServers(/** @type {any} */ network) {
  const { createServer } = network;
  if (!createServer || isOff()) return;
  network.createServer = async (/** @type {any[]} */ ...params) => {
    /** @type {{provider?: any}} */
    const opened = {};
    const server = await opening.run(opened, () => createServer.apply(network, params));
    return guarded(server, await chainBehind(opened.provider), params[1]);
  };
}

/** @returns {Promise<Record<string, Hook>>} */
async function networkHooks() {
  /** @type {WeakMap<object, Promise<InstanceType<typeof HardhatChain> | undefined>>} */
  const chains = new WeakMap();
  /** @type {Record<string, Hook> | undefined} */
  let builtIn;
  return {
    async newConnection(context, next) {
      const connection = await next(context);
      const opened = opening.getStore();
      if (opened) opened.provider = connection.provider;
      return connection;
    },
    async onRequest(context, connection, request, next) {
      if (!chains.has(connection)) chains.set(connection, chainFor(context, connection));
      const chain = await chains.get(connection);
      if (!chain) return next(context, connection, request);
      builtIn ??= await builtInHooks(context);
      return builtIn.onRequest(context, connection, request, (/** @type {any[]} */ ...[, , completed]) => respond(chain, completed));
    },
    async closeConnection(context, connection, next) {
      await (await chains.get(connection))?.close();
      return builtIn ? builtIn.closeConnection(context, connection, next) : next(context, connection);
    },
  };
}

/** Returns whether a run of these test files, or of all, has tests in Solidity. */
function hasSolidityTests(/** @type {any} */ { sources, tests }, /** @type {string[]} */ files) {
  if (files.length > 0) return files.some((file) => file.endsWith('.sol'));
  /** @type {(folder: string, ending: string) => boolean} */
  const has = (folder, ending) => existsSync(folder) && readdirSync(folder, { recursive: true }).some((file) => `${file}`.endsWith(ending));
  return has(tests.solidity, '.sol') || sources.solidity.some((/** @type {string} */ folder) => has(folder, '.t.sol'));
}

function watchTests(/** @type {any} */ { config: { plugins, paths } }, withTrees = false) {
  if (isOff()) return;
  if (withTrees || isTracing()) startTracing();
  process.env[TESTING] = '1';
  for (const { id, npmPackage } of plugins) {
    if (id === 'hardhat-mocha') watchMocha(createRequire(`${paths.root}/`).resolve(npmPackage));
    if (id === 'hardhat-node-test-runner') watchNodeTest();
  }
}

/** @typedef {(flags: any, hre: any, runSuper: (flags: any) => Promise<unknown>) => Promise<unknown>} Action */

/**
 * The task `test` passes its flags on to the runners, which must not report again.
 * @type {Action}
 */
function runWithReports(flags, hre, runSuper) {
  watchTests(hre, flags.pralineTrace);
  return withReports(flags, projectOf(hre), () => runSuper({ ...flags, pralineCov: false, pralineGas: false }));
}

/** @type {Action} */
async function runAllTests(flags, hre, runSuper) {
  const result = await runWithReports(flags, hre, runSuper);
  const { network } = hre.globalOptions;
  if (hre.config.networks[network]?.type === 'http') warnOfOtherNetwork(network);
  if ((flags.pralineCov || flags.pralineGas) && hasSolidityTests(hre.config.paths, flags.testFiles)) {
    console.log("Incomplete: tests written in Solidity run on Hardhat's own EVM, so the report does not count their calls.");
  }
  return result;
}

/** Gives the flags to runners such as `test nodejs`. `overrideTask` cannot, because their plugins come after this one. */
function extendRunners(/** @type {any} */ hre) {
  if (process.env[TESTING] || process.env.PRALINE_TRACE) watchTests(hre);
  const { options, subtasks } = hre.tasks.getTask('test');
  for (const [runner, subtask] of subtasks) {
    if (runner === 'solidity' || isOff()) continue;
    for (const name of Object.keys(FLAGS)) subtask.options.set(name, options.get(name));
    subtask.actions.push({ pluginId: 'praline', action: lazy(runWithReports) });
  }
}

async function created(/** @type {unknown} */ _, /** @type {any} */ hre) {
  extendRunners(hre);
  guardServers(hre.network);
}

/** @type {Action} */
function runNode(flags, _, runSuper) {
  serveNextChain(isPublic(flags.hostname || undefined));
  return withGuard(() => runSuper(flags), servedChain, flags.port);
}

/** Hardhat takes hooks and actions as modules that it imports when it needs them. */
const lazy = (/** @type {Function} */ value) => async () => ({ default: value });

const test = overrideTask('test');
for (const [name, description] of Object.entries(FLAGS)) test.addFlag({ name, description });

export default {
  id: 'praline',
  npmPackage: 'praline-node',
  hookHandlers: { network: lazy(networkHooks), hre: lazy(async () => ({ created })) },
  tasks: [test.setAction(lazy(runAllTests)).build(), overrideTask('node').setAction(lazy(runNode)).build()],
};

// The plugin for Hardhat 2: puts Praline behind the network `hardhat`.

'use strict';

const { isTracing, startTracing, warnOfOtherNetwork } = require('./lib/call-trees.cjs');
const { HardhatChain, chainBehind, serveNextChain, servedChain } = require('./lib/hardhat/chain.cjs');
const { failOnEarlyExit } = require('./lib/hardhat/early-exit.cjs');
const { TESTING, watchMocha } = require('./lib/hardhat/failed-tests.cjs');
const { decodeLogs, replaceNetwork } = require('./lib/hardhat/internals2.cjs');
const { isOff, readPluginOptions } = require('./lib/hardhat/options.cjs');
const { FLAGS, withReports } = require('./lib/hardhat/reports.cjs');
const { guarded, isPublic } = require('./lib/hardhat/server.cjs');
const { checkVersion, isBefore } = require('./lib/hardhat/version.cjs');

/** @type {(path: string) => any} */
const hardhat = (path) => require(`hardhat/${path}`);

/**
 * Runs a check. Hardhat 2 reports an error of any other class as a bug.
 * @type {<T>(check: () => T) => T}
 */
function withPluginErrors(check) {
  try {
    return check();
  } catch (/** @type {any} */ error) {
    throw isBefore('3') ? new (hardhat('plugins').HardhatPluginError)('praline-node', error.message, error) : error;
  }
}

withPluginErrors(() => checkVersion(2));

const { extendConfig, extendEnvironment, subtask, task } = hardhat('config');

/** @type {{config: any, userConfig: any}} */
let loaded;
/** @type {any} Still missing if an earlier plugin starts the provider in its own `extendEnvironment`. */
let hre;

const project = () => ({
  paths: loaded.config.paths,
  ...withPluginErrors(() => readPluginOptions(loaded.userConfig.praline)),
  failure: { name: 'Error', code: undefined },
  decodeLogs,
});

function watchTests(/** @type {boolean} */ withTrees) {
  if (isOff()) return;
  if (withTrees || withPluginErrors(isTracing)) startTracing();
  process.env[TESTING] = '1';
  watchMocha(require.resolve('hardhat/config'));
}

// This hook runs after the whole config, so the reports also cover what later plugins add to `test`, such as a deployment.
extendConfig((/** @type {any} */ config, /** @type {any} */ userConfig) => {
  loaded = { config, userConfig };
  if (process.env[TESTING] || process.env.PRALINE_TRACE) watchTests(false);
  task('test').setAction((/** @type {any} */ flags, /** @type {unknown} */ _, /** @type {() => Promise<unknown>} */ runSuper) => {
    watchTests(flags.pralineTrace);
    if (hre.network.name !== 'hardhat') warnOfOtherNetwork(hre.network.name);
    const run = () => withReports(flags, project(), () => runSuper());
    return isOff() ? run() : failOnEarlyExit(run);
  });
  task('node').setAction((/** @type {any[]} */ ...[{ hostname }, , runSuper]) => {
    serveNextChain(isPublic(hostname));
    return runSuper();
  });
  subtask('node:create-server').setAction(async (/** @type {any[]} */ ...[{ hostname, provider }, , runSuper]) => {
    if (isOff()) return runSuper();
    return guarded(await runSuper(), servedChain() ?? (await chainBehind(provider)), hostname);
  });
});
extendEnvironment((/** @type {any} */ environment) => (hre = environment));
// An override without an action of its own would run that of the earlier override again.
const withFlags = task('test').setAction((/** @type {any[]} */ ...[, , runSuper]) => runSuper());
for (const [name, description] of Object.entries(FLAGS)) withFlags.addFlag(name, description);

function chainFor(/** @type {any} */ network) {
  // dotenv may switch the plugin off after it has loaded. solidity-coverage listens to the steps of Hardhat's own EVM.
  if (isOff() || hre?.__SOLIDITY_COVERAGE_RUNNING) return undefined;
  const hasHardforkHistory = loaded.userConfig.networks?.hardhat?.chains !== undefined;
  return new HardhatChain('hardhat', { ...network, hasHardforkHistory }, project());
}

if (!isOff()) replaceNetwork(chainFor);

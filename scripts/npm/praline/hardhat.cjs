// The plugin for Hardhat 2: puts Praline behind the network `hardhat`.

'use strict';

const { HardhatChain } = require('./lib/hardhat/chain.cjs');
const { isOff, readPluginOptions } = require('./lib/hardhat/options.cjs');
const { FLAGS, withReports } = require('./lib/hardhat/reports.cjs');

/** @type {(path: string) => any} */
const hardhat = (path) => require(`hardhat/${path}`);

if (!hardhat('package.json').version.startsWith('2.')) {
  throw new Error('praline: with Hardhat 3, `import` the plugin and add it to `plugins`');
}

const { extendEnvironment, task } = hardhat('config');
const construction = hardhat('internal/core/providers/construction');
const { createProvider } = construction;

/** @type {any} */
let hre;
extendEnvironment((/** @type {any} */ environment) => (hre = environment));

/** Hardhat reports any error of another class as a bug. */
function options() {
  try {
    return readPluginOptions(hre.userConfig.praline);
  } catch (/** @type {any} */ error) {
    throw new (hardhat('plugins').HardhatPluginError)('praline-node', error.message, error);
  }
}

const project = () => ({
  root: hre.config.paths.root,
  ...options(),
  failure: { name: 'Error', code: undefined },
  decodeLogs: async (/** @type {Buffer[]} */ inputs) =>
    hardhat('internal/hardhat-network/stack-traces/consoleLogger').ConsoleLogger.getDecodedLogs(inputs),
});

// `extendProvider` would start Hardhat's own network too, and ask for fees before each transaction.
/** @type {(config: any, name: string, artifacts: unknown, extenders?: Function[]) => Promise<unknown>} */
construction.createProvider = async (config, name, artifacts, extenders = []) => {
  // solidity-coverage listens to the steps of Hardhat's own EVM.
  if (name !== 'hardhat' || isOff() || hre.__SOLIDITY_COVERAGE_RUNNING) return createProvider(config, name, artifacts, extenders);
  const network = config.networks.hardhat;
  const hasHardforkHistory = hre.userConfig.networks?.hardhat?.chains !== undefined;
  let provider = new HardhatChain(name, { ...network, hasHardforkHistory }, project());
  for (const extend of extenders) provider = await extend(provider, config, name);
  const { BackwardsCompatibilityProviderAdapter } = hardhat('internal/core/providers/backwards-compatibility');
  return new BackwardsCompatibilityProviderAdapter(construction.applyProviderWrappers(provider, network, extenders));
};

const test = task('test');
for (const [name, description] of Object.entries(FLAGS)) test.addFlag(name, description);
test.setAction((/** @type {any} */ flags, /** @type {unknown} */ _, /** @type {() => Promise<unknown>} */ runSuper) =>
  withReports(flags, project(), () => runSuper()),
);

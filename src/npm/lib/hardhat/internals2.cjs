// All that the plugin needs from the internals of Hardhat 2. `tests/projects/plugin/versions` has a release from each range.

'use strict';

const { CONSOLE_ADDRESS } = require('./traces.cjs');
const { isBefore } = require('./version.cjs');

/** @type {(path: string) => any} */
const internal = (path) => require(`hardhat/internal/${path}`);

/**
 * Puts a chain in place of the network `hardhat`, below the wrappers of Hardhat and of other plugins. For other networks, and if
 * `chainFor` returns nothing, Hardhat gets the call unchanged.
 *
 * The public `extendProvider` cannot do this. It needs 2.16, cuts off the wrappers of earlier plugins, starts Hardhat's own chain
 * too, and changes the fees of transactions.
 *
 * @param {(network: any) => object | undefined} chainFor
 */
function replaceNetwork(chainFor) {
  const construction = internal('core/providers/construction');
  const { createProvider } = construction;

  /** @type {(provider: object, network: unknown, extenders: Function[]) => object} */
  function wrap(provider, network, extenders) {
    const { BackwardsCompatibilityProviderAdapter } = internal('core/providers/backwards-compatibility');
    return new BackwardsCompatibilityProviderAdapter(construction.applyProviderWrappers(provider, network, extenders));
  }

  function createAtOnce(/** @type {any[]} */ ...args) {
    const [name, network] = args;
    const chain = name === 'hardhat' && chainFor(network);
    return chain ? wrap(chain, network, []) : createProvider(...args);
  }

  async function createExtended(/** @type {any[]} */ ...args) {
    const [config, name] = args;
    const chain = name === 'hardhat' && chainFor(config.networks.hardhat);
    if (!chain) return createProvider(...args);
    const extenders = args[isBefore('2.22.10') ? 4 : 3] ?? [];
    let provider = chain;
    for (const extend of extenders) provider = await extend(provider, config, name);
    return wrap(provider, config.networks.hardhat, extenders);
  }

  construction.createProvider = isBefore('2.16') ? createAtOnce : createExtended;
}

/**
 * Returns the lines that Hardhat prints for these calls of `console.log`.
 * @type {(inputs: Buffer[]) => Promise<string[]>}
 */
async function decodeLogs(inputs) {
  const { ConsoleLogger } = internal('hardhat-network/stack-traces/consoleLogger');
  if (ConsoleLogger.getDecodedLogs) return ConsoleLogger.getDecodedLogs(inputs);
  // Before 2.22.7, the decoder takes a trace.
  const address = Buffer.from(CONSOLE_ADDRESS.slice(2), 'hex');
  return new ConsoleLogger().getLogMessages({ steps: inputs.map((calldata) => ({ address, calldata, code: Buffer.alloc(0) })) });
}

module.exports = { decodeLogs, replaceNetwork };

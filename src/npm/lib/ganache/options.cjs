// Converts the options of the stand-ins to those of `praline-node`.

'use strict';

const { OptionError } = require('../options.cjs');

/** @typedef {Record<string, any>} Options */

/** In ganache 6, the first option of a pair overrules the second. ganache 7 refuses such pairs. */
const OVERRULED = [
  ['accounts', 'total_accounts'],
  ['mnemonic', 'seed'],
  ['network_id', 'networkId'],
  ['hd_path', 'hdPath'],
];

/**
 * @param {string} persona
 * @param {Options} [options]
 */
function imitating(persona, options) {
  const flags = options?.flags ?? [];
  if (!Array.isArray(flags)) throw new OptionError('flags', 'is not a list');
  return { ...options, flags: ['--like', persona, ...flags] };
}

/**
 * ganache 6 has one chain id for the opcode, and one for `eth_chainId`. The node keeps the two
 * apart only at their defaults.
 * @param {unknown} ofOpcode
 * @param {unknown} ofRpc
 */
function commonChainId(ofOpcode, ofRpc) {
  const [opcode, rpc] = [Number(ofOpcode ?? 1), Number(ofRpc ?? 1337)];
  if (opcode === 1 && rpc === 1337) return undefined;
  const id = ofRpc ?? ofOpcode;
  if (opcode !== rpc)
    process.emitWarning(
      `\`_chainId\` and \`_chainIdRpc\` cannot differ, so both are ${id}`,
      'PralineWarning',
    );
  return id;
}

/** @param {Options} [given] */
function fromGanache6(given) {
  const options = Object.fromEntries(
    Object.entries(given ?? {}).filter(([, value]) => value !== null),
  );
  // ganache 6 takes any falsy value of these for a missing one.
  for (const name of [
    'fork',
    'fork_block_number',
    'mnemonic',
    'seed',
    'network_id',
    'db_path',
    'time',
  ]) {
    if (!options[name]) delete options[name];
  }
  for (const [winner, loser] of OVERRULED) if (options[winner]) delete options[loser];
  // The provider reads the first itself, and ganache 6's API ignores the others.
  for (const name of ['asyncRequestProcessing', 'port', 'host', 'hostname', 'locked', 'chainId'])
    delete options[name];
  // The API has a lower default than the command.
  options.gasPrice ??= 2_000_000_000;
  const { _chainId, _chainIdRpc, defaultTransactionGasLimit, logger, ...rest } = options;
  return imitating('ganache-6', {
    quiet: !logger,
    ...rest,
    chainId: commonChainId(_chainId, _chainIdRpc),
    logger,
    miner: { defaultTransactionGasLimit, ...rest.miner },
  });
}

module.exports = { fromGanache6, imitating };

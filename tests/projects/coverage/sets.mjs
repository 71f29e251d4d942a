// Names the sets of contracts on which the accuracy of reports is measured, each with its compiler and builds.

import { resolve } from 'node:path';
import { drawn } from './drawn.mjs';
import { flows } from './flows.mjs';
import { variables } from './variables.mjs';

const optimized = (/** @type {number} */ runs) => ({ optimizer: { enabled: true, runs } });
const usual = { plain: {}, optimizer: optimized(200), viaIR: { ...optimized(200), viaIR: true } };
const [POOL, SAMPLES] = ['@uniswap/v3-core-optimism/contracts', '@account-abstraction/contracts'];

const SETS = {
  tokens: { file: 'Tokens.sol' },
  merged: { file: 'Merged.sol', calls: 12, isSmall: true, isExact: true },
  misleading: { file: 'Misleading.sol', calls: 60, isSmall: true, isExact: true },
  governance: { file: 'Governance.sol' },
  checks: { file: 'Checks.sol', isSmall: true },
  // Uniswap's only package with the pool's source links its libraries. On Ethereum they are internal.
  uniswap: {
    file: 'npm/Uniswap.sol',
    solc: 'solc-0.7.6',
    builds: { optimizer: { ...optimized(800), metadata: { bytecodeHash: 'none' } } },
    created: [`${POOL}/UniswapV3Pool.sol`],
    edit: (/** @type {string} */ text) => (/^library /m.test(text) ? text.replaceAll(/\bpublic\b/g, 'internal') : text),
  },
  accounts: {
    file: 'npm/Accounts.sol',
    solc: 'solc-0.8.23',
    builds: { optimizer: optimized(1_000_000), viaIR: { ...optimized(1_000_000), viaIR: true } },
    created: [`${SAMPLES}/core/SenderCreator.sol`, `${SAMPLES}/samples/SimpleAccount.sol`, '@openzeppelin/contracts/proxy/ERC1967/ERC1967Proxy.sol'],
  },
  pools: { file: 'npm/Pools.sol', calls: 80 },
  solady: { file: 'npm/Solady.sol' },
  morpho: {
    file: 'npm/Morpho.sol',
    solc: 'solc-0.8.19',
    builds: { plain: {}, optimizer: optimized(200), viaIR: { ...optimized(999_999), viaIR: true } },
  },
};

/** Returns the set `flow-NUMBER`. The number also selects the compiler and the optimizer's runs. */
function flowSet(/** @type {string} */ name) {
  const number = Number(name.slice('flow-'.length));
  const solc = ['solc', 'solc-0.7.6', 'solc-0.8.19', 'solc-0.8.23'][number % 4];
  const optimizer = optimized([200, 1, 1_000_000][number % 3]);
  // In 0.7, `viaIR` is experimental and has no source maps.
  const builds = { plain: {}, optimizer, ...(solc !== 'solc-0.7.6' && { viaIR: { ...optimizer, viaIR: true } }) };
  return { file: 'npm/Flow.sol', sources: { 'Flow.sol': flows(name) }, solc, builds, calls: 4, isSmall: true };
}

/** Returns the set `variables-NUMBER`. The number also selects the compiler. */
function variablesSet(/** @type {string} */ name) {
  const solc = ['solc-0.8.19', 'solc'][Number(name.slice('variables-'.length)) % 2];
  return { file: 'npm/Variables.sol', sources: variables(name), solc, calls: 12, isSmall: true };
}

/**
 * Returns a set by its name. `drawn-SEED`, `flow-NUMBER` and `variables-NUMBER` are drawn programs. Any other name is the path of a
 * Solidity file, which has `solc` and its packages beside it. A set that `isSmall` runs with all builds, and has too few statements for percentages.
 * In one that `isExact`, every statement that ran must have its real count.
 */
export function setOf(/** @type {string} */ name) {
  const other = name.startsWith('drawn-') ? { file: 'Drawn.sol', sources: { 'Drawn.sol': drawn(name) } } : { file: resolve(name) };
  const numbered = { flow: flowSet, variables: variablesSet }[/^(\w+)-\d+$/.exec(name)?.[1]];
  const { file, ...own } = SETS[name] ?? numbered?.(name) ?? other;
  const edit = (/** @type {string} */ text) => text;
  return { solc: 'solc', builds: usual, created: [], calls: 300, edit, ...own, file: resolve(import.meta.dirname, 'sets', file) };
}

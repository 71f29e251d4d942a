// Names the sets of contracts on which the accuracy of reports is measured, each with its compiler and builds.

import { resolve } from 'node:path';
import { drawn } from './drawn.mjs';

const optimized = (/** @type {number} */ runs) => ({ optimizer: { enabled: true, runs } });
const usual = { plain: {}, optimizer: optimized(200), viaIR: { ...optimized(200), viaIR: true } };
const [POOL, SAMPLES] = ['@uniswap/v3-core-optimism/contracts', '@account-abstraction/contracts'];

const SETS = {
  tokens: { file: 'Tokens.sol' },
  governance: { file: 'Governance.sol' },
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
  solady: { file: 'npm/Solady.sol' },
  morpho: {
    file: 'npm/Morpho.sol',
    solc: 'solc-0.8.19',
    builds: { plain: {}, optimizer: optimized(200), viaIR: { ...optimized(999_999), viaIR: true } },
  },
};

/**
 * Returns a set by its name. `drawn-SEED` is a drawn program. Any other name is the path of a Solidity file, which has `solc` and
 * its packages beside it.
 */
export function setOf(/** @type {string} */ name) {
  const other = name.startsWith('drawn-') ? { file: 'Drawn.sol', sources: { 'Drawn.sol': drawn(name) } } : { file: resolve(name) };
  const { file, ...own } = SETS[name] ?? other;
  const edit = (/** @type {string} */ text) => text;
  return { solc: 'solc', builds: usual, created: [], edit, ...own, file: resolve(import.meta.dirname, 'sets', file) };
}

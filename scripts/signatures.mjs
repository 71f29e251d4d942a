// Writes the functions and errors that Praline decodes without sources, from the published ABIs of
// the standards and of common libraries and protocols.
//
//   node tests/projects/install.mjs && node scripts/signatures.mjs

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** @typedef {{ name?: string, type: string, components?: Parameter[] }} Parameter */
/** @typedef {{ type: string, name: string, inputs: Parameter[], outputs?: Parameter[] }} Item */

const root = join(import.meta.dirname, '..');
const require = createRequire(join(root, 'tests/projects/package.json'));

/**
 * The files of each package that have ABIs, or else the sources to compile. Older versions are here
 * because their contracts are still deployed.
 * @type {Record<string, RegExp>}
 */
const PACKAGES = {
  '@aave/core-v3@1.19.3': /^artifacts\/.*\/IPool\.json$/,
  '@aave-dao/aave-v3-origin@3.6.0':
    /^src\/contracts\/(interfaces\/IPool|protocol\/libraries\/helpers\/Errors)\.sol$/,
  '@account-abstraction/contracts@0.6.0': /^artifacts\/EntryPoint\.json$/,
  '@account-abstraction/contracts@0.7.0': /^artifacts\/EntryPoint\.json$/,
  '@account-abstraction/contracts@0.8.0': /^artifacts\/\w+\.json$/,
  '@openzeppelin/contracts@4.9.6': /^build\/contracts\/\w+\.json$/,
  '@openzeppelin/contracts@5.0.2': /^build\/contracts\/\w+\.json$/,
  '@openzeppelin/contracts@5.7.0': /^build\/contracts\/\w+\.json$/,
  '@safe-global/safe-smart-account@1.5.0': /\/(Safe|SafeProxyFactory|MultiSend)\.json$/,
  '@uniswap/swap-router-contracts@1.3.1': /^artifacts\/.*\/SwapRouter02\.json$/,
  '@uniswap/universal-router@2.1.0': /\/UniversalRouter\.json$/,
  '@uniswap/v2-core@1.0.1': /^build\/IUniswap\w+\.json$/,
  '@uniswap/v2-periphery@1.1.0-beta.0': /^build\/IUniswapV2Router02\.json$/,
  '@uniswap/v3-core@1.0.1': /^artifacts\/contracts\/interfaces\/.*\/I\w+\.json$/,
  '@uniswap/v3-periphery@1.4.4': /\/(ISwapRouter|IQuoterV2|INonfungiblePositionManager)\.json$/,
  '@uniswap/v4-core@1.0.2':
    /^out\/(PoolManager|IHooks|IUnlockCallback|CustomRevert|Currency|Hooks|LPFeeLibrary|Pool|Position|SafeCast|SqrtPriceMath|TickBitmap|TickMath)\.sol\/\w+\.json$|^lib\/forge-std\/src\/interfaces\/IMulticall3\.sol$/,
  '@uniswap/v4-periphery@1.0.3':
    /^foundry-out\/(IPositionManager|IV4Quoter|IV4Router|SlippageCheck)\.sol\/|^lib\/permit2\/src\/Permit2\.sol$/,
  'solady@0.1.26': /^src\/(accounts|auth|tokens|utils)\/\w+\.sol$/,
};

/**
 * Returns the ABIs of Solidity files in a folder.
 * @type {(folder: string, files: string[]) => Item[][]}
 */
function compiledAbis(folder, files) {
  // Permit2 pins its compiler, and imports its dependency by a short name.
  const read = (/** @type {string} */ file) => {
    const path = join(folder, file.replace(/^solmate\//, 'lib/permit2/lib/$&'));
    return readFileSync(path, 'utf8').replace(/^pragma solidity 0/m, 'pragma solidity ^0');
  };
  const input = {
    language: 'Solidity',
    sources: Object.fromEntries(files.map((file) => [file, { content: read(file) }])),
    settings: { outputSelection: { '*': { '*': ['abi'] } } },
  };
  const callbacks = { import: (/** @type {string} */ file) => ({ contents: read(file) }) };
  const { contracts, errors } = JSON.parse(
    require('solc').compile(JSON.stringify(input), callbacks),
  );
  if (!contracts) throw new Error(JSON.stringify(errors));
  return Object.values(contracts).flatMap((named) => Object.values(named).map(({ abi }) => abi));
}

/**
 * Downloads a package, and returns the items of its ABIs.
 * @type {(name: string, wanted: RegExp, folder: string) => Item[]}
 */
function itemsOf(name, wanted, folder) {
  mkdirSync(folder);
  const archive = execFileSync('npm', ['pack', '--silent', name], { cwd: folder });
  execFileSync('tar', ['xzf', `${archive}`.trim(), '--strip-components=1'], { cwd: folder });

  const all = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = all.filter((file) => wanted.test(file));
  if (files.length === 0) throw new Error(`${name} has no file like ${wanted}`);

  const sources = files.filter((file) => file.endsWith('.sol'));
  const artifacts = files.filter((file) => file.endsWith('.json'));
  return [
    ...(sources.length > 0 ? compiledAbis(folder, sources) : []),
    ...artifacts.map((file) => JSON.parse(readFileSync(join(folder, file), 'utf8')).abi),
  ].flat();
}

/** @type {(parameter: Parameter) => string} */
const typeOf = ({ type, components = [] }) => type.replace(/^tuple/, `(${components.map(typeOf)})`);

/**
 * Writes lists of equal types as one. A parameter keeps its name only if all lists agree on it,
 * because a signature such as `burn(uint256)` means an amount in one contract and an id in another.
 * @type {(lists: Parameter[][]) => string}
 */
function joinParameters(lists) {
  const parameters = lists[0].map((parameter, index) => {
    const names = new Set(lists.map((list) => list[index].name?.replaceAll(/^_+|_+$/g, '') ?? ''));
    names.delete('');
    return names.size === 1 ? `${typeOf(parameter)} ${[...names][0]}` : typeOf(parameter);
  });
  return `(${parameters.join(', ')})`;
}

/**
 * Returns the declaration of items with one signature. It has results only if all agree on them.
 * @type {(items: Item[]) => string}
 */
function declarationOf(items) {
  const [{ type, name }] = items;
  const declaration = `${type} ${name}${joinParameters(items.map(({ inputs }) => inputs))}`;
  const results = items.map(({ outputs = [] }) => outputs);
  const isAgreed = new Set(results.map((list) => `${list.map(typeOf)}`)).size === 1;
  if (!isAgreed || results[0].length === 0) return declaration;
  return `${declaration} returns ${joinParameters(results)}`;
}

const work = mkdtempSync(join(tmpdir(), 'praline-signatures-'));
/** @type {Map<string, Map<string, Item[]>>} The items by selector and kind, and by signature. */
const table = new Map();
try {
  for (const [index, [name, wanted]] of Object.entries(PACKAGES).entries()) {
    for (const item of itemsOf(name, wanted, join(work, `${index}`))) {
      // The functions of a library may take enums and storage pointers, which the ABI lacks.
      const signature = `${item.name}(${item.inputs?.map(typeOf)})`;
      if (!['function', 'error'].includes(item.type) || /[(,][A-Z]| /.test(signature)) continue;

      const key = `${require('ethers').id(signature).slice(2, 10)} ${item.type}`;
      const signatures = table.get(key) ?? new Map();
      signatures.set(signature, [...(signatures.get(signature) ?? []), item]);
      table.set(key, signatures);
    }
  }
} finally {
  rmSync(work, { recursive: true });
}

// A selector that two signatures share would name one of them by a guess.
const lines = [...table]
  .filter(([, signatures]) => signatures.size === 1)
  .map(([key, signatures]) => `${key.slice(0, 8)} ${declarationOf([...signatures.values()][0])}\n`);
writeFileSync(join(root, 'src/solidity/decode/signatures.txt'), lines.sort().join(''));
console.log(`wrote ${lines.length} signatures`);

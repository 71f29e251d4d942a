// Compiles real protocols from their packages, as their makers do except for the compiler's patch.

import { join } from 'node:path';
import { keccak256 } from 'ethers';
import { compile, publicationOf, sourcesOf } from '../../coverage/build.mjs';

const SETS = join(import.meta.dirname, '../../coverage/sets/npm');
const EVERYDAY = join(import.meta.dirname, '../everyday/node_modules');
const PACKAGES = [join(SETS, 'node_modules'), join(SETS, 'node_modules/@uniswap/v4-core/lib')];
const V2 = '@uniswap/v2-periphery/contracts';
const ERC_4337 = '@account-abstraction/contracts';
const SAFE = '@safe-global/safe-contracts/contracts';
const MORPHO = '@morpho-org/morpho-blue/src';

/** Returns the publication of the contracts in some files, which may be those of packages. */
async function build(files, solc, { packages = PACKAGES, edit = (text) => text, ...settings }) {
  const all = files.map((file) => sourcesOf(join(import.meta.dirname, 'any'), file, packages));
  const sources = Object.fromEntries(
    Object.entries(Object.assign({}, ...all)).map(([path, text]) => [
      path,
      edit(text).replace(/^pragma solidity [^;]+/m, 'pragma solidity >=0.5.0'),
    ]),
  );
  const set = { file: join(SETS, 'Protocol.sol'), solc, created: files };
  const output = await compile(set, sources, { optimizer: { enabled: true }, ...settings });
  return publicationOf(output, sources);
}

/** Returns the publications of all protocols. */
export async function buildProtocols() {
  const pairs = await build(
    ['Factory', 'Pair'].map((name) => `@uniswap/v2-core/contracts/UniswapV2${name}.sol`),
    'solc-0.5.16',
    { packages: [EVERYDAY] },
  );
  // The router finds a pair by the hash of its code.
  const pairHash = keccak256(pairs.contracts.find(({ name }) => name === 'UniswapV2Pair').bytecode);

  return [
    pairs,
    await build([`${V2}/UniswapV2Router02.sol`, `${V2}/test/WETH9.sol`], 'solc-0.7.6', {
      packages: [EVERYDAY],
      edit: (text) =>
        text
          .replace(/(?<=hex')[\da-f]{64}/, pairHash.slice(2))
          .replaceAll(/pure(?= returns \(address\);)/g, 'view'),
    }),
    await build([`${SAFE}/Safe.sol`, `${SAFE}/proxies/SafeProxy.sol`], 'solc-0.7.6', {
      packages: [EVERYDAY],
      optimizer: { enabled: false },
    }),
    await build(['Zeppelin.sol'], 'solc', { packages: [] }),
    await build(['Solady.sol'], 'solc', {}),
    await build(['@uniswap/v4-core/src/PoolManager.sol'], 'solc', { viaIR: true }),
    await build([`${MORPHO}/Morpho.sol`, `${MORPHO}/mocks/OracleMock.sol`], 'solc-0.8.19', {
      viaIR: true,
    }),
    await build(
      [
        `${ERC_4337}/core/EntryPoint.sol`,
        `${ERC_4337}/core/SenderCreator.sol`,
        `${ERC_4337}/samples/SimpleAccount.sol`,
        `${ERC_4337}/samples/SimpleAccountFactory.sol`,
        '@openzeppelin/contracts/proxy/ERC1967/ERC1967Proxy.sol',
      ],
      'solc-0.8.23',
      { viaIR: true },
    ),
  ];
}

// A project as users have it, built by Foundry and by Hardhat 3 with OpenZeppelin from npm: a token of 6 decimals, an NFT by
// CREATE2, a bank behind a UUPS proxy, and a router with a linked library. Only Foundry's build has a storage layout.

import { execFile } from 'node:child_process';
import { cpSync, readFileSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Interface, ZeroHash, getCreate2Address, keccak256 } from 'ethers';

export const here = fileURLToPath(new URL('.', import.meta.url));

const CREATE2_DEPLOYER = '0x4e59b44847b379578588920ca78fbf26c0b4956c';
const machine = `${process.platform}-${{ x64: 'amd64' }[process.arch] ?? process.arch}`;
const forge = () => createRequire(import.meta.url).resolve(`@foundry-rs/forge-${machine}/bin/forge`);

/**
 * Compiles what has changed, and returns the directory of the artifacts.
 *
 * @param {'foundry' | 'hardhat'} tool
 */
export async function build(tool) {
  // npm's solc follows no import that leaves the project.
  if (tool === 'foundry') cpSync(join(here, '../node_modules/@openzeppelin/contracts'), join(here, 'lib/openzeppelin'), { recursive: true, filter: (path) => !path.endsWith('/build') });
  const [program, ...args] = tool === 'foundry' ? [forge(), 'build'] : [process.execPath, '../node_modules/.bin/hardhat', 'compile', '--quiet'];
  await promisify(execFile)(program, args, { cwd: here });
  return join(here, tool === 'foundry' ? 'out' : 'artifacts');
}

/**
 * Deploys the contracts from the first dev account, and uses them. Returns their addresses, and the hashes of transactions.
 *
 * @param {(method: string, ...params: unknown[]) => Promise<any>} call
 * @param {string} directory of the artifacts
 */
export async function deploy(call, directory) {
  const [owner, customer] = await call('eth_accounts');
  const files = readdirSync(directory, { recursive: true });
  /** @param {string} name */
  const read = (name) => JSON.parse(readFileSync(join(directory, files.find((file) => file.endsWith(`/${name}.json`))), 'utf8'));
  /** @param {string} name */
  const codeOf = (name) => read(name).bytecode.object ?? read(name).bytecode;
  /** @type {Record<string, string>} */
  const at = {};
  /** @type {(tx: object) => Promise<any>} */
  const send = (tx) => call('eth_sendTransactionSync', { from: owner, gas: '0x600000', ...tx });
  /** @type {(name: string, ...args: unknown[]) => Promise<string>} */
  const create = async (name, ...args) => {
    const code = codeOf(name).replace(/__\$\w{34}\$__/g, () => at.Fees.slice(2));
    return (await send({ data: code + new Interface(read(name).abi).encodeDeploy(args).slice(2) })).contractAddress;
  };
  /** @type {(name: string, method: string, ...args: unknown[]) => string} */
  const encode = (name, method, ...args) => new Interface(read(name).abi).encodeFunctionData(method, args);
  /** @type {(from: string, name: string, method: string, ...args: unknown[]) => Promise<string>} */
  const write = async (from, name, method, ...args) => (await send({ from, to: at[name], data: encode(name, method, ...args) })).transactionHash;

  at.Dollar = await create('Dollar', 1_000_000_000_000n);
  const { transactionHash: create2 } = await send({ to: CREATE2_DEPLOYER, data: ZeroHash + codeOf('Badge').slice(2) });
  at.Badge = getCreate2Address(CREATE2_DEPLOYER, ZeroHash, keccak256(codeOf('Badge'))).toLowerCase();
  at.implementation = await create('Bank');
  at.Bank = await create('ERC1967Proxy', at.implementation, encode('Bank', 'initialize', owner, at.Dollar));
  at.Fees = await create('Fees');
  at.Router = await create('Router', at.Bank, at.Badge);

  await write(owner, 'Dollar', 'transfer', customer, 1_623_500_000n);
  // The first route uses up this allowance, so it cannot be repeated at a later block.
  await write(customer, 'Dollar', 'approve', at.Router, 250_000_000n);
  const route = await write(customer, 'Router', 'route', 250_000_000n, 30);
  const tooSmall = await write(owner, 'Router', 'route', 5, 1);
  const badOrder = await write(owner, 'Router', 'place', [customer, 0]);
  const starved = await write(owner, 'Router', 'starve');
  return { at, owner, customer, encode, hashes: { create2, route, tooSmall, badOrder, starved } };
}

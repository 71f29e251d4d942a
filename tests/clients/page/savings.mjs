/** Serves `Savings.sol`, which is built on OpenZeppelin, and uses its contracts. */

import { encodeDeployData, encodeFunctionData } from 'viem';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { rpc } from './browser.mjs';
import { compile, writeProject } from './project.mjs';

/** @param {string} folder for the project */
export async function serveSavings(folder) {
  const artifacts = compile('Savings.sol');
  const port = await freePorts(1);
  const flags = ['--nodes', '1', '--port', `${port}`, '--ephemeral', '--coverage', '--gas-report', '--artifacts', writeProject(folder, artifacts)];
  const program = start(praline, flags, { cwd: folder });
  await program.until(/Listening on /g);
  const url = `http://127.0.0.1:${port}`;
  const [from] = await rpc(url, 'eth_accounts');
  /** @type {Record<string, string>} */
  const at = {};
  /** @type {(tx: object) => Promise<any>} */
  const send = (tx) => rpc(url, 'eth_sendTransactionSync', { from, gas: '0x600000', ...tx });
  /** @type {(name: string, ...args: unknown[]) => Promise<string>} */
  const create = async (name, ...args) => (await send({ data: encodeDeployData({ abi: artifacts[name].abi, bytecode: artifacts[name].bytecode.object, args }) })).contractAddress;
  /** @type {(name: string, functionName: string, ...args: unknown[]) => string} */
  const encode = (name, functionName, ...args) => encodeFunctionData({ abi: artifacts[name].abi, functionName, args });
  /** @type {(name: string, method: string, ...args: unknown[]) => Promise<string>} */
  const write = async (name, method, ...args) => (await send({ to: at[name], data: encode(name, method, ...args) })).transactionHash;

  at.Dollar = await create('Dollar');
  at.Feed = await create('Feed');
  at.oldVault = await create('Vault', at.Dollar, at.Feed);
  at.Vault = await create('Vault', at.Dollar, at.Feed);
  at.implementation = await create('Points');
  at.Points = await create('ERC1967Proxy', at.implementation, encode('Points', 'initialize'));
  await write('Dollar', 'approve', at.Vault, 10_000_000n);
  const deposit = await write('Vault', 'deposit', 2_500_000n, from);
  const refused = await write('Vault', 'deposit', 50_000_000n, from);
  const mint = await write('Points', 'mint', from, 1250n);
  return { program, url, from, at, encode, write, hashes: { deposit, refused, mint } };
}

// Starts a real dev node or Praline with a command line, and describes the chain that it serves.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, freePorts, praline, root, start } from '../../clients/lib/serve.mjs';

const script = (path) => [process.execPath, join(root, 'tests/projects', path)];

/** The real command for each value of `--like`. */
export const ORIGINALS = {
  anvil: [foundry('anvil')],
  ganache: script('like/node_modules/ganache/dist/node/cli.js'),
  'ganache-6': script('like/node_modules/ganache-cli/cli.js'),
  hardhat: [...script('node_modules/hardhat/dist/src/cli.js'), 'node'],
};
export const likenessOf = (tool) => [praline, '--like', tool];

/** An address without a key, which some command lines unlock. */
export const STRANGER = `0x${'5a'.repeat(20)}`;

/** Returns a new folder with what the command lines refer to. */
function newProject(tool) {
  // Hardhat runs only where it can find its own package.
  const parent = tool === 'hardhat' ? join(root, 'tests/projects/tools') : tmpdir();
  const folder = mkdtempSync(join(parent, '.run-'));
  mkdirSync(join(folder, 'temporary'));
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
  if (tool === 'hardhat') writeFileSync(join(folder, 'hardhat.config.js'), 'export default {};');
  return folder;
}

/** Returns the spellings of each flag in a real tool's help. */
export function flagsOf(tool) {
  const [program, ...args] = ORIGINALS[tool];
  const cwd = newProject(tool);
  const help = execFileSync(program, [...args, '--help'], { cwd, encoding: 'utf8', stdio: 'pipe' });
  rmSync(cwd, { recursive: true });
  const flags = [];
  for (const line of help.split('\n')) {
    const names = /^ {2,6}((?:--?[^\s,]+(?:, )?)+)/.exec(line)?.[1];
    if (names) flags.push(names.replace('...', '').split(', '));
    const aliases = /aliases: ((?:--[\w-]+(?:, )?)+)/.exec(line)?.[1];
    if (aliases) flags.at(-1).push(...aliases.split(', '));
  }
  return flags;
}

const orNow = (time, unitMs) => (Math.abs(time * unitMs - Date.now()) < 6e5 ? 'now' : Number(time));

/** Sends a transfer without gas and fees, and returns what becomes of it. */
async function fateOfTransfer(url, accounts) {
  const from = accounts[0] ?? STRANGER;
  const hash = await rpc(url, 'eth_sendTransaction', [{ from, to: STRANGER }]).catch(() => null);
  if (!hash) return { transfer: 'refused' };
  // Some nodes mine just after their response.
  for (let polls = 0; polls < 10; polls++, await setTimeout(30)) {
    if (await rpc(url, 'eth_getTransactionReceipt', [hash])) {
      const { gas, gasPrice, blockNumber } = await rpc(url, 'eth_getTransactionByHash', [hash]);
      const { gasLimit, miner } = await rpc(url, 'eth_getBlockByNumber', [blockNumber, false]);
      const paid = { gas: Number(gas), paidPrice: Number(gasPrice), gasLimit: Number(gasLimit) };
      return {
        transfer: 'mined',
        miner: accounts.includes(miner) ? accounts.indexOf(miner) : miner,
        ...paid,
      };
    }
  }
  return { transfer: 'waits' };
}

async function describe(url, hasRandomAccounts) {
  const accounts = (await rpc(url, 'eth_accounts')).map((address) => address.toLowerCase());
  const balanceOf = async (address) =>
    `${BigInt(await rpc(url, 'eth_getBalance', [address, 'latest']))}`;
  const head = await rpc(url, 'eth_getBlockByNumber', ['latest', false]);
  return {
    accounts: hasRandomAccounts ? accounts.length : accounts,
    balances: await Promise.all(accounts.slice(0, 3).map(balanceOf)),
    chainId: Number(await rpc(url, 'eth_chainId')),
    networkId: orNow(await rpc(url, 'net_version'), 1),
    gasPrice: Number(await rpc(url, 'eth_gasPrice')),
    number: Number(head.number),
    time: orNow(head.timestamp, 1000),
    baseFee: Number(head.baseFeePerGas ?? 0),
    ...(await fateOfTransfer(url, accounts)),
  };
}

/** Returns the chain that a command serves with these words, or `{ refused }` with its output. */
export async function chainOf(tool, [program, ...args], { words, hasRandomAccounts }) {
  const [cwd, port] = [newProject(tool), await freePorts(1)];
  const home = join(cwd, 'temporary');
  const env = { PATH: process.env.PATH, HOME: home, TMPDIR: home, TZ: 'UTC', CI: 'true' };
  const all = words.some((word) => word.includes('PORT')) ? words : [...words, '--port', 'PORT'];
  const node = start(program, [...args, ...all.map((word) => word.replace('PORT', port))], {
    cwd,
    env,
  });
  const url = `http://127.0.0.1:${port}`;
  const isRunning = () => node.child.exitCode === null && node.child.signalCode === null;
  async function observe() {
    while (isRunning() && !(await rpc(url, 'eth_chainId').catch(() => null))) await setTimeout(50);
    const chain = await describe(url, hasRandomAccounts);
    return { ...chain, files: readdirSync(cwd).filter((name) => name.includes('my-')) };
  }
  try {
    const hang = setTimeout(30_000, { refused: 'it hangs' }, { ref: false });
    return await Promise.race([observe(), hang]);
  } catch (error) {
    return { refused: `${error.message}: ${node.output.slice(-400)}` };
  } finally {
    node.child.kill('SIGKILL');
    await node.ended;
    rmSync(cwd, { recursive: true, force: true });
  }
}

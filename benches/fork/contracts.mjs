// Counts the round trips and calls that forks make for real contracts from npm, beside anvil and Hardhat, and prints a Markdown table.
//
//   PRALINE=PROGRAM node benches/fork/contracts.mjs DIRECTORY
//
// The contracts are installed in DIRECTORY. The run fails if a result is not anvil's, if it takes more than anvil's round trips
// plus one or twice its calls plus 100, or if a warm run asks anything. A "plain" provider lacks `eth_getStorageValues`.

import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { foundry, praline, root, start } from '../../tests/clients/lib/serve.mjs';

const PACKAGES = ['erc721a@4.3.0', '@openzeppelin/contracts@5.4.0', '@uniswap/v3-core@1.0.1', '@uniswap/v3-periphery@1.4.4', '@safe-global/safe-contracts@1.4.1', 'solady@0.1.26'];
/** Long enough for concurrent requests to overlap. */
const DELAY_MS = 30;
/** The fee of a pool that only the script reads. */
const SCRIPT_FEE = 2500;
const directory = resolve(process.argv[2]);
const load = createRequire(join(root, 'tests/clients/'));
const { ContractFactory, JsonRpcProvider, ZeroAddress, toBeHex } = load('ethers');
const hardhat = join(root, 'tests/projects/hardhat2');
const forge = foundry('forge');
const installed = (/** @type {string} */ path) => readFileSync(join(directory, 'node_modules', path), 'utf8');

/** @typedef {{name: string, method: string, request: {from: string, to: string, data: string}}} Scene */
/** @typedef {{result: string, trips: number, calls: number}} Count */

/** @type {(url: string, body: unknown) => Promise<any>} */
const post = async (url, body) => (await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })).json();
/** @type {(url: string, method: string, ...params: unknown[]) => Promise<any>} */
const rpc = (url, method, ...params) => post(url, { jsonrpc: '2.0', id: 1, method, params });

/** @type {<T>(program: string, flags: string[], action: (url: string) => Promise<T>) => Promise<T>} */
async function withNode(program, flags, action) {
  const node = start(program, [...flags, '--port', '0', ...(program === praline ? ['--nodes', '1', '--ephemeral', '--no-artifacts', '--write-timeout', '60000'] : [])], {
    cwd: program === process.execPath ? hardhat : directory,
  });
  try {
    await node.until(/(Listening on|server at) \S+\n/g);
    return await action(`http://${/(?:Listening on |server at http:..)([\d.:]+)/.exec(node.output)?.[1]}`);
  } finally {
    await node.stop();
  }
}

function compile() {
  const sources = { Scenes: { content: readFileSync(new URL('Scenes.sol', import.meta.url), 'utf8') } };
  const input = { language: 'Solidity', sources, settings: { evmVersion: 'cancun', optimizer: { enabled: true }, outputSelection: { Scenes: { '*': ['abi', 'evm.bytecode.object'] } } } };
  return JSON.parse(load('solc').compile(JSON.stringify(input), { import: (/** @type {string} */ path) => ({ contents: installed(path) }) })).contracts.Scenes;
}

/** Deploys the contracts, and returns the scenes. Most follow another call of their contract, whose code is then known. */
async function deployScenes(/** @type {string} */ url) {
  const signer = await new JsonRpcProvider(url, undefined, { cacheTimeout: -1 }).getSigner();
  /** @type {(artifact: unknown, ...args: unknown[]) => Promise<any>} */
  const deploy = (artifact, ...args) => ContractFactory.fromSolidity(artifact, signer).deploy(...args);
  /** @type {Scene[]} */
  const scenes = [];
  /** @type {(name: string, contract: any, called: string, args?: unknown[], method?: string) => void} */
  const add = (name, contract, called, args = [], method = 'eth_call') =>
    void scenes.push({ name, method, request: { from: signer.address, to: contract.target, data: contract.interface.encodeFunctionData(called, args) } });
  const { Book, Collection, Token, Structures } = compile();
  const [collection, structures, sold, bought] = [await deploy(Collection), await deploy(Structures), await deploy(Token), await deploy(Token)];
  add('ERC721A `totalSupply`', collection, 'totalSupply');
  add('ERC721A `ownerOf`', collection, 'ownerOf', [57]);
  add('ERC721A transfer', collection, 'transferFrom', [signer.address, sold.target, 13], 'eth_sendTransaction');
  add('ERC721A `tokensOfOwner`', collection, 'tokensOfOwner', [signer.address]);
  add('200 balances', sold, 'balances', [200]);
  add('vote checkpoints', structures, 'pastVotes', [37]);
  add('enumerable set', structures, 'members');
  add('heap', structures, 'pop');
  const book = await deploy(Book);
  add('Solady red-black tree', book, 'place', [51], 'eth_sendTransaction');
  add('Solady bitmap search', book, 'lastFilled', [1_001_000]);
  const multicall = await deploy({ abi: load('viem').multicall3Abi, bytecode: load('./node_modules/viem/_cjs/constants/contracts.js').multicall3Bytecode });
  const balanceOf = (/** @type {number} */ index) => [bought.target, false, bought.interface.encodeFunctionData('balanceOf', [toBeHex(0x2000 + index, 20)])];
  add('Multicall3 of 200 balances', multicall, 'aggregate3', [[...Array(200).keys()].map(balanceOf)]);

  const core = (/** @type {string} */ name) => installed(`@uniswap/v3-core/artifacts/contracts/${name}.sol/${name}.json`);
  const factory = await deploy(core('UniswapV3Factory'));
  const quoter = await deploy(installed('@uniswap/v3-periphery/artifacts/contracts/lens/Quoter.sol/Quoter.json'), factory, ZeroAddress);
  await factory.enableFeeAmount(100, 1);
  await factory.enableFeeAmount(SCRIPT_FEE, 50);
  for (const fee of [100, 500, 3000, 10_000, SCRIPT_FEE]) {
    await factory.createPool(sold, bought, fee);
    const pool = ContractFactory.fromSolidity(core('UniswapV3Pool'), signer).attach(await factory.getPool(sold, bought, fee));
    await pool.initialize(2n ** 96n);
    await sold.addLiquidity(pool);
    const [name, method] = fee === SCRIPT_FEE ? ['`forge script` with a quote', 'forge'] : [`Uniswap v3 quote, ${fee / 10_000} %`, 'eth_call'];
    add(name, quoter, 'quoteExactInputSingle', [sold.target, bought.target, fee, BigInt(fee) * 2n * 10n ** 17n, 0], method);
  }

  const ofSafe = (/** @type {string} */ path) => installed(`@safe-global/safe-contracts/build/artifacts/contracts/${path}.json`);
  const singleton = await deploy(ofSafe('Safe.sol/Safe'));
  const safe = singleton.attach((await deploy(ofSafe('proxies/SafeProxy.sol/SafeProxy'), singleton)).target);
  await safe.setup(Array.from({ length: 9 }, (_, index) => toBeHex(0x1000 + index, 20)), 5, ZeroAddress, '0x', ZeroAddress, ZeroAddress, 0, ZeroAddress);
  add('Safe `getThreshold`', safe, 'getThreshold');
  add('Safe `getOwners`', safe, 'getOwners');
  return scenes;
}

/** @type {(fork: string, scene: Scene) => Promise<string>} */
async function play(fork, { method, request }) {
  if (method === 'forge') {
    const cwd = join(directory, 'project');
    cpSync(new URL('Calls.s.sol', import.meta.url), join(cwd, 'Calls.s.sol'));
    const flags = ['--root', '.', '--offline', '--use', join(root, 'tests/projects/foundry/solc'), '--no-storage-caching', '--json', '--rpc-url', fork];
    const { stdout } = await promisify(execFile)(forge, ['script', 'Calls.s.sol', ...flags, '--sig', 'run(address,bytes)', request.to, request.data], { cwd, maxBuffer: 1 << 26 });
    return JSON.parse(stdout).returned;
  }
  const { result, error } = await rpc(fork, method, request);
  if (error) throw new Error(error.message);
  if (method === 'eth_call') return result;
  // anvil mines after its response, and would ask the network for a receipt that it lacks.
  for (;;) {
    const { transactions, gasUsed } = (await rpc(fork, 'eth_getBlockByNumber', 'latest', false)).result;
    if (transactions.includes(result)) return gasUsed;
    await setTimeout(DELAY_MS);
  }
}

/** Starts a proxy that counts calls, and the longest chain of requests that have waited for each other. */
async function startProxy(/** @type {string} */ network) {
  const state = { trips: 0, calls: 0, isPlain: false };
  const server = createServer(async (request, response) => {
    const [trip, body] = [state.trips + 1, /** @type {any} */ (await json(request))];
    for (const call of [body].flat()) {
      state.calls++;
      if (!/^(eth|net)_/.test(call.method) || (call.method === 'eth_getStorageValues' && state.isPlain) || call.method.startsWith('eth_getAccount')) call.method = 'unknown';
    }
    const [result] = await Promise.all([post(network, body), setTimeout(DELAY_MS)]);
    state.trips = Math.max(state.trips, trip);
    response.setHeader('content-type', 'application/json').end(JSON.stringify(result));
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { state, url: `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}` };
}

if (!PACKAGES.every((name) => existsSync(join(directory, 'node_modules', name.replace(/@[\d.]+$/, ''))))) {
  execFileSync('npm', ['install', '--prefix', directory, '--ignore-scripts', '--legacy-peer-deps', '--no-audit', '--no-fund', ...PACKAGES], { stdio: ['ignore', 2, 2] });
}
await withNode(praline, ['--hardfork', 'cancun'], async (network) => {
  const [scenes, { state, url }, cache] = [await deployScenes(network), await startProxy(network), join(directory, 'cache')];
  /** @type {(program: string, ...flags: string[]) => Promise<Count[]>} */
  const measure = (program, ...flags) =>
    withNode(program, flags, async (fork) => {
      // Hardhat executes no call at the block of a network whose hardforks it does not know.
      await rpc(fork, 'evm_mine');
      const counts = [];
      for (const scene of scenes) {
        Object.assign(state, { trips: 0, calls: 0 });
        const result = await play(fork, scene);
        counts.push({ ...state, result });
      }
      return counts;
    });
  const forking = ['--fork-url', url, '--hardfork', 'cancun'];
  /** @type {Record<string, Count[]>} */
  const columns = {
    anvil: await measure(String(foundry('anvil')), ...forking, '--no-storage-caching', '--no-rate-limit'),
    Hardhat: await measure(process.execPath, 'node_modules/hardhat/internal/cli/bootstrap.js', 'node', '--hostname', '127.0.0.1', '--fork', url),
  };
  for (const suffix of ['', ', plain']) {
    state.isPlain = Boolean(suffix);
    rmSync(cache, { recursive: true, force: true });
    for (const run of ['cold', 'warm', 'newer block']) {
      if (run === 'newer block') await rpc(network, 'evm_mine');
      columns[run + suffix] = await measure(praline, ...forking, '--fork-cache-path', cache);
    }
  }
  console.log(`| round trips (calls) | ${Object.keys(columns).join(' | ')} |\n| --- |${' --: |'.repeat(Object.keys(columns).length)}`);
  for (const [index, { name }] of scenes.entries()) {
    const cells = Object.entries(columns).map(([run, counts]) => {
      const [{ result, trips, calls }, anvil] = [counts[index], columns.anvil[index]];
      const tripsMax = run.startsWith('warm') ? 0 : anvil.trips + 1;
      const passes = run === 'Hardhat' || (result === anvil.result && trips <= tripsMax && calls <= 2 * anvil.calls + 100);
      if (!passes) process.exitCode = 1;
      return `${trips} (${calls})${passes ? '' : ' FAILS'}`;
    });
    console.log(`| ${name} | ${cells.join(' | ')} |`);
  }
});

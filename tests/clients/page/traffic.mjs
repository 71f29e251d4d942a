/**
 * Gives a dev chain something to show: two tokens, a pool, a router, swaps, reverts, a revert that is caught, console
 * lines, a block of many transfers, and a token whose name is an attack.
 *
 *     node tests/clients/page/traffic.mjs http://127.0.0.1:8545 [rounds]
 */

import { createPublicClient, createWalletClient, http, maxUint256, parseEther } from 'viem';
import { mnemonicToAccount } from 'viem/accounts';
import { foundry } from 'viem/chains';
import { compile } from './project.mjs';

export const EVIL_NAME = '<img src=x onerror=alert(1)>\u202eevil';
export const EVIL_SYMBOL = '"><script>alert(2)</script>';

const PHRASE = 'test test test test test test test test test test test junk';
const AMOUNTS = ['120', '12.5', '480', '33', '7.25', '260', '91', '55'];

/** `target`: a node's address, or a transport of viem. */
export async function makeTraffic(target, rounds = 8) {
  const artifacts = compile();
  const chain = { chain: foundry, transport: typeof target === 'string' ? http(target) : target };
  const node = createPublicClient({ ...chain, pollingInterval: 50 });
  const wallets = [0, 1, 2, 3].map((addressIndex) => createWalletClient({ ...chain, account: mnemonicToAccount(PHRASE, { addressIndex }) }));
  const addresses = wallets.map(({ account }) => account.address);
  const [owner, bob, carol, dave] = addresses;

  const mined = async (hash) => node.waitForTransactionReceipt({ hash: await hash });
  const write = (by, contract, functionName, args, more) => mined(wallets[by].writeContract({ ...contract, functionName, args, ...more }));
  const deploy = async (name, ...args) => {
    const { abi, bytecode } = artifacts[name];
    const { contractAddress: address } = await mined(wallets[0].deployContract({ abi, bytecode: bytecode.object, args }));
    return { address, abi };
  };

  const cocoa = await deploy('Token', 'Cocoa', 'COCOA', parseEther('1000000'));
  const sugar = await deploy('Token', 'Sugar', 'SUGAR', parseEther('5000000'));
  const pool = await deploy('Pool', cocoa.address, sugar.address);
  const router = await deploy('Router', pool.address);
  const evil = await deploy('Token', EVIL_NAME, EVIL_SYMBOL, 1n);

  for (const token of [cocoa, sugar]) await write(0, token, 'approve', [pool.address, maxUint256]);
  await write(0, pool, 'addLiquidity', [parseEther('200000'), parseEther('800000')]);
  for (const by of [1, 2, 3]) {
    await write(0, cocoa, 'transfer', [addresses[by], parseEther('5000')]);
    for (const spender of [router, pool]) await write(by, cocoa, 'approve', [spender.address, maxUint256]);
  }

  let reverted;
  for (let round = 0; round < rounds; round++) {
    const by = 1 + (round % 3);
    const order = { tokenIn: cocoa.address, amountIn: parseEther(AMOUNTS[round % AMOUNTS.length]), minimum: 0n, to: addresses[by] };
    const greedy = { ...order, amountIn: parseEther('10'), minimum: parseEther('1000') };
    const gas = 500_000n; // given, because estimates fail for what is to fail
    await write(by, router, 'fill', [order]);
    if (round % 4 === 0) await mined(wallets[by].sendTransaction({ to: owner, value: parseEther('1.5') }));
    if (round % 4 === 1) reverted = await write(by, pool, 'swap', Object.values(greedy), { gas });
    if (round % 4 === 2) await write(by, router, 'tryFill', [greedy], { gas, value: parseEther('0.05') });
    if (round % 4 === 3) await write(by, cocoa, 'transferFrom', [owner, bob, parseEther('1')], { gas });
  }

  await node.request({ method: 'evm_setAutomine', params: [false] });
  const nonce = await node.getTransactionCount({ address: bob });
  for (let at = 0; at < 9; at++) await wallets[1].sendTransaction({ to: carol, value: parseEther('0.1'), nonce: nonce + at, gas: 21_000n });
  await node.request({ method: 'evm_mine', params: [] });
  await node.request({ method: 'evm_setAutomine', params: [true] });

  const swap = await write(3, router, 'fill', [{ tokenIn: cocoa.address, amountIn: parseEther('64'), minimum: 0n, to: dave }]);
  const fill = async (order) => (await write(1, router, 'fill', [order], { gas: 500_000n })).transactionHash;
  return { artifacts, cocoa, evil, pool, fill, swap: swap.transactionHash, reverted: reverted?.transactionHash };
}

if (process.argv[1] === new URL(import.meta.url).pathname) {
  const { swap } = await makeTraffic(process.argv[2] ?? 'http://127.0.0.1:8545', Number(process.argv[3] ?? 8));
  console.log(`#/tx/${swap}`);
}

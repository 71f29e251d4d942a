// Each test spends all tokens of the fixture, so they pass together only on separate chains.

import { erc20Abi } from 'viem';
import { expect } from 'vitest';
import { test } from './chain.mjs';

const token = { address: process.env.TOKEN, abi: erc20Abi };

test.concurrent.for([1, 2, 3, 4, 5, 6, 7, 8])('the owner sends all tokens to account %i', async (index, { chain }) => {
  const accounts = await chain.getAddresses();
  const supply = await chain.readContract({ ...token, functionName: 'totalSupply' });
  await chain.writeContract({ ...token, account: accounts[0], functionName: 'transfer', args: [accounts[index], supply] });
  expect(await chain.readContract({ ...token, functionName: 'balanceOf', args: [accounts[index]] })).toBe(supply);
  expect(await chain.getContractEvents({ ...token, eventName: 'Transfer', fromBlock: 0n })).toHaveLength(2);
});

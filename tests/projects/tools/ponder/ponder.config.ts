import { createConfig } from 'ponder';
import { parseAbi } from 'viem';

const address = process.env.BOX as `0x${string}`;

export default createConfig({
  chains: { dev: { id: 31337, rpc: process.env.PRALINE_URL, disableCache: true } },
  contracts: { Box: { chain: 'dev', abi: parseAbi(['function put(uint256 value)']), address, startBlock: 0, includeCallTraces: true } },
});

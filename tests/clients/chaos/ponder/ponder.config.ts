import { createConfig } from 'ponder';
import { parseAbi } from 'viem';

const { CHAOS_URL, CONTRACT, DATABASE } = process.env;

export default createConfig({
  database: { kind: 'pglite', directory: DATABASE },
  chains: { praline: { id: 31337, rpc: CHAOS_URL, pollingInterval: 500 } },
  contracts: {
    Counter: {
      chain: 'praline',
      abi: parseAbi(['event Changed(address indexed by, uint256 value)']),
      address: CONTRACT as `0x${string}`,
      startBlock: 0,
    },
  },
});

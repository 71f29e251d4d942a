// Hardhat's node as benches/versus_anvil starts it: with anvil's hardfork and gas limit there.

module.exports = {
  networks: { hardhat: { hardfork: 'cancun', blockGasLimit: 1_000_000_000, throwOnTransactionFailures: false } },
};

// Actions that log and then revert, by the names of their client and kind. Each has its own amount.

const { Contract, JsonRpcProvider, Wallet } = require('ethers');
const { createWalletClient, custom, getContract, http, publicActions } = require('viem');
const { privateKeyToAccount } = require('viem/accounts');

const KEY = '0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80';

exports.FAILURES = {
  'viem write': ({ viem }) => viem.write.pay([1n]),
  'viem write with gas': ({ viem }) => viem.write.pay([2n], { gas: 99_000n }),
  'viem read': ({ viem }) => viem.read.quote([3n]),
  'viem burner': ({ viem }) => viem.write.pay([4n], { account: privateKeyToAccount(KEY) }),
  'ethers write': ({ ethers }) => ethers.pay(5),
  'ethers write with gas': ({ ethers }) => ethers.pay(6, { gasLimit: 99_000 }),
  'ethers read': ({ ethers }) => ethers.quote(7),
  'ethers burner': ({ ethers }) => ethers.connect(new Wallet(KEY, ethers.runner.provider)).pay(8),
};

/** Deploys a till through Hardhat's connection or a URL, and returns it for each client. */
exports.deploy = async ({ provider, ethers, url }) => {
  const { abi, bytecode } = require('../artifacts/contracts/Till.sol/Till.json');
  // hardhat-viem turns the retries off, too.
  const options = { retryCount: 0, timeout: 60_000 };
  const transport = url ? http(url, options) : custom(provider, options);
  const account = privateKeyToAccount(KEY).address;
  const client = createWalletClient({ account, transport, chain: { id: 31337 } }).extend(
    publicActions,
  );
  const hash = await client.deployContract({ abi, bytecode });
  const { contractAddress: address } = await client.getTransactionReceipt({ hash });
  const signer = await (ethers ?? new JsonRpcProvider(url)).getSigner(account);
  return {
    viem: getContract({ abi, address, client }),
    ethers: new Contract(address, abi, signer),
  };
};

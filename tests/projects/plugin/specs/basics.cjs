// What must work in every version of Hardhat. It needs no other plugin, and runs on Hardhat's own network too.

const assert = require('node:assert/strict');
const { Interface } = require('ethers');
const connect = require('./connect.cjs');

it('deploys, logs, fails with frames, and reverts', async () => {
  const { hre, call } = await connect();
  console.log(`client: ${await call('web3_clientVersion')}`);
  const { abi, bytecode } = await hre.artifacts.readArtifact('Till');
  const { contractAddress: to } = await call('eth_getTransactionReceipt', await call('eth_sendTransaction', { data: bytecode }));
  const request = (name, ...values) => ({ to, data: new Interface(abi).encodeFunctionData(name, values) });
  const total = async () => Number(await call('eth_call', request('total'), 'latest'));
  const snapshot = await call('evm_snapshot');
  await call('eth_sendTransaction', request('pay', 11));
  assert.equal(await total(), 11);
  await assert.rejects(call('eth_call', request('quote', 3), 'latest'), { message: /custom error 'TooSmall\(3, 10\)'/, stack: /Till.sol:13/ });
  await call('evm_revert', snapshot);
  assert.equal(await total(), 0);
});

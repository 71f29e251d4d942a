// Prints a failure as scripts and reporters do. METHOD names the request that fails.

const { Interface } = require('ethers');
const connect = require('./connect.cjs');

it('prints a failure', async () => {
  const { hre, call } = await connect();
  const { abi, bytecode } = await hre.artifacts.readArtifact('Till');
  const hash = await call('eth_sendTransaction', { data: bytecode });
  const { from, contractAddress: to } = await call('eth_getTransactionReceipt', hash);
  const data = new Interface(abi).encodeFunctionData('pay', [3]);
  const cause = await call(process.env.METHOD, { from, to, data }).catch((error) => error);
  console.log({ cause: { cause: { cause } } });
  if (hre.network.connect || hre.network.create) console.log(cause.solidityStack);
});

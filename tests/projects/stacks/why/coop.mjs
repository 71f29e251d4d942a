// Compiles, publishes and deploys Coop.sol.

import { join } from 'node:path';
import { Interface } from 'ethers';
import { compile, publicationOf, sourcesOf } from '../../coverage/build.mjs';

const file = join(import.meta.dirname, 'Coop.sol');
const sources = sourcesOf(file);

/** Returns the first line of the source that contains a text. */
export const lineOf = (text) =>
  1 + sources['Coop.sol'].split('\n').findIndex((line) => line.includes(text));

export async function deployCoop(call, settings = {}) {
  const output = await compile({ file, solc: 'solc', created: [] }, sources, settings);
  const { abi, evm } = output.contracts['Coop.sol'].Coop;
  const [coop, [from]] = [new Interface(abi), await call('eth_accounts')];
  await call('cluster_publish', publicationOf(output, sources));
  const creation = (cap) => ({
    from,
    data: `0x${evm.bytecode.object}${coop.encodeDeploy([cap]).slice(2)}`,
  });
  const { contractAddress: to } = await call('eth_sendTransactionSync', creation(1));
  const request = (name, ...values) => ({
    from,
    to,
    gas: '0xffffff',
    data: coop.encodeFunctionData(name, values),
  });
  const send = (...words) => call('eth_sendTransaction', { ...request(...words), gas: '0xfffff' });
  return { to, creation, request, send };
}

// Asks a node for the storage layout that it derives from sources.

import { after } from 'node:test';
import { id } from 'ethers';
import { layoutOf as read } from '../../../src/page/storage/layout.js';
import { startNode, temporary } from '../../projects/node.mjs';

const node = await startNode({ after }, ['--nodes', '1', '--ephemeral', '--no-artifacts'], {
  cwd: temporary({ after }),
});

/** The contract is in the first source. The texts need not compile, so its code is made up. */
export async function layoutOf({ name = 'Absent', sources, storageLayout }) {
  const digits = id(JSON.stringify([name, sources, storageLayout])).slice(2);
  const [address, code] = [`0x${digits.slice(0, 40)}`, `0x7f${digits}00`];
  const files = sources.map(({ path = 'A.sol', text }, number) => [
    path,
    { id: number, hash: id(text) },
  ]);
  const record = {
    name,
    source: files[0][0],
    abi: [],
    bytecode: code,
    deployedBytecode: code,
    storageLayout,
    sources: Object.fromEntries(files),
  };
  await node.call('cluster_publish', {
    contracts: [record],
    sources: sources.map(({ text }) => text),
  });
  await node.call('anvil_setCode', address, code);
  return read(await node.call('cluster_artifactAt', address, true));
}

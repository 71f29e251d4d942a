/** The contracts of the page's tests as a project of Foundry: sources, and artifacts with source maps. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import solc from 'solc';

const LIBRARY = 'lib/openzeppelin-contracts/';

/** Reads a source of this folder, or of OpenZeppelin's package. */
const read = (path) => readFileSync(new URL(path.replace(/^src\//, '').replace(`${LIBRARY}contracts`, '../../projects/node_modules/@openzeppelin/contracts'), import.meta.url), 'utf8');

/** Artifacts as Foundry writes them, by name, each with the `build` that Foundry writes beside them. */
export function compile(file = 'Sweets.sol', settings = {}) {
  const code = ['object', 'sourceMap'];
  const outputs = ['abi', 'metadata', 'storageLayout', ...code.flatMap((part) => [`evm.bytecode.${part}`, `evm.deployedBytecode.${part}`])];
  const input = {
    language: 'Solidity',
    sources: { [`src/${file}`]: { content: read(`src/${file}`) } },
    settings: { evmVersion: 'cancun', outputSelection: { '*': { '*': outputs } }, ...settings },
  };
  const { contracts, sources, errors = [] } = JSON.parse(solc.compile(JSON.stringify(input), { import: (path) => ({ contents: read(path) }) }));
  const wrong = errors.find(({ severity }) => severity === 'error');
  if (wrong) throw new Error(wrong.formattedMessage);
  const build = { id: '0', source_id_to_path: Object.fromEntries(Object.entries(sources).map(([path, { id }]) => [id, path])), language: 'Solidity' };
  const hex = ({ object, sourceMap }) => ({ object: `0x${object}`, sourceMap });
  return Object.fromEntries(Object.entries(contracts).flatMap(([path, own]) => Object.entries(own).map(([name, { abi, evm, metadata, storageLayout }]) => [name, {
    abi,
    bytecode: hex(evm.bytecode),
    deployedBytecode: hex(evm.deployedBytecode),
    metadata: JSON.parse(metadata),
    storageLayout,
    id: sources[path].id,
    build,
  }])));
}

/** Writes a project into a folder; answers that of its artifacts. */
export function writeProject(folder, artifacts) {
  const write = (path, text) => {
    mkdirSync(join(folder, path, '..'), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  const [{ build }] = Object.values(artifacts);
  const paths = build.source_id_to_path;
  for (const path of Object.values(paths)) write(path, read(path));
  for (const [name, artifact] of Object.entries(artifacts)) write(`out/${basename(paths[artifact.id])}/${name}.json`, JSON.stringify({ ...artifact, build: undefined }));
  write('out/build-info/0.json', JSON.stringify(build));
  return join(folder, 'out');
}

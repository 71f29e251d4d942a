// Compiles a set of contracts.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, posix } from 'node:path';
import { Worker } from 'node:worker_threads';
import { id } from 'ethers';

/** @typedef {Record<string, string>} Sources the texts by path */

/**
 * Reads a Solidity file with all that it imports. Packages are those that the file's directory has.
 * `main` names another file by its import path, and `packages` are searched first.
 */
export function sourcesOf(/** @type {string} */ file, main = basename(file), packages = []) {
  const { paths } = createRequire(file).resolve;
  /** @type {Sources} */
  const sources = {};
  const read = (/** @type {string} */ path) => {
    if (path in sources) return;
    const places = [dirname(file), ...packages, ...(paths(path) ?? [])].map((directory) => join(directory, path));
    sources[path] = readFileSync(places.find((place) => existsSync(place)) ?? path, 'utf8');
    for (const [, imported] of sources[path].matchAll(/^import\s[^;]*?["']([^"']+)["']/gm)) {
      read(imported.startsWith('.') ? posix.join(posix.dirname(path), imported) : imported);
    }
  };
  read(main);
  return sources;
}

/** @type {Map<string, Worker>} Loading a compiler takes longer than a small program's compilation, so each keeps its thread. */
const compilers = new Map();
const SERVE = `const { parentPort, workerData } = require('node:worker_threads');
  parentPort.on('message', (input) => parentPort.postMessage(require(workerData).compile(input)));`;

/** Returns a compiler's output for an input. Calls must not overlap. */
async function run(/** @type {string} */ solc, /** @type {string} */ input) {
  const worker = compilers.get(solc) ?? new Worker(SERVE, { eval: true, workerData: solc });
  compilers.set(solc, worker);
  worker.ref();
  worker.postMessage(input);
  const [output] = await once(worker, 'message');
  worker.unref();
  return output;
}

/** Returns the parsed JSON text that `produce` makes. It stays on disk for the next run with this key. */
export async function cached(/** @type {string} */ key, /** @type {() => Promise<string>} */ produce) {
  const directory = join(tmpdir(), 'praline-coverage-builds');
  const file = join(directory, `${createHash('sha256').update(key).digest('hex')}.json`);
  if (!existsSync(file)) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${file}.${process.pid}`, await produce());
    renameSync(`${file}.${process.pid}`, file);
  }
  return JSON.parse(readFileSync(file, 'utf8'));
}

/**
 * Returns the output of a compiler beside a file, with the code of its contracts; without `settings`, the syntax trees and layouts. It is cached.
 *
 * @param {{file: string, solc: string, created: string[]}} set `created` has the other files whose contracts are deployed
 * @param {Sources} sources
 * @param {object} [settings]
 */
export async function compile({ file, solc: name, created }, sources, settings) {
  const solc = createRequire(file).resolve(name);
  const { version } = JSON.parse(readFileSync(join(dirname(solc), 'package.json'), 'utf8'));
  const codes = ['bytecode', 'deployedBytecode'].flatMap((code) => [`evm.${code}.object`, `evm.${code}.sourceMap`]);
  const wanted = [basename(file), ...created].map((path) => [path, { '*': ['abi', 'metadata', ...codes] }]);
  const outputSelection = settings ? Object.fromEntries(wanted) : { '*': { '': ['ast'], '*': ['storageLayout'] } };
  const texts = Object.fromEntries(Object.entries(sources).map(([path, content]) => [path, { content }]));
  const input = JSON.stringify({ language: 'Solidity', sources: texts, settings: { ...settings, outputSelection } });
  const output = await cached(version + input, () => run(solc, input));
  const errors = (output.errors ?? []).filter(({ severity }) => severity === 'error');
  if (errors.length > 0) throw new Error(errors.map(({ formattedMessage }) => formattedMessage).join('\n'));
  return output;
}

/** Returns the parameter of `cluster_publish` for the contracts of the compiler's output. */
export function publicationOf(/** @type {any} */ output, /** @type {Sources} */ texts) {
  const all = Object.entries(output.contracts).flatMap(([source, named]) => Object.entries(named).map(([name, one]) => ({ source, name, ...one })));
  const records = all.filter(({ evm }) => evm.bytecode.object).map(({ source, name, abi, metadata, evm }) => ({
    name,
    source,
    abi,
    metadata,
    bytecode: `0x${evm.bytecode.object}`,
    sourceMap: evm.bytecode.sourceMap,
    deployedBytecode: `0x${evm.deployedBytecode.object}`,
    deployedSourceMap: evm.deployedBytecode.sourceMap,
    sources: Object.fromEntries(Object.entries(texts).map(([path, text]) => [path, { id: output.sources[path].id, hash: id(text) }])),
  }));
  return { contracts: records, sources: Object.values(texts) };
}

// Compiles a set of contracts.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';
import { id } from 'ethers';

/** @typedef {Record<string, string>} Sources the texts by path */

/** Reads a Solidity file with all that it imports. Packages are those that the file's directory has. */
export function sourcesOf(/** @type {string} */ file) {
  const { paths } = createRequire(file).resolve;
  /** @type {Sources} */
  const sources = {};
  const read = (/** @type {string} */ path) => {
    if (path in sources) return;
    const places = [dirname(file), ...(paths(path) ?? [])].map((directory) => join(directory, path));
    sources[path] = readFileSync(places.find((place) => existsSync(place)) ?? path, 'utf8');
    for (const [, imported] of sources[path].matchAll(/^import\s[^;]*?["']([^"']+)["']/gm)) {
      read(imported.startsWith('.') ? posix.join(posix.dirname(path), imported) : imported);
    }
  };
  read(basename(file));
  return sources;
}

/**
 * Returns the output of a compiler beside a file, with the code of its contracts; without `settings`, the syntax trees. It is cached.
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
  const outputSelection = settings ? Object.fromEntries(wanted) : { '*': { '': ['ast'] } };
  const texts = Object.fromEntries(Object.entries(sources).map(([path, content]) => [path, { content }]));
  const input = JSON.stringify({ language: 'Solidity', sources: texts, settings: { ...settings, outputSelection } });
  const directory = join(tmpdir(), 'praline-coverage-builds');
  const cached = join(directory, `${createHash('sha256').update(version + input).digest('hex')}.json`);
  if (!existsSync(cached)) {
    const script = `process.stdout.write(require(process.argv[1]).compile(require('fs').readFileSync(0, 'utf8')))`;
    const running = promisify(execFile)(process.execPath, ['--eval', script, solc], { maxBuffer: 1 << 28 });
    running.child.stdin?.end(input);
    const { stdout } = await running;
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${cached}.${process.pid}`, stdout);
    renameSync(`${cached}.${process.pid}`, cached);
  }
  const output = JSON.parse(readFileSync(cached, 'utf8'));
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

// Compiles a set of contracts: as it is, and with a marker before each statement and in each branch.
//
// The markers are placed by solc's syntax tree, so they owe nothing to the node's rules. Each is a call to an account
// without code, which a call trace shows even if its frame reverts.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';
import { id } from 'ethers';

/** @typedef {Record<string, string>} Sources the texts by path */
/** @typedef {{path: string, start: number}} Statement */
/** @typedef {{path: string, block: number, branch: number}} Branch */

/** The account that markers call, with their number. */
export const MARKER = `0x${'0'.repeat(34)}c0ffee`;

export const BUILDS = {
  plain: {},
  optimizer: { optimizer: { enabled: true, runs: 200 } },
  viaIR: { optimizer: { enabled: true, runs: 200 }, viaIR: true },
};

// A pure function may hold a marker, and the return data of its last call is put back.
const LIBRARY = `library Marker {
    function hit(uint256 id) internal pure returns (bool) {
        function(uint256) internal view viewing = report;
        function(uint256) internal pure asPure;
        assembly { asPure := viewing }
        asPure(id);
        return true;
    }
    function report(uint256 id) private view {
        assembly {
            let size := returndatasize()
            let spare := add(mload(0x40), 0x2000)
            mstore(spare, id)
            returndatacopy(add(spare, 32), 0, size)
            pop(staticcall(gas(), 0xc0ffee, add(spare, 28), 4, 0, 0))
            if size { pop(staticcall(gas(), 4, add(spare, 32), size, 0, 0)) }
        }
    }
}`;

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
 * Returns the output of the `solc` beside a file, with the code of that file's contracts. It is cached.
 *
 * @param {string} file
 * @param {Sources} sources
 * @param {object} settings
 */
export async function compile(file, sources, settings) {
  const solc = createRequire(file).resolve('solc');
  const { version } = JSON.parse(readFileSync(join(dirname(solc), 'package.json'), 'utf8'));
  const codes = ['bytecode', 'deployedBytecode'].flatMap((code) => [`evm.${code}.object`, `evm.${code}.sourceMap`]);
  const outputSelection = { '*': { '': settings === BUILDS.plain ? ['ast'] : [] }, [basename(file)]: { '*': ['abi', 'metadata', ...codes] } };
  const texts = Object.fromEntries(Object.entries(sources).map(([path, content]) => [path, { content }]));
  const input = JSON.stringify({ language: 'Solidity', sources: texts, settings: { ...settings, outputSelection } });
  const directory = join(tmpdir(), 'praline-coverage-builds');
  const cached = join(directory, `${createHash('sha256').update(version + input).digest('hex')}.json`);
  if (!existsSync(cached)) {
    const script = `process.stdout.write(require(process.argv[1]).compile(fs.readFileSync(0, 'utf8')))`;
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

/**
 * Returns the parameter of `cluster_publish` for the contracts of a file.
 *
 * @param {Record<string, any>} contracts
 * @param {any} output
 * @param {string} source
 * @param {Sources} texts
 */
export function publicationOf(contracts, output, source, texts) {
  const records = Object.entries(contracts).map(([name, { abi, metadata, evm }]) => ({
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

/** Returns the first byte of a node of the syntax tree, and the byte after it. */
function bytesOf(/** @type {any} */ node) {
  const [start, length] = node.src.split(':').map(Number);
  return [start, start + length];
}

/**
 * Returns the sources with markers, and what each marker stands for.
 *
 * @param {Sources} sources
 * @param {any} output of the plain build
 */
export function withMarkers(sources, output) {
  /** @type {(Statement | Branch)[]} */
  const markers = [];
  /** @type {Sources} */
  const marked = { 'Marker.sol': LIBRARY };
  for (const [path, text] of Object.entries(sources)) {
    /** @type {[number, string][]} */
    const insertions = [];
    /** @type {{at: number, sides: Branch[]}[]} */
    const forks = [];
    const hit = (/** @type {Statement | Branch} */ marker) => `Marker.hit(${markers.push(marker) - 1})`;
    // The report numbers the forks of a file by where their first side begins.
    const fork = (/** @type {number} */ at, count = 2) => {
      const sides = Array.from({ length: count }, (_, branch) => ({ path, block: 0, branch }));
      forks.push({ at, sides });
      return sides.map(hit);
    };
    const condition = (/** @type {any} */ node, /** @type {number} */ at) => {
      const [[start, end], [holds, fails]] = [bytesOf(node), fork(at)];
      insertions.push([start, '(('], [end, `) ? ${holds} : !${fails})`]);
    };
    const statement = (/** @type {any} */ node, /** @type {boolean} */ isInBlock) => {
      if (!node || ['Block', 'UncheckedBlock'].includes(node.nodeType)) return;
      const [start] = bytesOf(node);
      const call = hit({ path, start });
      insertions.push([start, isInBlock ? `${call}; ` : `if (!${call}) {} else `]);
    };
    const visit = (/** @type {any} */ node) => {
      // A constant has no instructions of its own, and assembly is one statement.
      if (typeof node !== 'object' || !node || node.constant === true || node.nodeType === 'InlineAssembly') return;
      for (const inner of node.statements ?? []) statement(inner, true);
      for (const inner of [node.trueBody, node.falseBody, node.body]) statement(inner, false);
      if (node.nodeType === 'IfStatement') condition(node.condition, bytesOf(node.trueBody)[0]);
      if (node.nodeType === 'Conditional') condition(node.condition, bytesOf(node.trueExpression)[0]);
      if (node.nodeType === 'FunctionCall' && ['require', 'assert'].includes(node.expression.name)) {
        condition(node.arguments[0], bytesOf(node)[1]);
      }
      if (node.nodeType === 'TryStatement') {
        const starts = node.clauses.map(({ block }) => bytesOf(block)[0]);
        fork(starts[0], starts.length).forEach((call, index) => insertions.push([starts[index] + 1, `${call};`]));
      }
      Object.values(node).forEach(visit);
    };
    visit(output.sources[path].ast);
    forks.sort((a, b) => a.at - b.at).forEach(({ sides }, block) => sides.forEach((side) => Object.assign(side, { block })));
    const bytes = Buffer.from(text);
    let from = 0;
    const parts = insertions.sort(([a], [b]) => a - b).map(([at, inserted]) => bytes.subarray(from, (from = at)) + inserted);
    marked[path] = `${parts.join('')}${bytes.subarray(from)}\nimport {Marker} from "Marker.sol";\n`;
  }
  return { marked, markers };
}

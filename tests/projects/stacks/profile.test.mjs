// Checks the names and the gas of `debug_gasProfile` for each kind of build.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Interface, id } from 'ethers';
import solc from 'solc';
import { startNode } from '../node.mjs';

const SOURCE = `pragma solidity ^0.8.26;
library Sums {
    function add(uint256 a, uint256 b) internal pure returns (uint256) { return a + b; }
}
function twice(uint256 a) pure returns (uint256) { return a * 2; }
contract Base {
    mapping(uint256 => uint256) cells;
    uint256 lock = 1;
    modifier locked() { require(lock == 1, "locked"); lock = 2; _; lock = 1; }
    function put(uint256 key) internal virtual { cells[key] = key + 1; }
}
contract Mill is Base {
    constructor() { put(0); }
    modifier positive(uint256 a) { check(a); _; }
    modifier below(uint256 a) { require(a < 10, "range"); _; }
    modifier above(uint256 a) { require(a > 2, "range"); _; }
    function check(uint256 a) internal pure { require(a > 0, "zero"); }
    function put(uint256 key) internal override { super.put(key); cells[0] += 1; }
    function left(uint256 a) internal { cells[a] = Sums.add(a, 7); }
    function right(uint256 a) internal { cells[a] = Sums.add(a, 9); }
    function one(uint256 a) internal { if (a > 0) cells[a] += cells[a - 1] * 3; }
    function same(uint256 a) internal { if (a > 0) cells[a] += cells[a - 1] * 3; }
    function fib(uint256 n) internal pure returns (uint256) { return n < 2 ? n : fib(n - 1) + fib(n - 2); }
    function grind(uint256 a) external locked positive(a) { put(a); put(twice(a)); }
    function store(uint256 a) external locked { cells[a] = 1; }
    function first(uint256 a) external above(a) { lock = a; }
    function ranged(uint256 a) external below(a) above(a) { cells[a] = 2; }
    function choose(uint256 a) external { if (a == 1) left(a); else right(a); }
    function twins(uint256 a) external { if (a == 1) { one(a); one(7); } else { same(a); same(8); } }
    function pointer(uint256 a) external { function(uint256) internal f = a == 1 ? left : right; f(a); }
    function recurse(uint256 n) public returns (uint256) { return cells[n + 50] = fib(n); }
    function outer(uint256 n) external { this.recurse(n); }
    fallback() external locked { left(60); }
}`;

/** The function and the argument of each transaction, and all that it runs: the path of each node below the call, with its count. */
const CASES = [
  ['grind', 20, ['Base.locked', 'Mill.positive', 'Mill.positive/Mill.check', 'Mill.put 2', 'Mill.put/Base.put 2', 'twice']],
  ['grind', 0, ['Base.locked', 'Mill.positive', 'Mill.positive/Mill.check']],
  ['store', 30, ['Base.locked']],
  ['ranged', 5, ['Mill.below', 'Mill.above']],
  ['ranged', 11, ['Mill.below']],
  ['choose', 1, ['Mill.left', 'Mill.left/Sums.add']],
  ['choose', 2, ['Mill.right', 'Mill.right/Sums.add']],
  ['twins', 1, ['Mill.one 2']],
  ['twins', 2, ['Mill.same 2']],
  ['pointer', 1, ['Mill.left', 'Mill.left/Sums.add']],
  ['pointer', 2, ['Mill.right', 'Mill.right/Sums.add']],
  ['outer', 3, ['Mill.recurse', 'Mill.recurse/Mill.fib', 'Mill.recurse/Mill.fib/Mill.fib 2', 'Mill.recurse/Mill.fib/Mill.fib/Mill.fib 2']],
  ['fallback', 0, ['Base.locked', 'Mill.left', 'Mill.left/Sums.add']],
];

/**
 * Returns the nodes below the outermost call as `CASES` has them.
 *
 * @param {{ depth: number, contract?: string, function: string, count: number }[]} nodes
 */
function pathsOf(nodes) {
  const names = [];
  return nodes.slice(1).map(({ depth, contract, function: name, count }) => {
    names.splice(depth - 1, Infinity, contract ? `${contract}.${name}` : name);
    return names.join('/') + (count > 1 ? ` ${count}` : '');
  });
}

/** @param {string} path */
const lastName = (path) => path.split('/').at(-1).split(' ')[0];

/**
 * Deploys a build on a new node, which remembers its sources.
 *
 * @param {import('node:test').TestContext} t
 * @param {object} settings of solc
 * @param {string[]} flags
 */
async function deploy(t, settings, flags) {
  const outputSelection = { '*': { Mill: ['abi', 'evm.bytecode', 'evm.deployedBytecode'] } };
  const input = { language: 'Solidity', sources: { 'Mill.sol': { content: SOURCE } }, settings: { ...settings, outputSelection } };
  const { abi, evm } = JSON.parse(solc.compile(JSON.stringify(input))).contracts['Mill.sol'].Mill;
  const contract = {
    name: 'Mill',
    abi,
    bytecode: `0x${evm.bytecode.object}`,
    sourceMap: evm.bytecode.sourceMap,
    deployedBytecode: `0x${evm.deployedBytecode.object}`,
    deployedSourceMap: evm.deployedBytecode.sourceMap,
    sources: { 'Mill.sol': { id: 0, hash: id(SOURCE) } },
  };
  /** @param {string[]} further flags */
  const start = async (further) => {
    const node = await startNode(t, ['--nodes', '1', '--no-artifacts', ...further]);
    await node.call('cluster_publish', { contracts: [contract], sources: [SOURCE] });
    const [from] = await node.call('eth_accounts');
    /** @param {object} tx */
    const profile = async (tx) => {
      const receipt = await node.call('eth_sendTransactionSync', { from, gas: '0xa00000', ...tx });
      return { receipt, ...(await node.call('debug_gasProfile', receipt.transactionHash)) };
    };
    return { node, profile };
  };
  const { node, profile } = await start(flags);
  const creation = await profile({ data: contract.bytecode });
  /** @type {(name: string, argument: number) => object} */
  const request = (name, argument) => ({ to: creation.receipt.contractAddress, data: name === 'fallback' ? '0x12345678' : new Interface(abi).encodeFunctionData(name, [argument]) });
  return { node, creation, start, request, profile };
}

for (const viaIR of [false, true]) {
  test(`viaIR ${viaIR}, no optimizer: each function that ran has its node`, async (t) => {
    const { node, creation, start, request, profile } = await deploy(t, { viaIR }, []);
    assert.deepEqual([creation.nodes[0].kind, creation.nodes[0].contract, pathsOf(creation.nodes)], ['create', 'Mill', ['Mill.put', 'Mill.put/Base.put']]);
    for (const [name, argument, paths] of CASES) {
      const { nodes } = await profile(request(name, argument));
      // With `viaIR`, the source map cannot tell whether the optimizer has merged equal functions.
      const expected = viaIR && name === 'twins' ? [] : paths;
      assert.deepEqual([nodes[0].function, pathsOf(nodes)], [name, expected]);
    }

    // The modifier reads and writes an old slot, and the body writes a new one, without a jump between them.
    const stored = await profile(request('store', 31));
    const [body, modifier] = stored.nodes;
    assert.deepEqual([modifier.kind, modifier.file, modifier.line, stored.refund], ['modifier', 'Mill.sol', 9, 2800]);
    assert.ok(modifier.gas > 5100 && modifier.gas < 6500 && body.ownGas > 22_100 && body.ownGas < 24_000, JSON.stringify(stored.nodes));

    const fork = await start(['--fork-url', node.url]);
    assert.deepEqual((await fork.profile(request('store', 32))).nodes, stored.nodes);
    await assert.rejects(fork.node.call('debug_gasProfile', stored.receipt.transactionHash), /--fork-transaction-hash/);
  });

  for (const runs of [200, 1_000_000]) {
    test(`viaIR ${viaIR}, optimizer for ${runs} runs: no node has a function that did not run`, async (t) => {
      const { request, profile } = await deploy(t, { viaIR, optimizer: { enabled: true, runs } }, ['--hardfork', 'amsterdam']);
      const named = new Set();
      for (const [name, argument, paths] of CASES) {
        const found = pathsOf((await profile(request(name, argument))).nodes).map(lastName);
        assert.deepEqual(found.filter((one) => !paths.map(lastName).includes(one)), [], `${name}(${argument})`);
        for (const one of found) named.add(one);
      }
      // `viaIR` inlines the others.
      const least = ['Mill.put', 'Mill.left', 'Mill.right', 'Mill.fib', ...(viaIR ? [] : ['Base.locked', 'Mill.check', 'Mill.below', 'Mill.above', 'Sums.add'])];
      assert.deepEqual(least.filter((one) => !named.has(one)), []);
    });
  }
}

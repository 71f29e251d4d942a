// Checks the lines of failures that solc's source maps give to other statements. A comment `// NAME` marks a line.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Interface, id } from 'ethers';
import solc from 'solc';
import { startNode } from '../node.mjs';

const SOURCE = `pragma solidity ^0.8.26;
library Cast {
    error Over(uint8 bits, uint256 value);
    function toUint16(uint256 value) internal pure returns (uint16) {
        if (value > type(uint16).max) {
            revert Over(16, value); // over
        }
        return uint16(value);
    }
}
contract Lines {
    error Bad(uint256 index);
    uint256 public stored;
    uint256[] list;
    modifier guarded() {
        require(msg.sender == address(1), "no"); // guard
        _;
    }
    function divide(uint256 a, uint256 b, uint256 c) external pure returns (uint256) { // divide
        uint256 x = a - b; // difference
        uint256 y = x - c;
        return 100 / y; // quotient
    }
    function narrow(uint256 a) external {
        require(a > 1, "small"); // small
        stored = Cast.toUint16(a); // cast
    }
    function loop(uint256 a) external {
        for (uint256 i = 0; i < 5; i++) {
            stored += i;
            if (i == a) revert Bad(i); // bad
        }
    }
    function check(uint256 a) external {
        require(a > 0);
        assert(a > 1); // assertion
        require(a > 2, Bad(a)); // merged
        stored = list[a]; // index
    }
    fallback() external guarded { // fallback
        stored = 1;
    }
}`;

const lineOf = (mark) => 1 + SOURCE.split('\n').findIndex((line) => line.endsWith(`// ${mark}`));
const TO = `0x${'12'.repeat(20)}`;

for (const viaIR of [false, true]) {
  for (const enabled of [false, true]) {
    test(`viaIR ${viaIR}, optimizer ${enabled}: no frame has the line of another statement`, async (t) => {
      const settings = { viaIR, optimizer: { enabled }, outputSelection: { '*': { '*': ['abi', 'evm.deployedBytecode'] } } };
      const input = { language: 'Solidity', sources: { 'Lines.sol': { content: SOURCE } }, settings };
      const { abi, evm } = JSON.parse(solc.compile(JSON.stringify(input))).contracts['Lines.sol'].Lines;
      const [deployedBytecode, deployedSourceMap] = [`0x${evm.deployedBytecode.object}`, evm.deployedBytecode.sourceMap];
      const contract = { name: 'Lines', abi, deployedBytecode, deployedSourceMap, sources: { 'Lines.sol': { id: 0, hash: id(SOURCE) } } };
      const node = await startNode(t, ['--nodes', '1', '--no-artifacts']);
      await node.call('cluster_publish', { contracts: [contract], sources: [SOURCE] });
      await node.call('anvil_setCode', TO, deployedBytecode);

      const call = (name, ...args) => new Interface(abi).encodeFunctionData(name, args);
      const cases = [
        [call('divide', 5, 2, 3), ['quotient']],
        // Three statements can overflow.
        [call('divide', 1, 2, 3), [viaIR ? 'divide' : 'difference']],
        [call('narrow', 0), ['small']],
        [call('narrow', 70_000), ['over', 'cast']],
        [call('loop', 1), ['bad']],
        [call('check', 1), ['assertion']],
        [call('check', 2), ['merged']],
        [call('check', 3), ['index']],
        ['0x12345678', ['guard', 'fallback']],
      ];
      const found = [];
      for (const [data] of cases) {
        const { frames } = await node.call('debug_stackTrace', { to: TO, data });
        found.push(frames.map(({ line }) => line));
      }
      assert.deepEqual(found, cases.map(([, marks]) => marks.map(lineOf)));
    });
  }
}

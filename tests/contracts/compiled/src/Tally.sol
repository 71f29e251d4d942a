// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.20;

contract Tally {
    uint256 private count;

    function add() external {
        count += 1;
    }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

library Checks {
    function small(uint256 value) internal pure returns (uint256) {
        require(value < 100, "too large");
        return value;
    }
}

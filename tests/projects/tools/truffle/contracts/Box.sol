// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

import "./Checks.sol";

contract Box {
    uint256 public content;

    function put(uint256 value) external {
        content = Checks.small(value);
    }
}

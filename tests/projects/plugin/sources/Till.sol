// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

import "hardhat/console.sol";

contract Till {
    error TooSmall(uint256 given, uint256 least);
    event Noted(uint256 amount);

    uint256 public total;

    function check(uint256 amount) internal pure {
        if (amount < 10) revert TooSmall(amount, 10);
    }

    function pay(uint256 amount) external {
        console.log("paying %d of %s", amount, "tea");
        check(amount);
        total += amount;
        emit Noted(amount);
    }

    function quote(uint256 amount) external view returns (uint256) {
        console.log("quote", amount, true);
        check(amount);
        return 2 * amount;
    }

    function clear() external {
        total = 0;
    }

    function fill() external {
        for (uint256 i = 0; i < 20; i++) {
            assembly {
                sstore(add(i, 100), 1)
            }
        }
        total = 1;
    }

    function tryFill() external {
        try this.fill() {} catch {}
    }

    function tryDeepFill() external {
        try this.tryFill() {} catch {}
    }

    function starveAndFill() external {
        try this.fill{gas: 5000}() {} catch {}
        try this.fill() {} catch {}
    }
}

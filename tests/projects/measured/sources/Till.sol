// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// The tests find lines by the words in their comments.

contract Till {
    uint256 public total;
    address private owner;

    constructor() {
        owner = msg.sender; // built
    }

    modifier onlyOwner() {
        require(msg.sender == owner, "not the owner"); // guarded
        _;
    }

    function add(uint256 amount) external {
        if (amount > 100) {
            revert("too much"); // refused
        }
        total += amount; // added
    }

    function clear() external onlyOwner {
        total = 0; // cleared
    }

    function half() external view returns (uint256) {
        return total / 2; // read
    }
}

contract Clerk {
    function pay(Till till) external {
        till.add(1); // paid
    }
}

contract Unused {
    uint256 private calls;

    function touch() external {
        calls += 1; // never
    }
}

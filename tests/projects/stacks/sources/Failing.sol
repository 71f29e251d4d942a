// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

error TooSmall(uint256 given, uint256 least);

function checked(uint256 amount) pure returns (uint256) {
    if (amount < 10) revert TooSmall(amount, 10);
    return amount;
}

library Inner {
    function half(uint256 amount) internal pure returns (uint256) {
        require(amount % 2 == 0, "odd");
        return amount / 2;
    }
}

library Linked {
    function third(uint256 amount) external pure returns (uint256) {
        require(amount % 3 == 0, "no third");
        return amount / 3;
    }
}

abstract contract Owned {
    address internal immutable owner = address(0xbeef);

    modifier onlyOwner() {
        require(msg.sender == owner, "not the owner");
        _;
    }

    function inherited() external pure {
        revert("from the base");
    }
}

contract Vault is Owned {
    enum Kind { Small, Large }
    struct Order { address buyer; uint256[] amounts; }

    error Closed();
    error Refused(string why, address who, bytes4 what, bool isFinal, int8 by);
    error Unfilled(Order order);

    uint256[] internal items;
    uint256 public total;

    function take(uint256 amount) external pure {
        if (amount < 10) revert TooSmall(amount, 10);
    }

    function closed() external pure {
        revert Closed();
    }

    function refuse() external pure {
        revert Refused("late", address(0xbeef), 0x12345678, true, -3);
    }

    function unfilled() external pure {
        revert Unfilled(Order(address(0xbeef), new uint256[](2)));
    }

    function reason(uint256 amount) external pure {
        // function misleading() { in a comment
        require(amount > 5, "contract Other { too little");
    }

    function silent(uint256 amount) external pure {
        require(amount > 5);
    }

    function guarded() external onlyOwner {
        total = 1;
    }

    function asserts(uint256 amount) external pure {
        assert(amount > 5);
    }

    function subtract(uint256 amount) external pure returns (uint256) {
        return amount - 5;
    }

    function divide(uint256 amount) external pure returns (uint256) {
        return 5 / amount;
    }

    function item(uint256 index) external view returns (uint256) {
        return items[index];
    }

    function pop() external {
        items.pop();
    }

    function kind(uint256 number) external pure returns (Kind) {
        return Kind(number);
    }

    function deep(uint256 amount) external {
        total = first(amount) + 1;
    }

    function first(uint256 amount) internal returns (uint256) {
        total += 1;
        return second(amount) + 2;
    }

    function second(uint256 amount) internal view returns (uint256) {
        require(amount > total, "deep down");
        return amount;
    }

    function free(uint256 amount) external pure returns (uint256) {
        return checked(amount);
    }

    function half(uint256 amount) external pure returns (uint256) {
        return Inner.half(amount);
    }

    function third(uint256 amount) external pure returns (uint256) {
        return Linked.third(amount);
    }

    function spin() external {
        while (true) total += 1;
    }

    function invalid() external pure {
        assembly {
            invalid()
        }
    }

    function nothing() external pure {}
}

interface Expected {
    function nothing() external returns (uint256);
    function missing() external;
    function pay() external payable;
}

contract Router {
    function swap(Vault vault, uint256 amount) external pure {
        vault.take(amount);
    }

    function relay(Router next, Vault vault) external pure {
        next.swap(vault, 3);
    }

    function recover(Vault vault) external pure {
        try vault.closed() {} catch {
            revert("gave up");
        }
    }

    function ignore(Vault vault) external {
        (bool ok, ) = address(vault).call(abi.encodeCall(Vault.silent, (1)));
        require(ok);
    }

    function expect(Expected other) external returns (uint256) {
        return other.nothing();
    }

    function miss(Expected other) external {
        other.missing();
    }

    function pay(address payable to) external payable {
        Expected(to).pay{value: msg.value}();
    }

    function make(uint256 amount) external returns (Picky) {
        return new Picky(amount);
    }
}

contract Picky {
    constructor(uint256 amount) {
        require(amount > 5, "too small to begin");
    }
}

contract Strict {
    fallback() external {
        revert("no such thing");
    }
}

contract Proud {
    receive() external payable {
        revert("no gifts");
    }
}

contract Proxy {
    address internal immutable target;

    constructor(address implementation) {
        target = implementation;
    }

    fallback() external payable {
        address to = target;
        assembly {
            calldatacopy(0, 0, calldatasize())
            let ok := delegatecall(gas(), to, 0, calldatasize(), 0, 0)
            returndatacopy(0, 0, returndatasize())
            if iszero(ok) { revert(0, returndatasize()) }
            return(0, returndatasize())
        }
    }
}

contract Huge {
    constructor() {
        assembly {
            return(0, 30000)
        }
    }
}

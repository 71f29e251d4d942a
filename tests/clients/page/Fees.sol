// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

contract Fees {
    uint256 private rebateBps = 500;

    function feeOf(address trader, uint256 amount) external view returns (uint256) {
        uint256 fee = (amount * 30) / 10_000;
        return fee - _rebate(trader, fee);
    }

    function _rebate(address trader, uint256 fee) internal view returns (uint256) {
        if (trader == address(0)) {
            return 0;
        }
        return (rebateBps / 10_000) * fee;
    }
}

contract Pool {
    error Slippage(uint256 got, uint256 least);
    event Swapped(address trader, uint256 balanceBefore, uint256 got);

    Fees private fees = new Fees();
    bool private locked;
    mapping(address => uint256) public owed;

    modifier lock() {
        locked = true;
        _;
        locked = false;
    }

    function swap(uint256 amount, uint256 least) external lock returns (uint256 got) {
        got = amount - fees.feeOf(msg.sender, amount);
        _settle(msg.sender, got, least, "swap");
    }

    function _settle(address trader, uint256 got, uint256 least, string memory note) private {
        owed[trader] += got;
        if (got < least || bytes(note).length == 0) revert Slippage(got, least);
        emit Swapped(trader, 2_500_000_000, got);
    }
}

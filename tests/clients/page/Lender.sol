// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {Math} from "lib/openzeppelin-contracts/contracts/utils/math/Math.sol";

contract Oracle {
    function priceOf(string calldata asset) external pure returns (uint256) {
        return bytes(asset).length > 4 ? 240 : 35;
    }
}

contract Lender {
    enum Risk { Low, High }
    struct Pledge { string asset; uint256 units; }

    error TooRisky(uint256 amount, uint256 limit);
    event Lent(uint256 amount, Risk risk);

    Oracle private oracle = new Oracle();
    mapping(address => uint256) public debt;

    function borrow(uint256 amount, Pledge[] calldata pledges, Risk risk) external {
        debt[msg.sender] += amount;
        _check(amount, pledges, risk);
        emit Lent(amount, risk);
    }

    function _check(uint256 amount, Pledge[] memory pledges, Risk risk) private view {
        uint256 worth = 0;
        for (uint256 i = 0; i < pledges.length; i++) {
            Pledge memory pledge = pledges[i];
            uint256 price = oracle.priceOf(pledge.asset);
            worth += price * pledge.units;
        }
        uint256 limit = Math.min(worth / (risk == Risk.High ? 4 : 2), 9000);
        if (amount > limit) revert TooRisky(amount, limit);
    }

    function table(uint256 size) external pure returns (uint256 sum) {
        for (uint256 row = 1; row <= size; row++) {
            for (uint256 column = 1; column <= row; column++) {
                if (column == 2) {
                    continue;
                }
                sum += row * column;
                require(sum < 20, "too large");
            }
        }
    }

    function spread(uint256 amount) external pure returns (uint256) {
        return buyFee(amount) + sellFee(amount + 1) + buyFee(7) + sellFee(9);
    }

    function buyFee(uint256 amount) private pure returns (uint256) {
        return (amount * 30) / 10_000;
    }

    function sellFee(uint256 amount) private pure returns (uint256) {
        return (amount * 30) / 10_000;
    }
}

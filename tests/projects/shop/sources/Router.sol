// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {Badge} from "./Badge.sol";
import {Bank} from "./Bank.sol";

/// Is linked, because its function is public.
library Fees {
    error TooSmall(uint256 given, uint256 least);

    function fee(uint256 amount, uint256 bps) public pure returns (uint256) {
        if (amount < 10) revert TooSmall(amount, 10);
        return (amount * bps) / 10_000;
    }
}

contract Router {
    struct Order {
        address to;
        uint256 amount;
    }

    Bank public immutable bank;
    Badge public immutable badge;

    error BadOrder(Order order);

    constructor(Bank bank_, Badge badge_) {
        (bank, badge) = (bank_, badge_);
    }

    /// Keeps a fee, deposits the rest for the sender, and awards a badge.
    function route(uint256 amount, uint256 bps) external returns (uint256 fee) {
        say("routing", amount);
        fee = Fees.fee(amount, bps);
        IERC20 token = bank.token();
        token.transferFrom(msg.sender, address(this), amount);
        token.approve(address(bank), amount - fee);
        bank.deposit(msg.sender, amount - fee);
        badge.award(msg.sender);
    }

    function place(Order calldata order) external pure {
        if (order.amount == 0) revert BadOrder(order);
    }

    function starve() external {
        badge.award{gas: 10_000}(msg.sender);
    }

    /// Does what `console.log` does.
    function say(string memory text, uint256 number) private view {
        address console = 0x000000000000000000636F6e736F6c652e6c6f67;
        (bool success,) = console.staticcall(abi.encodeWithSignature("log(string,uint256)", text, number));
        assert(success);
    }
}

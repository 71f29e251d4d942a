// Shapes in which a call tree that trusts the source map shows wrong marks, lines, names and types.
pragma solidity ^0.8.26;

import {Asset, Loan, State, Tick} from "./Declared.sol";

contract Coin is Asset {
    event Transfer(address from, uint256 amount);

    uint256 supply;
    mapping(address => uint256) taken;
    mapping(address => uint256) allowed;

    function take(address from, uint16 amount) external {
        spend(from, amount % 2 == 0 ? type(uint256).max : 2, amount);
        update(from, amount);
    }

    function spend(address from, uint256 allowance, uint256 amount) internal {
        if (allowance < type(uint256).max) {
            require(allowance >= amount, "allowance");
            approve(from, allowance - amount);
        }
    }

    function approve(address from, uint256 amount) internal {
        allowed[from] = amount;
    }

    function update(address from, uint256 amount) internal {
        if (from == address(0)) {
            supply += amount;
        } else {
            taken[from] += amount;
        }
        emit Transfer(from, amount);
    }
}

contract Pawn {
    Asset asset;
    Loan loan;
    uint256 earned;
    uint256 lock = 1;

    constructor(Asset coin) {
        asset = coin;
        loan.principal = 1e9;
    }

    modifier nonReentrant() {
        enter();
        _;
        exit();
    }

    function enter() private {
        require(lock == 1, "entered");
        lock = 2;
    }

    function exit() private {
        lock = 1;
    }

    function repay(address from, uint16 amount)
        external
        nonReentrant
    {
        require(amount != 1, "too little");
        uint256 toInterest = amount / 2;
        earned += toInterest;
        loan.principal -= amount;
        pull(asset, from, amount);
    }

    function pull(Asset token, address from, uint16 amount) internal {
        token.take(from, amount);
    }

    function move(uint8 state) external nonReentrant {
        loan = moved(loan, State(state % 3), Tick.wrap(-60));
    }

    function moved(Loan memory old, State state, Tick tick) internal pure returns (Loan memory) {
        require(state != State.Seized, "seized");
        old.state = state;
        old.tick = tick;
        return old;
    }
}

contract Tiers {
    uint256 earned;

    function charge(uint8 amount) external {
        earned += tiered(uint256(amount) * 50);
    }

    function tiered(uint256 amount) internal pure returns (uint256) {
        if (amount > 100) {
            return amount / 50;
        }
        return amount / 10;
    }
}

contract Fees {
    uint256 earned;

    function roundTrip(uint16 amount) external {
        earned = sellFee(buyFee(amount));
    }

    function trade(bool isBuying, uint16 amount) external {
        if (isBuying) {
            earned += buyFee(amount);
        } else {
            earned += sellFee(amount);
        }
    }

    function buyFee(uint256 amount) internal pure returns (uint256) {
        return (amount * 3000) / 997;
    }

    function sellFee(uint256 amount) internal pure returns (uint256) {
        return (amount * 3000) / 997;
    }
}

contract Overloads {
    uint256 earned;

    function ofNumber(uint16 amount) external {
        earned = fee(uint256(amount));
    }

    function ofWord(uint16 amount) external {
        earned += fee(bytes32(uint256(amount)));
    }

    function fee(uint256 amount) internal pure returns (uint256) {
        return (amount * 3000) / 997;
    }

    function fee(bytes32 amount) internal pure returns (uint256) {
        return (uint256(amount) * 3000) / 997;
    }
}

contract Limits {
    function charge(uint8 amount) external pure returns (uint256 left) {
        left = afterFee(amount);
        left = afterTax(left);
    }

    function afterTax(uint256 amount) internal pure returns (uint256) {
        return amount - 2;
    }

    function afterFee(uint256 amount) internal pure returns (uint256) {
        return amount - 2;
    }
}

// SPDX-License-Identifier: MIT
pragma solidity 0.8.19;

import "@morpho-org/morpho-blue/src/Morpho.sol";
import {ERC20Mock} from "@morpho-org/morpho-blue/src/mocks/ERC20Mock.sol";
import {IrmMock} from "@morpho-org/morpho-blue/src/mocks/IrmMock.sol";
import {MorphoBalancesLib} from "@morpho-org/morpho-blue/src/libraries/periphery/MorphoBalancesLib.sol";
import {IMorpho} from "@morpho-org/morpho-blue/src/interfaces/IMorpho.sol";

contract Loan is ERC20Mock {}

contract Rates is IrmMock {}

contract Blue is Morpho {
    constructor(address admin) Morpho(admin) {}
}

/// It owns a second Morpho, and is the oracle, the lender and the borrower of its markets.
contract Lender {
    Blue morpho;
    Loan token;
    Rates irm;
    uint256 public price = 1e36;

    constructor(Loan loan, Rates rates) {
        (morpho, token, irm) = (new Blue(address(this)), loan, rates);
        morpho.enableIrm(address(rates));
        morpho.enableLltv(0.8e18);
        morpho.createMarket(market(0));
        loan.setBalance(address(this), 1e30);
        loan.approve(address(morpho), 1e30);
    }

    function market(uint256 which) private view returns (MarketParams memory) {
        return MarketParams(address(token), address(token), address(this), address(irm), which == 3 ? 0.5e18 : 0.8e18);
    }

    function who(uint256 which, address other) private view returns (address) {
        return which == 2 ? other : address(this);
    }

    fallback() external {}

    function supply(uint256 which, bool inShares, uint64 amount, address other, bytes calldata data) external {
        morpho.supply(market(which), inShares ? 0 : amount * uint256(5e18), inShares ? amount * uint256(1e24) : 0, who(which, other), data);
    }

    function withdraw(uint256 which, bool inShares, uint64 amount, address other) external {
        morpho.withdraw(market(which), inShares ? 0 : amount * uint256(1e18), inShares ? amount * uint256(1e24) : 0, who(which, other), other);
    }

    function borrow(uint256 which, bool inShares, uint8 amount, address other) external {
        morpho.borrow(market(which), inShares ? 0 : amount * uint256(1e18), inShares ? amount * uint256(1e24) : 0, who(which, other), other);
    }

    function repay(uint256 which, bool inShares, uint8 amount, address other, bytes calldata data) external {
        morpho.repay(market(which), inShares ? 0 : amount * uint256(1e17), inShares ? amount * uint256(1e23) : 0, who(which, other), data);
    }

    function pledge(uint256 which, uint8 amount, address other, bytes calldata data) external {
        morpho.supplyCollateral(market(which), amount * uint256(1e18), who(which, other), data);
    }

    function release(uint256 which, uint8 amount, address other) external {
        morpho.withdrawCollateral(market(which), amount * uint256(1e18), who(which, other), other);
    }

    function liquidate(uint256 which, bool inShares, bool all, uint8 fall, bytes calldata data) external {
        (,, uint256 pledged) = morpho.position(MarketParamsLib.id(market(0)), address(this));
        price = 1e36 >> (2 * fall);
        morpho.liquidate(market(which), address(this), inShares ? 0 : all ? pledged : 1e17, inShares ? 1e22 : 0, data);
        price = 1e36;
    }

    function flash(uint256 amount, bytes calldata data) external {
        morpho.flashLoan(address(token), amount, data);
    }

    function setFee(uint256 which, uint8 fee, address recipient) external {
        morpho.setFee(market(which), fee * uint256(0.1e18));
        morpho.setFeeRecipient(recipient);
    }

    function expected(uint256 which) external view returns (uint256) {
        return MorphoBalancesLib.expectedSupplyAssets(IMorpho(address(morpho)), market(which), address(this))
            + MorphoBalancesLib.expectedBorrowAssets(IMorpho(address(morpho)), market(which), address(this));
    }
}

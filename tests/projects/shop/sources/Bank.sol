// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC1967Proxy} from "@openzeppelin/contracts/proxy/ERC1967/ERC1967Proxy.sol";
import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";
import {UUPSUpgradeable} from "@openzeppelin/contracts/proxy/utils/UUPSUpgradeable.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

/// Lives behind an ERC1967Proxy.
contract Bank is Initializable, UUPSUpgradeable {
    address public owner;
    IERC20 public token;
    uint256 public total;
    mapping(address => uint256) public coins;

    event Deposited(address indexed account, uint256 amount);

    error NotOwner(address caller);

    constructor() {
        _disableInitializers();
    }

    function initialize(address owner_, IERC20 token_) external initializer {
        (owner, token) = (owner_, token_);
    }

    function deposit(address account, uint256 amount) external {
        token.transferFrom(msg.sender, address(this), amount);
        coins[account] += amount;
        total += amount;
        emit Deposited(account, amount);
    }

    function _authorizeUpgrade(address) internal view override {
        if (msg.sender != owner) revert NotOwner(msg.sender);
    }
}

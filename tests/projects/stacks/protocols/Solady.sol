// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OwnableRoles} from "solady/src/auth/OwnableRoles.sol";
import {ERC20} from "solady/src/tokens/ERC20.sol";
import {SafeCastLib} from "solady/src/utils/SafeCastLib.sol";
import {SafeTransferLib} from "solady/src/utils/SafeTransferLib.sol";

contract Lean is ERC20, OwnableRoles {
    constructor() {
        _initializeOwner(msg.sender);
        _mint(msg.sender, 100);
    }

    function name() public pure override returns (string memory) {
        return "Lean";
    }

    function symbol() public pure override returns (string memory) {
        return "LEAN";
    }

    function mint(uint256 amount) external onlyOwnerOrRoles(_ROLE_0) {
        _mint(msg.sender, SafeCastLib.toUint64(amount));
    }

    function pull(address token, uint256 amount) external {
        SafeTransferLib.safeTransferFrom(token, msg.sender, address(this), amount);
    }
}

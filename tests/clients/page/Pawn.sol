// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {ERC1967Proxy} from "lib/openzeppelin-contracts/contracts/proxy/ERC1967/ERC1967Proxy.sol";
import {BeaconProxy} from "lib/openzeppelin-contracts/contracts/proxy/beacon/BeaconProxy.sol";
import {UpgradeableBeacon} from "lib/openzeppelin-contracts/contracts/proxy/beacon/UpgradeableBeacon.sol";
import {UUPSUpgradeable} from "lib/openzeppelin-contracts/contracts/proxy/utils/UUPSUpgradeable.sol";

abstract contract Open is UUPSUpgradeable {
    function _authorizeUpgrade(address) internal override {}
}

contract Pawn is Open {
    uint256 public fee;
    uint256 public maxLtv;
    uint256[10] private __gap;
    uint256 public limit;

    function set(uint256 newFee, string calldata note) external {
        (fee, maxLtv, limit) = (newFee, 7500, 300);
    }
}

contract Extended is Open {
    uint256 public feeBps;
    uint256 public maxLtv;
    uint256 public grace;
    uint256[9] private __gap;
    uint256 public limit;
    uint256 public appended;

    function migrate() external {
        grace = 5;
    }
}

contract Shifted is Open {
    uint256 public grace;
    uint256 public fee;
    uint256 public maxLtv;
    uint256[9] private __gap;
    uint8 public limit;

    function migrate() external {
        maxLtv = 8000;
    }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {AccessControl} from "lib/openzeppelin-contracts/contracts/access/AccessControl.sol";
import {ERC1967Proxy} from "lib/openzeppelin-contracts/contracts/proxy/ERC1967/ERC1967Proxy.sol";
import {ERC1967Utils} from "lib/openzeppelin-contracts/contracts/proxy/ERC1967/ERC1967Utils.sol";

type Tick is int24;

contract Ledger is AccessControl {
    enum Side { Buy, Sell }
    struct Order { address owner; Side side; Tick tick; uint256 amount; }

    bytes32 constant CLERK = keccak256("clerk");

    string title;
    Order[] orders;
    uint16[] marks;
    mapping(string => mapping(int8 => uint256[])) notes;
    mapping(uint256 => uint256) squares;

    function open(string calldata text) external {
        title = text;
        _grantRole(CLERK, msg.sender);
        notes["a.b]"][-3].push(5);
        squares[1] = 1;
        for (uint16 i; i < 70; i++) marks.push(100 + i);
        assembly { sstore(999, 0xbeef) }
    }

    function order(uint256 amount) external {
        orders.push(Order(msg.sender, Side.Sell, Tick.wrap(-7), amount));
    }

    /// The key appears in neither the input nor a log.
    function square(uint256 before) external {
        squares[before + 1] = (before + 1) ** 2;
    }

    function upgrade(address next) external {
        ERC1967Utils.upgradeToAndCall(next, "");
    }
}

contract Renamed {
    uint256 unused;
    string public headline;
}

contract Clerk {
    function square(Ledger ledger, uint256 before) external {
        ledger.square(before);
    }
}

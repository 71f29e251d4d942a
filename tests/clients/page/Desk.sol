// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

/// Has a parameter or a result of each kind that a form must handle.
contract Desk {
    enum Side { Buy, Sell }

    struct Order {
        address to;
        uint256 amount;
        Side side;
        string note;
    }

    event Placed(address indexed to, uint256 amount);

    string public constant symbol = "DESK";
    uint8 public constant decimals = 6;
    int256 public level;
    string public uri;
    Order internal last;
    uint256[] internal items;

    constructor(int256 first) payable {
        require(msg.value > 0, "needs ether");
        level = first;
    }

    function place(Order calldata order) external payable {
        last = order;
        emit Placed(order.to, order.amount);
    }

    function setLevel(int256 next) external {
        level = next;
    }

    function setUri(string calldata text) external {
        uri = text;
    }

    function fill(uint256 count) external {
        for (uint256 i = 0; i < count; i++) items.push(i + 1);
    }

    function lastOrder() external view returns (Order memory) {
        return last;
    }

    function whoAsks(uint256) external view returns (address) {
        return msg.sender;
    }

    function count(uint256 length) external pure returns (uint256[] memory list) {
        list = new uint256[](length);
        list[length - 1] = 777;
    }

    function echo(uint256 amount) external pure returns (uint256) {
        return amount;
    }
}

/// Has an enum among its constructor's parameters.
contract Ticket {
    enum Kind { Day, Season }

    Kind public kind;

    constructor(Kind first) {
        kind = first;
    }
}

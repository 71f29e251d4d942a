// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

contract Feed {
    int256 price = -2;

    function move(int8 by) external { price += by; }
    function latest() external view returns (uint256 round, int256 answer) { return (7, price); }
    function stock(uint256 item) external pure returns (uint256) { return item % 3; }
    function confirm(uint256 quote) external view { require(int256(quote) < price, "quote"); }
}

/// Has one function for each way in which a check can fail.
contract Checks {
    enum Phase { Open, Shut, Paid }
    struct Member { uint64 unlocksAt; int32 score; bool isActive; uint128 paid; bytes2 tag; }
    struct Order { address buyer; uint256[] prices; }

    error Low(uint256 missing);
    error Odd();
    error Even();

    uint256 constant CAP = 3;
    uint256 immutable least = 2;
    address owner;
    bool paused;
    Phase phase;
    uint8 small = 250;
    uint256 total;
    string title;
    uint16[] packed;
    uint256[2] pair;
    mapping(address => Member) members;
    mapping(uint256 => mapping(address => bool)) allowed;
    mapping(string => uint256) byName;
    Feed feed;

    constructor(address admin, Feed feed_) { (owner, feed) = (admin, feed_); }

    modifier atLeast(uint256 given, uint256 needed) {
        require(given >= needed, "modifier");
        _;
    }

    function join(int8 score, uint8 paid) external {
        members[msg.sender] = Member(uint64(block.timestamp + 40), score, true, paid, 0xab00);
        total += paid;
        packed.push(paid);
    }
    function toggle(bool pause, uint8 next) external { (paused, phase) = (pause, Phase(next)); }
    function allow(uint256 id, string calldata name) external { allowed[id][msg.sender] = true; byName[name] = id; title = name; }

    function leave() external {
        Member storage m = members[msg.sender];
        require(block.timestamp >= m.unlocksAt, "locked");
        require(m.isActive, "stranger");
        m.isActive = false;
    }
    function flag() external { require(!paused, "paused"); }
    function stage() external { require(phase == Phase.Shut); }
    function owned() external { if (msg.sender != owner) revert Odd(); }
    function either(uint256 id) external { require(msg.sender == owner || allowed[id][msg.sender], "either"); }
    function both(uint8 a, uint8 b) external { require(a > 0 && uint256(a) * 2 <= b, "both"); }
    function capped(uint8 amount) external { require(total + amount <= CAP, "capped"); }
    function floor() external payable { if (msg.value < least) revert Low(least - msg.value); }
    function swapped(uint8 a, uint8 b) external { ordered(uint256(b) + 1, uint256(a) + 1); }
    function modified(uint256 given) external atLeast(given / 2, 1) {}
    function helped(uint256 id) external { require(mayUse(id), "helped"); }
    function early(uint256 id) external { require(isValid(id), "early"); }
    function signed(int8 change) external { assert(members[msg.sender].score + change > -1); }
    function tagged(bytes2 tag) external { require(members[msg.sender].tag == tag, "tagged"); }
    function named(string calldata name) external { require(byName[name] > bytes(title).length, "named"); }
    function fixedKey() external { require(allowed[2][msg.sender], "fixed key"); }
    function item(uint8 index) external { require(packed[index] == 2, "item"); }
    function chosen(uint256 id) external {
        if (id > total / 8) {
            if (id % 2 == 1) revert Odd();
            else revert Even();
        }
    }
    function later(uint8 amount) external {
        total += amount;
        require(total % 4 == 0, string.concat("later ", title));
    }
    function nested(Order memory order) external {
        for (uint256 i; i < order.prices.length; i++) require(order.prices[i] > i, "nested");
        require(order.buyer != msg.sender, "buyer");
    }
    function priced() external { (, int256 answer) = feed.latest(); require(answer > 0, "priced"); }
    function stocked(uint256 id, uint256 count) external { require(feed.stock(id) >= count, "stocked"); }
    function passedOn(uint8 id) external { feed.confirm(uint256(id) + 1); }
    function sent() external { (bool ok, ) = address(feed).call(""); require(ok, "sent"); }

    function subtract(uint128 amount) external { members[msg.sender].paid -= amount; }
    function add(uint8 amount) external { small += amount; }
    function multiply(uint256 a, uint256 b) external returns (uint256) { return (a | (1 << 255)) * b; }
    function net(uint8 a, uint8 b) external returns (uint256) { return uint256(a) * 2 - (least + b); }
    function divide(uint8 a, uint8 b) external returns (uint256) { return total / (uint256(a) * b); }
    function outside(uint8 index) external { pair[uint256(index) + 1] = 1; }
    function first(uint256[] calldata list) external returns (uint256) { return list[0]; }
    function drop() external { packed.pop(); }

    function ordered(uint256 a, uint256 b) private pure { require(a < b, "ordered"); }
    function mayUse(uint256 id) private view returns (bool) { return id == total || allowed[id][msg.sender] || paused; }
    function isValid(uint256 id) private view returns (bool) {
        if (id < small) return false;
        return true;
    }
}

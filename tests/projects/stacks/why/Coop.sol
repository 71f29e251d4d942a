// SPDX-License-Identifier: MIT
pragma solidity ^0.8.20;

type Price is uint256;
using {plus as +} for Price global;

function plus(Price a, Price b) pure returns (Price) {
    require(Price.unwrap(a) < 5, "dear");
    return Price.wrap(Price.unwrap(a) + Price.unwrap(b));
}

abstract contract Capped {
    constructor(uint256 cap) {
        uint256 twice = cap * 2;
        require(twice < 100, "cap");
    }
}

contract Coop is Capped {
    struct Member { uint64 unlocksAt; uint64 visits; }

    event Sold(uint256 lot);
    event Refused(uint256 lot);

    uint256 public fee;
    mapping(uint256 => Member) members;

    constructor(uint256 cap) Capped(cap) {}

    function setFee(uint256 next) external { fee = next; }
    function pay() external payable { require(msg.value > fee, "cheap"); }
    function join(uint256 id) external { members[id].unlocksAt = 4_000_000_000; }
    function visit(uint256 id) external { members[id].visits += 1; }

    function leave(uint256 id) external view {
        Member storage m = members[id];
        require(block.timestamp >= m.unlocksAt, "locked");
    }

    function count(uint256 end) external pure {
        uint256 last = end - 1;
        for (uint256 i; ; i++) {
            require(i < last, "end");
        }
    }

    function list() external view returns (Member[2] memory all) {
        all[0] = members[3];
        (all[0], all[1]) = (all[1], all[0]);
    }

    function sum(Price a) external pure returns (Price) { return a + a; }

    function sell(uint256 lots) external {
        for (uint256 lot; lot < lots; lot++) {
            if (lot % 2 == 0) emit Sold(lot);
            else emit Refused(lot);
        }
    }

    function retry(uint256 given) external {
        try this.pay() {} catch {}
        require(given > 0, "cheap");
        (bool ok, ) = address(this).call(abi.encodeCall(this.pay, ()));
        require(ok || given > 1, "cheap");
    }

    function revisit(uint64 more) external {
        Member storage m = members[3];
        m.visits += more;
        require(m.visits < 2, "often");
    }

    function settle(int8 debt) external pure { require(debt * 2 == 0, "debt"); }

    function say(string calldata text) external view returns (bool ok) {
        (ok, ) = address(0x636F6e736F6c652e6c6f67).staticcall(abi.encodeWithSignature("log(string)", text));
        require(bytes(text)[0] == "s");
    }
}

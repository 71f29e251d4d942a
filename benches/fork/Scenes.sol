// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.24;

import {ERC721A} from "erc721a/contracts/ERC721A.sol";
import {ERC721AQueryable} from "erc721a/contracts/extensions/ERC721AQueryable.sol";
import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";
import {EnumerableSet} from "@openzeppelin/contracts/utils/structs/EnumerableSet.sol";
import {Heap} from "@openzeppelin/contracts/utils/structs/Heap.sol";
import {LibBitmap} from "solady/src/utils/LibBitmap.sol";
import {RedBlackTreeLib} from "solady/src/utils/RedBlackTreeLib.sol";

contract Collection is ERC721AQueryable {
    constructor() ERC721A("Collection", "C") {
        for (uint256 i; i < 20; i++) _mint(msg.sender, 5);
    }
}

interface Pool {
    function mint(address, int24, int24, uint128, bytes calldata) external;
    function token0() external view returns (Token);
    function token1() external view returns (Token);
    function tickSpacing() external view returns (int24);
}

contract Token is ERC20("Token", "T") {
    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }

    function balances(uint160 count) external view returns (uint256 sum) {
        for (uint160 i = 1; i <= count; i++) sum += this.balanceOf(address(i));
    }

    function addLiquidity(Pool pool) external {
        int24 spacing = pool.tickSpacing();
        for (int24 i = 1; i <= 12; i++) pool.mint(msg.sender, -i * i * spacing, i * i * spacing, 1e21, "");
    }

    function uniswapV3MintCallback(uint256 amount0, uint256 amount1, bytes calldata) external {
        Pool(msg.sender).token0().mint(msg.sender, amount0);
        Pool(msg.sender).token1().mint(msg.sender, amount1);
    }
}

contract Structures {
    Checkpoints.Trace208 private votes;
    EnumerableSet.UintSet private set;
    Heap.Uint256Heap private heap;

    constructor() {
        for (uint48 i = 1; i <= 120; i++) {
            Checkpoints.push(votes, i, i);
            EnumerableSet.add(set, i);
            Heap.insert(heap, i);
        }
    }

    function pastVotes(uint48 time) external view returns (uint208) {
        return Checkpoints.upperLookupRecent(votes, time);
    }

    function members() external view returns (uint256[] memory) {
        return EnumerableSet.values(set);
    }

    function pop() external returns (uint256) {
        return Heap.pop(heap);
    }
}

contract Book {
    RedBlackTreeLib.Tree private prices;
    LibBitmap.Bitmap private filled;

    constructor() {
        for (uint256 i = 1; i <= 60; i++) RedBlackTreeLib.insert(prices, i * 37 % 61 * 2);
        LibBitmap.set(filled, 1_000_000);
    }

    function place(uint256 price) external {
        RedBlackTreeLib.insert(prices, price);
    }

    function lastFilled(uint256 before) external view returns (uint256) {
        return LibBitmap.findLastSet(filled, before);
    }
}

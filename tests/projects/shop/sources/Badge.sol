// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC721} from "@openzeppelin/contracts/token/ERC721/ERC721.sol";

contract Badge is ERC721("Badge", "BADGE") {
    uint256 public count;

    function award(address to) external returns (uint256 id) {
        id = ++count;
        _mint(to, id);
    }
}

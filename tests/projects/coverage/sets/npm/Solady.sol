// SPDX-License-Identifier: MIT
pragma solidity ^0.8.27;

import {OwnableRoles} from "solady/src/auth/OwnableRoles.sol";
import {ERC20} from "solady/src/tokens/ERC20.sol";
import {ERC4626} from "solady/src/tokens/ERC4626.sol";
import {ERC721} from "solady/src/tokens/ERC721.sol";
import {Base64} from "solady/src/utils/Base64.sol";
import {FixedPointMathLib as Math} from "solady/src/utils/FixedPointMathLib.sol";
import {LibBitmap} from "solady/src/utils/LibBitmap.sol";
import {MinHeapLib} from "solady/src/utils/MinHeapLib.sol";
import {ReentrancyGuard} from "solady/src/utils/ReentrancyGuard.sol";

contract Token is ERC20, OwnableRoles {
    constructor(address admin) {
        _initializeOwner(admin);
        _mint(admin, 1000);
    }

    function name() public pure override returns (string memory) {
        return "Token";
    }

    function symbol() public pure override returns (string memory) {
        return "T";
    }

    function mint(address to, uint256 amount) external onlyOwnerOrRoles(1) {
        _mint(to, amount);
    }

    function burn(uint256 amount) external {
        _burn(msg.sender, amount);
    }

    function trust(address owner, address spender) external {
        _approve(owner, spender, 100);
    }
}

contract Vault is ERC4626 {
    address immutable underlying;

    constructor(Token token, address admin) {
        underlying = address(token);
        token.trust(admin, address(this));
    }

    function asset() public view override returns (address) {
        return underlying;
    }

    function name() public pure override returns (string memory) {
        return "Vault";
    }

    function symbol() public pure override returns (string memory) {
        return "V";
    }
}

contract Items is ERC721, ReentrancyGuard {
    function name() public pure override returns (string memory) {
        return "Items";
    }

    function symbol() public pure override returns (string memory) {
        return "I";
    }

    function tokenURI(uint256 id) public pure override returns (string memory) {
        return Base64.encode(new bytes(id % 8), id % 2 == 0, id % 3 == 0);
    }

    function mint(address to, uint256 id) external nonReentrant {
        _safeMint(to, id);
    }

    function burn(uint256 id) external {
        _burn(msg.sender, id);
    }
}

contract Tools {
    using LibBitmap for LibBitmap.Bitmap;
    using MinHeapLib for MinHeapLib.Heap;

    LibBitmap.Bitmap bits;
    MinHeapLib.Heap heap;
    uint256 public last;

    // Each call that can fail has its own statement, because `viaIR` evaluates operands in another order.
    function divide(uint256 x, uint256 y, uint256 d) external {
        last = Math.fullMulDivUp(x, y, d);
        last ^= Math.mulWadUp(x, y);
        last ^= Math.divWad(x, y);
    }

    function power(uint256 x, uint8 n, int256 e) external {
        last = Math.rpow(x, n, 2);
        last ^= uint256(Math.expWad(e));
        last ^= uint256(Math.lnWad(e));
    }

    function roots(uint256 x, uint256 y) external {
        last = Math.sqrt(x) ^ Math.cbrt(y) ^ Math.gcd(x, y) ^ Math.log10(x);
        last ^= Math.factorial(y);
    }

    function decode(string calldata text) external {
        last = Base64.decode(text).length;
    }

    function setBits(uint8 start, uint8 amount, bool isSet) external {
        if (isSet) bits.setBatch(start, uint256(amount) * 130);
        else bits.unsetBatch(start, uint256(amount) * 130);
        last = bits.popCount(0, uint256(start) * 130) + bits.findLastSet(600) / 2;
    }

    function push(uint256 value, uint8 limit) external {
        if (limit == 3) heap.push(value);
        else heap.enqueue(value, limit);
    }

    function pop() external {
        last = heap.pop();
    }

    function smallest(uint8 count) external {
        last = heap.smallest(count).length;
        last += heap.root() / 2;
    }
}

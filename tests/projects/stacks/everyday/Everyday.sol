// SPDX-License-Identifier: MIT OR Apache-2.0
pragma solidity ^0.8.24;

import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {AccessControl} from "@openzeppelin/contracts/access/AccessControl.sol";
import {Proxy} from "@openzeppelin/contracts/proxy/Proxy.sol";
import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";
import {ERC20, ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {IERC20, SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {ERC721} from "@openzeppelin/contracts/token/ERC721/ERC721.sol";
import {Address} from "@openzeppelin/contracts/utils/Address.sol";
import {ReentrancyGuard} from "@openzeppelin/contracts/utils/ReentrancyGuard.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";

contract Coin is ERC20Permit {
    constructor() ERC20("Coin", "COIN") ERC20Permit("Coin") { _mint(msg.sender, 100 ether); }
}

contract Ticket is ERC721("Ticket", "TIX") {
    function mint(address to, uint256 id) external { _safeMint(to, id); }
}

contract FalseCoin {
    function transferFrom(address, address, uint256) external pure returns (bool) { return false; }
}

contract SilentCoin {
    function transferFrom(address, address, uint256) external {}
}

contract SmartWallet {
    uint256 received;
    receive() external payable { received += msg.value; }
}

contract Club is Initializable {
    address admin;
    function initialize() external initializer { admin = msg.sender; }
    function manage() external view { require(msg.sender == admin, "not admin"); }
}

contract ClubProxy is Proxy {
    address immutable code = address(new Club());
    function _implementation() internal view override returns (address) { return code; }
}

contract Sale is Ownable(msg.sender), AccessControl, ReentrancyGuard {
    enum Phase { Closed, Open }
    error Wrapped(bytes inner);

    Phase phase;
    uint256 price = 2 ether;
    uint256 stock = 3;
    uint256[] prizes;
    bytes32 root = keccak256("root");
    IERC20 unset;

    function pay(IERC20 token, uint256 amount) external { token.transferFrom(msg.sender, address(this), amount); }
    function paySafely(IERC20 token) external { SafeERC20.safeTransferFrom(token, msg.sender, address(this), 1); }
    function payUnset() external { unset.transfer(msg.sender, 1); }
    function close() external onlyOwner {}
    function pause() external onlyRole(DEFAULT_ADMIN_ROLE) {}
    function enter() external view { require(phase == Phase.Open, "closed"); }
    function buy() external payable { require(msg.value >= price, "too cheap"); }
    function take(uint256 count) external { stock -= count; }
    function prize(uint256 index) external view returns (uint256) { return prizes[index]; }
    function fill() external { for (uint256 i; i < 9; i++) prizes.push(1); }
    function reenter() external nonReentrant { this.reenter(); }
    function tip(address payable to) external payable { to.transfer(msg.value); }
    function refund(address payable to) external payable { Address.sendValue(to, msg.value); }

    function pull(address token, uint256 amount) external {
        (bool success, bytes memory data) = token.call(abi.encodeCall(IERC20.transferFrom, (msg.sender, address(this), amount)));
        require(success && (data.length == 0 || abi.decode(data, (bool))), "STF");
    }

    function payOut(address to, uint256 amount) external payable {
        (bool success,) = to.call{value: amount}("");
        require(success, "Transfer failed");
    }

    function claim(uint256 amount, bytes32[] calldata proof) external view {
        bytes32 leaf = keccak256(bytes.concat(keccak256(abi.encode(msg.sender, amount))));
        require(MerkleProof.verify(proof, root, leaf), "bad proof");
    }

    function greet(string calldata word) external view {
        require(keccak256(bytes(word)) == root, "wrong word");
    }

    function wrap() external view {
        try this.enter() {} catch (bytes memory reason) { revert Wrapped(reason); }
    }

    function replace() external {
        try this.enter() {} catch {
            if (stock > 1) stock = 1;
            revert("cannot enter");
        }
    }

    function checkFirst() external {
        (bool first,) = address(this).call(abi.encodeCall(this.enter, ()));
        (bool second,) = address(this).call(abi.encodeCall(this.take, (9)));
        require(first, "first failed");
        require(second, "second failed");
    }

    function tolerate(uint256 count) external view {
        try this.enter() {} catch {}
        require(count <= stock, "sold out");
    }

    function ignore(uint256 count) external {
        (bool success,) = address(this).call(abi.encodeCall(this.enter, ()));
        if (!success) price = 1;
        if (count > stock) revert("too many");
    }

    function giveUp() external view {
        try this.enter() {} catch {}
        revert("always");
    }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import "@openzeppelin/contracts/access/AccessControl.sol";
import "@openzeppelin/contracts/access/Ownable2Step.sol";
import "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import "@openzeppelin/contracts/access/manager/AccessManager.sol";
import "@openzeppelin/contracts/governance/TimelockController.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import "@openzeppelin/contracts/governance/extensions/GovernorVotes.sol";
import "@openzeppelin/contracts/token/ERC1155/ERC1155.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC20Capped.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC20Pausable.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC20Votes.sol";
import "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";
import "@openzeppelin/contracts/token/ERC721/ERC721.sol";

contract Coin is ERC20Capped, ERC20Pausable, ERC20Permit, Ownable2Step {
    constructor(string memory symbol)
        ERC20("Coin", symbol) ERC20Capped(2e24) ERC20Permit("Coin") Ownable(msg.sender)
    {
        _mint(msg.sender, 1e24);
    }

    function mint(address to, uint256 amount) external onlyOwner {
        _mint(to, amount);
    }

    function pause() external onlyOwner {
        _pause();
    }

    function _update(address from, address to, uint256 value)
        internal override(ERC20, ERC20Capped, ERC20Pausable)
    {
        super._update(from, to, value);
    }
}

contract Shares is ERC20Votes {
    constructor() ERC20("Shares", "VOTE") EIP712("Shares", "1") {
        _mint(msg.sender, 700);
        _delegate(msg.sender, msg.sender);
    }
}

contract Ticket is ERC721("Ticket", "TIX") {
    constructor() {
        _mint(msg.sender, 1);
    }
}

contract Items is ERC1155("") {
    constructor() {
        _mint(msg.sender, 7, 3, "");
    }
}

contract Vault is ERC4626 {
    constructor(IERC20 asset) ERC20("Vault", "VLT") ERC4626(asset) {}
}

contract Timelock is TimelockController {
    constructor(address[] memory members) TimelockController(2 days, members, members, address(0)) {}
}

contract Council is GovernorCountingSimple, GovernorVotes {
    constructor(IVotes shares) Governor("Council") GovernorVotes(shares) {}

    function votingDelay() public pure override returns (uint256) {
        return 5;
    }

    function votingPeriod() public pure override returns (uint256) {
        return 20;
    }

    function quorum(uint256) public pure override returns (uint256) {
        return 1234;
    }

    function proposalThreshold() public pure override returns (uint256) {
        return 1;
    }
}

contract Manager is AccessManager(msg.sender) {}

contract Managed is AccessManaged {
    constructor(address manager) AccessManaged(manager) {}

    function sweep() external restricted {}
}

/// It pays with any token, as an application does.
contract Till {
    using SafeERC20 for IERC20;

    function pull(IERC20 token, uint256 amount) external {
        token.safeTransferFrom(msg.sender, address(this), amount);
    }

    function worth(IERC20 token) external view returns (uint256) {
        return token.balanceOf(address(this));
    }

    function halt(Coin coin) external {
        coin.pause();
    }
}

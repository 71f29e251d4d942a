// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC1967Proxy} from "lib/openzeppelin-contracts/contracts/proxy/ERC1967/ERC1967Proxy.sol";
import {Initializable} from "lib/openzeppelin-contracts/contracts/proxy/utils/Initializable.sol";
import {ERC20, IERC20} from "lib/openzeppelin-contracts/contracts/token/ERC20/ERC20.sol";
import {ERC4626} from "lib/openzeppelin-contracts/contracts/token/ERC20/extensions/ERC4626.sol";

contract Dollar is ERC20("Dollar", "USDX") {
    constructor() {
        _mint(msg.sender, 1_000_000e6);
    }

    function decimals() public pure override returns (uint8) {
        return 6;
    }
}

contract Feed {
    uint8 public constant decimals = 8;

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return (1, 0.9e8, block.timestamp, block.timestamp, 1);
    }
}

contract Vault is ERC4626 {
    Feed public immutable feed;

    error StalePrice(uint256 updatedAt);

    constructor(IERC20 dollar, Feed feed_) ERC20("Vault", "vUSDX") ERC4626(dollar) {
        feed = feed_;
    }

    /* Takes deposits only while
     * the price is fresh. */
    function deposit(uint256 assets, address receiver) public override returns (uint256) {
        (,,, uint256 updatedAt,) = feed.latestRoundData();
        if (updatedAt + 1 hours < block.timestamp) revert StalePrice(updatedAt);
        return super.deposit(assets, receiver); // needs an "allowance"
    }

    function aFunctionWhoseNameAloneIsWiderThanTheScreenOfAnyPhoneThatIsSold(bytes32 andItsParameterHasANameThatIsHardlyShorter) external {}

    function _decimalsOffset() internal pure override returns (uint8) {
        return 3;
    }
}

/// Lives behind an ERC1967Proxy, and keeps its state as OpenZeppelin's upgradeable contracts do.
contract Points is Initializable {
    /// @custom:storage-location erc7201:openzeppelin.storage.ERC20
    struct PointsStorage {
        mapping(address account => uint256) _balances;
        uint256 _totalSupply;
        address _minter;
        uint64 _mintedAt;
    }

    bytes32 private constant LOCATION = 0x52c63247e1f47db19d5ce0460030c497f067ca4cebf71ba98eeadabe20bace00;
    string public constant symbol = "PTS";
    uint8 public constant decimals = 2;

    function initialize() external initializer {}

    function mint(address to, uint256 value) external {
        PointsStorage storage $;
        assembly {
            $.slot := LOCATION
        }
        $._balances[to] += value;
        $._totalSupply += value;
        ($._minter, $._mintedAt) = (msg.sender, uint64(block.timestamp));
    }
}

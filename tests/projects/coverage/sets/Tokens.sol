// SPDX-License-Identifier: MIT
pragma solidity ^0.8.27;

import {AccessControl} from "@openzeppelin/contracts/access/AccessControl.sol";
import {Ownable, Ownable2Step} from "@openzeppelin/contracts/access/Ownable2Step.sol";
import {ERC1155} from "@openzeppelin/contracts/token/ERC1155/ERC1155.sol";
import {ERC1155Supply} from "@openzeppelin/contracts/token/ERC1155/extensions/ERC1155Supply.sol";
import {ERC20, IERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Burnable} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Burnable.sol";
import {ERC20Votes} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Votes.sol";
import {ERC4626} from "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";
import {ERC721} from "@openzeppelin/contracts/token/ERC721/ERC721.sol";
import {ERC721Enumerable} from "@openzeppelin/contracts/token/ERC721/extensions/ERC721Enumerable.sol";
import {Pausable} from "@openzeppelin/contracts/utils/Pausable.sol";
import {ReentrancyGuard} from "@openzeppelin/contracts/utils/ReentrancyGuard.sol";
import {Strings} from "@openzeppelin/contracts/utils/Strings.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {EnumerableSet} from "@openzeppelin/contracts/utils/structs/EnumerableSet.sol";

type Price is uint256;
using {plus as +} for Price global;

function plus(Price a, Price b) pure returns (Price) {
    return Price.wrap(Price.unwrap(a) + Price.unwrap(b));
}

function clamp(uint256 value, uint256 most) pure returns (uint256) {
    if (value > most) return most;
    return value;
}

library Linked {
    function halve(uint256 value) public pure returns (uint256) {
        require(value % 2 == 0, "odd");
        return value / 2;
    }
}

contract Token is ERC20Burnable, ERC20Votes, AccessControl {
    constructor(address admin) ERC20("Token", "T") EIP712("Token", "1") {
        _grantRole(DEFAULT_ADMIN_ROLE, admin);
        _mint(admin, 1000);
    }

    function mint(address to, uint256 amount) external onlyRole(DEFAULT_ADMIN_ROLE) {
        _mint(to, amount);
    }

    function trust(address spender) external {
        _approve(msg.sender, spender, type(uint256).max);
    }

    function _update(address from, address to, uint256 value) internal override(ERC20, ERC20Votes) {
        super._update(from, to, value);
    }
}

contract Vault is ERC4626 {
    constructor(IERC20 token, address admin) ERC20("Vault", "V") ERC4626(token) {
        _mint(admin, 5);
    }

    function open() external {
        Token(asset()).trust(msg.sender);
    }
}

contract Items is ERC721Enumerable, Ownable2Step, Pausable {
    constructor(address admin) ERC721("Items", "I") Ownable(admin) {
        _mint(admin, 1);
        _mint(admin, 2);
    }

    function mint(address to, uint256 id) external whenNotPaused {
        _safeMint(to, id);
    }

    function burn(uint256 id) external {
        _update(address(0), id, msg.sender);
    }

    function toggle() external onlyOwner {
        paused() ? _unpause() : _pause();
    }

    function _baseURI() internal pure override returns (string memory) {
        return "item/";
    }
}

contract Multi is ERC1155Supply, ReentrancyGuard {
    constructor() ERC1155("multi/{id}") {}

    function mint(address to, uint256[] calldata ids, uint256[] calldata values) external nonReentrant {
        _mintBatch(to, ids, values, "");
    }

    function burn(uint256 id, uint256 value) external nonReentrant {
        _burn(msg.sender, id, value);
    }
}

contract Tools {
    using EnumerableSet for EnumerableSet.UintSet;

    EnumerableSet.UintSet private set;

    function change(uint256 added, uint256 removed) external returns (bool) {
        return set.add(added) && set.remove(removed);
    }

    function numbers(uint256 a, uint256 b, uint256 c, bool isUp) external returns (uint256) {
        Math.Rounding rounding = isUp ? Math.Rounding.Ceil : Math.Rounding.Floor;
        return Math.sqrt(a, rounding) ^ Math.log2(b, rounding) ^ Math.log10(c) ^ Math.mulDiv(a, b, c, rounding) ^ set.length();
    }

    function texts(int256 number, address account, string calldata text) external returns (string memory, bool isNumber) {
        (isNumber, ) = Strings.tryParseInt(text);
        set.clear();
        return (string.concat(Strings.toStringSigned(number), Strings.toHexString(account)), isNumber);
    }
}

/// What the library above has little of.
contract Language {
    error Large(uint256 value);

    uint256 public total = clamp(7, 5);

    modifier onlyIf(bool condition) {
        if (condition) {
            _;
        }
    }

    modifier counted() {
        total += 1;
        _;
        assert(total % 7 != 0);
    }

    function loops(uint8 count, uint8 stop) external returns (uint256 sum) {
        for (uint256 i = 0; i < count % 8; i++) {
            if (i == stop) break;
            if (i % 2 == 1) continue;
            uint256 j = i;
            while (j > 0) {
                if (sum > 4) return sum;
                unchecked {
                    sum += j--;
                }
            }
        }
        do {
            total++;
        } while (total % 3 != 0);
    }

    function guarded(bool condition, uint256 value) external counted onlyIf(condition) {
        require(value != 1, "one");
        require(value != 2);
        require(value < 100, Large(value));
        total += value > 0 ? Linked.halve(value + 1) : fibonacci(4);
    }

    function attempt(uint256 value) external {
        try this.refuse(value) returns (uint256 result) {
            total += result;
        } catch Error(string memory) {
            total += 2;
        } catch {
            total += 3;
        }
    }

    function refuse(uint256 value) external pure returns (uint256) {
        if (value == 1) revert("one");
        else if (value > 2) revert Large(value);
        return clamp(value, 1);
    }

    function indirect(bool isSum, uint64 a) external returns (uint256) {
        function(uint256) pure returns (uint256) chosen = isSum ? doubled : fibonacci;
        return total = chosen(a % 5);
    }

    function doubled(uint256 value) private pure returns (uint256) {
        return Price.unwrap(Price.wrap(value) + Price.wrap(value));
    }

    function fibonacci(uint256 index) private pure returns (uint256) {
        if (index < 2) return index;
        return fibonacci(index - 1) + fibonacci(index - 2);
    }

    function unused() internal {
        total = 0;
    }

    receive() external payable {
        if (msg.value == 0) {
            assembly {
                return(0, 0)
            }
        }
        total += msg.value;
    }
}

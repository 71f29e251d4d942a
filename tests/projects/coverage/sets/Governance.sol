// SPDX-License-Identifier: MIT
pragma solidity ^0.8.27;

import {AccessManaged} from "@openzeppelin/contracts/access/manager/AccessManaged.sol";
import {AccessManager} from "@openzeppelin/contracts/access/manager/AccessManager.sol";
import {AccessControlDefaultAdminRules} from "@openzeppelin/contracts/access/extensions/AccessControlDefaultAdminRules.sol";
import {VestingWallet} from "@openzeppelin/contracts/finance/VestingWallet.sol";
import {Governor} from "@openzeppelin/contracts/governance/Governor.sol";
import {TimelockController} from "@openzeppelin/contracts/governance/TimelockController.sol";
import {GovernorCountingSimple} from "@openzeppelin/contracts/governance/extensions/GovernorCountingSimple.sol";
import {ERC6909} from "@openzeppelin/contracts/token/ERC6909/ERC6909.sol";
import {Arrays} from "@openzeppelin/contracts/utils/Arrays.sol";
import {Base64} from "@openzeppelin/contracts/utils/Base64.sol";
import {MerkleProof} from "@openzeppelin/contracts/utils/cryptography/MerkleProof.sol";
import {BitMaps} from "@openzeppelin/contracts/utils/structs/BitMaps.sol";
import {CircularBuffer} from "@openzeppelin/contracts/utils/structs/CircularBuffer.sol";
import {DoubleEndedQueue} from "@openzeppelin/contracts/utils/structs/DoubleEndedQueue.sol";
import {EnumerableMap} from "@openzeppelin/contracts/utils/structs/EnumerableMap.sol";
import {Heap} from "@openzeppelin/contracts/utils/structs/Heap.sol";
import {MerkleTree} from "@openzeppelin/contracts/utils/structs/MerkleTree.sol";

contract Manager is AccessManager {
    constructor(address admin) AccessManager(admin) {}
}

contract Shares is ERC6909, AccessManaged {
    constructor(address manager, address admin) AccessManaged(manager) {
        _mint(admin, 1, 100);
    }

    function mint(address to, uint256 id, uint256 amount) external restricted {
        _mint(to, id, amount);
    }

    function burn(uint256 id, uint256 amount) external {
        _burn(msg.sender, id, amount);
    }
}

contract Rules is AccessControlDefaultAdminRules {
    constructor(address admin) AccessControlDefaultAdminRules(2, admin) {}
}

contract Timelock is TimelockController {
    constructor(address admin) TimelockController(1, new address[](0), new address[](1), admin) {
        _grantRole(PROPOSER_ROLE, admin);
        _grantRole(CANCELLER_ROLE, admin);
    }
}

contract Vesting is VestingWallet {
    constructor(address admin) VestingWallet(admin, uint64(block.timestamp + 20), 100) {}
}

contract Council is Governor, GovernorCountingSimple {
    constructor() Governor("Council") {}

    function step(uint8 number, uint8 support) external {
        (address[] memory targets, uint256[] memory values, bytes[] memory data) = (new address[](1), new uint256[](1), new bytes[](1));
        values[0] = number % 2;
        uint256 id = getProposalId(targets, values, data, keccak256(""));
        if (proposalSnapshot(id) == 0) propose(targets, values, data, "");
        else if (state(id) == ProposalState.Active) castVote(id, support);
        else execute(targets, values, data, keccak256(""));
    }

    function votingDelay() public pure override returns (uint256) {
        return 1;
    }

    function votingPeriod() public pure override returns (uint256) {
        return 80;
    }

    function quorum(uint256) public pure override returns (uint256) {
        return 1;
    }

    function clock() public view override returns (uint48) {
        return uint48(block.number);
    }

    function CLOCK_MODE() public pure override returns (string memory) {
        return "mode=blocknumber&from=default";
    }

    function _getVotes(address, uint256, bytes memory) internal pure override returns (uint256) {
        return 1;
    }
}

contract Structures {
    using BitMaps for BitMaps.BitMap;
    using CircularBuffer for CircularBuffer.Bytes32CircularBuffer;
    using DoubleEndedQueue for DoubleEndedQueue.Bytes32Deque;
    using EnumerableMap for EnumerableMap.UintToAddressMap;
    using Heap for Heap.Uint256Heap;
    using MerkleTree for MerkleTree.Bytes32PushTree;

    BitMaps.BitMap private bits;
    CircularBuffer.Bytes32CircularBuffer private buffer;
    DoubleEndedQueue.Bytes32Deque private queue;
    EnumerableMap.UintToAddressMap private map;
    Heap.Uint256Heap private heap;
    MerkleTree.Bytes32PushTree private tree;

    constructor() {
        buffer.setup(3);
        tree.setup(2, 0);
    }

    function put(uint256 value, bool isFront) external {
        heap.insert(value);
        heap.insert(value / 2);
        bits.setTo(value, isFront);
        buffer.push(bytes32(value));
        isFront ? queue.pushFront(bytes32(value)) : queue.pushBack(bytes32(value));
        map.set(value, msg.sender);
    }

    function take(uint256 value) external returns (bytes32) {
        heap.pop();
        if (!map.remove(value) && buffer.includes(bytes32(value))) map.get(value);
        return bits.get(value) ? queue.popFront() : queue.popBack();
    }

    function prove(bytes32[] calldata proof, bytes32 leaf) external returns (bool) {
        (, bytes32 root) = tree.push(leaf);
        return MerkleProof.verify(proof, root, leaf);
    }

    function sort(uint256[5] calldata values, bytes calldata data) external returns (uint256[] memory list, string memory) {
        list = new uint256[](5);
        for (uint256 i; i < 5; ++i) list[i] = values[i];
        heap.replace(values[0]);
        return (Arrays.sort(list), Base64.encode(data));
    }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.23;

import "@account-abstraction/contracts/core/BasePaymaster.sol";
import "@account-abstraction/contracts/core/EntryPoint.sol";
import "@account-abstraction/contracts/samples/SimpleAccountFactory.sol";

contract Entry is EntryPoint {}

/// The signature names the result of its check.
contract Account is SimpleAccount {
    constructor(IEntryPoint entry) SimpleAccount(entry) {}

    function _validateSignature(PackedUserOperation calldata op, bytes32) internal pure override returns (uint256) {
        require(op.signature[0] != 0x03, "refused");
        return _packValidationData(op.signature[0] == 0x01, op.signature[0] == 0x02 ? 1 : 0, 0);
    }
}

contract Accounts is SimpleAccountFactory {
    constructor(IEntryPoint entry) SimpleAccountFactory(entry) {}
}

contract Paymaster is BasePaymaster {
    constructor(IEntryPoint entry) BasePaymaster(entry) {}

    function _validatePaymasterUserOp(PackedUserOperation calldata op, bytes32, uint256) internal pure override returns (bytes memory, uint256) {
        bytes1 mode = op.paymasterAndData[52];
        require(mode != 0x03, "unpaid");
        return (mode >= 0x04 ? op.paymasterAndData[52:] : op.paymasterAndData[:0], _packValidationData(mode == 0x01, mode == 0x02 ? 1 : 0, 0));
    }

    function _postOp(PostOpMode, bytes calldata context, uint256, uint256) internal pure override {
        require(context[0] == 0x04, "late");
    }
}

contract Bundler {
    Entry immutable entry;
    Account immutable account;
    Accounts immutable accounts;
    Paymaster immutable paymaster;

    constructor(Entry entry_, Account account_, Accounts accounts_, Paymaster paymaster_) {
        (entry, account, accounts, paymaster) = (entry_, account_, accounts_, paymaster_);
    }

    /// Returns an operation that is valid unless `fault` says otherwise.
    function operation(uint256 fault, uint256 mode) private view returns (PackedUserOperation memory op) {
        op.sender = address(account);
        op.nonce = entry.getNonce(op.sender, 0) + (fault == 1 ? 1 : 0);
        op.accountGasLimits = bytes32((uint256(9e6) << 128) | (fault == 2 ? 1 << 60 : 9e6));
        op.gasFees = bytes32(fault == 3 ? uint256(1) << 125 : fault == 4 ? 1 << 100 : 0);
        op.signature = abi.encodePacked(uint8(fault == 5 ? mode : 0));
        if (fault == 6) op.paymasterAndData = hex"01";
        if (fault == 7 || fault == 8 || (fault == 4 && mode > 1)) {
            op.paymasterAndData = abi.encodePacked(paymaster, uint128(9e6), uint128(9e6), uint8(fault == 8 ? mode + 4 : mode));
        }
        if (fault == 9 || fault == 10) {
            if (mode > 0) op.sender = fault == 9 ? accounts.getAddress(address(1), mode) : address(7);
            op.initCode = abi.encodePacked(mode == 3 ? address(this) : address(accounts), abi.encodeCall(accounts.createAccount, (address(1), mode)));
        }
        if (mode == 1) op.callData = abi.encodeCall(account.execute, (address(this), 0, hex"12345678"));
        if (mode == 2) op.callData = abi.encodeCall(account.executeBatch, (new address[](fault % 3), new uint256[](fault % 2), new bytes[](2)));
    }

    function send(uint8 high, uint8 low, uint8 mode, address payable beneficiary) public {
        PackedUserOperation[] memory ops = new PackedUserOperation[](1);
        ops[0] = operation(high % 4 * 4 + low % 4, mode % 4);
        entry.handleOps(ops, beneficiary);
    }

    function sendPaid(uint8 low, uint8 mode) external {
        send(1 + low % 2, low % 2 == 0 ? 3 : 0, mode, payable(msg.sender));
    }

    function sendNew(uint8 low, uint8 mode) external {
        send(2, 1 + low % 2, mode, payable(msg.sender));
    }

    function sendSigned(uint8 mode) external {
        send(1, 1, mode, payable(msg.sender));
    }

    function sendAggregated(uint8 high, uint8 low, uint8 mode, uint8 aggregator) external {
        IEntryPoint.UserOpsPerAggregator[] memory groups = new IEntryPoint.UserOpsPerAggregator[](1);
        groups[0].userOps = new PackedUserOperation[](1);
        groups[0].userOps[0] = operation(high % 4 * 4 + low % 4, mode % 4);
        groups[0].aggregator = IAggregator(aggregator == 3 ? address(this) : address(uint160(aggregator / 2)));
        entry.handleAggregatedOps(groups, payable(msg.sender));
    }
}

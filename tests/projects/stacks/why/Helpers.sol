// SPDX-License-Identifier: MIT
pragma solidity ^0.8.0;

contract Factory {
    function create() external pure returns (address) {
        revert("the factory is closed");
    }
}

contract Unbuildable {
    constructor() {
        revert("the factory is closed");
    }
}

/// Each function returns the zero address after a failed call.
contract Helper {
    event Tried(address made);

    bytes private constant CREATE = abi.encodeCall(Factory.create, ());
    bool private isOpen;
    uint256 private successes;

    function overwrites(address factory) external returns (address made) {
        bytes memory data = CREATE;
        bool ok;
        assembly ("memory-safe") {
            ok := call(gas(), factory, 0, add(data, 32), mload(data), 0, 32)
            made := mload(0)
        }
        if (!ok) made = address(0);
    }

    function keeps(address factory) external returns (address made) {
        bytes memory data = CREATE;
        assembly ("memory-safe") {
            if call(gas(), factory, 0, add(data, 32), mload(data), 0, 32) {
                made := mload(0)
            }
        }
    }

    function multiplies(address factory) external returns (address made) {
        bytes memory data = CREATE;
        assembly ("memory-safe") {
            made := mul(mload(0), call(gas(), factory, 0, add(data, 32), mload(data), 0, 32))
        }
    }

    function returnsEarly(address factory) external returns (address) {
        (bool ok, bytes memory result) = factory.call(CREATE);
        if (!ok) return address(0);
        return abi.decode(result, (address));
    }

    function chooses(address factory) external returns (address) {
        (bool ok, bytes memory result) = factory.staticcall(CREATE);
        return ok ? abi.decode(result, (address)) : address(0);
    }

    function decodes(address factory) external returns (address made) {
        (bool ok, bytes memory result) = factory.call(CREATE);
        if (ok && result.length >= 32) {
            made = abi.decode(result, (address));
            emit Tried(made);
        }
    }

    function catches(address factory) external pure returns (address made) {
        try Factory(factory).create() returns (address created) {
            made = created;
        } catch {}
    }

    function creates(address) external returns (address made) {
        bytes memory code = type(Unbuildable).creationCode;
        assembly ("memory-safe") {
            made := create2(0, add(code, 32), mload(code), 0)
        }
    }

    // The following results are zero whether or not the call succeeds.

    function ignores(address factory) external returns (address made) {
        if (isOpen) made = factory;
        (bool ok, ) = factory.call(CREATE);
        if (ok) successes++;
    }

    function decidesLater(address factory) external returns (address made) {
        (bool ok, ) = factory.call(CREATE);
        if (!ok) emit Tried(factory);
        if (isOpen) made = factory;
    }
}

contract Entry {
    Helper private helper = new Helper();
    address private factory = address(new Factory());

    function viaHelper(bytes4 selector) external returns (address made) {
        (, bytes memory result) = address(helper).call(abi.encodeWithSelector(selector, factory));
        made = abi.decode(result, (address));
        require(made != address(0), "nothing was made");
    }

    function viaLibrary() external returns (address made) {
        made = attempt();
        require(made != address(0), "nothing was made");
    }

    function attempt() private returns (address made) {
        (bool ok, bytes memory result) = factory.call(abi.encodeCall(Factory.create, ()));
        if (ok) made = abi.decode(result, (address));
    }
}

// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {IHooks} from "@uniswap/v4-core/src/interfaces/IHooks.sol";
import {Hooks} from "@uniswap/v4-core/src/libraries/Hooks.sol";
import {LPFeeLibrary} from "@uniswap/v4-core/src/libraries/LPFeeLibrary.sol";
import {Pool} from "@uniswap/v4-core/src/libraries/Pool.sol";
import {TickMath} from "@uniswap/v4-core/src/libraries/TickMath.sol";
import {BalanceDelta} from "@uniswap/v4-core/src/types/BalanceDelta.sol";
import {Currency} from "@uniswap/v4-core/src/types/Currency.sol";
import {PoolId} from "@uniswap/v4-core/src/types/PoolId.sol";
import {PoolKey} from "@uniswap/v4-core/src/types/PoolKey.sol";

/// It keeps pools of Uniswap v4, and adds up what each user owes instead of moving tokens.
contract Pools {
    using Pool for Pool.State;

    event Settled(address user, int128 amount0, int128 amount1);

    mapping(PoolId => Pool.State) pools;
    mapping(address => BalanceDelta) owed;

    constructor() {
        open(0, -7);
        provide(0, 1, 0);
    }

    function keyOf(uint24 fee) private pure returns (PoolKey memory) {
        return PoolKey(Currency.wrap(address(1)), Currency.wrap(address(2)), fee < 4 ? 3000 : fee, 60, IHooks(address(0)));
    }

    function poolOf(uint24 fee) private view returns (Pool.State storage pool) {
        pool = pools[keyOf(fee).toId()];
        pool.checkPoolInitialized();
    }

    function settle(BalanceDelta delta) private {
        owed[msg.sender] = owed[msg.sender] - delta;
        emit Settled(msg.sender, delta.amount0(), delta.amount1());
    }

    function open(uint24 fee, int24 tick) public {
        PoolKey memory key = keyOf(fee);
        require(Hooks.isValidHookAddress(key.hooks, key.fee));
        pools[key.toId()].initialize(TickMath.getSqrtPriceAtTick(tick), LPFeeLibrary.getInitialLPFee(key.fee));
        poolOf(fee).setProtocolFee(100);
    }

    function provide(uint24 fee, uint8 width, int16 amount) public {
        int24 edge = int24(uint24(width)) * 60;
        (BalanceDelta delta, BalanceDelta fees) =
            poolOf(fee).modifyLiquidity(Pool.ModifyLiquidityParams(msg.sender, -edge, edge, (int128(amount) + 2) * 1e18, 60, 0));
        settle(delta + fees);
    }

    function swap(uint24 fee, bool isDown, int16 amount) external {
        uint160 limit = TickMath.getSqrtPriceAtTick(isDown ? -150 : int24(150));
        (BalanceDelta delta,,,) = poolOf(fee).swap(Pool.SwapParams(int256(amount) * 1e16, 60, isDown, limit, 0));
        settle(delta);
    }

    function donate(uint24 fee, uint128 amount0, uint128 amount1) external {
        settle(poolOf(fee).donate(amount0, amount1));
    }
}

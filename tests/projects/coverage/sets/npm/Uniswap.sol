// SPDX-License-Identifier: MIT
pragma solidity =0.7.6;

import "@uniswap/v3-core-optimism/contracts/UniswapV3Factory.sol";

contract Coin {
    mapping(address => uint256) public balanceOf;

    function mint(address to, uint256 amount) public {
        require(amount < 1 << 200, "too much");
        balanceOf[to] += amount;
    }

    function transfer(address to, uint256 amount) external returns (bool) {
        if (to == address(0)) return false;
        require(balanceOf[msg.sender] >= amount, "balance");
        balanceOf[msg.sender] -= amount;
        balanceOf[to] += amount;
        return true;
    }
}

contract Other is Coin {
    string public constant name = "Other";
}

contract Factory is UniswapV3Factory {}

contract Trader {
    UniswapV3Pool[2] pools;

    constructor(Coin coin, Other other, Factory factory) {
        pools[0] = UniswapV3Pool(factory.createPool(address(coin), address(other), 3000));
        pools[1] = UniswapV3Pool(factory.createPool(address(coin), address(other), 500));
        pools[0].initialize(1 << 96);
    }

    function pool(uint256 which) private returns (UniswapV3Pool) {
        // A constructor cannot be called back.
        if (pools[0].liquidity() == 0) pools[0].mint(address(this), -6000, 6000, 1e18, "");
        return pools[which == 3 ? 1 : 0];
    }

    function pay(int256 amount0, int256 amount1, bytes calldata data) private {
        // Longer data stands for a debtor who does not pay.
        if (amount0 > 0 && data.length != 4) Coin(UniswapV3Pool(msg.sender).token0()).mint(msg.sender, uint256(amount0));
        if (amount1 > 0 && data.length < 4) Coin(UniswapV3Pool(msg.sender).token1()).mint(msg.sender, uint256(amount1));
    }

    function uniswapV3MintCallback(uint256 amount0, uint256 amount1, bytes calldata data) external {
        pay(int256(amount0), int256(amount1), data);
    }

    function uniswapV3SwapCallback(int256 amount0, int256 amount1, bytes calldata data) external {
        pay(amount0, amount1, data);
    }

    function uniswapV3FlashCallback(uint256 fee0, uint256 fee1, bytes calldata data) external {
        pay(int256(fee0) + 3000, int256(fee1) + 3000, data);
    }

    function initialize(uint256 which, uint160 price) external {
        pool(which).initialize(price << 94);
    }

    function mint(uint256 which, int24 lower, int24 width, uint128 amount, bytes calldata data) external {
        pool(which).mint(address(this), lower * 60, (lower + width + 2) * 60, amount * 1e17, data);
    }

    function burn(uint256 which, int24 lower, int24 width, uint128 amount) external {
        pool(which).burn(lower * 60, (lower + width + 2) * 60, amount * 1e17);
    }

    function collect(address to, uint128 amount0, uint128 amount1) external {
        pool(0).burn(-6000, 6000, 0);
        pool(0).collect(to, -6000, 6000, amount0, amount1);
    }

    function swap(address to, bool zeroForOne, int64 amount, bytes calldata data) external {
        pool(0).swap(to, zeroForOne, int256(amount) * 3e15, TickMath.getSqrtRatioAtTick(zeroForOne ? -7000 : int24(7000)), data);
    }

    function swapTo(uint256 which, bool zeroForOne, int24 tick, int8 sign) external {
        pool(which).swap(address(this), zeroForOne, int256(sign) * 1e18, TickMath.getSqrtRatioAtTick(tick * 67), "");
    }

    function flash(uint256 which, address to, uint256 amount0, uint256 amount1, bytes calldata data) external {
        pool(which).flash(to, amount0 * 1000, amount1 * 1000, data);
    }

    function grow(uint256 which, uint8 count) external {
        pool(which).increaseObservationCardinalityNext(count * 3);
    }

    function setFee(uint8 fee0, uint8 fee1) external {
        pool(0).setFeeProtocol(fee0 * 2, fee1 * 4);
    }

    function collectFee(address to, uint128 amount0, uint128 amount1) external {
        pool(0).collectProtocol(to, amount0, amount1);
    }

    function observe(uint256 which, uint32[] calldata ages) external {
        pool(which).observe(ages);
    }

    function snapshot(int24 lower, int24 upper) external {
        pool(0).snapshotCumulativesInside(lower * 6000, upper * 6000);
    }
}

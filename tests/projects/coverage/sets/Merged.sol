// Shapes in which an optimizer merges or inlines code, so that the source map names the wrong statement.
pragma solidity ^0.8.26;

contract Merged {
    uint256 sum;
    mapping(uint256 => uint256) used;
    mapping(uint256 => uint256) left;

    function skip(uint8 n) external {
        for (uint256 i; i < n % 8; i++) {
            if (i == 0) continue;
            if (i == 77) continue;
            sum += i;
            if (i == 2) sum = 0;
        }
    }

    function choose(uint256 kind, uint256 id, uint256 a) external {
        if (kind == 77) used[low(id)] = 1;
        else left[low(id)] = flip(a);
    }

    function low(uint256 id) private pure returns (uint256) {
        return id & 255;
    }

    function flip(uint256 a) private pure returns (uint256) {
        return ~a;
    }
}

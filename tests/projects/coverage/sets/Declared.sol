// Types in a file without code, which no source map mentions.
pragma solidity ^0.8.26;

type Tick is int24;

enum State { Open, Repaid, Seized }

struct Loan {
    uint256 principal;
    State state;
    Tick tick;
}

interface Asset {
    function take(address from, uint16 amount) external;
}

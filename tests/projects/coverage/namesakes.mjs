// A project whose two libraries use the same names for every kind of declaration. Each such name
// ends with `$a` or `$b` here, so the project also exists with unique names.

const library = (side, { limit, member, parameter, states }) =>
  `pragma solidity ^0.8.27;

uint256 constant LIMIT$ = ${limit};
string constant TOO_BIG$ = "too big for ${side}";
error Bad$(${parameter} value);
enum State$ { ${states} }
struct Key$ { ${member} }
type Amount$ is uint128;
using {plus$ as +} for Amount$ global;

function plus$(Amount$ x, Amount$ y) pure returns (Amount$) {
    if (Amount$.unwrap(y) > LIMIT$) {
        return x;
    }
    return Amount$.wrap(Amount$.unwrap(x) + Amount$.unwrap(y));
}

function clamp$(uint256 x) pure returns (uint256) {
    if (x > LIMIT$) {
        return LIMIT$;
    }
    return x + ${limit / 10};
}

function ratio$(uint256 x) pure returns (uint256) {
    return ${side === 'a' ? '100 / x' : 'x % 7'};
}

function refuse$(uint256 x) pure {
    require(x < 100 * LIMIT$, TOO_BIG$);
    if (x == ${limit}) revert Bad$(${parameter}(uint160(x)));
}

interface IVault$ {
    struct Entry$ { ${member} }
}

library Keys$ {
    function touch$(Key$ storage key, uint256 x) internal {
        if (x == ${limit}) {
            key.size = 1;
        }
        key.size += ${limit};
    }

    function slot$() internal pure returns (bytes32) {
        return keccak256("${side}");
    }

    struct Space$ { uint256 ${side}Total; }

    function space$() internal pure returns (Space$ storage space) {
        bytes32 at = slot$();
        assembly { space.slot := at }
    }
}

abstract contract Vault$ is IVault$ {
    struct Terms$ { ${member} }
    State$ internal ${side}State;
    Terms$ internal ${side}Terms;

    modifier guarded$(uint256 x) {
        require(x != ${limit + 1}, "guarded by ${side}");
        _;
    }

    function weigh(Key$ memory key) internal pure returns (uint256) {
        return key.size + ${limit};
    }
}
`.replaceAll('$', () => `$${side}`);

const FILES = {
  'lib/a/src/Lib.sol': library('a', {
    limit: 10,
    member: 'uint256 size;',
    parameter: 'uint256',
    states: 'Open, Closed',
  }),
  'lib/b/src/Lib.sol': library('b', {
    limit: 20,
    member: 'uint64 since; uint128 size;',
    parameter: 'address',
    states: 'Draft, Live, Ended',
  }),
  'src/First.sol': `import "a/Lib.sol";

abstract contract First {
    using Keys$a for Key$a;
    Key$a internal firstKey;
    State$a internal firstState;
    uint256 public total;

    function firstClamp(uint256 x) external {
        total = clamp$a(x);
    }

    function firstTouch(uint256 x) external {
        firstKey.touch$a(x);
        require(firstKey.size < 25, "first key");
    }

    function firstRefuse(uint256 x) external {
        total = x;
        refuse$a(x);
    }

    function firstSum(uint128 x) external {
        total = Amount$a.unwrap(Amount$a.wrap(1) + Amount$a.wrap(x));
    }

    function firstClosed(uint256) external view {
        require(firstState == State$a.Closed, "first state");
    }
}
`,
  'src/Main.sol': `import {First} from "./First.sol";
import * as A from "a/Lib.sol";
import {clamp$b, Bad$b as Odd, Keys$b, Key$b, State$b, Vault$b as Base} from "b/Lib.sol";
import {ratio$b as other, refuse$b as deny, TOO_BIG$b as HUGE} from "b/Lib.sol";

contract Vault$c is First, Base {
    using Keys$b for Key$b;
    using {deny} for uint256;
    Key$b internal secondKey;
    Entry$b internal entry;

    function secondClamp(uint256 x) external {
        total = clamp$b(x);
    }

    function secondTouch(uint256 x) external guarded$b(x) {
        secondKey.touch$b(x);
        require(secondKey.size < 45, HUGE);
    }

    function secondRefuse(uint256 x) external {
        total = x;
        x.deny();
    }

    function both(uint256 x) external {
        total = other(x);
        total = A.ratio$a(x);
        require(x != 5, Odd(msg.sender));
        if (x == 6) revert A.Bad$a(x);
    }

    function weigh(A.Key$a memory key) internal pure returns (uint256) {
        return key.size + 3;
    }

    function weighs(uint256 x) external {
        Key$b memory key = Key$b(1, uint128(x));
        total = weigh(key);
    }

    function weighsFirst(uint256 x) external {
        A.Key$a memory key = A.Key$a(x);
        total = weigh(key);
    }

    function stored(uint256 x) external view {
        require(x != 1 || bState == State$b.Live, "second state");
        require(x != 2 || bTerms.size > 0, "terms");
        require(x != 3 || entry.size > 0, "entry");
        require(x != 4 || Keys$b.space$b().bTotal > 0, "second space");
        require(x != 5 || A.Keys$a.space$a().aTotal > 0, "first space");
    }
}
`,
};

export const REMAPPINGS = ['a/=lib/a/src/', 'b/=lib/b/src/'];

/** Turns unique names into shared ones, in a source or in what a node says about it. */
export const shared = (text) => text.replaceAll(/\$[abc]\b/g, '');

export const sourcesWith = (rename) =>
  Object.fromEntries(Object.entries(FILES).map(([path, text]) => [path, rename(text)]));

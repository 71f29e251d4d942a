// Draws a Solidity program from a seed. It is full of what misleads a source map: equal statements, equal reasons, and
// functions with one name in libraries, bases and overloads.
//
// Each statement has its own line and at most one part that can fail, because `viaIR` evaluates operands in another order.

import { generator } from './calls.mjs';

/** @typedef {{calls: string[], hasState?: boolean, hasPeer?: boolean}} Context what a function may use */

const NAMES = ['put', 'take', 'move', 'swap', 'sync', 'check', 'settle', 'scale'];
const HEAD = `pragma solidity ^0.8.26;
error Plain();
error Valued(uint256 value);
enum Kind { A, B, C }
interface Absent { function call(uint256) external returns (uint256); }`;

// `WHEN` becomes a common condition, `RARE` a rare one, `N` a number that no other statement has, and `NAME` a function.
const PURE = [
  'r = a + b;', 'r += a;', 'r = a * N;', 'r++;', 'r = (a | 1) ** (b & 3);', 'r = uint8(a) * uint8(b);', 'r = a / (b ^ 3);',
  'r ^= a >> 1;', 'r = b & 7;', 'r |= N;', 'r = WHEN ? a : b;', 'if (WHEN) return r;', 'unchecked {\nr = a - b;\n}',
  'r = (a | 2) - b;', 'r = (a | 2) - b;', 'require(a != 3 || b != 1);\nr = a + b;', 'r = b & 7;\nassert(a != 1 || b != 1);',
  'require(!(RARE), "N");', 'require(!(RARE), "same");', 'if (RARE) revert Plain();', 'if (RARE) revert Valued(a);', 'if (RARE) revert();',
  'r = uint256(Kind(a >> 1));', 'r = new uint256[](a & 3 | 2)[b];', 'r = abi.decode(RARE ? bytes("") : abi.encode(b), (uint256));',
  'assembly ("memory-safe") {\nif eq(xor(a, shl(2, b)), 9) {\nmstore(0, 0x1000N)\nrevert(28, 4)\n}\n}',
];
const STATE = [
  'total = r;', 'owed[a & 3] += b;', 'owed[b & 3] = 5;', 'owed[a & 3] -= b & 1;', 'r = fixedList[a];', 'emit Did(a);', 'list.push(a);',
  'if (RARE) list.pop();', 'if (RARE) r = Absent(address(99)).call(a);', 'if (RARE) payable(address(this)).transfer(1);',
];
const PEER = ['r = peer.NAME(b, a);', 'try peer.NAME(a, b) {\nr ^= 1;\n} catch {\ntotal = 2;\n}'];

/** Returns the text of a program with the contracts `Peer` and `Main`. */
export function drawn(/** @type {string} */ seed) {
  const below = generator(seed);
  const pick = (/** @type {string[]} */ list) => list[below(list.length)];
  const some = (/** @type {number} */ count) => NAMES.map((name) => `${below(10)}${name}`).sort().slice(0, count).map((name) => name.slice(1));
  let number = 100;
  /** @type {Record<string, () => string>} */
  const fillers = {
    WHEN: () => pick([`a > ${below(4)}`, `b == ${below(4)}`, 'a < b', 'a != b']),
    RARE: () => pick([`a == 3 && b == ${below(4)}`, `a == ${below(4)} && b == 2`, 'b > 1000']),
    NAME: () => pick(NAMES),
    N: () => `${(number += 1)}`,
  };
  /** @type {(context: Context, depth: number) => string} */
  const block = (context, depth) => {
    const statement = () => {
      const kind = below(10);
      if (kind < 2 && context.calls.length > 0) return `r = ${pick(context.calls)}(${pick(['a, b', 'b, a', 'a, r & 3'])});`;
      if (kind === 2 && depth < 2) {
        const head = pick(['if (WHEN)', `if (WHEN) {\n${block(context, 2)}\n} else`, `for (uint256 i${depth}; i${depth} < (a & 3); i${depth}++)`]);
        return `${head} {\n${block(context, depth + 1)}\n}`;
      }
      return pick([...PURE, ...(context.hasState ? STATE : []), ...(context.hasPeer ? [...PEER, ...PEER] : [])]);
    };
    return Array.from({ length: 1 + below(depth === 0 ? 4 : 2) }, statement).join('\n');
  };
  /** @type {(name: string, attributes: string, context: Context, callee?: string) => string} */
  const define = (name, attributes, context, callee) => {
    const parts = [block(context, 0)];
    if (callee) parts.splice(below(3) === 0 ? 1 : 0, 0, `r = ${callee}(a, b);`);
    return `function ${name}(uint256 a, uint256 b) ${attributes} returns (uint256 r) {\n${parts.join('\n')}\n}`;
  };

  const lines = [HEAD];
  /** @type {string[]} */
  const pure = [];
  for (const library of ['Left', 'Right']) {
    // The indent keeps it from being deployed.
    lines.push(` library ${library} {`);
    for (const name of some(4)) {
      lines.push(define(name, 'internal pure', { calls: [...pure] }));
      pure.push(`${library}.${name}`);
    }
    lines.push('}');
  }
  const modifiers = () => pick(['', '', '', 'first(a, b)', 'second(b, a)', 'first(a, b) second(a, b)']);
  const namesake = (/** @type {string} */ name) => pure.find((call) => call.endsWith(`.${name}`));
  for (const contract of ['Peer', 'Main']) {
    const context = { calls: [...pure], hasState: true, hasPeer: contract === 'Main' };
    lines.push(`abstract contract ${contract}Base {`, 'event Did(uint256 a);', 'Peer peer;', 'uint256 total;', 'uint256[] list;');
    lines.push('uint256[4] fixedList;', 'mapping(uint256 => uint256) owed;');
    lines.push('modifier first(uint256 a, uint256 b) {\nrequire(!(RARE), "N");\n_;\n}');
    lines.push('modifier second(uint256 a, uint256 b) {\nrequire(!(RARE), "same");\n_;\ntotal = a + b;\n}');
    const [inner, inherited] = [some(4).map((name) => `_${name}`), some(5)];
    for (const name of inner) {
      lines.push(define(name, `internal virtual ${modifiers()}`, context));
      context.calls.push(name, name);
    }
    for (const name of inherited) lines.push(define(name, `public virtual ${modifiers()}`, context, namesake(name)));
    lines.push('}', `contract ${contract} is ${contract}Base {`);
    if (context.hasPeer) lines.push('constructor(Peer peer_) {\npeer = peer_;\n}');
    lines.push(define(inner[0], 'internal override', { calls: pure, hasState: true }, `super.${inner[0]}`));
    for (const name of inherited.slice(0, 3)) lines.push(define(name, `public override ${modifiers()}`, context, `super.${name}`));
    for (const name of NAMES.filter((own) => !inherited.includes(own))) lines.push(define(name, `external ${modifiers()}`, context, namesake(name)));
    lines.push(`function ${inherited[4]}(uint256 a) external returns (uint256 r) {\nr = ${inherited[4]}(a, 1);\nr -= a & 1;\n}`, '}');
  }
  return `${lines.join('\n').replaceAll(/WHEN|RARE|NAME|N\b/g, (word) => fillers[word]())}\n`;
}

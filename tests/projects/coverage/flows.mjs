// Draws a small Solidity program from a seed, with every kind of control flow. Its statements come from short lists, so the
// optimizers find much to merge, inline and fold. Few calls reach it, so much of it does not run.
//
// Each statement has its own line and at most one operand that can fail, because `viaIR` evaluates operands in another order.

import { generator } from './calls.mjs';

/** @typedef {{calls: string[], hasState?: boolean, canTry?: boolean, isInLoop?: boolean}} Context what a block may use */

// `WHEN` becomes a condition, `YUL` a condition of assembly, `ARGS` two arguments, and `N` a number that no other statement has.
const PURE = [
  'r += a & 7;', 'r = b & 7;', 'r ^= N;', 'r++;', 'r = 0;', 'r = a;', 'r += WHEN ? 1 : b & 3;', 'r = WHEN ? r : WHEN ? 2 : N;',
  'r = (a | 2) - b;', 'r += 9 / (b ^ 3);', 'require(a != 3 || WHEN, "N");', 'require(b != 2 || WHEN, "same");', 'require(a != 1 || b != 3);',
];
const STATE = ['total = r;', 'total += a & 3;', 'total = 0;', 'owed[a & 3] = b;', 'r = owed[b & 3] & 7;', 'emit Did(a);'];
const EXITS = ['return r;', 'return r;', 'return N;', 'return b & 7;', 'revert("same");', 'revert();'];
const YUL = ['r := add(r, 1)', 'r := xor(r, N)', 'r := and(b, 7)', 'mstore(0, r)'];
const MODIFIERS = [
  'require(a != 2 || WHEN, "same");\n_;', '_;\ntotal = a & 3;', 'if (WHEN) {\n_;\n}', 'if (WHEN) return;\n_;\nrequire(b != 3, "N");',
  'if (WHEN) {\ntotal = 0;\n_;\n} else {\n_;\n}', 'for (uint256 i; i < (b & 3); i++) {\n_;\n}',
];

/** Returns the text of a program with the contract `Main`, for any compiler from 0.7 on. */
export function flows(/** @type {string} */ seed) {
  const below = generator(seed);
  /** @type {<T>(list: T[]) => T} */
  const pick = (list) => list[below(list.length)];
  const several = (/** @type {number} */ most, /** @type {() => string} */ draw) => Array.from({ length: 1 + below(most) }, draw).join('\n');
  let number = 100;
  const test = () => pick([`a > ${below(4)}`, `b == ${below(4)}`, 'a < b', 'a != b', 'a == 77']);
  /** @type {Record<string, () => string>} */
  const fillers = {
    WHEN: () => pick([test(), test(), test(), `${test()} && ${test()}`, `${test()} || ${test()}`]),
    YUL: () => pick([`gt(a, ${below(4)})`, `eq(b, ${below(4)})`, 'and(r, 1)', 'eq(a, 77)']),
    ARGS: () => pick(['a, b', 'b, a', 'a, r & 3', `${below(4)}, b`]),
    N: () => `${(number += 1)}`,
  };
  /** @type {(exits: string[]) => string} */
  const yul = (exits) => several(3, () => pick([
    pick(YUL),
    `if YUL {\n${pick([...exits, pick(YUL)])}\n}`,
    `switch and(a, 3)\ncase 0 {\n${pick(YUL)}\n}\n${pick(['default', 'case 2'])} {\n${pick([...exits, ...YUL])}\n}`,
  ]));
  /** @type {(context: Context, depth: number) => string} */
  const statement = (context, depth) => {
    const { calls, hasState, canTry, isInLoop } = context;
    const simple = () => pick([...PURE, ...(hasState ? [...STATE, ...STATE] : [])]);
    const exit = () => pick(isInLoop && below(4) > 0 ? ['continue;', 'continue;', 'break;'] : EXITS);
    const when = () => (isInLoop && below(2) === 0 ? `i == ${pick([0, 1, 2, 77])}` : 'WHEN');
    const side = () => `{\n${several(2, () => statement(context, depth + 1))}${below(4) === 0 ? `\n${exit()}` : ''}\n}`;
    const body = () => several(4, () => statement({ ...context, isInLoop: true }, depth + 1));
    const call = () => `${pick(calls)}(ARGS)`;
    const leave = () => `if (${when()})\n${exit()}`;
    const flat = [simple, simple, simple, leave, ...(isInLoop ? [leave, leave] : []), () => `if (${when()})\n${simple()}`];
    const calling = [
      () => `r ^= ${call()};`,
      () => pick([`r = WHEN ? ${call()} : ${call()};`, `if (${test()} ${pick(['&&', '||'])} ${call()} > 1)\n${simple()}`]),
    ];
    const shared = () => `if (WHEN)\nowed[low(b)] = 1;\nelse\nleft[low(b)] = ${pick(['flip(a)', 'r'])};`;
    const nested = [
      () => `if (${when()}) ${side()}${pick(['', ` else ${side()}`])}`,
      () => `if (${when()}) ${side()} else if (${when()}) ${side()}${pick(['', ` else ${side()}`])}`,
      () => `for (uint256 i; i < (a & 3); i++) {\n${body()}\n}`,
      () => `{\nuint256 i;\n${pick([
        `while (i < (b & 3)) {\ni++;\n${body()}\n}`,
        `while (true) {\nif (++i > (a & 3))\nbreak;\n${body()}\n}`,
        `do {\n${body()}\n} while (++i < (a & 3));`,
      ])}\n}`,
      () => `assembly {\n${pick([
        `for { let k := 0 } lt(k, and(b, 3)) { k := add(k, 1) } {\n${yul(['continue', 'break'])}\n}`,
        `function inner(x, y) -> z {\n${yul(['leave']).replaceAll('YUL', fillers.YUL).replaceAll(/\b[abr]\b/g, (name) => 'xyz'['abr'.indexOf(name)])}\n}\nr := inner(a, b)`,
      ])}\n}`,
    ];
    const attempt = () => `try this.first(ARGS) ${pick(['{}', side()])} ${pick(['', `catch Error(string memory) ${side()} `])}catch ${pick(['{}', side()])}`;
    if (below(10) < [5, 1, 0][depth]) return pick([...nested, ...(canTry ? [attempt, attempt] : [])])();
    return pick([...flat, ...(calls.length > 0 ? calling : []), ...(hasState ? [shared] : [])])();
  };
  /** @type {(name: string, attributes: string, context: Context, last?: string) => string} */
  const define = (name, attributes, context, last = '') =>
    `function ${name}(uint256 a, uint256 b) ${attributes} returns (uint256 r) {\n${several(2, () => statement(context, 0))}\n${last}}`;
  const guard = () => pick(['', '', 'guard(a, b)', 'guard(1, a)']);
  const hasPointer = below(4) === 0;
  const outer = { calls: ['leaf', 'deep', 'store', 'store', ...(hasPointer ? ['pointer', '(a > 1 ? leaf : deep)'] : [])], hasState: true };
  const lines = [
    'pragma solidity >=0.7.0;\ncontract Main {\nevent Did(uint256 a);\nuint256 total;',
    'mapping(uint256 => uint256) owed;\nmapping(uint256 => uint256) left;',
    hasPointer ? `function(uint256, uint256) returns (uint256) pointer;\nconstructor() {\npointer = ${pick(['leaf', 'store'])};\n}` : '',
    `modifier guard(uint256 a, uint256 b) {\n${pick(MODIFIERS)}\n}`,
    'function low(uint256 a) internal pure returns (uint256) {\nreturn a & 255;\n}',
    'function flip(uint256 a) internal pure returns (uint256) {\nreturn ~a;\n}',
    define('leaf', 'internal pure', { calls: [] }),
    define('deep', 'internal pure', { calls: ['leaf'] }, pick(['', 'if (a & 3 > 0)\nr ^= deep((a & 3) - 1, b);\n'])),
    define('store', `internal ${guard()}`, { calls: ['leaf', 'deep'], hasState: true }),
    define('first', `external ${guard()}`, outer, `r ^= ${pick(outer.calls)}(ARGS);\n`),
    define('second', `external ${guard()}`, { ...outer, canTry: true }, pick(['', `return ${pick(outer.calls)}(ARGS);\n`])),
    '}\n',
  ];
  return lines.join('\n').replaceAll(/WHEN|YUL|ARGS|N\b/g, (word) => fillers[word]());
}

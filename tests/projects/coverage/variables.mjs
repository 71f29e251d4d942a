// Draws a small Solidity program from a seed, with variables of many types in many places. Its
// types come from two files without code, which use the same names for different things.
//
// A statement has at most one operand with an effect, because `viaIR` has another order for them.

import { generator } from './calls.mjs';

const PRAGMA = 'pragma solidity ^0.8.19;';
const TYPES = `${PRAGMA}
type Tick is int24;
type Mark is bytes3;
enum Side { Buy, Sell, Hold }
struct Point { uint64 x; Tick tick; Side side; }
struct Order { string note; Point at; uint16[] sizes; }
interface Book { enum State { Open, Filled } }
`;
const OTHERS = `${PRAGMA}
type Tick is uint40;
enum Side { Left, Right }
struct Point { bool isSet; int16 y; }
`;
const HEAD = `${PRAGMA}
import {Tick, Mark as Tag, Side, Point, Order, Book} from "./Types.sol";
import {Tick as Time, Side as Hand} from "./Others.sol";
import "./Others.sol" as Others;
contract Main {
enum State { Idle, Busy, Done }
struct Input { int8 level; bytes data; uint16[2] pair; }
event Did(uint256 a);
uint256 total;
mapping(uint256 => uint256) owed;`;

// For each type: a value, a number made of the variable `@`, and changes of it. `#` is a number.
const POINT = 'Point(uint64(#), Tick.wrap(-60), Side(# % 3))';
const VALUES = [
  ['uint256', '# & 255', '@', '@ ^= #;', '@ >>= 1;', 'assembly {\n@ := add(and(@, 15), 3)\n}'],
  ['uint8', 'uint8(#)', 'uint256(@)', 'unchecked {\n@--;\n}', 'assembly {\n@ := 0x1fe\n}'],
  ['int64', '-int64(uint64(# & 63))', 'uint256(uint64(@))', '@ *= -1;', '--@;', 'delete @;'],
  ['bool', '# > 1', 'uint256(@ ? 1 : 0)', '@ = !@;'],
  ['address', 'address(uint160(#))', 'uint256(uint160(@))', '@ = msg.sender;'],
  ['bytes4', 'bytes4(uint32(#))', 'uint256(uint32(@))', '@ <<= 8;'],
  ['Book', 'Book(address(uint160(#)))', 'uint256(uint160(address(@)))'],
  ['Tick', 'Tick.wrap(-int24(uint24(# & 63)))', 'uint256(uint24(Tick.unwrap(@)))'],
  ['Time', 'Time.wrap(uint40(~#))', 'uint256(Time.unwrap(@))'],
  ['Others.Tick', 'Time.wrap(uint40(~#))', 'uint256(Time.unwrap(@))'],
  ['Tag', 'Tag.wrap(bytes3(uint24(#)))', 'uint256(uint24(Tag.unwrap(@)))'],
  ['Side', 'Side(# % 3)', 'uint256(@)', '@ = Side.Hold;'],
  ['Hand', 'Hand(# % 2)', 'uint256(@)'],
  ['State', 'State(# % 3)', 'uint256(@)', 'delete @;'],
  ['Book.State', 'Book.State(# % 2)', 'uint256(@)'],
];
const COMPOUNDS = [
  [
    'string memory',
    'string(# > 1 ? unicode"größer" : "")',
    'bytes(@).length',
    '@ = string.concat(@, "!");',
  ],
  ['bytes memory', 'abi.encodePacked(uint24(#))', '@.length', '@[1] = 0x7f;'],
  ['uint256[] memory', 'new uint256[](1 + (# & 1))', '@[0]', '@[0] = #;', '@[0] ^= 5;'],
  ['Side[2] memory', '[Side.Sell, Side(# % 3)]', 'uint256(@[1])', '@[0] = Side.Hold;'],
  ['Point memory', POINT, 'uint256(@.x)', '@.x = uint64(#);', 'delete @.side;'],
  ['Others.Point memory', 'Others.Point(# > 1, -2)', 'uint256(uint16(@.y))', '@.y--;'],
  ['Point[] memory', 'new Point[](2)', '@.length', `@[1] = ${POINT};`, '@[0].x++;'],
  [
    'Order memory',
    `Order("note", ${POINT}, new uint16[](2))`,
    '@.sizes.length',
    '@.at.x = 9;',
    '@.sizes[1] = uint16(#);',
  ],
];
// These come from the parameter `input`.
const CALLDATA = [
  ['string calldata', 'input', 'bytes(@).length'],
  ['bytes calldata', 'input[input.length / 2:]', '@.length'],
  ['int16[] calldata', 'input', '@.length'],
  ['string[] calldata', 'input', '@.length'],
  ['Input calldata', 'input', '@.data.length'],
  ['Input[] calldata', 'input', '@.length'],
  ['Others.Point[2] calldata', 'input', 'uint256(uint16(@[1].y))'],
];
const [NUMBER] = VALUES;
const COUNTER = ['uint256', '', '@'];
const MODIFIERS = [
  'uint256 before = total;\n_;\nbefore ^= total;\nemit Did(before);',
  'bool isOdd = a & 1 == 1;\nif (isOdd) {\na = low(a);\n}\n_;\nisOdd = !isOdd;\ntotal = a;',
  'for (uint256 i; i < (a & 3); i++) {\nuint256 r = low(i);\ntotal ^= r;\n}\n_;',
];
const ASSEMBLY = [
  'let w := and(r, 7)\nw := add(w, 1)\nr := xor(r, w)',
  'for { let k := 0 } lt(k, 3) { k := add(k, 1) } {\nif eq(k, and(a, 3)) {\ncontinue\n}\nr := xor(r, k)\n}',
  'switch and(a, 1)\ncase 0 {\nr := 4\n}\ndefault {\nsstore(total.slot, r)\n}',
];
/** More variables in one scope would be too deep for the stack. */
const SLOTS_MAX = 8;

/** Returns the sources of a program with the contract `Main`. */
export function variables(seed) {
  const below = generator(seed);
  const pick = (list) => list[below(list.length)];
  const anyType = () => pick(pick([VALUES, VALUES, COMPOUNDS]));
  const callees = [];
  let count = 0;

  // A scope lists its variables as `[name, type]`, also those that later ones hide.
  const visible = (scope) => [...new Map(scope)];
  const fill = (text, scope) =>
    text.replaceAll('#', () => {
      const [name, type] = pick(visible(scope));
      return type[2].replaceAll('@', name);
    });

  function block(outer, depth, isInLoop) {
    const scope = [...outer];
    const filled = (text) => fill(text, scope);
    const declare = (type) => {
      const hidable = visible(outer)
        .map(([name]) => name)
        .filter(
          (name) =>
            /^v\d/.test(name) && scope.findLastIndex(([other]) => other === name) < outer.length,
        );
      const name = hidable.length > 0 && below(2) === 0 ? pick(hidable) : `v${(count += 1)}`;
      scope.push([name, type]);
      return `${type[0]} ${name}`;
    };
    const declaration = () => {
      const type = anyType();
      const value =
        VALUES.includes(type) && below(5) === 0
          ? ''
          : ` =${pick([' ', ' ', '\n'])}${filled(type[1])}`;
      return `${declare(type)}${value};`;
    };
    const call = () => {
      const { name, input, output } = pick(callees);
      const value = filled(`${name}(# & 3, ${input[1]})`);
      return below(3) === 0
        ? `(r, ) = ${value};`
        : `(${pick([() => declare(NUMBER), () => ''])()}, ${declare(output)}) = ${value};`;
    };
    const change = () => {
      const [name, [, value, , ...changes]] = pick(
        visible(scope)
          .filter(([, type]) => type !== COUNTER)
          .slice(-3),
      );
      return filled(pick([`@ = ${value};`, ...changes])).replaceAll('@', name);
    };
    const leave = () => filled(`if (# % 3 == ${below(3)})\n${pick(['break', 'continue'])};`);
    const flat = [
      change,
      change,
      () =>
        filled(
          pick(['total = #;', 'owed[a & 3] ^= #;', 'emit Did(#);', 'require(# != 3, "three");']),
        ),
      () =>
        filled(
          pick(['(a, r) = (r, a);', 'r = a = # & 7;', 'if ((r = # & 3) > 1)\nowed[r++] = 1;']),
        ),
      () => filled(`r ^= ${pick(['buyFee', 'sellFee', 'deep'])}(# & 3);`),
      () => `assembly {\n${pick(ASSEMBLY)}\n}`,
      ...(isInLoop ? [leave, leave] : []),
    ];
    const loop = () => {
      const i = pick(['i', 'j']);
      const body = block([...scope, [i, COUNTER]], depth + 1, true);
      return pick([
        `for (uint256 ${i}; ${i} < 3; ${i}++) {\n${body}\n}`,
        `for (uint256 ${i} = a & 3; low(${i}) > 0; ${i} -= 1) {\n${body}\n}`,
        `{\nuint256 ${i};\nwhile (${i}++ < 2) {\n${body}\n}\n}`,
        `{\nuint256 ${i} = 0;\ndo {\n++${i};\n${body}\n} while (${i} < (a & 3));\n}`,
      ]);
    };
    const side = () => `{\n${block(scope, depth + 1, isInLoop)}\n}`;
    const fork = () =>
      `if (${filled('#')} & 1 == 0) ${side()}${below(2) === 0 ? ` else ${side()}` : ''}`;
    return Array.from({ length: depth === 0 ? 4 : 2 + below(2) }, (_, index) => {
      if (scope.length >= SLOTS_MAX) return pick(flat)();
      if (index === 0)
        return pick([declaration, declaration, ...(callees.length > 0 ? [call] : [])])();
      return pick(depth < 2 && below(3) === 0 ? [loop, loop, fork] : [declaration, ...flat])();
    }).join('\n');
  }

  const lines = [
    HEAD,
    `modifier guard(uint256 a) {\n${pick(MODIFIERS)}\n}`,
    'function low(uint256 a) internal pure returns (uint256) {\nreturn a & 255;\n}',
    'function deep(uint256 a) internal pure returns (uint256 r) {\nuint256 own = a * 3;\nif (a > 0)\nr = deep(a - 1);\nown += r;\nr = own;\n}',
    ...['buyFee', 'sellFee'].map(
      (name) =>
        `function ${name}(uint256 a) internal pure returns (uint256) {\nuint256 fee = a * 3000;\nreturn fee / 997;\n}`,
    ),
  ];
  const numbers = [
    ['a', NUMBER],
    ['r', NUMBER],
  ];
  for (const name of ['first', 'second']) {
    const [input, output] = [anyType(), anyType()];
    const scope = [...numbers, ['given', input]];
    const last = fill(pick([`made = ${output[1]};`, `return (#, ${output[1]});`]), scope);
    lines.push(
      `function ${name}(uint256 a, ${input[0]} given) internal returns (uint256 r, ${output[0]} made) {`,
      block(scope, 0),
      last,
      '}',
    );
    callees.push({ name, input, output });
  }
  for (const { name, input } of callees) {
    const type = pick(CALLDATA);
    lines.push(
      `function ${name}Size(${type[0]} input) internal ${pick(['', 'guard(3)'])} returns (uint256) {`,
      `${type[0]} part = ${type[1]};\n${type[0].replace('calldata', 'memory')} copy = part;`,
      `return ${type[2].replaceAll('@', 'copy')};\n}`,
      `function ${name}Entry(uint256 a, ${type[0]} input) external\n${pick(['', 'guard(a)'])}\nreturns (uint256 r) {`,
      `r = ${name}Size(input);\n(r, ) = ${name}(a, ${fill(input[1], numbers)});`,
      `total = ${name === 'first' ? 'buyFee' : 'sellFee'}(r & 7);`,
      // The parameter `input` and the modifier take slots too.
      block([...numbers, ...numbers, ...numbers], 1),
      '}',
    );
  }
  return { 'Variables.sol': `${lines.join('\n')}\n}\n`, 'Types.sol': TYPES, 'Others.sol': OTHERS };
}

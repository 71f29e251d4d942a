// What the page and the node read from Solidity's text: tokens, and storage layouts, which must be the compiler's.

import assert from 'node:assert/strict';
import test from 'node:test';
import solc from 'solc';
import { layoutOf } from './layouts.mjs';
import { linesOf } from '../../../src/page/solidity.js';

/** The example of ERC-7201. */
const ROOT = 0x183a6125c38840424c4a85fa12bab2ab606c4b6d0e7cc73c0c06ba5300eab500n;
const NOTE = '/// @custom:storage-location erc7201:example.main';

/** @param {string} text */
const kindsOf = (text) => linesOf(text).map((line) => line.filter(({ kind }) => kind).map(({ kind, text: part }) => `${kind} ${part}`));

test('strings and comments hide each other, also across lines and in an excerpt', () => {
  assert.deepEqual(kindsOf('emit Said("// \\" no", 1e18); /* if\n"a" */ uint8 MAX_UINT;'), [
    ['keyword emit', 'type Said', 'string "// \\" no"', 'literal 1e18', 'comment /* if'],
    ['comment "a" */', 'type uint8'],
  ]);
  assert.deepEqual(kindsOf(' * if so\n */\nreturn;'), [['comment  * if so'], ['comment  */'], ['keyword return']]);
  assert.deepEqual(kindsOf(' */ if'), [['comment  */', 'keyword if']]);
  const odd = 'a "open\n😀 \\ /* never closed\n\n';
  assert.equal(linesOf(odd).map((line) => line.map(({ text }) => text).join('')).join('\n'), odd);
});

test('a namespace is laid out as the compiler lays out its struct', async () => {
  const text = `type Price is uint96;
    interface IThing {}
    library Other { struct Pair { uint256 a; uint256 b; uint256 c; } }
    library Lists { struct Pair { uint8 left; bool right; } }
    contract Main {
      enum Phase { Open, Shut }
      struct Pair { Price price; Lists.Pair inner; }
      ${NOTE}
      struct MainStorage {
        bool flag; Phase phase; IThing thing; Price price; // struct Fake { }
        address payable owner; bytes12 tag; uint small; int24 tick;
        Pair pair; uint8 after_; uint40[7] packed; uint8 next; Other.Pair[2] wide; uint8[3][2] grid;
        mapping(address owner => mapping(uint256 => Lists.Pair) inner) nested;
        string name; Pair[] list; bytes data; uint128 last;
      }
      MainStorage main;
    }`;
  const input = { language: 'Solidity', sources: { a: { content: text } }, settings: { outputSelection: { '*': { '*': ['storageLayout'] } } } };
  const compiled = JSON.parse(solc.compile(JSON.stringify(input))).contracts.a.Main.storageLayout;
  /** @type {(types: any, members: any[], root?: bigint) => unknown[]} */
  const shapeOf = (types, members, root = 0n) => members.map(({ label, slot, offset, type }) => {
    let inner = types[type];
    while (inner.value) inner = types[inner.value];
    return [label, BigInt(slot) - root, offset, Number(types[type].numberOfBytes), shapeOf(types, inner.members ?? [])];
  });
  const read = await layoutOf({ sources: [{ text }] });
  assert.deepEqual(shapeOf(read.types, read.storage, ROOT), shapeOf(compiled.types, compiled.types[compiled.storage[0].type].members));
});

test('nothing after a member of unknown size is named, and a taken name gets that of its struct', async () => {
  const layout = { storage: [{ label: 'total', slot: '0', offset: 0, type: 'uint' }], types: {} };
  for (const unknown of ['Unknown', 'uint8[SIZE]', 'Twice', 'Loop']) {
    const text = `library A { struct Twice { bool a; } } library B { struct Twice { uint a; uint b; } } struct Loop { Loop again; }
      ${NOTE}
      struct S { uint total; mapping(uint => Unknown) map; ${unknown} x; uint y; }`;
    assert.deepEqual((await layoutOf({ storageLayout: layout, sources: [{ text }] })).storage.map(({ label }) => label), ['total', 'S.total', 'map'], unknown);
  }
});

test('a constant names its slot', async () => {
  const slot = `0x${ROOT.toString(16)}`;
  assert.deepEqual([...(await layoutOf({ sources: [{ text: `bytes32 private constant GUARD =\n ${slot};` }] })).constants], [[ROOT, 'GUARD']]);
});

test('a layout that is derived from the sources is the compiler’s', async () => {
  const sources = [
    { path: 'src/Main.sol', text: `import {Main as Base, Root} from "../lib/Main.sol";
      uint constant ROWS = 2;
      abstract contract Left is Root { uint8 left; modifier only() { _; } function count() external view virtual returns (uint8); }
      contract Main is Root("}; is"), Left, Base layout at 0x10 + ROWS {
        event Said(uint a); error Refused(); using {half} for uint;
        uint8 public override(Left) count = 1; uint immutable born = 1; uint transient lock;
        Tree tree; Pair pair = Pair({a: 1}); uint[50 - ROWS * 2] private __gap; address payable[] payees; bool error;
        receive() external payable { assembly { sstore(0, 1) } }
      }
      function half(uint a) pure returns (uint) { return a / 2; }` },
    { path: 'lib/Main.sol', text: `contract Root { struct Pair { uint a; } struct Tree { Tree[] leaves; mapping(uint => Tree) more; } bool root; constructor(string memory) {} }
      abstract contract Main is Root { uint16 base; }` },
  ];
  const input = { language: 'Solidity', sources: Object.fromEntries(sources.map(({ path, text }) => [path, { content: text }])), settings: { outputSelection: { '*': { '*': ['storageLayout'] } } } };
  const { contracts, errors } = JSON.parse(solc.compile(JSON.stringify(input)));
  assert.ok(contracts, JSON.stringify(errors));
  const shapeOf = ({ storage, types }) => storage.map(({ label, slot, offset, type }) => [label, slot, offset, Number(types[type].numberOfBytes)]);
  const derived = await layoutOf({ name: 'Main', sources });
  assert.deepEqual(shapeOf(derived), shapeOf(contracts['src/Main.sol'].Main.storageLayout));
  assert.ok(derived.isComplete);
});

test('a derived layout stops where it would have to guess', async () => {
  for (const [text, labels] of [
    ['contract A is Missing { uint a; }', []],
    ['contract A layout at 200 % 7 { uint a; }', []],
    ['contract A { uint a; function () external hook; uint b; }', ['a']],
    ['contract A { uint a; uint[8 % 3] list; uint b; }', ['a']],
  ]) {
    const { storage, isComplete } = await layoutOf({ name: 'A', sources: [{ text }] });
    assert.deepEqual([storage.map(({ label }) => label), isComplete], [labels, false], text);
  }
});

test('a namespace lies where its code puts it, or is marked as unsure', async () => {
  const formula = 'keccak256(abi.encode(uint256(keccak256("example.main")) - 1)) & ~bytes32(uint256(0xff))';
  for (const [value, slot, warning] of [[`0x${ROOT.toString(16)}`, ROOT], [formula, ROOT], ['0x1200', 0x1200n, /another slot/], ['sha256("a")', ROOT, /may be wrong/]]) {
    const text = `contract Main { ${NOTE}
      struct S { uint total; }
      bytes32 constant AT = ${value};
      function s() private pure returns (S storage $) { bytes32 slot = AT; assembly { $.slot := slot } } }`;
    const { storage, warnings } = await layoutOf({ sources: [{ text }] });
    assert.equal(BigInt(storage[0].slot), slot, value);
    assert.match(warnings.join(), warning ?? /^$/);
  }
});

test('a struct that an import does not list is not taken for its namesake', async () => {
  const sources = Object.entries({
    'Market.sol': 'import {IOracle} from "./Oracle.sol"; import "./Base.sol"; contract Market { uint first; Config config; uint debt; }',
    'Oracle.sol': 'interface IOracle {} struct Config { uint a; uint b; }',
    'Base.sol': 'import {Config} from "./Types.sol";',
    'Types.sol': 'struct Config { uint a; }',
  }).map(([path, text]) => ({ path, text }));
  const { storage, isComplete } = await layoutOf({ name: 'Market', sources });
  assert.deepEqual([storage.map(({ label }) => label), isComplete], [['first', 'config', 'debt'], true]);
  assert.equal(storage[2].slot, '2');
});

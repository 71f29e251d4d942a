// What the page reads from Solidity's text: tokens, and the layout of namespaces, which must be the compiler's.

import assert from 'node:assert/strict';
import test from 'node:test';
import solc from 'solc';
import { withNamespaces } from '../../../src/page/namespaces.js';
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

test('a namespace is laid out as the compiler lays out its struct', () => {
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
  const read = withNamespaces(null, [{ text }]);
  assert.deepEqual(shapeOf(read.types, read.storage, ROOT), shapeOf(compiled.types, compiled.types[compiled.storage[0].type].members));
});

test('nothing after a member of unknown size is named, and a taken name gets that of its struct', () => {
  const layout = { storage: [{ label: 'total', slot: '0', offset: 0, type: 'uint' }], types: {} };
  for (const unknown of ['Unknown', 'uint8[SIZE]', 'Twice', 'Loop']) {
    const text = `library A { struct Twice { bool a; } } library B { struct Twice { uint a; uint b; } } struct Loop { Loop again; }
      ${NOTE}
      struct S { uint total; mapping(uint => Unknown) map; ${unknown} x; uint y; }`;
    assert.deepEqual(withNamespaces(layout, [{ text }]).storage.map(({ label }) => label), ['total', 'S.total', 'map'], unknown);
  }
});

test('a constant names its slot', () => {
  const slot = `0x${ROOT.toString(16)}`;
  assert.deepEqual([...withNamespaces(null, [{ text: `bytes32 private constant GUARD =\n ${slot};` }]).constants], [[slot, 'GUARD']]);
});

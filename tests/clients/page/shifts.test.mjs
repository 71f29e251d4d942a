// Compares the storage layouts of two implementations.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { layoutOf } from './layouts.mjs';
import { shiftsBetween } from '../../../src/page/storage/shifts.js';

const layout = (body) =>
  layoutOf({
    name: 'C',
    sources: [{ path: 'C.sol', text: `interface I {} contract C { ${body} }` }],
  });
const space = (members, id = 'a.b') =>
  `\n/// @custom:storage-location erc7201:${id}\nstruct S { ${members} }`;
const mapped = (members) => `struct S { ${members} } mapping(uint => S) m;`;
const listed = (members) => `struct S { ${members} } S[] l;`;

for (const [name, before, after, expected = ''] of [
  ['appending', 'uint8 a;', 'uint8 a; bool b; uint c;'],
  ['using up a gap', 'uint[2] __gap; uint z;', 'uint a; uint[1] __gap; uint z;'],
  ['a wrong gap', 'uint[2] __gap; uint z;', 'uint a; uint[2] __gap; uint z;', 'moved z'],
  ['renaming', 'uint a;', 'uint256 b;'],
  ['swapping', 'uint a; uint b;', 'uint b; uint a;', 'moved b,moved a'],
  ['inserting in a slot', 'uint8 a;', 'bool b; uint8 a;', 'replaced b,moved a'],
  ['removing', 'uint a; uint b;', 'uint b;', 'moved b'],
  ['adding a sign', 'uint a;', 'int a;', 'retyped a'],
  ['an interface for an address', 'address a;', 'I a;'],
  ['a word for bytes', 'bytes a;', 'bytes32 a;', 'retyped a'],
  ['another key', 'mapping(uint => uint) m;', 'mapping(string => uint) m;', 'retyped m'],
  ['a longer enum', 'enum E { A } E e;', 'enum E { A, B } E e;'],
  ['a reordered enum', 'enum E { A } E e;', 'enum E { B, A } E e;', 'retyped e'],
  ['a longer entry', mapped('uint a;'), mapped('uint a; uint b;')],
  ['a shifted entry', mapped('uint a; uint b;'), mapped('uint b;'), 'moved m[…].b'],
  ['a longer item', listed('uint a;'), listed('uint a; uint b;'), 'retyped l'],
  ['a recursive struct', mapped('S[] s;'), mapped('S[] s;')],
  ['a longer namespace', space('uint a;'), space('uint a; uint b;')],
  ['a namesake of a member', space('uint a;'), `uint a; ${space('uint a;')}`],
  ['a shifted namespace', space('uint a;'), space('uint b; uint a;'), 'replaced b,moved a'],
  ['another namespace', space('uint a;'), space('uint a;', 'a.c'), 'moved a'],
]) {
  test(`${name}: ${expected || 'no warning'}`, async () => {
    const [old, next] = await Promise.all([before, after].map(layout));
    assert.ok(old.storage.length && next.storage.length);
    const shifts = shiftsBetween(old, next).map(({ kind, now }) => `${kind} ${now.path.join('')}`);
    assert.equal(shifts.join(), expected);
  });
}

import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeAbiParameters, parseAbiItem, toFunctionSelector } from 'viem';
import { decode, encode, readList, readSignature, selector } from '../../../src/page/abi.js';
import { rpc } from './browser.mjs';

let seed = 7;
const below = (limit) => (seed = (seed * 1_103_515_245 + 12_345) % 2 ** 31) % limit;
const hex = (bytes) => `0x${Array.from({ length: 2 * bytes }, () => below(16).toString(16)).join('')}`;

const SIMPLE = {
  uint256: () => BigInt(hex(32)),
  int64: () => BigInt.asIntN(64, BigInt(hex(8))),
  address: () => hex(20),
  bool: () => below(2) === 1,
  bytes4: () => hex(4),
  bytes: () => hex(below(70)),
  string: () => 'ü'.repeat(below(40)),
};

function anyParam(depth = 0) {
  const kind = below(depth > 2 ? 7 : 10);
  if (kind < 7) return { type: Object.keys(SIMPLE)[kind], name: 'a' };
  if (kind === 7) return { type: 'tuple', name: 't', components: Array.from({ length: 1 + below(3) }, (_, at) => ({ ...anyParam(depth + 1), name: `c${at}` })) };
  const item = anyParam(depth + 1);
  return { ...item, type: item.type + (kind === 8 ? '[]' : `[${1 + below(3)}]`) };
}

function anyValue(param) {
  const [, item, count] = /^(.*)\[(\d*)\]$/.exec(param.type) ?? [];
  if (item) return Array.from({ length: count ? Number(count) : below(4) }, () => anyValue({ ...param, type: item }));
  return param.type === 'tuple' ? param.components.map(anyValue) : SIMPLE[param.type]();
}

/** viem wants tuples as objects. */
function asViem(param, value) {
  const [, item] = /^(.*)\[\d*\]$/.exec(param.type) ?? [];
  if (item) return value.map((one) => asViem({ ...param, type: item }, one));
  return param.type === 'tuple' ? Object.fromEntries(param.components.map((part, at) => [part.name, asViem(part, value[at])])) : value;
}

test('3,000 random types are encoded as viem does it, and decoded back', () => {
  for (let round = 0; round < 3000; round++) {
    const params = Array.from({ length: 1 + below(4) }, () => anyParam());
    const values = params.map(anyValue);
    const data = encode(params, values);
    assert.equal(data, encodeAbiParameters(params, params.map((param, at) => asViem(param, values[at]))));
    assert.deepEqual(decode(params, data), values);
  }
});

test('the node decodes 1,000 random types to the values that were encoded', async () => {
  const plain = (value) => (Array.isArray(value) ? value.map(plain) : typeof value === 'bigint' ? String(value) : value);
  const cases = Array.from({ length: 1000 }, () => {
    const item = { type: 'function', name: 'f', inputs: Array.from({ length: 1 + below(4) }, () => anyParam()) };
    const values = item.inputs.map(anyValue);
    return { values, call: { to: hex(20), input: selector(item) + encode(item.inputs, values).slice(2), abi: [item] } };
  });
  const decoded = await rpc(process.env.PRALINE_PAGE, 'cluster_decode', cases.map(({ call }) => call));
  assert.deepEqual(decoded.map((call) => call.arguments.map(({ value }) => value)), cases.map(({ values }) => plain(values)));
});

test('no input makes the decoder throw anything but a RangeError, or work for long', () => {
  const began = Date.now();
  const bomb = `0x${(20).toString(16).padStart(64, '0').repeat(600)}`; // lists in lists that all point at each other
  const tries = [[[{ type: 'uint256[][][][][]' }], bomb], ...Array.from({ length: 3000 }, () => [[anyParam(), anyParam()], hex(below(200))])];
  for (const [params, data] of tries) {
    try {
      decode(params, data);
    } catch (error) {
      assert.ok(error instanceof RangeError, error.stack);
    }
  }
  assert.ok(Date.now() - began < 5000);
});

test('signatures are read as people write them', () => {
  for (const line of [
    'function transfer(address to, uint256 value) returns (bool)',
    'function fill((address tokenIn, uint256 amountIn) order, uint[] ids) payable returns (uint256 out)',
    'function nest(((uint256 a, address b)[] inner, bool c) outer, bytes d)',
    'function name() view returns (string)',
  ]) assert.equal(selector(readSignature(line)), toFunctionSelector(parseAbiItem(line)));
  assert.deepEqual(readSignature('event Set(address indexed by, uint256 value)').inputs.map(({ indexed }) => indexed), [true, false]);
});

test('values are read as people write them', () => {
  assert.deepEqual(readList('[0xab, (1, true), "two, words", []]'), ['0xab', ['1', 'true'], 'two, words', []]);
  assert.deepEqual(readList(`['two, words', it's]`), ['two, words', "it's"]);
  assert.throws(() => readList('["open]'));
  assert.throws(() => readList('[1, 2'));
});

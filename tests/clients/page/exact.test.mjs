// Every kind of displayed number reads back to the original, or shows that it is cut.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import { asAmount, asDate, asPrice, asWord } from '../../../src/page/exact.js';
import { ether, gasPrice, integer, money, units } from '../../../src/page/format.js';

const MAX = 2n ** 256n - 1n;
const UNITS = { wei: 0, gwei: 9, ETH: 18 };

function read(text, decimals = 0) {
  if (text.startsWith('max')) return MAX - read(text.slice('max − '.length) || '0');
  if (text.startsWith('0x')) return BigInt(text);
  const [, sign, whole, fraction = '', exponent, unit] = /^([−-]?)(\d+)(?:\.(\d+))?(?:e(\d+))?(?: (\w+))?$/.exec(text.replace(/[,_]/g, ''));
  return BigInt((sign && '-') + whole + fraction.padEnd(Number(exponent ?? UNITS[unit] ?? decimals), '0'));
}

const drawn = Array.from({ length: 2048 }, (_, seed) => BigInt(`0x${createHash('sha256').update(`${seed}`).digest('hex')}`) >> BigInt(seed % 256));
const round = Array.from({ length: 77 }, (_, power) => [-1n, 0n, 1n].map((step) => 10n ** BigInt(power) + step)).flat();
const values = [...drawn, ...round].flatMap((value) => [value, MAX - value]);

test('numbers, amounts, prices, dates and words read back to their values', () => {
  for (const [index, value] of values.entries()) {
    const [decimals, negative] = [index % 37, -(value >> 1n)];
    const texts = [integer(value), money(value), gasPrice(value).join(' '), asAmount(value, decimals)[0], asPrice(value, decimals)[0], asWord(value)[0]];
    for (const text of texts) assert.equal(read(text), value, text);
    for (const text of [integer(negative), asPrice(negative, decimals)[0]]) assert.equal(read(text), negative, text);
    for (const text of [units(value, decimals), asAmount(value, decimals)[1] ?? '0']) assert.equal(read(text, decimals), value, text);
    assert.equal(read(asWord(value).at(-1)), value);
    assert.equal(read(asDate(value % 10n ** 10n)[0]), value % 10n ** 10n);
  }
});

test('an overview marks exactly the amounts that it cuts', () => {
  for (const value of values) {
    const text = ether(value);
    assert.equal(text.endsWith('…'), read(text.replace('…', ''), 18) !== value, text);
  }
});

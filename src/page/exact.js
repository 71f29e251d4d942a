/** Writes values so that they can be read back exactly. A guess at their meaning stands beside them. */

import { checksum, clock, integer, units } from './format.js';

/** @typedef {[exact: string, guess?: string]} Reading */

/** @type {(value: bigint) => Reading} */
export const asDate = (value) => [integer(value), `${clock(value)} UTC`];

/** @type {(value: bigint, decimals: number, symbol?: string) => Reading} */
export const asAmount = (value, decimals, symbol = 'tokens') => [integer(value), value ? `${units(value, decimals)} ${symbol}` : undefined];

/** @type {(value: bigint, decimals: number) => Reading} */
export const asPrice = (value, decimals) => [`${units(value, decimals).replaceAll(',', '_')}e${decimals}`];

/**
 * Reads a word of an unknown type. Its leading zeros suggest a number or an address.
 *
 * @type {(word: bigint) => Reading}
 */
export function asWord(word) {
  const digits = word.toString(16).padStart(64, '0');
  if (word >> 160n || !word) return [word ? `0x${digits}` : '0'];
  return [`0x${digits}`, word >> 128n ? checksum(`0x${digits.slice(24)}`) : integer(word)];
}

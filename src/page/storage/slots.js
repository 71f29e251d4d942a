/** Asks the node for the variables in slots. */

import { call } from '../rpc.js';
import { digitsOf, lengthAt } from './places.js';

/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./places.js').Place} Place */

/** Longer inputs of hashes are hardly keys, and would only make the request large. */
const HASHED_DIGITS_MAX = 2_000;

/**
 * Returns the constant that equals a key in the Storage tab, where users also type keys. A small
 * value is not named, because it may equal a constant by chance.
 *
 * @type {(layout: Layout, value: bigint) => string | undefined}
 */
export const constantName = (layout, value) => (/(.)\1{11}/.test(digitsOf(value)) ? undefined : layout.constants.get(value));

/** @type {(written: any) => Place} reads a place as the node writes it */
export function readPlace({ slot, path, ...fields }) {
  const steps = path.map((/** @type {any} */ step) => (step.key ? { ...step, key: step.key.slice(2) } : step));
  const place = { ...fields, slot: BigInt(slot), path: steps };
  return place.type.encoding === 'dynamic_array' ? lengthAt(place) : place;
}

/**
 * Resolves to the places in each slot. A slot without a variable has one that `isBare`.
 *
 * @param {Layout} layout
 * @param {string[]} slots
 * @param {Record<string, string>} preimages as `keccak256PreimageTracer` returns them
 * @param {string[]} likelyKeys as hex
 * @returns {Promise<Place[][]>}
 */
export async function placesIn(layout, slots, preimages, likelyKeys = []) {
  const constants = Object.fromEntries(layout.constants);
  const sent = { ...layout, constants, likelyKeys: [...layout.likelyKeys, ...likelyKeys] };
  const hashed = Object.values(preimages).filter(({ length }) => length <= HASHED_DIGITS_MAX);
  /** @type {unknown[][]} */
  const found = await call('cluster_storagePlaces', sent, slots, hashed);
  return found.map((places) => places.map(readPlace));
}

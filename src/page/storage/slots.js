/**
 * Names written slots. The slot of a mapping entry or an array item derives from a hash, so the inputs of a transaction's hashes
 * (preimages) lead from the slot back to a variable.
 */

import { digitsOf, entryAt, fixedLength, hashOf, itemAt, membersAt, packingOf, RAW, slotCount } from './places.js';

/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./places.js').Place} Place */

const DEPTH_MAX = 32;
/** A slot belongs to a hash if it lies at most this many bits above the hash. */
const REACH = 64n;
const GUESSES_MAX = 20_000;
const SMALL_KEYS = Array.from({ length: 17 }, (_, key) => BigInt(key));

export const EIP_1967 = new Map([
  [0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbcn, 'implementation'],
  [0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103n, 'admin'],
  [0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50n, 'beacon'],
]);

/**
 * Returns the name of a constant. A small value is not named, because it may equal a constant by chance.
 *
 * @type {(layout: Layout, value: bigint) => string | undefined}
 */
export const constantName = (layout, value) => (/(.)\1{11}/.test(digitsOf(value)) ? undefined : layout.constants.get(value));

/**
 * Describes a slot that belongs to no variable.
 *
 * @type {(layout: Layout, slot: bigint) => Place}
 */
export function otherPlace(layout, slot) {
  if (EIP_1967.has(slot)) return { slot, offset: 0, type: { label: 'address', numberOfBytes: 20 }, path: [`${EIP_1967.get(slot)} (EIP-1967)`] };
  const number = slot < 10_000n ? slot : `0x${digitsOf(slot)}`;
  return { slot, offset: 0, type: RAW, path: [constantName(layout, slot) ?? `slot ${number}`] };
}

export class SlotNames {
  /** @type {Map<bigint, { hash: bigint, digits: string }>} by the high bits of the hash */
  #preimages = new Map();
  /** @type {Map<bigint, Set<string>>} the keys that have led to a slot, by the slot of their mapping */
  keys = new Map();
  #hasGuessed = false;

  /**
   * @param {Layout} layout
   * @param {string[]} likelyKeys as hex
   */
  constructor(layout, likelyKeys = []) {
    this.layout = layout;
    this.variables = membersAt(layout);
    this.likelyKeys = likelyKeys;
  }

  /** @param {Record<string, string>} preimages as `keccak256PreimageTracer` returns them */
  learn(preimages) {
    for (const [hash, input] of Object.entries(preimages)) if (input.length >= 66) this.#remember(input.slice(2), BigInt(hash));
    return this;
  }

  /**
   * Returns the values in a slot, and adds the mapping keys on the way to `keys`.
   *
   * @param {bigint} slot
   */
  placesAt(slot) {
    const found = this.#find(slot, 0);
    if (found.length || this.#hasGuessed || EIP_1967.has(slot)) return found;
    this.#guess();
    return this.#find(slot, 0);
  }

  /** @type {(digits: string, hash?: bigint) => bigint} */
  #remember(digits, hash = hashOf(digits)) {
    this.#preimages.set(hash >> REACH, { hash, digits });
    return hash;
  }

  /** The optimizer hashes constant slots and keys at compile time, so no trace shows them. Only a matching hash names a slot. */
  #guess() {
    this.#hasGuessed = true;
    const keys = [...new Set([...SMALL_KEYS, ...this.layout.constants.keys(), ...this.likelyKeys.map(BigInt)])].map(digitsOf);
    const queue = [...this.variables];
    for (const place of queue) {
      const { type, slot } = place;
      if (type.encoding === 'dynamic_array' || type.encoding === 'bytes') this.#remember(digitsOf(slot));
      if (queue.length > GUESSES_MAX || place.path.length > DEPTH_MAX) continue;
      if (type.encoding === 'mapping') queue.push(...keys.map((key) => entryAt(this.layout, place, key, this.#remember(key + digitsOf(slot)))));
      else queue.push(...(type.base ? SMALL_KEYS.map((index) => itemAt(this.layout, place, index)) : membersAt(this.layout, place)));
    }
  }

  /** @type {(slot: bigint, depth: number) => Place[]} */
  #find(slot, depth) {
    const direct = this.variables.flatMap((variable) => this.#within(variable, slot));
    const preimage = this.#preimages.get(slot >> REACH) ?? this.#preimages.get((slot >> REACH) - 1n);
    if (direct.length || !preimage || preimage.hash > slot || depth > DEPTH_MAX) return direct;
    const key = preimage.digits.slice(0, -64);
    const [parent] = this.#find(BigInt(`0x${preimage.digits.slice(-64)}`), depth + 1);
    const encoding = parent?.type.encoding;
    if (!key && encoding === 'dynamic_array' && parent.type.base) return this.#items(parent, slot);
    if (!key && encoding === 'bytes') {
      const first = 32n * (slot - preimage.hash);
      return [{ slot, offset: 0, type: { label: parent.type.label, numberOfBytes: 32 }, path: [...parent.path, `[${first}:${first + 32n}]`] }];
    }
    if (encoding !== 'mapping' || (key.length !== 64 && this.layout.types[parent.type.key ?? '']?.encoding !== 'bytes')) return [];
    const found = this.#within(entryAt(this.layout, parent, key, preimage.hash), slot);
    if (found.length) this.keys.set(parent.slot, (this.keys.get(parent.slot) ?? new Set()).add(key));
    return found;
  }

  /** @type {(place: Place, slot: bigint) => Place[]} */
  #within(place, slot) {
    const { type } = place;
    if (slot < place.slot || slot >= place.slot + slotCount(type)) return [];
    if (type.members) return membersAt(this.layout, place).flatMap((member) => this.#within(member, slot));
    return type.base && type.encoding !== 'dynamic_array' ? this.#items(place, slot) : [place];
  }

  /** @type {(array: Place, slot: bigint) => Place[]} */
  #items(array, slot) {
    const { start, perSlot, slots } = packingOf(this.layout, array);
    return Array.from({ length: Number(perSlot) }, (_, at) => ((slot - start) / slots) * perSlot + BigInt(at))
      .filter((index) => array.type.encoding === 'dynamic_array' || index < fixedLength(array.type))
      .flatMap((index) => this.#within(itemAt(this.layout, array, index), slot));
  }
}

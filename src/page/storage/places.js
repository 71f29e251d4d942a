/** Computes where Solidity stores variables, struct members, array items and mapping entries. */

import { bytesOf, encode, keccak } from '../abi.js';

/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./layout.js').Type} Type */
/** @typedef {string | { key: string, type: Type, mapping?: string, constant?: string }} Step a name, `.member` or `[3]`; or a mapping key, as the hex digits that are hashed */
/** @typedef {{ slot: bigint, offset: number, type: Type, path: Step[], isBare?: boolean }} Place */

/** @type {Type} */
export const RAW = { label: '', numberOfBytes: 32 };

/** @param {bigint} value */
export const digitsOf = (value) => BigInt.asUintN(256, value).toString(16).padStart(64, '0');

/** @param {string} digits */
export const hashOf = (digits) => BigInt(keccak(bytesOf(`0x${digits}`)));

/** @type {(layout: Layout, id?: string) => Type} */
const typeOf = (layout, id = '') => layout.types[id] ?? RAW;

/** @param {Type} type */
export const slotCount = ({ numberOfBytes }) => (BigInt(numberOfBytes) + 31n) / 32n;

/** @param {Type} type an array of a fixed length */
export const fixedLength = ({ label }) => BigInt(/(\d+)\]$/.exec(label)?.[1] ?? 0);

/**
 * Returns the ABI type in which a value is stored.
 *
 * @param {Type} type
 */
export const abiTypeOf = ({ label, underlying = label }) => underlying.replace(/^(contract|address) .*/, 'address').replace(/^enum .*/, 'uint16');

/**
 * Returns the members of a struct, or without a struct the contract's variables.
 *
 * @type {(layout: Layout, struct?: Place) => Place[]}
 */
export const membersAt = (layout, struct) => (struct ? struct.type.members ?? [] : layout.storage).map(({ label, slot, offset, type }) =>
  ({ slot: (struct?.slot ?? 0n) + BigInt(slot), offset, type: typeOf(layout, type), path: struct ? [...struct.path, `.${label}`] : [label] }));

/**
 * Says how an array packs its items: `perSlot` small items share a slot, and a large item takes `slots`.
 *
 * @param {Layout} layout
 * @param {Place} array
 */
export function packingOf(layout, { type: { base, encoding }, slot }) {
  const type = typeOf(layout, base);
  return { type, start: encoding === 'dynamic_array' ? hashOf(digitsOf(slot)) : slot, perSlot: 32n / BigInt(type.numberOfBytes) || 1n, slots: slotCount(type) };
}

/** @type {(layout: Layout, array: Place, index: bigint) => Place} */
export function itemAt(layout, array, index) {
  const { type, start, perSlot, slots } = packingOf(layout, array);
  return { slot: start + (index / perSlot) * slots, offset: Number(index % perSlot) * Number(type.numberOfBytes), type, path: [...array.path, `[${index}]`] };
}

/** @type {(layout: Layout, mapping: Place, key: string, slot?: bigint) => Place} */
export const entryAt = (layout, mapping, key, slot = hashOf(key + digitsOf(mapping.slot))) =>
  ({ slot, offset: 0, type: typeOf(layout, mapping.type.value), path: [...mapping.path, { key, type: typeOf(layout, mapping.type.key) }] });

/**
 * Returns the hex digits of a slot's word that belong to a place.
 *
 * @type {(word: bigint, place: Place) => string}
 */
export const partOf = (word, { offset, type }) => digitsOf(word).slice(64 - 2 * (offset + Number(type.numberOfBytes)), 64 - 2 * offset);

/** @typedef {(param: import('../decoder.js').Param, text: string) => Promise<unknown>} ValueReader */

/** @type {(layout: Layout, type: Type, text: string, readValue: ValueReader) => Promise<string>} */
async function keyOf(layout, type, text, readValue) {
  const abiType = abiTypeOf(type);
  const isKnown = /^(u?int\d*|bytes\d*|bool|address|string)$/.test(abiType);
  const param = { name: 'key', type: isKnown ? abiType : 'uint256', choices: type.choices };
  const [constant] = text === 'DEFAULT_ADMIN_ROLE' ? [0n] : [...layout.constants].find(([, name]) => name === text) ?? [];
  const isConstant = constant !== undefined && type.encoding !== 'bytes' && abiType !== 'address';
  const encoded = encode([param], [await readValue(param, isConstant ? `0x${digitsOf(constant)}` : text)]);
  return type.encoding === 'bytes' ? encoded.slice(130, 130 + 2 * parseInt(encoded.slice(66, 130), 16)) : encoded.slice(2);
}

/**
 * Finds a place by its path, such as `balanceOf[Account 1]` or `orders[3].owner`, or by the number of a slot. `bounds` lists the
 * dynamic arrays on the way, whose lengths only the chain knows.
 *
 * @type {(layout: Layout, text: string, readValue: ValueReader) => Promise<Place & { bounds: [Place, bigint][] }>}
 */
export async function placeOf(layout, text, readValue) {
  if (/^(0x[\da-f]{1,64}|\d{1,77})$/i.test(text)) return { slot: BigInt(text), offset: 0, type: RAW, path: [`slot ${text}`], bounds: [] };
  const named = membersAt(layout).filter(({ path: [name] }) => text === name || text.startsWith(`${name}.`) || text.startsWith(`${name}[`));
  if (!named.length) throw new Error(layout.storage.length ? `there is no variable ${text.split(/[.[]/)[0]}` : 'no variables of this contract are known; enter a slot number');
  if (named.length > 1) throw new Error(`several variables have this name; enter one of their slots: ${named.map(({ slot }) => slot).join(', ')}`);
  let [place] = named;
  /** @type {[Place, bigint][]} */
  const bounds = [];
  for (const [step, key] of text.slice(String(place.path[0]).length).matchAll(/\[\s*("(?:\\.|[^"\\])*"|'[^']*'|[^\]]*?)\s*\]|\.[\w$]+|.+/g)) {
    const { type } = place;
    const member = membersAt(layout, place).find(({ path }) => path.at(-1) === step);
    const isDynamic = type.encoding === 'dynamic_array';
    if (member) place = member;
    else if (key && type.encoding === 'mapping') place = entryAt(layout, place, await keyOf(layout, typeOf(layout, type.key), key, readValue));
    else if (isDynamic && step === '.length') place = lengthAt(place);
    else if (type.base && /^\d+$/.test(key) && (isDynamic || BigInt(key) < fixedLength(type))) {
      if (isDynamic) bounds.push([place, BigInt(key)]);
      place = itemAt(layout, place, BigInt(key));
    } else throw new Error(`${type.label} has no ${step}`);
  }
  return { ...place, bounds };
}

/** @type {(array: Place) => Place} */
export const lengthAt = (array) => ({ ...array, type: { label: 'uint', numberOfBytes: 32 }, path: [...array.path, '.length'] });

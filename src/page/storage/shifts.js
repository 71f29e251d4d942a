/** Compares two storage layouts, and finds the variables that would misread the existing data. */

import { abiTypeOf, fixedLength, membersAt, RAW } from './places.js';

/** @typedef {import('./layout.js').Layout} Layout */
/** @typedef {import('./layout.js').Type} Type */
/** @typedef {import('./places.js').Place} Place */
/** @typedef {{ kind: 'moved' | 'retyped' | 'replaced', was: Place, now: Place }} Shift */

/** The step of a path that stands for every entry of a mapping or an array. */
export const EVERY = '[…]';

/** @param {Place} place */
const nameOf = ({ path }) => String(path.at(-1)).replace(/.*\./, '');
/** @param {Place} place */
const start = ({ slot, offset }) => slot * 32n + BigInt(offset);
/** @param {Place} place */
const end = (place) => start(place) + BigInt(place.type.numberOfBytes);
/** @param {Place} place */
const isUsed = (place) => !(/gap[\d_]*$|^_+gap/i.test(nameOf(place)) && fixedLength(place.type));

/** @type {(layout: Layout, type: Type) => string} how a type is stored, apart from its parts */
function formOf(layout, type) {
  const part = layout.types[type.key ?? type.base ?? ''] ?? RAW;
  if (type.encoding === 'mapping') return `mapping ${formOf(layout, part)}`;
  if (type.encoding === 'bytes') return type.label;
  if (type.base) return `array ${type.encoding === 'dynamic_array'} ${part.numberOfBytes}`;
  return type.members ? 'struct' : `${abiTypeOf(type).replace(/\d+$/, '')} ${type.numberOfBytes}`;
}

/** @type {(layout: Layout, collection: Place) => Place} */
function entryOf(layout, { type: { value, base }, path }) {
  const type = layout.types[value ?? base ?? ''] ?? RAW;
  return { slot: 0n, offset: 0, type, path: [...path, EVERY] };
}

/** @type {(old: Layout, next: Layout) => Shift[]} */
export function shiftsBetween(old, next) {
  /** @type {(was: Place, now: Place, around: Type[]) => Shift[]} */
  function compare(was, now, around) {
    const [a, b] = [was.type, now.type];
    // A struct may contain a collection of itself.
    if (around.includes(a) || a === RAW || b === RAW) return [];
    if (a.members && b.members) return members([...around, a], was, now);
    if (start(was) !== start(now)) return [{ kind: 'moved', was, now }];
    const isReordered = a.choices?.some((c, at) => b.choices?.includes(c) && b.choices[at] !== c);
    const isSame = formOf(old, a) === formOf(next, b) && fixedLength(a) <= fixedLength(b);
    if (!isSame || isReordered) return [{ kind: 'retyped', was, now }];
    return compare(entryOf(old, was), entryOf(next, now), around);
  }

  /** @type {(around: Type[], oldStruct?: Place, newStruct?: Place) => Shift[]} */
  function members(around, oldStruct, newStruct) {
    const before = membersAt(old, oldStruct).filter(isUsed);
    const after = membersAt(next, newStruct).filter(isUsed);
    const [pairs, left] = [new Map(), new Set(before)];
    // Private variables can share a name, and a variable that only keeps its place was renamed.
    for (const keys of [[nameOf, start], [nameOf], [start]]) {
      for (const now of after.filter((place) => !pairs.has(place))) {
        const was = [...left].find((place) => keys.every((key) => key(place) === key(now)));
        if (was && left.delete(was)) pairs.set(now, was);
      }
    }
    return after.flatMap((now) => {
      if (pairs.has(now)) return compare(pairs.get(now), now, around);
      const was = before.find((place) => start(place) < end(now) && start(now) < end(place));
      return was ? [{ kind: 'replaced', was, now }] : [];
    });
  }
  return members([]);
}

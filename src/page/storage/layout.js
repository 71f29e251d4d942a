/** Reads the storage layout of an artifact. */

/** @typedef {{ label: string, slot: string, offset: number, type: string, isUnsure?: boolean }} Variable */
/**
 * @typedef {object} Type as solc writes it, except for the last two properties
 * @property {string} label
 * @property {string} [encoding]
 * @property {number | string} numberOfBytes
 * @property {Variable[]} [members]
 * @property {string} [key]
 * @property {string} [value]
 * @property {string} [base]
 * @property {string[]} [choices] the members of an enum
 * @property {string} [underlying] the type behind a user-defined value type
 */
/**
 * @typedef {object} Layout
 * @property {Variable[]} storage
 * @property {Record<string, Type>} types
 * @property {Map<bigint, string>} constants the names of constants by value, which may be slots or mapping keys
 * @property {string[]} likelyKeys other numbers in the sources that may be mapping keys
 * @property {string[]} warnings about namespaces whose slots the code does not confirm
 * @property {boolean} isOfVyper
 * @property {boolean} isDerived whether the artifact had no layout
 * @property {boolean} isComplete whether the layout has all declared variables
 */

/**
 * The node completes the layouts of its artifacts. One that was dropped on the page has only the compiler's.
 *
 * @param {{ layout?: any, storageLayout?: any, vyper?: boolean }} artifact
 * @returns {Layout}
 */
export function layoutOf({ storageLayout, layout = storageLayout, vyper = false }) {
  const { storage, types, constants = {}, likelyKeys = [], warnings = [] } = layout ?? {};
  return {
    storage: storage ?? [],
    types: types ?? {},
    constants: new Map(Object.entries(constants).map(([value, name]) => [BigInt(value), name])),
    likelyKeys,
    warnings,
    isOfVyper: vyper,
    isDerived: layout?.isDerived ?? !storage,
    isComplete: layout?.isComplete ?? Boolean(storage),
  };
}

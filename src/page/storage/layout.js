/** Completes the compiler's storage layout from the sources, or derives the layout if the artifact has none. */

import { bytesOf, keccak } from '../abi.js';
import { Declarations, typeAndName } from './declarations.js';

/** @typedef {import('./declarations.js').Declaration} Declaration */
/** @typedef {import('./declarations.js').Source} Source */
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
 * @property {string[]} warnings about namespaces whose slots the code does not confirm
 * @property {boolean} isOfVyper
 * @property {boolean} isDerived whether the artifact had no layout
 * @property {boolean} isComplete whether the layout has all declared variables
 */

const WORD = 32;
const DEPTH_MAX = 24;
const HASHED_CONSTANT = /\bconstant\s[\w\s]*?([\w$]+)\s*=\s*keccak256\(\s*["']([^"'\\]*)["']\s*\)\s*;/g;

/** @param {string} id */
function rootOf(id) {
  const before = (BigInt(keccak(id)) - 1n).toString(16).padStart(64, '0');
  return BigInt(keccak(bytesOf(`0x${before}`))) & ~0xffn;
}

/** @param {string} name */
const asPattern = (name) => name.replaceAll('$', '\\$');

/**
 * Returns the slot to which the code points a namespace's struct, if all assignments to its pointers agree on one.
 *
 * @type {(struct: Declaration, declarations: Declarations) => bigint | undefined}
 */
function slotInCode(struct, declarations) {
  /** @type {(expression: string, body: string, depth?: number) => bigint | undefined} */
  function valueOf(expression, body, depth = 0) {
    const text = expression.replaceAll(' ', '');
    if (/^(0x[\da-f]+|\d+)$/i.test(text)) return BigInt(text);
    const id = /^keccak256\(abi\.encode\(uint256\(keccak256\((?:bytes\()?"([^"]+)"\)+-1\)\)&~bytes32\(uint256\(0xff\)\)$|^erc7201\("([^"]+)"\)$/.exec(text)?.slice(1).find(Boolean);
    // Strings have lost their punctuation here, so a different id may not be the real one.
    if (id) return id === struct.namespace ? rootOf(id) : undefined;
    const [, name, isCall] = /^([\w$]+)(\(\))?$/.exec(text) ?? [];
    if (!name || depth > 4) return undefined;
    const declared = new RegExp(`function ${asPattern(name)} ?\\( ?\\)[^{;]*\\{ ?(?:return ([^;]+);)?`, 'g');
    const overrides = isCall ? declarations.files.flatMap(({ code }) => [...code.matchAll(declared)]) : [];
    const local = new RegExp(`(?:bytes32|uint256) ${asPattern(name)} ?= ?([^;]+);`).exec(body)?.[1];
    const inner = isCall ? overrides.length === 1 && overrides[0][1] : local ?? declarations.find(name, struct)?.body;
    return inner ? valueOf(inner, body, depth + 1) : undefined;
  }
  const pointer = new RegExp(`(?<![\\w$])${asPattern(struct.name)} storage ([\\w$]+) ?(?:\\) ?\\{|;)([^}]*?)(?<![\\w$])\\1\\.slot ?:= ?([^}]+)\\}`, 'g');
  const slots = new Set(Array.from(struct.file.code.matchAll(pointer), ([, , body, expression]) => valueOf(expression, body)));
  return slots.size === 1 ? [...slots][0] : undefined;
}

/** @param {Declaration} declaration of an enum */
const choicesOf = ({ body }) => body.split(',').map((name) => name.trim());

/** @type {(struct: Declaration) => Declaration[]} */
const membersOf = (struct) => struct.body.split(';').slice(0, -1).map(typeAndName).map(([body, name]) => ({ ...struct, body, name }));

/** Lays types out by Solidity's rules. A type of unknown size is `undefined`, so that no slot gets a wrong name. */
class Types {
  /** @type {Record<string, Type>} */
  all = {};
  isComplete = true;

  /** @param {Declarations} declarations */
  constructor(declarations) {
    this.declarations = declarations;
  }

  /**
   * Evaluates sums and products of numbers and constants. Any other expression is `NaN`.
   *
   * @type {(text: string, user: Declaration, depth?: number) => number}
   */
  evaluate(text, user, depth = 0) {
    const factor = (/** @type {string} */ word) => {
      if (/^\d/.test(word)) return Number(word.replaceAll('_', ''));
      const constant = depth < 4 && /^[\w$.]+$/.test(word) && this.declarations.find(word, user);
      return constant && constant.kind === 'constant' ? this.evaluate(constant.body, constant, depth + 1) : NaN;
    };
    const term = (/** @type {string} */ part) => part.replace(/^[+-]/, '').split('*').reduce((product, word) => product * factor(word), part[0] === '-' ? -1 : 1);
    const value = text.replaceAll(' ', '').split(/(?=[+-])/).reduce((sum, part) => sum + term(part), 0);
    return Number.isSafeInteger(value) ? value : NaN;
  }

  /**
   * Returns the key of a type in `all`.
   *
   * @type {(text: string, user: Declaration, depth: number) => string | undefined}
   */
  id(text, user, depth) {
    const id = `${user.file.path} ${user.owner?.name} ${text}`;
    if (this.all[id]) return id;
    const type = depth < DEPTH_MAX && this.type(text.replace(/^(u?int)$/, '$1256').replace(/^address payable$/, 'address'), user, depth + 1);
    if (!type) {
      this.isComplete = false;
      return undefined;
    }
    // The type is registered before its parts, because a struct may contain a collection of itself.
    this.all[id] = type;
    for (const part of /** @type {const} */ (['key', 'value', 'base'])) if (type[part]) type[part] = this.id(type[part], user, depth + 1);
    return id;
  }

  /** @type {(label: string, user: Declaration, depth: number) => Type | undefined} */
  type(label, user, depth) {
    const [, base, length] = /^(.*?) ?\[ ?([^[]*)\]$/.exec(label) ?? [];
    if (base && !length) return { label, base, encoding: 'dynamic_array', numberOfBytes: WORD };
    if (base) {
      const [count, size] = [this.evaluate(length, user), Number(this.all[this.id(base, user, depth) ?? '']?.numberOfBytes)];
      const numberOfBytes = WORD * Math.ceil((count * Math.ceil(size / WORD)) / Math.max(1, Math.floor(WORD / size)));
      return numberOfBytes < 2 ** 48 ? { label: `${base}[${count}]`, base, numberOfBytes } : undefined;
    }
    const [key, value] = /^mapping ?\( ?(.*?) ?=> ?(.*?) ?\)$/.exec(label)?.slice(1).map((part) => part.replace(/ [\w$]+$/, '')) ?? [];
    if (value) return { label: `mapping(${key} => ${value})`, key, value, encoding: 'mapping', numberOfBytes: WORD };
    if (label === 'string' || label === 'bytes') return { label, encoding: 'bytes', numberOfBytes: WORD };
    const [, bits, bytes] = /^u?int(\d+)$|^bytes(\d+)$/.exec(label) ?? [];
    const size = Number(bits) / 8 || Number(bytes) || new Map([['bool', 1], ['address', 20]]).get(label);
    if (size) return { label, numberOfBytes: size };
    const declared = this.declarations.find(label, user);
    if (declared?.kind === 'contract' || declared?.kind === 'interface') return { label: `contract ${label}`, numberOfBytes: 20 };
    if (declared?.kind === 'enum') return { label: `enum ${label}`, numberOfBytes: choicesOf(declared).length > 256 ? 2 : 1, choices: choicesOf(declared) };
    const underlying = declared?.kind === 'type' && depth < DEPTH_MAX && this.type(declared.body.replace(/^u?int$/, '$&256'), declared, depth + 1);
    if (underlying) return { ...underlying, label, underlying: underlying.label };
    const struct = declared?.kind === 'struct' && this.pack(membersOf(declared), 0n, depth);
    return struct && struct.numberOfBytes ? { label: `struct ${label}`, ...struct } : undefined;
  }

  /**
   * Assigns slots from `root` on. The members end before the first variable of unknown size, and the total size is then 0.
   *
   * @type {(variables: Declaration[], root: bigint, depth?: number) => { members: Variable[], numberOfBytes: number }}
   */
  pack(variables, root, depth = 0) {
    /** @type {Variable[]} */
    const members = [];
    let end = 0;
    const aligned = () => WORD * Math.ceil(end / WORD);
    for (const variable of variables) {
      const type = this.id(variable.body, variable, depth);
      if (!type) return { members, numberOfBytes: 0 };
      const size = Number(this.all[type].numberOfBytes);
      if ((end % WORD) + size > WORD) end = aligned();
      members.push({ label: variable.name, slot: String(root + BigInt(Math.floor(end / WORD))), offset: end % WORD, type });
      end += size;
    }
    return { members, numberOfBytes: aligned() };
  }
}

/**
 * Adds what the compiler omits about enums and user-defined value types.
 *
 * @type {(type: Type, declarations: Declarations) => Type}
 */
function described(type, { all }) {
  const [name, owner] = type.label.replace(/^enum /, '').split('.').reverse();
  const [found, other] = all.filter((one) => one.name === name && one.owner?.name === owner);
  if (!found || other) return type;
  return found.kind === 'enum' ? { ...type, choices: choicesOf(found) } : { ...type, underlying: found.body };
}

/**
 * The members of ERC-7201 namespaces count as variables. If a member's name is taken, the struct's name precedes it.
 *
 * @param {{ name?: string, storageLayout?: Partial<Layout> | null, sources?: Source[], imports?: Source[], vyper?: boolean }} artifact whose own source comes first
 * @returns {Layout}
 */
export function layoutOf({ name, storageLayout, sources: withCode = [], imports = [], vyper = false }) {
  const sources = [...withCode, ...imports];
  const declarations = new Declarations(sources);
  const types = new Types(declarations);
  const contract = declarations.outermost.find((one) => one.name === name && one.file.path === (withCode[0]?.path ?? ''));
  const lineage = contract && declarations.lineage(contract);
  const root = lineage ? types.evaluate(/\blayout at\b(.*?)(?: is .*)?$/.exec(contract.body)?.[1] ?? '0', contract) : NaN;
  const variables = lineage?.toReversed().flatMap(({ children }) => children).filter(({ kind }) => kind === 'variable') ?? [];
  const declared = storageLayout?.storage ?? (root >= 0 ? types.pack(variables, BigInt(root)).members : undefined);
  const storage = [...(declared ?? [])];
  /** @type {string[]} */
  const warnings = [];
  for (const struct of declarations.all) {
    const isForeign = struct.owner?.kind === 'contract' && lineage && !lineage.includes(struct.owner);
    if (!struct.namespace || isForeign) continue;
    const [annotated, used] = [rootOf(struct.namespace), slotInCode(struct, declarations)];
    if (used === undefined) warnings.push(`The values of ${struct.name} may be wrong: Praline could not confirm that the code uses the slot in its erc7201 comment.`);
    else if (used !== annotated) warnings.push(`The erc7201 comment of ${struct.name} names another slot than the code uses. The values are from the code’s slot, 0x${used.toString(16)}.`);
    for (const member of types.pack(membersOf(struct), used ?? annotated).members) {
      if (used === undefined) member.isUnsure = true;
      storage.push(storage.some(({ label }) => label === member.label) ? { ...member, label: `${struct.name}.${member.label}` } : member);
    }
  }
  const constants = new Map(declarations.all.filter(({ kind, body }) => kind === 'constant' && /^(0x[\da-f]{1,64}|\d+)$/i.test(body)).map((one) => [BigInt(one.body), one.name]));
  for (const { text } of sources) for (const [, constant, hashed] of text.matchAll(HASHED_CONSTANT)) constants.set(BigInt(keccak(hashed)), constant);
  for (const [id, type] of Object.entries(storageLayout?.types ?? {})) types.all[id] = described(type, declarations);
  return { storage, types: types.all, constants, warnings, isOfVyper: vyper, isDerived: !storageLayout?.storage, isComplete: Boolean(declared) && types.isComplete };
}

/** Reads from the sources what the compiler's storage layout lacks: the namespaces of ERC-7201, and slots that a constant names. */

import { bytesOf, keccak } from './abi.js';
import { tokensOf } from './solidity.js';

/** @typedef {{ label: string, slot: string, offset: number, type: string }} Variable */
/** @typedef {{ label: string, encoding?: string, numberOfBytes: number, members?: Variable[], value?: string, base?: string }} Type */
/** @typedef {{ storage: Variable[], types: Record<string, Type>, constants?: Map<string, string> }} Layout as solc writes it */
/** @typedef {{ kind: string, name: string, scope: string, body: string, namespace?: string }} Declaration */

const WORD = 32;
const DEPTH_MAX = 16;
/** A namespace's comment is `#ID#` here, and other comments and strings are gone. */
const DECLARATION = /\b(contract|interface|library)\s+([\w$]+)|(?:#([^#]+)#\s*)?\b(struct|enum)\s+([\w$]+)\s*\{([^{}]*)\}|\btype\s+([\w$]+)\s+is\s+([^;]+);|\bconstant\s[\w\s]*?([\w$]+)\s*=\s*(0x[\da-fA-F]{64})\b|[{}]/g;

/** @param {string} id */
function rootOf(id) {
  const before = (BigInt(keccak(id)) - 1n).toString(16).padStart(64, '0');
  return BigInt(keccak(bytesOf(`0x${before}`))) & ~0xffn;
}

/**
 * @param {string} source
 * @returns {Declaration[]}
 */
function declarationsOf(source) {
  const code = tokensOf(source).map(({ kind, text }) => {
    const id = kind === 'comment' && /@custom:storage-location\s+erc7201:([^\s*#]+)/.exec(text)?.[1];
    return id ? `#${id}#` : kind === 'comment' || kind === 'string' ? ' ' : text;
  }).join('');
  const found = [];
  let [scope, depth] = ['', 0];
  for (const [text, unit, unitName, namespace, kind, name, body, alias, base, constant, value] of code.matchAll(DECLARATION)) {
    if (unit) found.push({ kind: 'contract', name: (scope = unitName), scope: '', body: '' });
    else if (kind) found.push({ kind, name, scope, body, namespace });
    else if (alias) found.push({ kind: 'type', name: alias, scope, body: base });
    else if (constant) found.push({ kind: 'constant', name: constant, scope, body: value.toLowerCase() });
    else if (!(depth += text === '{' ? 1 : -1)) scope = '';
  }
  return found;
}

/** Lays types out by Solidity's rules. A type whose size cannot be told is `undefined`, so that no slot gets a wrong name. */
class Types {
  /** @type {Record<string, Type>} */
  all = {};

  /** @param {Declaration[]} declarations */
  constructor(declarations) {
    this.declarations = declarations;
  }

  /**
   * @param {string} path such as `Checkpoints.Trace208`
   * @param {string} scope the contract in which it stands
   */
  declared(path, scope) {
    const [name, owner] = path.split('.').reverse();
    const named = this.declarations.filter((one) => one.name === name && one.kind !== 'constant');
    const near = named.filter((one) => one.scope === (owner ?? scope));
    // Imports and inheritance are not followed, so only a name with one meaning counts.
    const [first, ...others] = near.length ? near : named;
    return others.every(({ kind, body }) => kind === first.kind && body === first.body) ? first : undefined;
  }

  /**
   * Returns the key of a type in `all`.
   *
   * @param {string} text
   * @param {string} scope
   * @param {number} depth
   */
  key(text, scope, depth) {
    const key = `${scope} ${text}`;
    const type = this.all[key] ?? (depth < DEPTH_MAX ? this.type(text, scope, depth + 1) : undefined);
    if (type) this.all[key] = type;
    return type && key;
  }

  /**
   * @param {string} text
   * @param {string} scope
   * @param {number} depth
   * @returns {Type | undefined}
   */
  type(text, scope, depth) {
    const label = text.replace(/^(u?int)$/, '$1256').replace(/^address payable$/, 'address');
    const [, item, count] = /^(.*?) ?\[([^[]*)\]$/.exec(label) ?? [];
    if (item && !count) return { label, encoding: 'dynamic_array', numberOfBytes: WORD };
    if (item) {
      const base = /^\d+$/.test(count) ? this.key(item, scope, depth) : undefined;
      const size = base ? this.all[base].numberOfBytes : 0;
      return base ? { label, base, numberOfBytes: WORD * Math.ceil((Number(count) * Math.ceil(size / WORD)) / Math.max(1, Math.floor(WORD / size))) } : undefined;
    }
    const [, value] = /^mapping ?\(.*?=> ?(.*?) ?\)$/.exec(label) ?? [];
    if (value) return { label, encoding: 'mapping', numberOfBytes: WORD, value: this.key(value.replace(/ (?!payable$)[\w$]+$/, ''), scope, depth) };
    const [, bits, bytes] = /^u?int(\d+)$|^bytes(\d+)$/.exec(label) ?? [];
    const size = Number(bits) / 8 || Number(bytes) || new Map([['bool', 1], ['address', 20], ['string', WORD], ['bytes', WORD]]).get(label);
    if (size) return { label, numberOfBytes: size };
    const declared = this.declared(label, scope);
    if (declared?.kind === 'contract') return { label: `contract ${label}`, numberOfBytes: 20 };
    if (declared?.kind === 'enum') return { label: `enum ${label}`, numberOfBytes: 1 };
    if (declared?.kind === 'type') return this.type(declared.body.trim(), '', depth);
    const struct = declared && this.struct(declared, depth);
    return struct?.numberOfBytes ? { label: `struct ${label}`, ...struct } : undefined;
  }

  /**
   * The members end before the first one of unknown size, and the struct then has no size.
   *
   * @param {Declaration} declaration
   * @param {number} depth
   */
  struct({ body, scope }, depth) {
    /** @type {Variable[]} */
    const members = [];
    let end = 0;
    const aligned = () => WORD * Math.ceil(end / WORD);
    for (const member of body.split(';').slice(0, -1)) {
      const [, text = '', label] = /^(.*?) ?([\w$]+)$/.exec(member.trim().replace(/\s+/g, ' ')) ?? [];
      const type = this.key(text, scope, depth);
      if (!type) return { members, numberOfBytes: 0 };
      const size = this.all[type].numberOfBytes;
      if ((end % WORD) + size > WORD) end = aligned();
      members.push({ label, slot: String(Math.floor(end / WORD)), offset: end % WORD, type });
      end += size;
    }
    return { members, numberOfBytes: aligned() };
  }
}

/**
 * Adds the members of namespaces to a layout, as variables. One whose name is taken has that of its struct before it.
 *
 * @param {Partial<Layout> | null | undefined} layout
 * @param {{ text: string }[]} sources
 * @returns {Layout}
 */
export function withNamespaces(layout, sources) {
  const declarations = sources.flatMap(({ text }) => declarationsOf(text));
  const types = new Types(declarations);
  const storage = [...(layout?.storage ?? [])];
  for (const declaration of declarations) {
    if (!declaration.namespace) continue;
    const root = rootOf(declaration.namespace);
    for (const member of types.struct(declaration, 0).members) {
      const label = storage.some((other) => other.label === member.label) ? `${declaration.name}.${member.label}` : member.label;
      storage.push({ ...member, label, slot: String(root + BigInt(member.slot)) });
    }
  }
  // A small constant is more likely a mask than a slot.
  const constants = new Map(declarations.filter(({ kind, body }) => kind === 'constant' && BigInt(body) >> 128n).map(({ name, body }) => [body, name]));
  return { storage, types: { ...layout?.types, ...types.all }, constants };
}

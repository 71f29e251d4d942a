/** Reads the declarations that determine a storage layout from Solidity sources, and resolves their names. */

import { tokensOf } from '../solidity.js';

/**
 * @typedef {object} Declaration
 * @property {string} kind `contract`, `interface`, `library`, `struct`, `enum`, `type`, `constant` or `variable`
 * @property {string} name
 * @property {string} body the text between a contract's name and its brace, the members of a struct or an enum, a constant's value, or a type
 * @property {Declaration[]} children
 * @property {File} file
 * @property {Declaration} [owner] the contract that contains the declaration
 * @property {string} [namespace] the ERC-7201 id of a struct
 */
/** @typedef {{ path: string, code: string, imports: { path: string, names?: string[] }[], aliases: Map<string, string> }} File */
/** @typedef {{ path?: string, text: string }} Source */

const BLOCK = /^(?:#([^#]+)# ?)?(?:abstract )?(contract|interface|library|struct|enum) ([\w$]+)([^{]*)\{(.*)\}$/;
const ENDS_WITH_BRACE = /^ ?(#|(abstract|contract|interface|library|struct|enum|function|modifier|constructor|fallback|receive)\b)/;
/** `function (` begins a variable of a function type, unless it is an old fallback function without a body. */
const NO_VARIABLE = /^(pragma|using|event|modifier|constructor)\b|^(function|error) [\w$]+ ?\(|^(fallback|receive) ?\(|\b(external|payable);$|\}$/;

/**
 * Splits code into its outermost declarations.
 *
 * @param {string} code
 */
function itemsOf(code) {
  const items = [];
  let [start, depth] = [0, 0];
  for (const { 0: mark, index } of code.matchAll(/[(){};]/g)) {
    depth += Number('({'.includes(mark)) - Number(')}'.includes(mark));
    if (depth || !(mark === ';' || (mark === '}' && ENDS_WITH_BRACE.test(code.slice(start, index))))) continue;
    items.push(code.slice(start, index + 1).trim());
    start = index + 1;
  }
  return items;
}

/** @type {(code: string, file: File, owner?: Declaration) => Declaration[]} */
const declarationsOf = (code, file, owner) => itemsOf(code).flatMap((item) => {
  /** @type {(kind: string, name: string, body: string) => Declaration} */
  const declare = (kind, name, body) => ({ kind, name, body: body.trim(), children: [], file, owner });
  const [, namespace, kind, name, heading, body] = BLOCK.exec(item) ?? [];
  if (kind === 'struct' || kind === 'enum') return { ...declare(kind, name, body), namespace };
  if (kind) {
    const contract = declare(kind, name, heading);
    return Object.assign(contract, { children: declarationsOf(body, file, contract) });
  }
  if (/^import\b/.test(item)) {
    // `import "a" as B` brings no name of its own.
    const names = /\{(.*)\}/.exec(item)?.[1].split(',').map((entry) => entry.trim().split(' ').at(-1) ?? '') ?? (/\bas /.test(item) ? [] : undefined);
    file.imports.push({ path: item.split('"')[1] ?? '', names });
    for (const [, original, alias] of item.matchAll(/([\w$]+) as ([\w$]+)/g)) file.aliases.set(alias, original);
    return [];
  }
  const [, valueType, underlying] = /^type ([\w$]+) is (.*);$/.exec(item) ?? [];
  if (valueType) return declare('type', valueType, underlying);
  if (NO_VARIABLE.test(item)) return [];
  const [left, value = ''] = item.slice(0, -1).split(/=(?!>)/);
  const [type, label] = typeAndName(left.replace(/\b(public|private|internal|override( ?\(.*?\))?)(?![\w$])/g, ''));
  if (/\bconstant$/.test(type)) return declare('constant', label, value);
  return /\b(immutable|transient)$/.test(type) ? [] : declare('variable', label, type);
});

/** @param {string} text such as `uint256[] amounts` */
export const typeAndName = (text) => /^(.*?) *([\w$]+)$/.exec(text.trim())?.slice(1) ?? ['', ''];

/**
 * Removes comments and the punctuation in strings. The comment of a namespace becomes `#ID#`.
 *
 * @param {string} source
 */
const codeOf = (source) => tokensOf(source).map(({ kind, text }) => {
  const id = kind === 'comment' && /@custom:storage-location\s+erc7201:([^\s*#]+)/.exec(text)?.[1];
  return id ? `#${id}#` : kind === 'comment' ? ' ' : kind === 'string' ? `"${text.replace(/[^\w./@-]/g, '')}"` : text;
}).join('').replace(/\s+/g, ' ').replace(/#[^# ]+#( ?struct )?/g, (text, struct) => (struct ? text : ''));

/** @param {string} path to which Hardhat may have added a prefix and a package's version */
const asImported = (path) => path.replace(/^(project:?|npm|node_modules)\/|(?<=\w)@[^/]+/g, '');

/** @type {(file: File, other: File, name: string) => boolean} */
const imports = (file, other, name) => file.imports.some(({ path, names }) => {
  const full = path.startsWith('.') ? new URL(path, `file:///${file.path}`).pathname.slice(1) : path;
  return (!names || names.includes(name)) && asImported(full) === asImported(other.path);
});

/** The declarations of a contract's sources. */
export class Declarations {
  /** @type {Map<Declaration, Declaration[] | undefined>} */
  #lineages = new Map();

  /** @param {Source[]} sources */
  constructor(sources) {
    /** @type {File[]} */
    this.files = sources.map(({ path = '', text }) => ({ path, code: codeOf(text), imports: [], aliases: new Map() }));
    this.outermost = this.files.flatMap((file) => declarationsOf(file.code, file));
    this.all = this.outermost.flatMap((one) => [one, ...one.children]);
  }

  /**
   * Resolves a name. Remappings are unknown here, so a name with several possible meanings resolves to nothing.
   *
   * @param {string} path such as `Checkpoints.Trace208`
   * @param {{ file: File, owner?: Declaration }} user the declaration that uses the name
   * @returns {Declaration | undefined}
   */
  find(path, { file, owner }) {
    const [name, outer] = path.split('.').reverse();
    const scope = outer ? this.find(outer, { file }) : owner;
    const inner = scope && (this.lineage(scope) ?? [scope]).flatMap(({ children }) => children).find((one) => one.name === name && one.kind !== 'variable');
    if (inner || outer) return inner;
    const original = file.aliases.get(name);
    // Another file may pass on a type under this name.
    const isPassedOn = !original && this.files.some(({ aliases }) => aliases.has(name));
    const named = this.outermost.filter((one) => (original ? one.name === original && one.file !== file : one.name === name));
    const isRenamed = [...file.aliases.values()].includes(original ?? name);
    const choices = [named.filter((one) => one.file === file), named.filter((one) => !isRenamed && imports(file, one.file, name)), isPassedOn ? [] : named];
    return choices.find((some) => some.length === 1)?.[0];
  }

  /**
   * Returns a contract with its bases, the most derived first (C3 linearization), or nothing if a base is unknown.
   *
   * @param {Declaration} contract
   * @returns {Declaration[] | undefined}
   */
  lineage(contract) {
    if (this.#lineages.has(contract)) return this.#lineages.get(contract);
    this.#lineages.set(contract, undefined);
    let heading = contract.body;
    while (/\([^()]*\)/.test(heading)) heading = heading.replace(/\([^()]*\)/g, '');
    const names = /\bis (.*?)(?: layout at\b.*)?$/.exec(heading)?.[1].split(',').reverse() ?? [];
    const inherited = names.map((name) => this.find(name.trim(), contract)).map((base) => (base && this.lineage(base)) ?? []);
    if (inherited.some((list) => !list.length)) return undefined;
    const lineage = [contract];
    for (let lists = [...inherited, inherited.map(([base]) => base)]; lists.some((list) => list.length);) {
      const next = lists.map(([head]) => head).find((head) => head && lists.every((list) => list.indexOf(head) < 1));
      if (!next) return undefined;
      lineage.push(next);
      lists = lists.map((list) => list.filter((one) => one !== next));
    }
    this.#lineages.set(contract, lineage);
    return lineage;
  }
}

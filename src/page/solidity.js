/** Splits Solidity into tokens, for its colours and for its declarations. */

/** @typedef {{ kind: '' | 'comment' | 'string' | 'literal' | 'keyword' | 'type', text: string }} Token */

const KEYWORDS = new Set(`abstract anonymous as assembly assert break calldata case catch constant constructor continue contract default delete do else
  emit enum error event external fallback for function if immutable import indexed interface internal is let library mapping memory modifier new
  override payable pragma private public pure receive require return returns revert storage struct super switch this transient try type unchecked
  using view virtual while`.split(/\s+/));
const LITERAL = /^(\d|(true|false|wei|gwei|ether|seconds|minutes|hours|days|weeks)$)/;
/** By convention, the names of contracts, structs, events and errors are capitalized, and those of constants all capitals. */
const TYPE = /^(address|bool|string|bytes\d*|u?int\d*|[A-Z](?=.*[a-z\d])[A-Za-z\d]*)$/;
const TOKEN = /(\/\/.*|\/\*[^]*?(?:\*\/|$))|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*')|\d[\w.]*|[\w$]+|\s+|[^]/gu;

/**
 * The texts of the tokens add up to the whole text.
 *
 * @param {string} source
 * @returns {Token[]}
 */
export const tokensOf = (source) => Array.from(source.matchAll(TOKEN), ([text, comment, string]) => ({
  kind: comment ? 'comment' : string ? 'string' : KEYWORDS.has(text) ? 'keyword' : LITERAL.test(text) ? 'literal' : TYPE.test(text) ? 'type' : '',
  text,
}));

/**
 * Returns the tokens of each line, with neighbours of one kind joined. An excerpt may begin inside a comment.
 *
 * @param {string} source
 */
export function linesOf(source) {
  const [cut = ''] = /^\s*\*(?:(?!\/\*)[^])*?(?<=\*)\//.exec(source) ?? [];
  /** @type {Token[][]} */
  const lines = [[]];
  for (const { kind, text } of [/** @type {Token} */ ({ kind: 'comment', text: cut }), ...tokensOf(source.slice(cut.length))]) {
    text.split('\n').forEach((part, at) => {
      if (at) lines.push([]);
      const line = lines[lines.length - 1];
      const last = line.at(-1);
      if (last?.kind === kind) last.text += part;
      else if (part) line.push({ kind, text: part });
    });
  }
  return lines;
}

// Puts a marker before each statement and in each branch of some sources.
//
// The markers are placed by solc's syntax tree, so they owe nothing to the node's rules. Each is a call to an account
// without code, which a call trace shows even if its frame reverts. Its gas is its number.

/** @typedef {import('./build.mjs').Sources} Sources */
/** @typedef {{name: string, lines: number[], modifiers: string[]}} Scope a function, with the lines of its header */
/**
 * @typedef {object} Marker a statement, which has `start`; a branch, which has `branch`; or a part of a loop
 * @property {string} path
 * @property {number[]} lines the first and the last line of its statement, without a body
 * @property {Scope} [scope]
 * @property {boolean} [isFatal] whether its frame then reverts
 * @property {number} [start]
 * @property {number} [block]
 * @property {number} [branch]
 * @property {number[]} [rest] for a branch without text: the marker of its statement, and those of its other branches
 */

/** The account that markers call. */
export const MARKER = `0x${'0'.repeat(34)}c0ffee`;

// The return data of the last call is put back, through memory that no contract uses.
const YUL = `function hit$(id$) {
  let size$ := returndatasize()
  if size$ { returndatacopy(0x20000, 0, size$) }
  pop(staticcall(id$, 0xc0ffee, 0, 0, 0, 0))
  if size$ { pop(staticcall(gas(), 4, 0x20000, size$, 0, 0)) }
}`;
// The function of an operator must stay `pure`, so it calls a `view` function through a variable.
const LIBRARY = `library Marker {
  function call(uint256 id) private view { assembly { ${YUL} hit$(id) } }
  function hit(uint256 id) internal pure returns (bool) {
    function(uint256) view viewing = call;
    function(uint256) pure calling;
    assembly { calling := viewing }
    calling(id);
    return true;
  }
}`;

/** Returns the first byte of a node of the syntax tree, and the byte after it. */
function bytesOf(/** @type {any} */ node) {
  const [start, length] = node.src.split(':').map(Number);
  return [start, start + length];
}

/** Adds the markers of a source to `markers`, and returns its text with them. */
function mark(/** @type {string} */ path, /** @type {string} */ text, /** @type {any} */ tree, /** @type {Marker[]} */ markers) {
  const bytes = Buffer.from(text);
  const breaks = [...bytes.entries()].filter(([, byte]) => byte === 10).map(([at]) => at);
  const linesOf = (/** @type {any} */ node) => {
    const body = node.trueBody ?? node.body ?? node.clauses?.[0].block ?? node.cases?.[0];
    const [start, end] = bytesOf(node);
    const last = body && node.nodeType !== 'DoWhileStatement' ? bytesOf(body)[0] : end;
    return [start, last].map((byte) => 1 + breaks.filter((at) => at < byte).length);
  };
  /** @type {[number, string][]} */
  const insertions = [];
  /** @type {{at: number, sides: Marker[]}[]} */
  const forks = [];
  const ids = new Map();
  const visit = (/** @type {any} */ node, /** @type {Scope | undefined} */ outer, /** @type {any} */ around) => {
    // A constant has no instructions of its own.
    if (typeof node !== 'object' || !node || node.constant === true) return;
    const type = node.nodeType ?? '';
    const modifiers = (node.modifiers ?? []).map((/** @type {any} */ { modifierName }) => modifierName.name);
    const scope = /^(Function|Modifier)Definition$/.test(type) ? { name: node.name || node.kind, lines: linesOf(node), modifiers } : outer;
    const own = ids.has(node) ? node : around;
    const add = (/** @type {any} */ of, /** @type {object} */ fields) => markers.push({ path, scope, lines: linesOf(of), ...fields }) - 1;
    // The report numbers the forks of a file by where their first side begins.
    const fork = (/** @type {number} */ at, count = 2) => {
      const sides = Array.from({ length: count }, (_, branch) => add(own ?? node, { branch }));
      forks.push({ at, sides: sides.map((id) => markers[id]) });
      return sides;
    };
    const condition = (/** @type {any} */ test, /** @type {number} */ at) => {
      const [[start, end], [holds, fails]] = [bytesOf(test), fork(at)];
      insertions.push([start, '(('], [end, `) ? Marker.hit(${holds}) : !Marker.hit(${fails}))`]);
      return markers[fails];
    };
    const statement = (/** @type {any} */ inner, /** @type {(id: number) => string} */ call) => {
      if (!inner || /Block$|^YulFunctionDefinition$/.test(inner.nodeType)) return;
      const called = inner.expression?.expression?.name ?? inner.expression?.functionName?.name;
      const [start] = bytesOf(inner);
      ids.set(inner, add(inner, { start, isFatal: inner.nodeType === 'RevertStatement' || called === 'revert' }));
      insertions.push([start, call(ids.get(inner))]);
    };
    if (type === 'InlineAssembly') insertions.push([bytesOf(node.AST)[0] + 1, YUL]);
    for (const inner of node.statements ?? []) statement(inner, (id) => (type === 'YulBlock' ? ` hit$(${id}) ` : `Marker.hit(${id}); `));
    for (const inner of [node.trueBody, node.falseBody, node.body]) statement(inner, (id) => `if (!Marker.hit(${id})) {} else `);
    if (type === 'IfStatement') condition(node.condition, bytesOf(node.trueBody)[0]);
    if (type === 'Conditional') condition(node.condition, bytesOf(node.trueExpression)[0]);
    if (type === 'FunctionCall' && ['require', 'assert'].includes(node.expression.name)) {
      condition(node.arguments[0], bytesOf(node)[1]).isFatal = true;
    }
    const blocks = type === 'YulIf' ? [node.body] : (node.clauses ?? node.cases)?.map((/** @type {any} */ side) => side.block ?? side.body);
    if (blocks) {
      const hasRest = type === 'YulIf' || (type === 'YulSwitch' && node.cases.at(-1).value !== 'default');
      const sides = fork(bytesOf(blocks[0])[0], blocks.length + Number(hasRest));
      const call = (/** @type {number} */ id) => (type === 'TryStatement' ? `Marker.hit(${id});` : ` hit$(${id}) `);
      blocks.forEach((/** @type {any} */ block, /** @type {number} */ index) => insertions.push([bytesOf(block)[0] + 1, call(sides[index])]));
      if (hasRest) markers[sides[blocks.length]].rest = [ids.get(node), ...sides.slice(0, -1)];
    }
    // As in Solidity, the first and the last part of a `for` belong to the loop.
    for (const [key, inner] of Object.entries(node)) if (key !== 'pre' && key !== 'post') visit(inner, scope, own);
    for (const inner of [node.pre, node.post].flatMap((part) => part?.statements ?? [])) {
      insertions.push([bytesOf(inner)[0], ` hit$(${add(inner, {})}) `]);
    }
  };
  visit(tree, undefined, undefined);
  forks.sort((a, b) => a.at - b.at).forEach(({ sides }, block) => sides.forEach((side) => Object.assign(side, { block })));
  let from = 0;
  const parts = insertions.sort(([a], [b]) => a - b).map(([at, inserted]) => bytes.subarray(from, (from = at)) + inserted);
  const operators = [...text.matchAll(/\busing \{(\w+) as /g)].map(([, name]) => `(?<!function ${name}\\(.*)`).join('');
  return `${parts.join('')}${bytes.subarray(from)}\nimport {Marker} from "Marker.sol";\n`.replaceAll(new RegExp(`\\b${operators}pure\\b`, 'g'), 'view');
}

/** Returns the sources with markers, and what each marker stands for. `trees` is the compiler's output. */
export function withMarkers(/** @type {Sources} */ sources, /** @type {any} */ trees) {
  /** @type {Marker[]} */
  const markers = [];
  const marked = Object.entries(sources).map(([path, text]) => [path, mark(path, text, trees.sources[path].ast, markers)]);
  return { marked: { 'Marker.sol': LIBRARY, ...Object.fromEntries(marked) }, markers };
}

/** Returns the numbers of the markers that a frame of a call trace has run itself, in order. */
export const idsOf = (/** @type {any} */ { calls = [] }) => calls.filter(({ to }) => to === MARKER).map(({ gas }) => Number(gas));

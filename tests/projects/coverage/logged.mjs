// Makes each internal function of some sources log its arguments and results, by solc's syntax tree.
//
// A function becomes a wrapper around a private copy of itself. Each value is a call to an account without code, which a
// call trace shows even if its frame reverts.

const [ENTRY, ARGUMENT, EXIT, RESULT] = [0, 1, 2, 3];

// The return data of the last call is put back, through memory that no contract uses. A `pure` function reaches the `view`
// one through a variable.
const LIBRARY = `library Logger {
  function call(uint256 tag, uint256 word) private view { assembly {
    let size := returndatasize()
    returndatacopy(0x20040, 0, size)
    mstore(0x20000, tag)
    mstore(0x20020, word)
    pop(staticcall(0, 0xc0ffee, 0x20000, 64, 0, 0))
    if size { pop(staticcall(gas(), 4, 0x20040, size, 0, 0)) }
  } }
  function log(uint256 tag, uint256 word) internal pure {
    function(uint256, uint256) view viewing = call;
    function(uint256, uint256) pure calling;
    assembly { calling := viewing }
    calling(tag, word);
  }
}`;

const isValue = ({ storageLocation, typeName }) => storageLocation === 'default' && typeName.nodeType !== 'FunctionTypeName';

function wrapped(node, id, textOf) {
  const [inputs, outputs] = [node.parameters.parameters, node.returnParameters.parameters];
  const names = (list, prefix) => list.map((_, index) => `${prefix}$${index}`);
  const declared = (list, prefix) => list.map((one, index) => `${textOf(one).slice(0, -one.name.length || undefined)} ${prefix}$${index}`);
  const logs = (list, prefix, tag) => list.map((one, index) => `{ uint w$; ${isValue(one) ? `assembly { w$ := ${prefix}$${index} }` : ''} Logger.log(${tag}, w$); }`).join('');
  const isFree = node.kind === 'freeFunction';
  const mutability = node.stateMutability.replace('nonpayable', '');
  const attributes = [!isFree && node.visibility, mutability, node.virtual && 'virtual', node.overrides && textOf(node.overrides)].filter(Boolean).join(' ');
  const withResults = (text) => (outputs.length ? text : '');
  return `function ${node.name}(${declared(inputs, 'a')}) ${attributes} ${withResults(`returns (${declared(outputs, 'r')})`)} {
      Logger.log(${ENTRY}, ${id}); ${logs(inputs, 'a', ARGUMENT)}
      ${withResults(`(${names(outputs, 'r')}) =`)} inner$${id}(${names(inputs, 'a')});
      ${logs(outputs, 'r', RESULT)} Logger.log(${EXIT}, 0);
    }
    function inner$${id}${textOf(node.parameters)} ${isFree ? '' : 'private'} ${mutability.replace('payable', '')} ${node.modifiers.map(textOf).join(' ')}
      ${withResults(`returns ${textOf(node.returnParameters)}`)} ${textOf(node.body)}`;
}

/** Returns the sources that log, and the functions by their ids. */
export function withLogs(sources, trees) {
  const [logged, functions] = [{ 'Logger.sol': LIBRARY }, []];
  for (const [path, text] of Object.entries(sources)) {
    const bytes = Buffer.from(text);
    const rangeOf = ({ src }) => src.split(':').map(Number);
    const textOf = (node) => bytes.subarray(rangeOf(node)[0]).toString('utf8', 0, rangeOf(node)[1]);
    const nodes = trees.sources[path].ast.nodes.flatMap((node) => node.nodes ?? node);
    let [result, end] = ['', 0];
    for (const node of nodes.filter(({ kind, body, visibility }) => /^(free)?function$/i.test(kind) && body && visibility !== 'external')) {
      const [start, length] = rangeOf(node);
      result += bytes.toString('utf8', end, start) + wrapped(node, functions.length, textOf);
      end = start + length;
      const [argumentTypes, resultTypes] = [node.parameters, node.returnParameters].map((list) => list.parameters.map((one) => one.typeDescriptions.typeString));
      functions.push({ name: node.name, argumentTypes, resultTypes });
    }
    // The documentation names parameters that the wrappers have renamed.
    logged[path] = `${result}${bytes.toString('utf8', end)}\nimport {Logger} from "Logger.sol";`.replace(/@(param|return|inheritdoc)\b/g, '');
  }
  return { logged, functions };
}

/** Returns the logged calls in a frame of `callTracer`, in the order of their starts. */
export function loggedCalls(frame, functions, calls = []) {
  const open = [];
  for (const inner of frame.calls ?? []) {
    if (!/^0x0+c0ffe.$/.test(inner.to)) {
      loggedCalls(inner, functions, calls);
      continue;
    }
    const [tag, word] = [Number(inner.input.slice(0, 66)), BigInt(`0x${inner.input.slice(66)}`)];
    if (tag === ENTRY) open.push(calls[calls.push({ ...functions[word], arguments: [], results: [] }) - 1]);
    else if (tag === EXIT) open.pop();
    else open.at(-1)[tag === ARGUMENT ? 'arguments' : 'results'].push(word);
  }
  return calls;
}

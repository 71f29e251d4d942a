// Makes each comparison in a check report its two sides, through a call that a trace shows even if
// its frame reverts. The probes are placed by solc's syntax tree, so they owe nothing to the node.

const PROBE = `0x${'c0ffee'.padStart(40, '0')}`;
const LIBRARY = `library Probe {
  function call(uint256 id, bytes memory value) private view {
    assembly { pop(staticcall(id, 0xc0ffee, add(value, 32), 32, 0, 0)) }
  }
  function see(uint256 id, bytes memory value) internal pure returns (bool) {
    function(uint256, bytes memory) view viewing = call;
    function(uint256, bytes memory) pure calling;
    assembly { calling := viewing }
    calling(id, value);
    return true;
  }
}`;

/** Returns source text without its comments and spaces. */
export const squeezed = (text) => text.replace(/\/\/.*|\/\*[^]*?\*\/|\s/g, '');

function* nodesIn(node) {
  if (typeof node !== 'object' || !node) return;
  if (node.nodeType) yield node;
  for (const inner of Object.values(node)) yield* nodesIn(inner);
}

/** A probe evaluates its side once more, which must not change anything. */
const hasEffect = (node) =>
  node.nodeType === 'Assignment' ||
  ['++', '--'].includes(node.operator) ||
  (node.kind === 'functionCall' &&
    !/\b(view|pure)\b/.test(node.expression.typeDescriptions.typeString));

const isRevert = (node) => node.nodeType === 'RevertStatement' || node.name === 'revert';

function conditionOf(node) {
  if (['require', 'assert'].includes(node.expression?.name)) return node.arguments?.[0];
  return node.nodeType === 'IfStatement' && [...nodesIn(node)].some(isRevert) && node.condition;
}

/** Returns the sources with probes, and the side that each probe reports. */
export function withProbes(sources, trees) {
  const [sides, probed] = [[], { 'Probe.sol': LIBRARY }];
  for (const [path, text] of Object.entries(sources)) {
    const [bytes, insertions] = [Buffer.from(text), []];
    const rangeOf = ({ src }, [start, length] = src.split(':').map(Number)) => [
      start,
      start + length,
    ];
    const textOf = (node) => bytes.subarray(...rangeOf(node)).toString();
    for (const node of nodesIn([...nodesIn(trees.sources[path].ast)].map(conditionOf))) {
      if (!/^([<>]=?|[=!]=)$/.test(node.operator) || [...nodesIn(node)].some(hasEffect)) continue;
      const probes = [node.leftExpression, node.rightExpression].map((side) => {
        const id =
          sides.push({
            text: squeezed(textOf(side)),
            comparison: squeezed(textOf(node)),
            isConstant: side.isPure,
          }) - 1;
        const type = node.commonType.typeString;
        return `Probe.see(${id}, abi.encode(${/^bytes\d+$/.test(type) ? type : ''}(${textOf(side)})))`;
      });
      const [start, end] = rangeOf(node);
      insertions.push([start, `(${probes.join(' && ')} && `], [end, ')']);
    }
    let from = 0;
    const parts = insertions
      .sort(([a], [b]) => a - b)
      .map(([at, inserted]) => bytes.subarray(from, (from = at)) + inserted);
    probed[path] = `${parts.join('')}${bytes.subarray(from)}\nimport {Probe} from "Probe.sol";\n`;
  }
  return { probed, sides };
}

/** Returns the frames of a call trace from the outermost one down to the origin of its failure. */
export function failedFrames(frame) {
  const last = frame.calls?.findLast(({ to }) => to !== PROBE);
  return [frame, ...(last?.error && last.output === frame.output ? failedFrames(last) : [])];
}

/** Returns the sides that a frame has evaluated, with their values, in order. */
export const sidesIn = ({ calls = [] }, sides) =>
  calls
    .filter(({ to }) => to === PROBE)
    .map(({ gas, input }) => ({ ...sides[Number(gas)], word: BigInt(input) }));

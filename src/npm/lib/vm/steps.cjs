// Converts the traces of one execution to ganache's `step` and `console.log` events.

'use strict';

/**
 * @typedef {(method: string, ...params: unknown[]) => Promise<any>} Call
 * @typedef {{type: string, from: string, to?: string, input: string, calls?: Frame[]}} Frame a frame of geth's `callTracer`
 * @typedef {[kind: string, fields: object]} VmEvent
 *
 * @typedef {object} Execution
 * @property {Call} call
 * @property {(options: object) => Promise<any>} trace
 * @property {unknown} stateBlock the block on whose state the execution's block begins
 * @property {boolean} hasBufferStack
 */

const CONSOLE_ADDRESS = '0x000000000000000000636f6e736f6c652e6c6f67';
const EMPTY_ACCOUNT = {
  nonce: 0,
  balance: 0,
  storageRoot: '0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421',
  codeHash: '0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470',
};
const STARTS_FRAME = /^(CALL|CALLCODE|DELEGATECALL|STATICCALL|CREATE2?)$/;
/** ganache reports only the constant part of a fee. These are the instructions that have another part too, from Berlin on. */
const CONSTANT_FEES = /** @type {[RegExp, number][]} */ ([
  [/^(BALANCE|EXTCODE.*|SLOAD|SSTORE|(DELEGATE|STATIC)?CALL|CALLCODE|RETURN|REVERT|INVALID)$/, 0],
  [/^(MLOAD|MSTORE8?|.*COPY)$/, 3],
  [/^EXP$/, 10],
  [/^SHA3$/, 30],
  [/^LOG/, 375],
  [/^SELFDESTRUCT$/, 5000],
  [/^CREATE/, 32000],
]);

const digitsOf = (/** @type {string} */ hex) => hex.replace(/^0x/, '');
const bytesOf = (/** @type {string} */ hex) => Buffer.from(digitsOf(hex), 'hex');

/** @type {(frame: Frame) => Frame[]} */
const withDescendants = (frame) => [frame, ...(frame.calls ?? []).flatMap(withDescendants)];

/** @type {(argument: {type: string, value: string}) => unknown} */
function consoleValue({ type, value }) {
  if (type.includes('int')) return BigInt(value);
  if (type === 'bool') return value === 'true';
  return type === 'string' ? value : value.toLowerCase();
}

/** @type {(call: Call, frame: Frame | undefined) => Promise<VmEvent[]>} */
async function consoleEvents(call, frame) {
  if (frame?.to !== CONSOLE_ADDRESS) return [];
  const [{ consoleArguments }] = await call('cluster_decode', [{ to: frame.to, input: frame.input }]);
  return consoleArguments ? [['console.log', { logs: consoleArguments.map(consoleValue) }]] : [];
}

/** @type {(frame: Frame) => VmEvent} */
const messageEvent = ({ type, to, input }) => ['message', { to: to && !type.startsWith('CREATE') ? bytesOf(to) : undefined, data: bytesOf(input) }];

/** Returns the fields that all steps of a frame share, and the frames that it starts. */
async function enter(/** @type {Execution} */ { call, stateBlock }, /** @type {Frame} */ frame) {
  // The trace lacks the address of a creation that has failed.
  const codeAddress = frame.to ?? `0x${'0'.repeat(40)}`;
  const address = /DELEGATECALL|CALLCODE/.test(frame.type) ? frame.from : codeAddress;
  const { nonce, balance, storageRoot, codeHash } = (await call('eth_getAccount', address, stateBlock)) ?? EMPTY_ACCOUNT;
  const account = { nonce: BigInt(nonce), balance: BigInt(balance), stateRoot: bytesOf(storageRoot), codeHash: bytesOf(codeHash) };
  return { shared: { account, address: bytesOf(address), codeAddress: bytesOf(codeAddress) }, children: (frame.calls ?? []).values() };
}

/** Returns a function that converts the words of stacks. It remembers them, because most stay for many steps. */
function wordReader(/** @type {boolean} */ hasBufferStack) {
  const known = new Map();
  return (/** @type {string} */ word) => {
    if (!known.has(word)) {
      const number = BigInt(`0x${digitsOf(word)}`);
      const digits = number.toString(16);
      known.set(word, hasBufferStack ? bytesOf(digits.length % 2 ? `0${digits}` : digits) : number);
    }
    return known.get(word);
  };
}

/** Converts an entry of an opcode trace, in geth's or in ganache's form. */
function stepFields(/** @type {any} */ { op, pc, gas, gasCost, refund = 0 }, /** @type {Buffer} */ memory, /** @type {unknown[]} */ stack) {
  const name = op === 'KECCAK256' ? 'SHA3' : op;
  return {
    gasLeft: BigInt(gas),
    gasRefund: BigInt(refund),
    memory,
    memoryWordCount: BigInt(memory.length / 32),
    opcode: { name, fee: CONSTANT_FEES.find(([names]) => names.test(name))?.[1] ?? Number(gasCost) },
    pc: BigInt(pc),
    returnStack: [],
    stack,
  };
}

/**
 * Returns the events between `before` and `after`. It asks only for the traces that the listeners need.
 * @param {Execution} execution
 * @param {(kind: string) => boolean} wants
 * @returns {Promise<VmEvent[]>}
 */
async function eventsOf(execution, wants) {
  if (!['step', 'console.log', 'message'].some(wants)) return [];
  const root = await execution.trace({ tracer: 'callTracer' });
  if (wants('message')) return withDescendants(root).filter(({ type }) => STARTS_FRAME.test(type)).map(messageEvent);
  if (!wants('step')) return (await Promise.all(withDescendants(root).map((frame) => consoleEvents(execution.call, frame)))).flat();
  const { structLogs } = await execution.trace({ enableMemory: true, onlyChangedMemory: true, disableStorage: true });
  /** @type {VmEvent[]} */
  const events = [];
  const frames = [];
  const readWord = wordReader(execution.hasBufferStack);
  let nextFrame = root;
  let memory = Buffer.alloc(0);
  for (const [index, entry] of structLogs.entries()) {
    // In ganache, the step of an SSTORE already includes its refund.
    if (entry.op === 'SSTORE' && structLogs[index + 1]?.depth === entry.depth) entry.refund = structLogs[index + 1].refund;
    const depth = entry.depth - structLogs[0].depth;
    if (depth === frames.length) frames.push(await enter(execution, nextFrame));
    frames.length = depth + 1;
    if (entry.memory) memory = Buffer.from(entry.memory.join('').replaceAll('0x', ''), 'hex');
    const data = Object.assign(stepFields(entry, memory, entry.stack.map(readWord)), frames[depth].shared, { depth: BigInt(depth) });
    events.push(['step', { data }]);
    if (!STARTS_FRAME.test(entry.op)) continue;
    nextFrame = frames[depth].children.next().value;
    events.push(...(await consoleEvents(execution.call, nextFrame)));
  }
  return events;
}

module.exports = { eventsOf };

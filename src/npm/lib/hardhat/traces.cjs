// Reads call traces to print `console.log` before the response, as Hardhat does.

'use strict';

const { ESTIMATES, blockOf } = require('./errors.cjs');

/** @typedef {import('./errors.cjs').Call} Call */
/** @typedef {{to?: string, input: string, calls?: Frame[]}} Frame */

/** The address of the console without its leading zeros, as it stands in a contract's code. */
const CONSOLE = '636f6e736f6c652e6c6f67';
const CONSOLE_ADDRESS = `0x${CONSOLE.padStart(40, '0')}`;
const TRACER = { tracer: 'callTracer' };
const CODE_CARRIERS = new Set(['eth_sendTransaction', 'eth_sendRawTransaction', 'eth_call', 'hardhat_setCode']);
const MAY_MINE = /^(eth_send|eth_getTransactionReceipt|(evm|hardhat)_mine)/;

/** @type {(frame: Frame) => Frame[]} */
const innerFrames = ({ calls = [] }) => calls.flatMap((frame) => [frame, ...innerFrames(frame)]);

/** @type {(call: Call, request: object, block: unknown, stateOverrides?: object) => Promise<Frame>} */
const traceCall = (call, request, block, stateOverrides) => call('debug_traceCall', request, block, { ...TRACER, stateOverrides });

const warnOfLostLogs = (/** @type {Error} */ error) => console.warn(`praline: no console.log: ${error.message}`);

/** Prints the `console.log` of one chain. The node's own output would arrive after the test that has caused it. */
class ConsolePrinter {
  #call;
  #decode;
  /** Nothing is traced until a request has carried code that can log. */
  #isNeeded = false;
  /** The transactions that are not printed yet. */
  #hashes = new Set();
  /** The call of a fill that has just failed. viem may go on to estimate it, which is all that Hardhat would print. */
  #filled = '';

  /**
   * @param {Call} call
   * @param {(inputs: Buffer[]) => Promise<string[]>} decode
   */
  constructor(call, decode) {
    this.#call = call;
    this.#decode = decode;
  }

  /**
   * Prints what a request has logged.
   * @param {string} method
   * @param {any[]} params
   * @param {{hash?: unknown, hasFailed?: boolean}} outcome
   */
  async after(method, params, { hash, hasFailed }) {
    this.#isNeeded ||= CODE_CARRIERS.has(method) && JSON.stringify(params).includes(CONSOLE);
    if (!this.#isNeeded) return;
    if (method === 'eth_call' || (ESTIMATES.has(method) && hasFailed)) {
      const { from, to, value, input, data = input } = params[0];
      const key = JSON.stringify([from, to, value, data]);
      const isRepeated = method === 'eth_estimateGas' && key === this.#filled;
      this.#filled = method === 'eth_fillTransaction' ? key : '';
      if (!isRepeated) await this.#print(traceCall(this.#call, params[0], blockOf(method, params), params[2]));
    }
    if (method.startsWith('eth_send') && typeof hash === 'string') this.#hashes.add(hash);
    if (MAY_MINE.test(method)) await this.printMined();
  }

  /** Whether a transaction that may log still waits for its block. */
  get isWaiting() {
    return this.#hashes.size > 0;
  }

  /** Prints what the transactions have logged that were mined since the last call. */
  async printMined() {
    for (const waiting of this.#hashes) {
      const transaction = await this.#call('eth_getTransactionByHash', waiting);
      if (transaction?.blockHash === null) continue;
      this.#hashes.delete(waiting);
      if (transaction) await this.#print(this.#call('debug_traceTransaction', waiting, TRACER));
    }
  }

  async #print(/** @type {Promise<Frame>} */ trace) {
    const tree = await trace.catch(warnOfLostLogs);
    const logs = (tree ? innerFrames(tree) : []).filter(({ to }) => to === CONSOLE_ADDRESS);
    if (logs.length === 0) return;
    for (const line of await this.#decode(logs.map(({ input }) => Buffer.from(input.slice(2), 'hex')))) console.log(line);
  }
}

/** @param {number | bigint} number */
const hex = (number) => `0x${number.toString(16)}`;

module.exports = { CONSOLE_ADDRESS, ConsolePrinter, hex, warnOfLostLogs };

// Makes the errors that Hardhat's network throws, from those of a node.

'use strict';

/** @typedef {(method: string, ...params: unknown[]) => Promise<any>} Call */
/** @typedef {{contract?: string, function?: string, file?: string, line?: number, address?: string}} Frame */
/** @typedef {Error & {code: number, data?: any}} NodeError */

/** The code of a failed execution. */
const REVERTED = 3;

/** viem fills a transaction instead of estimating it if a node can, which Hardhat's cannot. */
const ESTIMATES = new Set(['eth_estimateGas', 'eth_fillTransaction']);

/** Formats a frame as Hardhat does. */
function frameLine(/** @type {Frame} */ { contract, function: name, file, line, address }) {
  const place = file ? `${file}${line ? `:${line}` : ''}` : (address ?? 'unknown');
  return `\n    at ${contract ?? '<UnrecognizedContract>'}.${name ?? '<unknown>'} (${place})`;
}

class ChainError extends Error {
  /** Takes the caller's stack, below any frames of Solidity. */
  retrace(/** @type {Frame[]} */ frames = []) {
    const caller = { stack: '' };
    Error.captureStackTrace(caller, this.retrace);
    this.stack = `${this.name}: ${this.message}${frames.map(frameLine).join('')}${caller.stack.replace(/^.*/, '')}`;
  }
}

/** Any error but a failed execution. Hardhat knows it by `_isProviderError`. */
class ProviderError extends ChainError {
  /** @param {{message: string, code: number, data?: unknown}} error */
  constructor({ message, code, data }) {
    super(message);
    Object.assign(this, { name: 'ProviderError', code, data });
    Object.defineProperty(this, '_isProviderError', { value: true });
  }
}

/** A failed execution. */
class SolidityError extends ChainError {
  #frames;

  /**
   * @param {string} message
   * @param {{data: string, transactionHash?: string, frames: Frame[]}} failure
   */
  constructor(message, { data, transactionHash, frames }) {
    super(message);
    this.name = 'SolidityError';
    this.code = REVERTED;
    this.data = data;
    this.transactionHash = transactionHash;
    this.#frames = frames;
    // Waffle reads the last entry, which is the innermost. ethers copies all into its message.
    this.stackTrace = frames.length > 0 ? frames.map((frame) => frameLine(frame).trim()).reverse() : ['at <unknown>'];
    // The reporter of Hardhat 3 looks for this among an error's causes.
    this.solidityStack = this.stackTrace.toReversed().join('\n').replaceAll(/^at /gm, '');
  }

  /** Node would shorten a deeply nested cause to its name, and viem wraps an error several times. */
  [Symbol.for('nodejs.util.inspect.custom')]() {
    return this.stack;
  }

  retrace() {
    super.retrace(this.#frames);
  }
}

/**
 * Returns the block on which a call or an estimate runs.
 * @type {(method: string, params: unknown[]) => unknown}
 */
const blockOf = (method, params) => params[1] ?? (method === 'eth_call' ? 'latest' : 'pending');

/**
 * Returns Hardhat's error for a request that the node has just refused.
 * @type {(call: Call, method: string, params: unknown[], error: NodeError) => Promise<Error>}
 */
async function hardhatError(call, method, params, error) {
  const isSend = method === 'eth_sendTransaction' || method === 'eth_sendRawTransaction';
  const data = error.data?.data ?? error.data;
  if (typeof data !== 'string' || !(isSend || method === 'eth_call' || ESTIMATES.has(method))) return new ProviderError(error);
  const hash = isSend ? (error.data.txHash ?? (await call('eth_getBlockByNumber', 'latest', false)).transactions.at(-1)) : undefined;
  const block = blockOf(method, params);
  const trace = await call('debug_stackTrace', ...(isSend ? [hash, null] : [params[0], block]), { check: false }).catch(() => null);
  // A call with overrides runs otherwise without them.
  const isSame = trace?.data === data && params.length < 3;
  return new SolidityError(error.message, { data, transactionHash: isSame ? hash : undefined, frames: isSame ? trace.frames : [] });
}

module.exports = { ESTIMATES, ChainError, ProviderError, SolidityError, blockOf, hardhatError };

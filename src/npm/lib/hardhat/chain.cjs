// Stands in for one chain of Hardhat's network: a branch of a node, on one socket.

'use strict';

const { EventEmitter } = require('node:events');
const { hasHistory } = require('../defaults.cjs');
const { ChainError, SolidityError, hardhatError } = require('./errors.cjs');
const { afterRequest, beforeRequest, saveFailures } = require('./failed-tests.cjs');
const { noteRequest, setLogging } = require('./log.cjs');
const { branchFor, providerAt } = require('./nodes.cjs');
const { chosenDate, configOf, warn } = require('./settings.cjs');
const { ConsolePrinter, hex, warnOfLostLogs } = require('./traces.cjs');

/**
 * @typedef {import('./settings.cjs').Network} Network
 *
 * @typedef {object} Project
 * @property {import('./settings.cjs').Paths} paths
 * @property {string[]} flags the user's further flags for nodes
 * @property {(inputs: Buffer[]) => Promise<string[]>} decodeLogs Hardhat's decoder of `console.log`
 * @property {object} [failure] the fields in which a failed execution's error differs from Hardhat 3's
 */

/** Methods that only Hardhat's own tasks call, with their results. The node reads compilations by itself. */
const ANSWERS = new Map(Object.entries({ hardhat_getStackTraceFailuresCount: 0, hardhat_addCompilationResult: true }));
/** Methods whose result stays until a cheat changes it. They are half of a suite's requests. */
const STEADY = new Set(['eth_chainId', 'eth_accounts', 'net_version', 'web3_clientVersion']);
/** A subscription would be quicker, but would get a message for each block of a long `hardhat_mine`. */
const POOL_POLL_MS = 200;

/** An EIP-1193 provider with the events of Hardhat's. The first request starts it. */
class HardhatChain extends EventEmitter {
  #name;
  #network;
  #project;
  /** @type {{name: string, address: string, provider: ReturnType<typeof providerAt>, printer: ConsolePrinter} | undefined} */
  #branch;
  /** @type {Promise<unknown>} */
  #last = Promise.resolve();
  #steady = new Map();
  /** @type {NodeJS.Timeout | undefined} */
  #poolTimer;

  /**
   * @param {string} name
   * @param {Network} network
   * @param {Project} project
   */
  constructor(name, network, project) {
    super();
    this.#name = name;
    this.#network = { ...network };
    this.#project = project;
  }

  /** @param {{method: string, params?: any}} request */
  async request({ method, params = [] }) {
    try {
      return await this.#inTurn(() => this.#answer(method, params));
    } catch (error) {
      if (error instanceof SolidityError) Object.assign(error, this.#project.failure);
      // Only here the stack has the frames of the test.
      if (error instanceof ChainError) error.retrace();
      throw error;
    }
  }

  /** hardhat-tracer calls this method of Hardhat's provider. */
  _setVerboseTracing(/** @type {boolean} */ isOn) {
    if (isOn) warn("hardhat-tracer gets no traces, because it needs Hardhat's own EVM. Run with PRALINE_HARDHAT=off to use it, or pass --praline-trace instead");
  }

  /** Deletes the branch. */
  close() {
    return this.#inTurn(() => saveFailures().then(() => this.#leave()));
  }

  /**
   * Hardhat answers in the order of the calls, and suites rely on that where they omit an `await`.
   * @template T
   * @param {() => Promise<T>} work
   */
  #inTurn(work) {
    const result = this.#last.then(work);
    this.#last = result.catch(() => {});
    return result;
  }

  /** @type {(method: string, params: unknown[], isOwn: boolean) => Promise<any>} */
  #send(method, params, isOwn) {
    const { name, provider } = /** @type {any} */ (this.#branch);
    noteRequest(name, method, isOwn);
    return provider.request({ method, params });
  }

  /** @type {import('./errors.cjs').Call} A request of the plugin itself. */
  #call = (method, ...params) => this.#send(method, params, true);

  /** @type {(method: string, params: any[]) => Promise<any>} */
  async #answer(method, params) {
    if (ANSWERS.has(method)) return ANSWERS.get(method);
    await beforeRequest(method);
    if (method === 'hardhat_reset') return this.#reset(params[0]?.forking);
    const { name, printer } = this.#branch ?? (await this.#enter(this.#network.forking));
    if (this.#steady.has(method)) return JSON.parse(this.#steady.get(method));
    let result;
    try {
      result = await this.#send(method, params, false);
    } catch (refusal) {
      const error = await hardhatError(this.#call, method, params, /** @type {any} */ (refusal));
      await afterRequest(this.#call, method, params, { hash: /** @type {SolidityError} */ (error).transactionHash, hasFailed: true });
      if (!(error instanceof SolidityError)) throw error;
      await printer.after(method, params, { hash: error.transactionHash, hasFailed: true });
      if (method === 'eth_call' && !this.#network.throwOnCallFailures) return error.data;
      throw error;
    }
    if (STEADY.has(method)) this.#steady.set(method, JSON.stringify(result));
    else if (!method.startsWith('eth_')) this.#steady.clear();
    if (method === 'hardhat_setLoggingEnabled') this.#log(name, params[0]);
    if (method === 'evm_revert') this.emit('hardhatNetworkRevertSnapshot');
    await afterRequest(this.#call, method, params, { hash: result?.transactionHash ?? result });
    await printer.after(method, params, { hash: result });
    this.#watchPool();
    return result;
  }

  /** @type {(branch: string, isOn: boolean) => void} */
  #log(branch, isOn) {
    this.#network.loggingEnabled = isOn;
    setLogging(branch, isOn);
  }

  /** Moves to a new branch. If that fails, the present one stays. */
  async #enter(/** @type {Network | undefined} */ forking) {
    const { paths, flags, decodeLogs } = this.#project;
    const block = forking?.enabled ? forking.blockNumber?.toString() : undefined;
    const config = configOf({ ...this.#network, forking }, paths);
    const made = await branchFor({ name: this.#name, config, flags, root: paths.root, block });
    const provider = providerAt(`${made.address}/branch/${made.name}`);
    // The node's own chain is at the block and the time of its first order.
    const date = chosenDate(this.#network);
    if (forking?.enabled && !made.isFirst && (block === undefined || block !== made.block)) {
      await provider.send('hardhat_reset', [{ forking: { blockNumber: block && hex(BigInt(block)) } }]);
    } else if (!forking?.enabled && !hasHistory(flags)) {
      await provider.send('hardhat_reset');
    } else if (!forking?.enabled && date !== undefined) {
      await provider.send('evm_setTime', [date]);
    }
    provider.on('message', (message) => {
      this.emit('notification', message.data);
      this.emit('message', message);
    });
    await this.#leave();
    this.#log(made.name, this.#network.loggingEnabled);
    return (this.#branch = { name: made.name, address: made.address, provider, printer: new ConsolePrinter(this.#call, decodeLogs) });
  }

  /** While transactions wait, prints the `console.log` of blocks that no request mines, such as those of an interval. */
  #watchPool() {
    if (this.#poolTimer || !this.#branch?.printer.isWaiting) return;
    const look = async () => {
      this.#poolTimer = undefined;
      await this.#branch?.printer.printMined();
      this.#watchPool();
    };
    this.#poolTimer = setTimeout(() => this.#inTurn(look).catch(warnOfLostLogs), POOL_POLL_MS).unref();
  }

  async #leave() {
    if (!this.#branch) return;
    const { name, address, provider } = this.#branch;
    this.#branch = undefined;
    this.#steady.clear();
    setLogging(name, false);
    await provider.disconnect();
    const node = providerAt(address);
    await node.request({ method: 'branch_delete', params: [name] }).finally(() => node.disconnect());
  }

  /** As in Hardhat, a reset without `forking` leaves a fork. */
  async #reset(/** @type {Network | undefined} */ forking) {
    await this.#enter(forking && { ...forking, enabled: true, url: forking.jsonRpcUrl });
    this.emit('hardhatNetworkReset');
    return true;
  }
}

module.exports = { HardhatChain };

// Stands in for one chain of Hardhat's network: a branch, or the main chain for `hardhat node`.

'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { EventEmitter } = require('node:events');
const { isDeepStrictEqual } = require('node:util');
const { PORT_FLAGS, SAVING, among } = require('../branch-flags.cjs');
const { hasHistory } = require('../defaults.cjs');
const { FORK_SECRET_FLAGS } = require('../secrets.cjs');
const { setTimeout } = require('../timers.cjs');
const { Clients, LOCAL, currentClient } = require('./clients.cjs');
const { ChainError, ProviderError, SolidityError, hardhatError } = require('./errors.cjs');
const { beforeRequest, currentTest, saveFailures } = require('./failed-tests.cjs');
const { QUIET, branchFor, flagsForTests, logged, ownNodeFor, providerAt } = require('./nodes.cjs');
const { chosenDate, configOf, intervalOf, warn } = require('./settings.cjs');
const { ConsolePrinter, hex, warnOfLostLogs } = require('./traces.cjs');

/**
 * @typedef {import('./settings.cjs').Network} Network
 *
 * @typedef {import('./clients.cjs').Client} Client
 *
 * @typedef {object} Project
 * @property {import('./settings.cjs').Paths} paths
 * @property {string[]} flags the user's further flags for nodes
 * @property {(inputs: Buffer[]) => Promise<string[]>} decodeLogs Hardhat's decoder of `console.log`
 * @property {object} [failure] the fields in which a failed execution's error differs from Hardhat 3's
 *
 * @typedef {object} Place where a chain runs
 * @property {string} address
 * @property {string} node the address of its node
 * @property {Record<string, string>} [headers] the proof of the owner, if the address has no secret path
 * @property {ReturnType<typeof providerAt>} provider
 * @property {() => Promise<unknown>} end deletes the branch, or stops the node
 */

/** Methods that only Hardhat's own tasks call, with their results. The node reads compilations by itself. */
const ANSWERS = new Map(Object.entries({ hardhat_getStackTraceFailuresCount: 0, hardhat_addCompilationResult: true }));
/** Methods whose result stays until a cheat changes it. They are half of a suite's requests. */
const STEADY = new Set(['eth_chainId', 'eth_accounts', 'net_version', 'web3_clientVersion']);
/** A subscription would be quicker, but would get a message for each block of a long `hardhat_mine`. */
const POOL_POLL_MS = 200;
const INVALID_PARAMS = -32602;

/** The flags that take rights from local programs, or whose secrets a new node would send to any URL. */
const GUARDING = ['--anonymous', '--no-cheats', ...FORK_SECRET_FLAGS];

/** @type {{isPublic: boolean, chain?: HardhatChain} | undefined} The task `node`, with its chain once that has started. */
let serving;
const serveNextChain = (/** @type {boolean} */ isPublic) => void (serving = { isPublic });
const servedChain = () => serving?.chain;

/** @type {AsyncLocalStorage<{chain?: HardhatChain}>} */
const search = new AsyncLocalStorage();

/** Returns the chain below the wrappers of a provider of Hardhat, if it has one. */
async function chainBehind(/** @type {{request(call: object): Promise<unknown>}} */ provider) {
  /** @type {{chain?: HardhatChain}} */
  const found = {};
  // Another network may not know the method.
  await search.run(found, () => provider.request({ method: 'hardhat_getStackTraceFailuresCount' })).catch(() => {});
  return found.chain;
}

/** An EIP-1193 provider with the events of Hardhat's. The first request starts it. */
class HardhatChain extends EventEmitter {
  /** Whether other machines can reach a server of this chain. */
  isPublic = false;
  #name;
  #network;
  #project;
  /** @type {(Place & {quiet: Place['provider'], clients: InstanceType<typeof Clients>, printer: InstanceType<typeof ConsolePrinter>}) | undefined} */
  #place;
  #isServed = false;
  /** @type {Client | undefined} The client of a request that names none. Without one, it is the owner's. */
  #defaultClient;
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
    const found = search.getStore();
    if (found) found.chain = this;
    // Hardhat 2 asks one of these before it sets its exit code, so they must not wait for a test's
    // request.
    if (ANSWERS.has(method)) return ANSWERS.get(method);
    const test = currentTest();
    const client = currentClient.getStore() ?? this.#defaultClient;
    try {
      return await this.#inTurn(() => this.#answer(method, params, test, client));
    } catch (error) {
      if (error instanceof SolidityError) Object.assign(error, this.#project.failure);
      // Only here the stack has the frames of the test.
      if (error instanceof ChainError) error.retrace();
      throw error;
    }
  }

  /** @type {InstanceType<typeof Clients>['admit']} Asks the node about a client of Hardhat's server. */
  admit(request, transport, listener) {
    return this.#inTurn(async () => {
      const { clients } = this.#place ?? (await this.#enter(this.#network.forking));
      return clients.admit(request, transport, listener);
    });
  }

  /** Ends the owner's rights for `hardhat node`, in case its server or a wrapper loses track of a client. */
  expectClients() {
    if (this.#isServed) this.#defaultClient = LOCAL;
  }

  /** hardhat-tracer calls this method of Hardhat's provider. */
  _setVerboseTracing(/** @type {boolean} */ isOn) {
    if (isOn) warn("hardhat-tracer gets no traces, because it needs Hardhat's own EVM. Run with PRALINE_HARDHAT=off to use it, or pass --praline-trace instead");
  }

  /** Ends the chain. */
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

  /** @type {import('./errors.cjs').Call} A request of the plugin itself, which is not printed. */
  #call = (method, ...params) => {
    const { provider, quiet } = /** @type {any} */ (this.#place);
    return (logged.has(this) ? quiet : provider).request({ method, params });
  };

  /** @type {(method: string, params: any[], test: ReturnType<typeof currentTest>, client?: Client) => Promise<any>} */
  async #answer(method, params, test, client) {
    const request = await beforeRequest(this.#call, method, params);
    if (method === 'hardhat_reset') return this.#reset(params[0]?.forking, client);
    const { printer } = this.#place ?? (await this.#enter(this.#network.forking));
    const provider = this.#providerOf(client);
    const steady = this.#steady.get(method);
    if (steady?.provider === provider) return JSON.parse(steady.text);
    let result;
    try {
      result = await provider.request({ method, params });
    } catch (refusal) {
      const error = await hardhatError(this.#call, method, params, /** @type {any} */ (refusal));
      test?.note(this.#call, request, { hash: /** @type {InstanceType<typeof SolidityError>} */ (error).transactionHash, hasFailed: true });
      if (!(error instanceof SolidityError)) throw error;
      await printer.after(method, params, { hash: error.transactionHash, hasFailed: true });
      if (method === 'eth_call' && !this.#network.throwOnCallFailures) return error.data;
      throw error;
    }
    if (STEADY.has(method)) this.#steady.set(method, { provider, text: JSON.stringify(result) });
    else if (!method.startsWith('eth_')) this.#steady.clear();
    if (method === 'hardhat_setLoggingEnabled') this.#setLogging(params[0]);
    if (method === 'evm_revert' || method === 'baseline_restore') this.emit('hardhatNetworkRevertSnapshot');
    test?.note(this.#call, request, { hash: result?.transactionHash ?? result });
    await printer.after(method, params, { hash: result });
    this.#watchPool();
    return result;
  }

  /**
   * @param {Client} [client]
   * @returns {Place['provider']}
   */
  #providerOf(client) {
    const { provider, clients } = /** @type {any} */ (this.#place);
    return client ? clients.providerOf(client) : provider;
  }

  /** Passes on the events of a connection's subscriptions. */
  #listenTo(/** @type {Place['provider']} */ provider) {
    provider.on('message', (message) => {
      this.emit('notification', message.data);
      this.emit('message', message);
    });
    return provider;
  }

  #setLogging(/** @type {boolean} */ isOn) {
    this.#network.loggingEnabled = isOn;
    logged[isOn ? 'add' : 'delete'](this);
  }

  /** Moves to a new chain. If that fails, the present one stays. */
  async #enter(/** @type {Network | undefined} */ forking) {
    if (serving && !serving.chain) {
      serving.chain = this;
      this.#isServed = true;
      this.isPublic = serving.isPublic;
    }

    const { paths, flags, decodeLogs } = this.#project;
    const order = {
      name: this.#name,
      config: configOf({ ...this.#network, forking, isPublic: this.isPublic }, paths, this.#isServed ? 'both' : 'parent'),
      flags: this.#isServed ? flags : flagsForTests(flags, paths.root),
      root: paths.root,
      block: forking?.enabled ? forking.blockNumber?.toString() : undefined,
    };
    const place = await (this.#isServed ? this.#startNode(order, forking) : this.#makeBranch(order, forking?.enabled));
    this.#listenTo(place.provider);

    await this.#leave();
    this.#setLogging(this.#network.loggingEnabled);
    if (this.#network.loggingEnabled) await place.provider.send('hardhat_setLoggingEnabled', [true]);
    return (this.#place = {
      ...place,
      quiet: providerAt(place.address, { ...place.headers, ...QUIET }),
      clients: new Clients(place.node, (headers) => this.#listenTo(providerAt(place.address, headers))),
      printer: new ConsolePrinter(this.#call, decodeLogs),
    });
  }

  /** @type {(order: import('./nodes.cjs').Order, forking?: Network) => Promise<Place>} */
  async #startNode(order, forking) {
    const node = await ownNodeFor(order).catch((error) => {
      // The directory of a fork may lack the config's settings for a plain chain, as those of 0.9
      // do.
      if (!forking?.enabled || !/ was made with /.test(error.message)) throw error;
      const config = configOf({ ...this.#network, forking, isPublic: this.isPublic }, this.#project.paths, 'fork');
      return ownNodeFor({ ...order, config }).catch(() => Promise.reject(error));
    });
    console.log(`Praline's block explorer is at http://${node.address}`);
    const end = () => node.provider.disconnect().then(() => node.process.stop());
    const { address, headers } = node;
    return { address, node: address, headers, provider: providerAt(address, headers), end };
  }

  /** @type {(order: import('./nodes.cjs').Order, isFork: boolean) => Promise<Place>} */
  async #makeBranch(order, isFork) {
    const { block, flags } = order;
    const made = await branchFor(order);
    const address = `${made.address}/branch/${made.name}`;
    const provider = providerAt(address);

    // The node's own chain is at the block and the time of its first order.
    const date = chosenDate(this.#network);
    if (isFork && !made.isFirst && (block === undefined || block !== made.block)) {
      await provider.send('hardhat_reset', [{ forking: { blockNumber: block && hex(BigInt(block)) } }]);
    } else if (!isFork && !hasHistory(flags)) {
      await provider.send('hardhat_reset');
    } else if (!isFork && date !== undefined) {
      await provider.send('evm_setTime', [date]);
    }

    const interval = intervalOf(this.#network);
    if (interval > 0 && among(flags, ['-b', '--block-time', '--no-mining']).length === 0) {
      await provider.send('evm_setIntervalMining', [interval]);
    }

    const end = () => {
      const node = providerAt(made.address);
      return node.request({ method: 'branch_delete', params: [made.name] }).finally(() => node.disconnect());
    };
    return { address, node: made.address, provider, end };
  }

  /** While transactions wait, prints the `console.log` of blocks that no request mines, such as those of an interval. */
  #watchPool() {
    if (this.#poolTimer || !this.#place?.printer.isWaiting) return;
    const look = async () => {
      this.#poolTimer = undefined;
      await this.#place?.printer.printMined();
      this.#watchPool();
    };
    this.#poolTimer = setTimeout(() => this.#inTurn(look).catch(warnOfLostLogs), POOL_POLL_MS).unref();
  }

  async #leave() {
    if (!this.#place) return;
    const { provider, quiet, clients, end } = this.#place;
    this.#place = undefined;
    this.#steady.clear();
    logged.delete(this);
    await Promise.all([provider.disconnect(), quiet.disconnect(), clients.disconnect()]);
    await end();
  }

  /** As in Hardhat, a reset without `forking` leaves a fork. */
  async #reset(/** @type {Network | undefined} */ forking, /** @type {Client | undefined} */ client) {
    const obstacle = this.#obstacleFor(client) ?? (await this.#obstacleToNewNode());
    if (this.#place && obstacle) {
      this.#checkHeaders(forking, obstacle);
      const reset = this.#providerOf(client).request({ method: 'hardhat_reset', params: [{ forking }] });
      await reset.catch((refusal) => Promise.reject(new ProviderError(refusal)));
      this.#steady.clear();
    } else {
      await this.#checkBaseline();
      await this.#enter(forking && { ...forking, enabled: true, url: forking.jsonRpcUrl });
    }
    this.emit('hardhatNetworkReset');
    return true;
  }

  /** The plugin would replace the chain as its owner, so the node must judge a client that may lack rights. */
  #obstacleFor(/** @type {Client | undefined} */ client) {
    if (!client) return undefined;
    if (client.kind !== LOCAL.kind || client.authorization) return 'a web page, another machine or a token';
    const [flag] = among(this.#project.flags, GUARDING);
    return flag && `\`${flag}\``;
  }

  /** A second node could not share the files or the port of the first one, and would lack its other chains. */
  async #obstacleToNewNode() {
    if (!this.#isServed || !this.#place) return undefined;
    const [flag] = among(this.#project.flags, [...SAVING, ...PORT_FLAGS, '--ipc']);
    if (flag) return `\`${flag}\``;
    return (await this.#call('chain_list')).length > 0 ? 'named chains' : undefined;
  }

  /** The node refuses a reset of a chain with a baseline, but never sees one that replaces it. */
  async #checkBaseline() {
    const baseline = this.#place && (await this.#call('baseline_get'));
    if (!baseline) return;
    const message =
      `a reset would remove the baseline at block ${baseline.blockNumber}; ` +
      'return to it with `baseline_restore`, or remove it first with `baseline_drop`';
    throw new ProviderError({ code: INVALID_PARAMS, message });
  }

  /** A running node keeps the headers with which it was started. */
  #checkHeaders(/** @type {Network | undefined} */ forking, /** @type {string} */ obstacle) {
    const wanted = forking?.httpHeaders ?? {};
    if (Object.keys(wanted).length === 0 || isDeepStrictEqual(wanted, this.#network.forking?.httpHeaders)) return;
    const message = `praline: with ${obstacle}, \`hardhat_reset\` cannot change \`httpHeaders\`; set them in the \`forking\` of your config`;
    throw new ProviderError({ code: INVALID_PARAMS, message });
  }
}

module.exports = { HardhatChain, chainBehind, serveNextChain, servedChain };

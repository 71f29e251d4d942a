// `cluster(options)`: runs N nodes in processes that can be killed, paused, isolated and restarted one by one.

'use strict';

const { EventEmitter } = require('node:events');
const { writeFileSync } = require('node:fs');
const net = require('node:net');
const { join } = require('node:path');
const { applyAfterStart, forkProvider, initialAccounts, nested, writeAccountKeys } = require('./chain.cjs');
const { configText, keepClock, makeKeys, recall, remember } = require('./config.cjs');
const { NodeProcess, makeFolder, removeFolder } = require('./node-process.cjs');
const { OptionError, readOptions } = require('./options.cjs');
const { Provider } = require('./provider.cjs');
const { makeOwner } = require('./secrets.cjs');
const { now, sleep } = require('./timers.cjs');

const NODES_MAX = 15;
/** The number of attempts with new ports: another process may take a port between its choice and its use. */
const ATTEMPTS = 3;
/** The time for which a start waits for the chains of the option `chains`. */
const CHAINS_LIMIT_MS = 30_000;

/** Finds free ports; all stay bound until the last is found, so that they differ. */
async function freePorts(count) {
  const servers = Array.from({ length: count }, () => net.createServer());
  const ports = await Promise.all(
    servers.map(
      (server) =>
        new Promise((resolve, reject) => {
          server.once('error', reject).listen(0, '127.0.0.1', () => resolve(server.address().port));
        }),
    ),
  );
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

class Cluster extends EventEmitter {
  #read;
  #folder;
  #dataDir;
  #nodes = [];
  #owner = makeOwner();
  #bridge;
  #gateway;
  #gatewayAddress;
  #closing;

  /** @private Use `cluster(options)`. */
  constructor(read, folder) {
    super();
    this.#read = read;
    this.#folder = folder;
    this.#dataDir = read.local.dbPath === undefined ? join(folder, 'data') : String(read.local.dbPath);
  }

  static async start(options) {
    const read = readOptions(options, { isCluster: true });
    const count = Number(read.local.nodes ?? 3);
    if (!Number.isInteger(count) || count < 1 || count > NODES_MAX) {
      throw new OptionError('nodes', `${read.local.nodes} is not a whole number from 1 to ${NODES_MAX}`);
    }
    for (let attempt = 1; ; attempt += 1) {
      const cluster = new Cluster(read, makeFolder());
      try {
        await cluster.#start(count);
        return cluster;
      } catch (error) {
        await cluster.close();
        if (attempt === ATTEMPTS || !/in use/i.test(error.message)) throw error;
      }
    }
  }

  async #start(count) {
    if (this.#read.local.provider) this.#bridge = await forkProvider(this.#read);
    const ports = await freePorts(2 * count);
    const { dbPath } = this.#read.local;
    // All nodes must have the same genesis block, so its time is set here and not by each node.
    const { keys = makeKeys(count), genesisTimestamp = Math.floor(now() / 1000) } = recall(dbPath);
    if (keys.length !== count) throw new OptionError('nodes', `the data in ${dbPath} is that of ${keys.length} nodes`);
    keepClock(this.#read.config, recall(dbPath));
    remember(dbPath, { keys, genesisTimestamp, clock: this.#read.config.chain?.clock });
    (this.#read.config.chain ??= {}).genesis_timestamp ??= genesisTimestamp;
    const members = Array.from({ length: count }, (_, index) => ({
      ...keys[index],
      rpc: `127.0.0.1:${ports[index]}`,
      peer: `127.0.0.1:${ports[count + index]}`,
    }));
    writeFileSync(join(this.#folder, 'config.toml'), configText(this.#read, members, { allowFaults: true }), { mode: 0o600 });
    this.#nodes = members.map(({ rpc }, index) => ({
      name: `node${index + 1}`,
      address: rpc,
      process: undefined,
      isPaused: false,
      index,
    }));
    this.providers = this.#nodes.map(
      (node) =>
        new Provider({
          start: async () => node.address,
          stop: async () => {},
          options: () => nested(this.#read.flat),
          initialAccounts: () => this.getInitialAccounts(),
          headers: this.#owner.headers,
        }),
    );
    await Promise.all(this.#nodes.map((node) => this.#startNode(node)));
    const { accountKeysPath } = this.#read.local;
    if (accountKeysPath !== undefined) writeAccountKeys(accountKeysPath, this.getInitialAccounts());
    // A response of each node proves that it has a leader and has caught up.
    await Promise.all(this.providers.map((provider) => provider.request({ method: 'eth_blockNumber' })));
    await applyAfterStart(this.#nodes[0].address, this.getInitialAccounts(), this.#read, this.#owner.headers);
    await this.#awaitChains();
    if (this.#read.local.gateway) await this.#startGateway();
  }

  /** The gateway has a process of its own, so that it survives the loss of any node. */
  async #startGateway() {
    const { logger, quiet } = this.#read.local;
    const onLine = logger && !quiet ? (line) => logger.log(`gateway: ${line}`) : undefined;
    this.#gateway = new NodeProcess(['gateway', '--port', '0', ...this.urls], { cwd: this.#folder, onLine });
    this.#gatewayAddress = await this.#gateway.started;
  }

  /** Members create the chains of their config in the background, when they have a leader. */
  async #awaitChains() {
    let missing = (this.#read.config.cluster?.chains ?? []).map((chain) => chain.split('@')[0]);
    for (const end = now() + CHAINS_LIMIT_MS; missing.length > 0; ) {
      if (now() > end) throw new Error(`praline cannot start: it has not created ${missing.join(', ')}; check \`networks\``);
      const listed = await this.providers[0].listChains();
      missing = missing.filter((name) => !listed.some((chain) => chain.name === name));
      if (missing.length > 0) await sleep(20);
    }
  }

  async #startNode(node) {
    const { logger, quiet } = this.#read.local;
    const args = ['node', '--config', join(this.#folder, 'config.toml'), '--node', node.name, '--data-dir', this.#dataDir];
    args.push(...this.#read.flags);
    // A node measures the project around its working directory.
    const measures = ['contracts.coverage', 'contracts.gasReport'].some((option) => this.#read.flat.get(option));
    const child = new NodeProcess(args, {
      env: { ...this.#owner.env, PRALINE_CONFIG_KEYS: 'test' },
      cwd: measures ? process.cwd() : this.#folder,
      onLine: logger && !quiet ? (line) => logger.log(`${node.name}: ${line}`) : undefined,
      accountsFile: join(this.#folder, `${node.name}.json`),
    });
    node.process = child;
    node.isPaused = false;
    child.ended.then((end) => {
      if (!child.isStopping) this.emit('exit', node.index, end);
    });
    await child.started;
  }

  #node(index) {
    const node = this.#nodes[index];
    if (!node)
      throw new RangeError(`praline: there is no node ${index}; nodes are numbered from 0 to ${this.#nodes.length - 1}`);
    return node;
  }

  #running() {
    return this.#nodes.filter(({ process: child, isPaused }) => child && !child.hasEnded && !isPaused);
  }

  /** The gateway's HTTP address, or `undefined` without the option `gateway`. */
  get url() {
    return this.#gatewayAddress && `http://${this.#gatewayAddress}`;
  }

  get webSocketUrl() {
    return this.#gatewayAddress && `ws://${this.#gatewayAddress}`;
  }

  /** The HTTP addresses, also of nodes that are down. */
  get urls() {
    return this.#nodes.map(({ address }) => `http://${address}`);
  }

  get webSocketUrls() {
    return this.#nodes.map(({ address }) => `ws://${address}`);
  }

  /** The names of the nodes in the config and in `cluster_status`. */
  get names() {
    return this.#nodes.map(({ name }) => name);
  }

  getInitialAccounts() {
    return initialAccounts(this.#node(0).process.startedSync(), this.#read);
  }

  /** Returns the number of the leader, as reported by the running nodes; `undefined` without a leader. */
  async leader() {
    for (const { index } of this.#running()) {
      const status = await this.providers[index].request({ method: 'cluster_status' }).catch(() => undefined);
      const leader = this.#nodes.find(({ name }) => name === status?.leader);
      if (leader && this.#running().includes(leader)) return leader.index;
    }
    return undefined;
  }

  /** Makes a branch in the memory of a node: a copy of the chain with a provider of its own. */
  async branch(options, index = 0) {
    return this.providers[this.#node(index).index].branch(options);
  }

  /** Kills a node with SIGKILL, as in a crash. Acknowledged writes are on disk. */
  async kill(index) {
    await this.#node(index).process.kill();
  }

  /** Stops a node if it runs, and starts it again on its data. */
  async restart(index) {
    const node = this.#node(index);
    await node.process.stop();
    await this.#startNode(node);
  }

  /** Suspends a node with SIGSTOP: it keeps its connections, but does not respond. Not on Windows. */
  pause(index) {
    if (process.platform === 'win32') throw new Error('praline: Windows cannot pause a process');
    const node = this.#node(index);
    node.process.signal('SIGSTOP');
    node.isPaused = true;
  }

  resume(index) {
    const node = this.#node(index);
    node.process.signal('SIGCONT');
    node.isPaused = false;
  }

  /**
   * Cuts the network between groups of nodes, `[[0], [1, 2]]`. All other nodes are one more group. Clients still reach every
   * node. The partition ends after `seconds`, or after the node's own limit.
   */
  async partition(groups, seconds) {
    const named = groups.map((group) => group.map((index) => this.#node(index).name));
    return this.#order('cluster_partition', seconds === undefined ? [named] : [named, seconds]);
  }

  /** Ends a partition. */
  async heal() {
    return this.#order('cluster_heal', []);
  }

  /** Sends a command through each running node, because one node cannot reach all others across a partition. */
  async #order(method, params) {
    const nodes = this.#running();
    if (nodes.length === 0) throw new Error(`praline: no node runs that could be asked for ${method}`);
    const outcomes = await Promise.allSettled(nodes.map(({ index }) => this.providers[index].request({ method, params })));
    const refused = outcomes.filter(({ status }) => status === 'rejected');
    if (refused.length === outcomes.length) throw refused[0].reason;
    const obeyed = new Set(outcomes.flatMap(({ value }) => value?.applied ?? []));
    const missing = nodes.filter(({ name }) => !obeyed.has(name)).map(({ name }) => name);
    if (missing.length > 0) throw new Error(`praline: ${method} did not reach ${missing.join(', ')}`);
  }

  /** Stops all nodes, and removes their data unless `database.dbPath` is given. */
  close() {
    this.#closing ??= (async () => {
      await Promise.all((this.providers ?? []).map((provider) => provider.disconnect()));
      await this.#gateway?.stop();
      await Promise.all(this.#nodes.map((node) => node.process?.stop()));
      this.#bridge?.stop();
      removeFolder(this.#folder);
    })();
    return this.#closing;
  }
}

module.exports = { Cluster };

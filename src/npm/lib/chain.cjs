// Runs a chain of one node in a process, for `provider` and `server`.

'use strict';

const { writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { bridge } = require('./bridge.cjs');
const { storageFlags } = require('./branch-flags.cjs');
const { configText, keepClock, makeKeys, recall, remember } = require('./config.cjs');
const { defaultsBeside, flagValue, isGanache, isLikeGanache } = require('./defaults.cjs');
const { needsThread, post, startThread } = require('./network.cjs');
const { NodeProcess, makeFolder, removeFolder } = require('./node-process.cjs');
const { GANACHE_OPTIONS, OptionError, readOptions } = require('./options.cjs');
const { Provider } = require('./provider.cjs');
const { makeOwner, privatePath, splitSecrets } = require('./secrets.cjs');

/** ganache's groups from `group.name` → value. */
function nested(flat) {
  const groups = {};
  for (const [option, value] of flat) {
    const [group, name] = option.split('.');
    (groups[group] ??= {})[name] = value;
  }
  return groups;
}

/** Converts the output of `--config-out` to ganache's form. Given accounts have their given balances. */
function initialAccounts(written, read) {
  const given = new Map(read.accounts.map(({ secretKey, index, balance }) => [secretKey?.toLowerCase() ?? index, balance]));
  const flagged = flagValue(read.flags, ['--balance', '-e', '--wallet.defaultBalance']);
  const [whole, part = ''] = (flagged ?? read.config.accounts?.balance_ether ?? '10000').split('.');
  const common = BigInt(whole + part.padEnd(18, '0'));
  return Object.fromEntries(
    written.available_accounts.map((address, index) => {
      const secretKey = written.private_keys[index];
      const isNamed = (account) => account === String(index) || account.toLowerCase() === address.toLowerCase();
      const unlocked = !read.local.lock || (read.config.chain?.unlocked ?? []).some(isNamed);
      return [address, { unlocked, secretKey, balance: given.get(secretKey.toLowerCase()) ?? given.get(index) ?? common }];
    }),
  );
}

/** Writes ganache's file of keys. */
function writeAccountKeys(file, accounts) {
  const entries = Object.entries(accounts);
  const keys = {
    addresses: Object.fromEntries(entries.map(([account]) => [account, account])),
    private_keys: Object.fromEntries(entries.map(([account, { secretKey }]) => [account, secretKey])),
  };
  writeFileSync(file, JSON.stringify(keys), { mode: 0o600 });
}

/** Serves `fork.provider` at a URL for the config, and returns the bridge. */
async function forkProvider({ local, config, flags }) {
  const made = await bridge(local.provider);
  (config.fork ??= {}).url = made.url;
  // ganache reports a provider's error at once.
  if (isLikeGanache(flags)) config.fork.retries = 0;
  return made;
}

/** Returns whether one file is both loaded and written, and so carries the chain from run to run. */
function isKeptInDump(flags) {
  const [loaded, written] = ['--load-state', '--dump-state'].map((name) => flagValue(flags, [name, '--state']));
  return loaded !== undefined && written !== undefined && resolve(loaded) === resolve(written);
}

/** Applies the options that need a running node: those about the addresses of dev accounts, and the time of a fork. */
async function applyAfterStart(address, accounts, { local: { coinbase, dbPath }, config, flags }, headers) {
  const calls = Object.entries(accounts).flatMap(([account, { unlocked }]) => (unlocked ? [] : [['personal_lockAccount', account]]));
  if (Number.isInteger(coinbase)) {
    const account = Object.keys(accounts)[coinbase];
    if (!account) throw new OptionError('miner.coinbase', `there is no account ${coinbase}`);
    calls.push(['anvil_setCoinbase', account]);
  }
  // Under `--like ganache`, the node mines a block at this time by itself. A stored fork keeps its clock.
  if (config.fork?.url && config.chain?.clock && !dbPath && !isLikeGanache(flags)) calls.push(['evm_setTime', Number(config.chain.genesis_timestamp)]);
  for (const [method, ...params] of calls) {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const { error } = JSON.parse((await post(`http://${address}`, body, { headers })).text);
    if (error) throw new Error(`praline cannot start: ${method}: ${error.message}`);
  }
}

class Chain {
  constructor(options, { isPrivate = false, habits = {} } = {}) {
    /** The provider's settings in which the versions of ganache differ. */
    this.habits = habits;
    this.read = readOptions(options, { defaults: defaultsBeside });
    for (const option of ['cluster.nodes', 'cluster.gateway']) {
      if (this.read.flat.has(option)) throw new Error(`praline: \`${option}\` is for \`cluster(options)\``);
    }
    this.path = isPrivate ? privatePath(this.read.flags) : '';
    this.owner = makeOwner();
    this.process = undefined;
    /** Whether the node keeps this program running: a server does, a provider does not. */
    this.keepsRunning = false;
  }

  /** Starts the node once, and returns its address. */
  start({ port = 0, host = '127.0.0.1' } = {}) {
    if (!this.ready) {
      const spawn = () => this.#spawn(port, host);
      this.bridge = this.read.local.provider && forkProvider(this.read);
      this.ready = (this.bridge ? this.bridge.then(spawn) : spawn()).then((address) => this.#prepare(address));
      this.ready.catch(() => this.stop());
    }
    return this.ready;
  }

  #spawn(port, host) {
    const { local, config, flags, accounts } = this.read;
    const memory = recall(local.dbPath);
    keepClock(config, memory);
    this.keys = memory.keys ?? makeKeys(1);
    const hasSecretFlag = Object.keys(splitSecrets(flags).variables).some((name) => /ACCOUNT|MNEMONIC|SEED/.test(name));
    const hasPhrase = config.accounts?.mnemonic !== undefined || hasSecretFlag || accounts.length > 0;
    if (!hasPhrase && memory.mnemonic) (config.accounts ??= {}).mnemonic = memory.mnemonic;
    this.folder = makeFolder();
    const file = join(this.folder, 'config.toml');
    const member = { rpc: `127.0.0.1:${port}`, peer: '127.0.0.1:0', ...this.keys[0] };
    writeFileSync(file, configText(this.read, [member]), { mode: 0o600 });
    const args = ['--config', file, '--host', host === 'localhost' ? '127.0.0.1' : host];
    args.push(...(local.dbPath ? ['--data-dir', String(local.dbPath)] : storageFlags(flags)));
    args.push(...flags);
    // A dump cannot keep a random mnemonic, so its chain has the default accounts.
    const losesPhrase = !local.dbPath && flagValue(flags, ['--data-dir']) === undefined && isKeptInDump(flags);
    // Unlike a flag, a variable conflicts with no flag that sets the accounts.
    const random = !hasPhrase && !memory.mnemonic && !losesPhrase && isGanache(flags) ? { PRALINE_MNEMONIC_RANDOM: '12' } : {};
    const env = { ...random, ...this.owner.env, PRALINE_CONFIG_KEYS: 'test' };
    const logger = local.logger ?? console;
    const onLine = local.quiet ? () => {} : (line) => logger.log(line);
    this.process = new NodeProcess(args, { cwd: process.cwd(), env, onLine, path: this.path, accountsFile: join(this.folder, 'accounts.json') });
    return this.process.started;
  }

  async #prepare(address) {
    const { accountKeysPath, dbPath } = this.read.local;
    const written = this.process.startedSync();
    const accounts = initialAccounts(written, this.read);
    remember(dbPath, { keys: this.keys, mnemonic: written.wallet?.mnemonic, clock: this.read.config.chain?.clock });
    if (accountKeysPath !== undefined) writeAccountKeys(accountKeysPath, accounts);
    await applyAfterStart(address, accounts, this.read, this.owner.headers);
    this.process.hold(this.keepsRunning);
    this.hasStarted = true;
    this.mnemonic = written.wallet?.mnemonic;
    return address;
  }

  options() {
    if (!isLikeGanache(this.read.flags)) return nested(this.read.flat);
    const defaults = GANACHE_OPTIONS.filter((row) => row.default !== undefined).map((row) => [row.name, row.default]);
    const options = nested([...JSON.parse(JSON.stringify(defaults)), ...this.read.flat]);
    options.wallet.totalAccounts = Number(this.read.config.accounts?.count ?? options.wallet.totalAccounts) + this.read.accounts.length;
    if (this.hasStarted) options.wallet.mnemonic ??= this.mnemonic;
    return options;
  }

  /** Returns a provider that starts and stops this chain. */
  makeProvider() {
    return new Provider({
      start: () => this.start(),
      stop: () => this.stop(),
      options: () => this.options(),
      initialAccounts: () => this.accounts(),
      isLikeGanache: isLikeGanache(this.read.flags),
      isSequential: this.read.local.asyncRequestProcessing === false,
      logged: () => this.logged(),
      headers: this.owner.headers,
      ...this.habits,
    });
  }

  /** Resolves when the logger has the lines of all answered requests. Jest fails on a late line. */
  async logged() {
    if (!this.read.local.quiet) await this.process?.readOutput();
  }

  accounts() {
    this.start();
    // The node needs this program's event loop for its start.
    if (this.bridge && !this.hasStarted) throw new Error('praline: with `fork.provider`, await a request before `getInitialAccounts`');
    return initialAccounts(this.process.startedSync(), this.read);
  }

  async stop() {
    const made = await this.bridge?.catch(() => undefined);
    await this.process?.stop();
    made?.stop();
    if (this.folder) removeFolder(this.folder);
  }
}

/** Starts a node for this program only, and returns its provider. */
function privateProvider(options, habits) {
  const chain = new Chain(options, { isPrivate: true, habits });
  const made = chain.makeProvider();
  // As in ganache, the node starts at once; if that fails, the first request rejects.
  chain.start().catch(() => {});
  if (needsThread()) startThread();
  return made;
}

module.exports = { Chain, applyAfterStart, forkProvider, initialAccounts, nested, privateProvider, writeAccountKeys };

// Types of the npm package `praline-node`: ganache's programmatic API and clusters.

import { EventEmitter } from 'node:events';

/** The parameters of a request by EIP-1193. */
export interface RequestArguments {
  readonly method: string;
  readonly params?: readonly unknown[] | object;
}

export interface JsonRpcRequest {
  readonly id: number | string;
  readonly jsonrpc?: string;
  readonly method: string;
  readonly params?: readonly unknown[] | object;
}

export interface JsonRpcResponse<Result = any> {
  readonly id: number | string;
  readonly jsonrpc: string;
  readonly result?: Result;
  readonly error?: { readonly code: number; readonly message: string; readonly data?: unknown };
}

/** An account with its own key and balance. */
export interface AccountOption {
  /** 32 bytes, as `0x…` or as bytes. Default: a random key. */
  secretKey?: string | Uint8Array;
  /** In wei. */
  balance: string | number | bigint;
}

export interface Logger {
  log(message?: unknown, ...rest: unknown[]): void;
}

type Quantity = string | number | bigint;

export interface ChainOptions {
  /** Default: 1337 as in ganache; for clusters 31337. */
  chainId?: number;
  /** Default: the chain id. */
  networkId?: number;
  /** Time of the genesis block. Default: now. */
  time?: Date | string | number | null;
  /** From `frontier` to `amsterdam`. Default: `bpo2`. */
  hardfork?: string;
  allowUnlimitedContractSize?: boolean;
  allowUnlimitedInitCodeSize?: boolean;
  /** With `false`, the provider runs one request at a time. */
  asyncRequestProcessing?: boolean;
  vmErrorsOnRPCResponse?: boolean;
  /** Praline's own option: the program whose error codes and messages are used. Default: `"ganache"`; for clusters `"geth"`. */
  errors?: 'ganache' | 'geth' | 'anvil' | 'hardhat';
  /** Praline's own option: the path of geth's `genesis.json`, which also sets the chain id. */
  genesis?: string;
}

/** Any EIP-1193 provider. */
export interface ForkProvider {
  request(args: any): Promise<unknown>;
}

/** A provider from before EIP-1193. */
export type LegacyForkProvider = { send(payload: any, callback: any): void } | { sendAsync(payload: any, callback: any): void };

export interface ForkOptions {
  /** `http(s)://…` or `ws(s)://…`, with `@BLOCK` at the end for a certain block. */
  url?: string | URL;
  /** In place of `url`. */
  provider?: ForkProvider | LegacyForkProvider;
  /** Default: `"latest"`. */
  blockNumber?: Quantity;
  /** The number of blocks before the latest one. Default: 0. */
  preLatestConfirmations?: number;
  username?: string;
  password?: string;
  jwt?: string;
  userAgent?: string;
  origin?: string;
  headers?: ReadonlyArray<string | { name: string; value: string }>;
  requestsPerSecond?: number;
  disableCache?: boolean;
  /** No effect. */
  deleteCache?: boolean;
}

/** Praline's own options: paths of dumps in anvil's format. */
export interface StateOptions {
  /** Loaded at the start if it exists, and written at the end. */
  file?: string;
  load?: string;
  dump?: string;
}

/** Praline's own options: the compiler's output, and what is measured with it. */
export interface ContractsOptions {
  /** A project, or a directory of artifacts. Default: the project around the working directory; for clusters only if they measure. */
  artifacts?: string;
  /** Whether coverage is measured. A path also names the lcov file that `close` or `disconnect` writes. */
  coverage?: boolean | string;
  /** Whether gas is measured by function. A path also names the JSON file that `close` or `disconnect` writes. */
  gasReport?: boolean | string;
}

export interface DatabaseOptions {
  /** The folder of the chain's data. Default: memory; for clusters a temporary folder. */
  dbPath?: string;
}

export interface LoggingOptions {
  quiet?: boolean;
  /** Default: the console; for clusters no output. */
  logger?: Logger;
  /** Whether parameters and results of requests are logged. */
  verbose?: boolean;
  /** Whether each instruction of transactions is logged. */
  debug?: boolean;
  /** A file for all output. */
  file?: string;
}

export interface MinerOptions {
  /** Seconds between blocks. Default: 0, which mines a block for each transaction at once. */
  blockTime?: number;
  blockGasLimit?: Quantity;
  /** An address, or the number of a dev account. */
  coinbase?: string | number;
  extraData?: string;
  /** Whether a transaction's hash is returned after its block is mined, which is the default, or before. */
  instamine?: 'eager' | 'strict';
  /** Seconds between the timestamps of two blocks. Default: the clock's time. */
  timestampIncrement?: 'clock' | Quantity;
  /** The gas price of transactions without one. */
  defaultGasPrice?: Quantity;
  /** The difficulty of blocks before the merge. */
  difficulty?: Quantity;
  /** The gas limit of transactions without one. Default: an estimate. */
  defaultTransactionGasLimit?: 'estimate' | Quantity;
  callGasLimit?: Quantity;
  /** The percentage by which a replacement must pay more. */
  priceBump?: Quantity;
}

export interface WalletOptions {
  /** Default: 10. */
  totalAccounts?: number;
  /** Default: a new one each time; for clusters `test test … junk`. */
  mnemonic?: string;
  /** The seed of ganache's deterministic accounts. Not for clusters. */
  seed?: string | number;
  /** Whether ganache's fixed mnemonic is used, `myth like … collect`. */
  deterministic?: boolean;
  hdPath?: string | readonly string[];
  /** In ether. Default: 1000; for clusters 10000. */
  defaultBalance?: number | string;
  /** The accounts, instead of those of a mnemonic. */
  accounts?: readonly AccountOption[];
  /** Addresses that can send transactions without a key. */
  unlockedAccounts?: ReadonlyArray<string | number>;
  /** A file for addresses and keys. */
  accountKeysPath?: string;
  /** Whether the dev accounts start locked, except for `unlockedAccounts`. */
  lock?: boolean;
  /** Must be empty, because dev accounts have no passphrase. */
  passphrase?: string;
}

export interface ServerListenOptions {
  /** Only `true`. */
  ws?: boolean;
  /** Only `"/"`. */
  rpcEndpoint?: string;
  /** No effect. */
  wsBinary?: boolean | 'auto';
  /** No effect. */
  chunkSize?: number;
  /** No effect: `listen` takes the port. */
  port?: number;
  /** No effect: `listen` takes the host. */
  host?: string;
}

/** Praline's own options: further chains, each at `/chain/NAME`. */
export interface ChainsOptions {
  /** A network's name is a fork of it, `NAME@BLOCK` one at that block, and a number an empty chain with that id. */
  chains?: ReadonlyArray<string | number>;
  /** The URLs of the networks that chains may fork, by name. */
  networks?: Readonly<Record<string, string | URL>>;
}

export interface ClusterOnlyOptions extends ChainsOptions {
  /** The number of nodes, up to 15. Default: 3. */
  nodes?: number;
  /** Also starts a gateway, whose URL keeps working when a node fails. */
  gateway?: boolean;
  /** The consistency of reads of `latest`. Default: `"linearizable"`. */
  reads?: 'linearizable' | 'local';
  /** The time for which a write waits for a leader. */
  writeTimeoutMs?: number;
  heartbeatIntervalMs?: number;
  electionTimeoutMinMs?: number;
  electionTimeoutMaxMs?: number;
}

/** ganache's old flat names, which still work. */
export interface LegacyOptions {
  allowUnlimitedContractSize?: boolean;
  asyncRequestProcessing?: boolean;
  chainId?: number;
  _chainId?: number;
  _chainIdRpc?: number;
  network_id?: number;
  networkId?: number;
  time?: Date | string | number;
  hardfork?: string;
  vmErrorsOnRPCResponse?: boolean;
  db_path?: string;
  debug?: boolean;
  logger?: Logger;
  verbose?: boolean;
  quiet?: boolean;
  blockTime?: number;
  gasPrice?: Quantity;
  gasLimit?: Quantity;
  callGasLimit?: Quantity;
  instamine?: 'eager' | 'strict';
  total_accounts?: number;
  accounts?: readonly AccountOption[];
  seed?: string | number;
  mnemonic?: string;
  unlocked_accounts?: ReadonlyArray<string | number>;
  secure?: boolean;
  account_keys_path?: string;
  default_balance_ether?: number;
  hd_path?: string;
  hdPath?: string;
  deterministic?: boolean;
  locked?: boolean;
  /** Has no effect. */
  keepAliveTimeout?: number;
  /** Has no effect. */
  forkCacheSize?: number;
  port?: number;
  host?: string;
  fork_block_number?: Quantity;
  ws?: boolean;
}

export interface ProviderOptions extends LegacyOptions, ChainsOptions {
  flavor?: 'ethereum';
  chain?: ChainOptions;
  contracts?: ContractsOptions;
  database?: DatabaseOptions;
  fork?: ForkOptions | string | URL | ForkProvider | LegacyForkProvider;
  state?: StateOptions;
  /** Praline's own option: further arguments of `praline`, or for a cluster of `praline node`. */
  flags?: readonly string[];
  logging?: LoggingOptions;
  miner?: MinerOptions;
  wallet?: WalletOptions;
}

export interface ServerOptions extends ProviderOptions {
  server?: ServerListenOptions;
}

export interface ClusterOptions extends ProviderOptions {
  nodes?: number;
  gateway?: boolean;
  cluster?: ClusterOnlyOptions;
}

export interface InitialAccount {
  readonly unlocked: boolean;
  readonly secretKey: string;
  /** In wei. */
  readonly balance: bigint;
}

/** An EIP-1193 error with the node's code and data. Code 4900: the connection is closed. */
export class ProviderRpcError extends Error {
  readonly code: number;
  readonly data?: unknown;
}

/** The error for an unknown option or an invalid value. */
export class OptionError extends Error {
  readonly option: string;
}

export interface SubscriptionMessage {
  readonly type: 'eth_subscription';
  readonly data: { readonly subscription: string; readonly result: any };
}

export interface SubscriptionNotification {
  readonly jsonrpc: '2.0';
  readonly method: 'eth_subscription';
  readonly params: { readonly subscription: string; readonly result: any };
}

/** The state of the EVM before an instruction. */
export interface VmStepData {
  /** The executing account as it was before the transaction's block. */
  readonly account: { readonly nonce: bigint; readonly balance: bigint; readonly stateRoot: Buffer; readonly codeHash: Buffer };
  readonly address: Buffer;
  readonly codeAddress: Buffer;
  readonly depth: bigint;
  readonly gasLeft: bigint;
  readonly gasRefund: bigint;
  readonly memory: Buffer;
  readonly memoryWordCount: bigint;
  readonly opcode: { readonly name: string; readonly fee: number };
  readonly pc: bigint;
  readonly returnStack: bigint[];
  readonly stack: bigint[];
}

/** All events of one transaction or call have the same `context`. */
export interface VmEvent {
  readonly context: object;
}

export interface ProviderEvents {
  'ganache:vm:tx:before': [event: VmEvent];
  'ganache:vm:tx:step': [event: VmEvent & { readonly data: VmStepData }];
  'ganache:vm:tx:console.log': [event: VmEvent & { readonly logs: Array<string | bigint | boolean> }];
  'ganache:vm:tx:after': [event: VmEvent];
  message: [message: SubscriptionMessage];
  data: [notification: SubscriptionNotification];
  connect: [info: { readonly chainId: string }];
  disconnect: [error: ProviderRpcError];
  error: [error: Error];
}

type Callback<Answer> = (error: Error | null, answer?: Answer) => void;

export interface GasReportOptions {
  /** Whether the counts begin again after the report. */
  readonly reset?: boolean;
}

export interface CoverageOptions {
  /** Whether the counts begin again after the report. */
  readonly reset?: boolean;
  /** Sources that are left out by default. */
  readonly include?: ReadonlyArray<'dependencies' | 'tests' | 'scripts'>;
  /** Whether undecided lines are left out. By default, they are listed without hits. */
  readonly skipUndecided?: boolean;
}

/** The gas that the calls of a function have used. */
export interface FunctionGas {
  readonly contract: string;
  /** A signature such as `transfer(address,uint256)`, or `deployment`. */
  readonly function: string;
  readonly calls: number;
  readonly min: number;
  readonly median: number;
  readonly max: number;
}

export interface CreateChainOptions {
  /** 1 to 64 letters, digits, `-` and `_`. */
  readonly name: string;
  /** `network` is a name in the option `networks`. */
  readonly fork?: { readonly network: string; readonly block?: number };
  /** The chain to copy: `main`, `NAME` or `NAME/branch/BRANCH`. It excludes `fork` and `hardfork`. */
  readonly from?: string;
  /** Default: the source's, else the name if it is a number, else the main chain's, followed by the network's for a fork. */
  readonly chainId?: number;
  readonly hardfork?: string;
  /** Seconds between blocks. Default: a block for each transaction. */
  readonly blockTime?: number;
  /** The seconds without clients after which the chain is deleted; 0, the default: never. */
  readonly ttl?: number;
}

export interface ChainSummary {
  readonly name: string;
  readonly url: string;
  readonly chainId: number;
  readonly network: string | null;
  readonly forkBlock: number | null;
  readonly blockNumber: number;
  /** The stored size. */
  readonly bytes: number;
  /** The Unix time at which it is deleted, unless a client comes. */
  readonly expiresAt: number | null;
  /** Whether it is in the option `chains`. */
  readonly configured: boolean;
  readonly asleep: boolean;
  /** Its estimated memory. */
  readonly memoryBytes?: number;
  /** The node counts these three from its start. */
  readonly requests?: number;
  readonly gasUsed?: number;
  readonly upstreamCalls?: number;
  /** The name of the token that has created it. */
  readonly creator?: string | null;
}

export interface RefreshOptions {
  /** Default: the network's latest block. */
  readonly block?: Quantity;
  /** Whether it only reports. */
  readonly dryRun?: boolean;
}

/** A value that both the fork and its network have changed. All values are `0x…`. */
export interface ForkConflict {
  readonly address: string;
  readonly field: 'balance' | 'nonce' | 'codeHash' | 'storage';
  readonly slot: string | null;
  readonly before: string;
  readonly network: string;
  readonly kept: string;
}

export interface RefreshReport {
  readonly dryRun: boolean;
  readonly fromBlock: number;
  readonly toBlock: number;
  readonly keptAccounts: number;
  readonly keptSlots: number;
  readonly droppedBlocks: number;
  readonly droppedTransactions: number;
  readonly conflicts: ForkConflict[];
}

export interface Provider extends EventEmitter, AnyEvents {
  /** Resolves when the node has started. Requests wait for that by themselves. */
  initialize(): Promise<void>;
  request<Result = any>(args: RequestArguments): Promise<Result>;
  request(args: { readonly method: string; readonly params?: unknown }): Promise<any>;
  send<Result = any>(method: string, params?: readonly unknown[]): Promise<Result>;
  send(payload: JsonRpcRequest, callback: Callback<JsonRpcResponse>): void;
  send(payloads: readonly JsonRpcRequest[], callback: Callback<JsonRpcResponse[]>): void;
  sendAsync(payload: JsonRpcRequest, callback: Callback<JsonRpcResponse>): void;
  sendAsync(payloads: readonly JsonRpcRequest[], callback: Callback<JsonRpcResponse[]>): void;
  /** Returns the options with the defaults, in ganache's groups. */
  getOptions(): Record<string, Record<string, any>>;
  /** Returns the accounts by address. Blocks until the node has started, which takes some 50 ms. */
  getInitialAccounts(): Record<string, InitialAccount>;
  /** Makes a copy of the chain. */
  branch(options?: BranchOptions): Promise<Branch>;
  /** Returns a provider for a named chain, or for `main`. */
  chain(name: string | number): Promise<NamedChain>;
  /** Creates a named chain. The same call again gives the same chain. */
  createChain(options: CreateChainOptions): Promise<NamedChain>;
  listChains(): Promise<ChainSummary[]>;
  /** Deletes a named chain with its branches, and returns whether it existed. */
  deleteChain(name: string): Promise<boolean>;
  /** Moves the clocks of these chains, by default of all, and returns their names. A branch moves those of its set. */
  increaseTime(seconds: number, names?: readonly string[]): Promise<string[]>;
  /** Moves a fork to a newer block of its network. Its changes stay, but its own blocks are gone. */
  refreshFork(options?: RefreshOptions): Promise<RefreshReport>;
  /** Makes the calls of an address whose data begins with the prefix return the result. All three are `0x…`. */
  mockCall(address: string, dataPrefix: string, result: string): Promise<void>;
  /** Makes these calls revert with the data. */
  mockCallRevert(address: string, dataPrefix: string, data: string): Promise<void>;
  /** Removes the mocks of an address, or all. */
  clearMockedCalls(address?: string): Promise<void>;
  /** Returns the coverage of all nodes and branches as the text of an lcov file. Needs the option `contracts.coverage`. */
  coverage(options?: CoverageOptions): Promise<string>;
  /** Returns the gas by contract and function, of all nodes and branches. Needs the option `contracts.gasReport`. */
  gasReport(options?: GasReportOptions): Promise<FunctionGas[]>;
  /** Closes the connection, and stops the node if this provider started it. */
  disconnect(): Promise<void>;
  /** ganache 6's name for `disconnect`. */
  close(): Promise<void>;
  clearListeners(event?: keyof ProviderEvents): void;
  /** Calling the result removes the listener, as in ganache. */
  on<Name extends keyof ProviderEvents>(event: Name, listener: (...args: ProviderEvents[Name]) => void): this & (() => void);
  /** EIP-1193's other events, which never happen here. */
  on(event: 'accountsChanged' | 'chainChanged' | keyof ProviderEvents, listener: (value: any) => void): this;
  once<Name extends keyof ProviderEvents>(event: Name, listener: (...args: ProviderEvents[Name]) => void): this;
  /** Resolves to the value of the next event. */
  once<Name extends keyof ProviderEvents>(event: Name): Promise<ProviderEvents[Name][0]>;
  off<Name extends keyof ProviderEvents>(event: Name, listener: (...args: ProviderEvents[Name]) => void): this;
}

/** A further chain of the node. It stays after `disconnect`. */
export interface NamedChain extends Provider {
  readonly name: string;
  readonly url: string;
  readonly webSocketUrl: string;
}

export interface BranchOptions {
  /** 1 to 64 letters, digits, `-` and `_`. Default: a random name. */
  readonly name?: string;
  /** The branch to copy. Default: the chain of the provider. */
  readonly from?: string;
  /** The last block to copy: a number, a hash or a tag. Default: the newest one. */
  readonly block?: number | string;
  /** The seconds without use after which the node deletes the branch; 0: never. Default: an hour. */
  readonly ttl?: number;
  /** Also copies these chains, or all, at the same moment. The set is reset and deleted as one. It excludes `block`. */
  readonly chains?: boolean | readonly string[];
}

/** The type of `Symbol.asyncDispose`, where the project's `lib` has it. */
type AsyncDispose = SymbolConstructor extends { readonly asyncDispose: infer Key extends symbol } ? Key : never;

/** A copy of a chain, in the memory of one node. `await using` deletes it at the end of the scope. */
export interface Branch extends Provider, Record<AsyncDispose, () => Promise<void>> {
  readonly name: string;
  readonly url: string;
  readonly webSocketUrl: string;
  /** With the option `chains`, the branches of its set by chain; else empty. */
  readonly chains: Readonly<Record<string, Branch>>;
  /** Returns one of `chains`. */
  chain(name: string | number): Promise<Branch>;
  /** Makes the branch what it was at its beginning. Its subscriptions and filters end. */
  reset(): Promise<void>;
  /** Deletes the branch, as `disconnect` does. */
  close(): Promise<void>;
}

/** ganache's name of the type. */
export type EthereumProvider = Provider;

/** ganache's values. */
export const ServerStatus: {
  readonly unknown: 0;
  readonly ready: 1;
  readonly opening: 2;
  readonly open: 4;
  readonly openingOrOpen: 6;
  readonly closing: 8;
  readonly closed: 16;
  readonly closingOrClosed: 24;
};

export interface Server extends EventEmitter, AnyEvents {
  clearListeners(event?: 'open' | 'close'): void;
  readonly provider: Provider;
  readonly status: number;
  listen(port: number | string, host?: string): Promise<void>;
  listen(port: number | string, callback: (error: Error | null) => void): void;
  listen(port: number | string, host: string, callback: (error: Error | null) => void): void;
  /** Makes a copy of the chain. */
  branch(options?: BranchOptions): Promise<Branch>;
  address(): { address: string; family: string; port: number } | undefined;
  close(callback?: (error: Error | null) => void): Promise<void>;
  on(event: 'open' | 'close', listener: () => void): this;
  once(event: 'open' | 'close', listener: () => void): this;
  once(event: 'open' | 'close'): Promise<void>;
}

/** The exit of a node's process. */
export interface NodeEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly errors: string;
}

/** The nodes of one chain, numbered from 0, each in its own process. */
export interface Cluster extends EventEmitter {
  /** The URL of the gateway, if the option `gateway` is set. */
  readonly url: string | undefined;
  readonly webSocketUrl: string | undefined;
  readonly urls: readonly string[];
  readonly webSocketUrls: readonly string[];
  /** A provider for each node. It reconnects after a restart of its node. */
  readonly providers: readonly Provider[];
  readonly names: readonly string[];
  getInitialAccounts(): Record<string, InitialAccount>;
  /** Returns the number of the leader; `undefined` without a leader. */
  leader(): Promise<number | undefined>;
  /** Makes a copy of the chain in the memory of a node, by default the first. */
  branch(options?: BranchOptions, node?: number): Promise<Branch>;
  /** Kills a node, as in a crash. It takes the result of `leader`, and rejects `undefined`. */
  kill(node: number | undefined): Promise<void>;
  /** Stops a node if it runs, and starts it again on its data. It takes the same values as `kill`. */
  restart(node: number | undefined): Promise<void>;
  /** Suspends a node (SIGSTOP): it keeps its connections, but does not respond. */
  pause(node: number): void;
  resume(node: number): void;
  /** Cuts the network between groups of nodes. All other nodes are one more group. */
  partition(groups: ReadonlyArray<readonly number[]>, seconds?: number): Promise<void>;
  heal(): Promise<void>;
  close(): Promise<void>;
  /** Emitted when a node ends unexpectedly. */
  on(event: 'exit', listener: (node: number, end: NodeEnd) => void): this;
}

/** What a chaos URL does wrong. `null` ends a fault. */
export interface ChaosFaults {
  /** Replaces all faults; the other keys change it. */
  profile?: 'load-balanced' | 'free-tier' | 'hostile' | 'geth' | 'alchemy' | 'infura' | null;
  seed?: number;
  /** The form of refusals. */
  dialect?: 'geth' | 'alchemy' | 'infura' | null;
  /** The methods whose calls have faults; all by default. */
  methods?: readonly string[] | null;
  /** The blocks that each backend is behind. */
  backends?: readonly number[] | null;
  /** The probability of status 503. */
  errors?: number | null;
  latency?: { ms?: number | null; jitter?: number | null } | null;
  /** With `burstSeconds`, the limit is a token bucket that holds the calls of so many seconds. */
  rateLimit?: { perSecond?: number | null; burstSeconds?: number | null } | null;
  batch?: { max?: number | null } | null;
  logs?: { maxRange?: number | null; maxResults?: number | null; pastHead?: 'empty' | 'error' | null } | null;
  /** Probabilities at each new block. */
  socket?: { mute?: number | null; close?: number | null } | null;
  /** `lose` and `failAfterAccept` are probabilities. */
  send?: { lose?: number | null; delayBlocks?: number | null; failAfterAccept?: number | null } | null;
  /** `rate` is a probability at each new block. Needs finality that lags: `flags: ['--slots-in-an-epoch', '4']`. */
  reorg?: { rate?: number | null; depth?: number | null } | null;
}

export interface ChaosOptions extends ChaosFaults {
  name?: string;
  /** The name of the branch that it serves. */
  branch?: string;
  /** The seconds without a use after which it is deleted; 0: never. */
  ttl?: number;
}

export type ChaosFault = 'rateLimit' | 'error' | 'hang' | 'behind' | 'lose' | 'failAfterAccept' | 'mute' | 'close' | 'reorg';

export interface ChaosEntry {
  readonly index: number;
  readonly fault: ChaosFault | 'batch' | 'maxRange' | 'maxResults' | 'pastHead' | 'delayBlocks' | 'noReorg';
  readonly detail: string;
  readonly method?: string;
  /** The beginning of the parameters, as JSON. */
  readonly params?: string;
  /** The number of equal calls before this one. */
  readonly repetition?: number;
}

/** A log of viem, ethers or plain JSON-RPC. It needs its index and one of the hashes; each field that it has is compared. */
export interface SeenLog {
  readonly blockNumber?: number | bigint | string | null;
  readonly blockHash?: string | null;
  readonly transactionHash?: string | null;
  readonly logIndex?: number | bigint | string | null;
  readonly index?: number;
  readonly transactionIndex?: number | bigint | string | null;
  readonly blockTimestamp?: number | bigint | string | null;
  readonly address?: string;
  readonly topics?: readonly string[];
  readonly data?: unknown;
  readonly removed?: boolean;
}

export interface ChaosCheck {
  /** As in `eth_getLogs`, but from the first block on by default. */
  filter?: {
    address?: string | readonly string[];
    topics?: ReadonlyArray<string | readonly string[] | null>;
    fromBlock?: number | bigint | string;
    toBlock?: number | bigint | string;
    blockHash?: string;
  };
  /** The logs that the app has kept; by default those that the URL has served. */
  seen?: readonly SeenLog[];
}

/** Logs in the form of JSON-RPC. */
export interface ChaosLosses {
  readonly missing: Array<Record<string, any>>;
  readonly doubled: Array<Record<string, any>>;
  readonly removed: Array<Record<string, any>>;
}

/** A URL of a node that misbehaves like a real provider. */
export interface Chaos extends Record<AsyncDispose, () => Promise<void>> {
  readonly name: string;
  readonly url: string;
  readonly webSocketUrl: string;
  readonly seed: number;
  /** Changes the given faults. */
  set(faults: ChaosFaults): Promise<void>;
  /** Orders a fault for the next call of a method, or for the next call, socket or block that can have it. */
  next(fault: ChaosFault, method?: string): Promise<void>;
  /** Returns the newest 1,000 faults, oldest first. */
  journal(): Promise<ChaosEntry[]>;
  /** Compares an app's logs with those of the true chain. */
  check(options?: ChaosCheck): Promise<ChaosLosses>;
  delete(): Promise<void>;
}

/** Makes a chaos URL at a node, which is given by its URL or a provider. */
export function chaos(node: string | URL | { request(args: any): Promise<any> }, options?: ChaosOptions): Promise<Chaos>;
/** Creates a server, whose node starts with `listen`. */
export function server(options?: ServerOptions): Server;
/** Starts a node for this program only. It stops with `disconnect`, or with this program. */
export function provider(options?: ProviderOptions): Provider;
/** Starts a cluster, and resolves when every node responds. */
export function cluster(
  options: ClusterOptions & { gateway: true },
): Promise<Cluster & { readonly url: string; readonly webSocketUrl: string }>;
export function cluster(options?: ClusterOptions): Promise<Cluster>;

declare const praline: {
  readonly server: typeof server;
  readonly provider: typeof provider;
  readonly cluster: typeof cluster;
  readonly chaos: typeof chaos;
  readonly OptionError: typeof OptionError;
  readonly ProviderRpcError: typeof ProviderRpcError;
  readonly ServerStatus: typeof ServerStatus;
  readonly default: typeof praline;
};
export default praline;

/** The further ways in which ganache's providers and servers deliver events. */
export interface AnyEvents {
  /** Returns a function that removes the listener. The events of the VM need a listener of their own. */
  onAny(listener: (event: string, value: any) => void): () => void;
  offAny(listener: (event: string, value: any) => void): void;
  anyEvent(): AsyncIterableIterator<[string, any]>;
  events(names: string | readonly string[]): AsyncIterableIterator<any>;
  emitSerial(event: string, value?: unknown): Promise<void>;
}

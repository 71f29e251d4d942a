/**
 * Finds the slots that transactions have written in a contract. Nodes keep no index of mapping keys, so this search replays the
 * contract's transactions, newest first and in portions.
 */

import { quantity } from '../chain.js';
import { redraw } from '../draw.js';
import { call } from '../rpc.js';
import { placesIn } from './slots.js';

/** @typedef {{ first: number, last: number, hashes: string[] }} Range blocks to search, and transactions from later blocks to replay */

/** A portion ends after this many requests. Each request searches a window of blocks, or replays some transactions. */
const PORTION = 30;
const REPLAYS = 10;
const [WINDOW_MIN, WINDOW_MAX] = [64, 8192];
const QUICK_MS = 500;
const SLOTS_MAX = 100_000;
const TRACER = { tracer: 'muxTracer', tracerConfig: { prestateTracer: { diffMode: true, disableCode: true }, keccak256PreimageTracer: {} } };

/** @param {string} block */
const headerOf = (block) => call('eth_getBlockByNumber', block, false);

export class Writes {
  /** @type {Set<bigint>} */
  #slots = new Set();
  /** @type {Map<bigint, import('./places.js').Place>} the written slots that belong to no variable */
  others = new Map();
  /** @type {Map<bigint, Set<string>>} the keys that have led to a slot, by the slot of their mapping */
  keys = new Map();
  /** @type {Range[]} the remaining work, oldest first */
  #ranges = [];
  /** @type {{ number: string, hash: string } | undefined} the newest block that the search covers */
  #head;
  #window = WINDOW_MIN;
  replayed = 0;
  /** The reason why some transactions were skipped. */
  problem = '';
  /** The error that interrupted the last portion, which the user can retry. */
  interruption = '';
  isBusy = false;
  isClosed = false;
  /** Whether the search has reached the transaction that created the contract. */
  hasCreation = false;

  /**
   * @param {string} address
   * @param {import('./layout.js').Layout} layout
   * @param {string} block
   * @param {number | null} forkBlock
   */
  constructor(address, layout, block, forkBlock) {
    this.address = address;
    this.block = block;
    this.forkBlock = forkBlock;
    this.layout = layout;
  }

  get hasMore() {
    return this.#ranges.length > 0;
  }

  /** Searches the blocks that were mined since the last call. Starts over if the chain was reverted. */
  update() {
    return this.#run(async () => {
      const head = await headerOf(this.block);
      if (!head || head.hash === this.#head?.hash) return;
      if (this.#head && (await headerOf(this.#head.number))?.hash !== this.#head.hash) {
        [this.#head, this.#ranges, this.#slots] = [undefined, [], new Set()];
        Object.assign(this, { keys: new Map(), others: new Map(), replayed: 0, problem: '', hasCreation: false });
      }
      // On a pruned chain, the earliest block has transactions, too.
      const first = Number(this.#head?.number ?? this.forkBlock ?? Number((await headerOf('earliest')).number) - 1) + 1;
      this.#head = head;
      await this.#search(this.#ranges.push({ first, last: Number(head.number), hashes: [] }) - 1);
    });
  }

  searchMore() {
    return this.#run(() => this.#search(0));
  }

  /** @param {() => Promise<void>} work */
  async #run(work) {
    if (this.isBusy) return;
    this.isBusy = true;
    this.interruption = await work().then(() => '', ({ message }) => message);
    this.isBusy = false;
    redraw();
  }

  /** @param {number} kept the number of older ranges that wait until the user asks for them */
  async #search(kept) {
    for (let requests = 0; this.#ranges.length > kept && !this.isClosed;) {
      const range = this.#ranges[this.#ranges.length - 1];
      redraw();
      if (this.#slots.size > SLOTS_MAX) {
        this.#ranges = [];
        this.problem = `the search stops at ${SLOTS_MAX} slots`;
        return;
      }
      if (!range.hashes.length && range.first > range.last) this.#ranges.pop();
      else if (requests++ === PORTION) return;
      else if (range.hashes.length) await Promise.all(range.hashes.splice(-REPLAYS).map((hash) => this.#replay(hash).catch(({ message }) => (this.problem = message))));
      else await this.#findTransactions(range);
    }
  }

  /** @param {Range} range */
  async #findTransactions(range) {
    const first = Math.max(range.first, range.last - this.#window + 1);
    const began = performance.now();
    /** @type {any[]} */
    let frames;
    try {
      frames = await call('trace_filter', { fromBlock: quantity(first), toBlock: quantity(range.last), toAddress: [this.address] });
    } catch (error) {
      // The window may be too large for the node, or reach into pruned blocks.
      if (first === range.last) throw error;
      this.#window = Math.ceil((range.last - first) / 4);
      return;
    }
    if (performance.now() - began < QUICK_MS && frames.length < WINDOW_MIN) this.#window = Math.min(WINDOW_MAX, Math.max(this.#window, 2 * (range.last - first + 1)));
    const writers = frames.filter(({ type, action, error }) => !error && (type === 'create' || action.callType === 'call'));
    const isCreated = writers.some(({ type }) => type === 'create');
    this.hasCreation ||= isCreated;
    range.hashes = [...new Set(writers.map(({ transactionHash }) => transactionHash))];
    range.last = isCreated ? -1 : first - 1;
  }

  /** @param {string} hash */
  async #replay(hash) {
    const { prestateTracer: { pre, post }, keccak256PreimageTracer: preimages } = await call('debug_traceTransaction', hash, TRACER);
    const slots = Object.keys({ ...pre[this.address]?.storage, ...post[this.address]?.storage });
    const unnamed = slots.filter((slot) => !this.#slots.has(BigInt(slot)) || this.others.has(BigInt(slot)));
    for (const [place] of unnamed.length ? await placesIn(this.layout, unnamed, preimages) : []) {
      if (!place.isBare) this.others.delete(place.slot);
      else if (!this.#slots.has(place.slot)) this.others.set(place.slot, place);
      this.#slots.add(place.slot);
      for (const step of place.path) {
        if (typeof step === 'string' || !step.mapping) continue;
        this.keys.set(BigInt(step.mapping), (this.keys.get(BigInt(step.mapping)) ?? new Set()).add(step.key));
      }
    }
    this.replayed++;
  }
}

// Runs a sequence on a real node and on Praline, and compares their responses and their chains after each step.

import { isDeepStrictEqual } from 'node:util';
import { Subscriber, catchUp, describeChange, learnNames, withoutRevertedLogs } from './events.mjs';
import { EVENT_RULES, send, withPair } from './nodes.mjs';
import { ALICE, OTHER, WORD, callOf, isLaterTime, methodOf } from './steps.mjs';

/** @typedef {{steps: string[], aspect: string, peer: unknown, praline: unknown}} Difference */

const OF_ORDER = ['eventOrder', 'beforeResponse', 'unminedBeforeResponse', 'afterNextResponse'];
export const OF_RESPONSE = ['result', 'newerFields', 'revertedLogs', 'code', 'id', 'events', ...OF_ORDER];
/** No step depends on these, so the sequence goes on without them. */
const APART = ['baseFee', 'pendingNonce'];
const READS = /^eth_(get|call|estimateGas)/;

/** Returns whether the chains are no longer alike after a step that differs in this aspect. */
export function endsSequence(/** @type {string} */ aspect, /** @type {string} */ step) {
  if (aspect === 'accepted') return !READS.test(step);
  return ![...OF_RESPONSE, ...APART, 'revertedPool'].includes(aspect);
}

const changesOf = (changes, names) => changes?.map((change) => describeChange(change, names));
const LISTENS = /^eth_(new.*Filter|subscribe)$/;

/** Results of which only a part can be equal on two chains. */
const COMPARED = {
  eth_sendTransaction: (hash) => hash.length,
  eth_subscribe: (id) => typeof id,
  eth_newFilter: (id) => typeof id,
  eth_newBlockFilter: (id) => typeof id,
  eth_newPendingTransactionFilter: (id) => typeof id,
  eth_getFilterChanges: changesOf,
  eth_getFilterLogs: changesOf,
  eth_getLogs: changesOf,
  eth_getTransactionByHash: ({ nonce, gas, gasPrice, maxFeePerGas, maxPriorityFeePerGas }) => [nonce, gas, maxFeePerGas ?? gasPrice, maxPriorityFeePerGas],
  eth_getTransactionReceipt: (receipt, names) =>
    receipt && { ...receipt, type: null, effectiveGasPrice: null, blockHash: null, transactionHash: null, blockTimestamp: typeof receipt.blockTimestamp, logs: changesOf(receipt.logs, names) },
  evm_snapshot: (id) => typeof id,
  evm_mine_detailed: (blocks) => blocks.map(({ number, transactions }) => [number, transactions.length]),
  hardhat_dropTransaction: (result) => (typeof result === 'string' ? result.length : result),
  hardhat_dumpState: (dump) => dump.slice(0, 6),
  hardhat_metadata: ({ chainId, latestBlockNumber, forkedNetwork }) => [chainId, latestBlockNumber, forkedNetwork ?? null],
};

/** Keeps what later steps refer to. */
function remember(memory, [method, first], result) {
  if (method === 'evm_snapshot') memory.snapshots.push(result);
  if (method === 'evm_revert' && result === true) {
    memory.snapshots = memory.snapshots.filter((id) => Number(id) < Number(first));
    memory.used = first;
  }
  if (method === 'eth_sendTransaction') memory.hash = result;
  if (LISTENS.test(method)) memory[method === 'eth_subscribe' ? 'subscriptions' : 'filters'].push(result);
  if (method === 'hardhat_dumpState') memory.dump = result;
}

/** Takes a step on one node, and returns all aspects. Those that a node cannot tell are `undefined`. */
async function observe(server, step, memory) {
  const method = methodOf(step);
  const call = callOf(step, memory);
  const { result, error } = memory.subscriber ? await memory.subscriber.step(call) : (await send(server, call))[0];
  if (!error) remember(memory, call, result);
  await server.settle?.(method, result);
  const responses = await send(
    server,
    ['eth_getBlockByNumber', 'latest', false],
    ['hardhat_getAutomine'],
    ['txpool_content'],
    ['eth_getTransactionCount', ALICE, 'pending'],
    ['eth_getCode', OTHER, 'latest'],
    ['eth_getStorageAt', OTHER, '0x0', 'latest'],
    ...[ALICE, OTHER].flatMap((account) => ['eth_getBalance', 'eth_getTransactionCount'].map((name) => [name, account, 'latest'])),
  );
  const [head, automine, pool, pendingNonce, code, slot, ...accounts] = responses.map((response) => response.result);
  if (!head) return { blocks: null, notes: {} };
  if (memory.names) await learnNames(server, memory, head);
  memory.headTime = Number(head.timestamp);
  // Only the first block with such a time was given it. Later ones read it from the clock.
  const isNamedTime = isLaterTime(memory.headTime) && !memory.times.has(memory.headTime);
  memory.times.add(memory.headTime);
  memory.index++;
  const isNewHead = head.hash !== memory.headHash;
  memory.headHash = head.hash;
  const poolSize = pool ? [pool.pending, pool.queued].flatMap(Object.values).flatMap(Object.keys).length : server.poolSize?.();
  const liveChanges = method === 'eth_getFilterChanges' && result && changesOf(await withoutRevertedLogs(server, result), memory.names);
  return {
    accepted: !error,
    code: error?.code,
    result: error ? undefined : (COMPARED[method] ?? ((same) => same))(result, memory.names),
    newerFields: [result?.type, result?.effectiveGasPrice],
    id: method === 'evm_snapshot' || (LISTENS.test(method) && !server.hasRandomIds) ? result : undefined,
    automine,
    blocks: [head.number, head.transactions.length, head.gasUsed],
    state: [code, BigInt(slot.replace(/^0x$/, '0')).toString(16), ...accounts],
    [method === 'evm_revert' ? 'revertedPool' : 'pool']: poolSize,
    pendingNonce,
    time: memory.headTime,
    header: [head.gasLimit, Number(head.number) > 0 && head.miner, head.mixHash === WORD],
    baseFee: head.baseFeePerGas,
    notes: { message: error?.message, isNamedTime, isNewHead, liveChanges },
  };
}

/** The two clocks are read at different moments, so times that come from them are equal within `slack` seconds. */
function isEqual(aspect, step, { [aspect]: peer, notes }, { [aspect]: ours }, slack) {
  if (aspect === 'time') return Math.abs(peer - ours) <= (notes.isNamedTime ? 0 : slack);
  const isClock = aspect === 'result' && /^evm_(increase|set)Time\(/.test(step);
  return isDeepStrictEqual(peer, ours) || (isClock && typeof peer === typeof ours && Math.abs(peer - ours) <= slack);
}

/** Returns the memory of one node. Only sequences that need them pay for names and for a socket. */
async function memoryFor(server, sequence) {
  const names = sequence.some((step) => /Filter|Logs|Receipt|subscribe/.test(step)) ? new Map() : undefined;
  const subscriber = sequence.some((step) => step.includes('subscribe')) ? await Subscriber.connect(server) : undefined;
  return { index: 0, snapshots: [], filters: [], subscriptions: [], headTime: 0, times: new Set(), names, subscriber };
}

/** Takes a step on both nodes, and returns the aspects of each with those of its events. */
async function observeBoth(name, servers, memories, step, patienceMs) {
  const sides = await Promise.all(servers.map((server, side) => observe(server, step, memories[side])));
  if (!memories[0].subscriber) return sides;
  if (isDeepStrictEqual(sides[0].blocks, sides[1].blocks)) await catchUp(memories.map(({ subscriber }) => subscriber), patienceMs);
  return memories.map(({ subscriber, names }, side) => ({ ...sides[side], ...subscriber.take(names, EVENT_RULES[name], sides[0].notes.isNewHead) }));
}

/**
 * Returns the differences of a sequence, and the number of steps that were compared. A last block shows what the steps have prepared.
 * @param {string} name
 * @param {string[]} sequence
 * @param {number} patienceMs how long an event may be missing on one side
 */
export function compare(name, sequence, patienceMs = 60_000) {
  const began = Date.now();
  /** @type {Difference[]} */
  const differences = [];
  const steps = [];
  return withPair(name, async (servers) => {
    const memories = await Promise.all(servers.map((server) => memoryFor(server, sequence)));
    await observeBoth(name, servers, memories, 'eth_chainId()', patienceMs);
    for (const step of [...sequence, 'evm_mine()']) {
      steps.push(step);
      const [peer, ours] = await observeBoth(name, servers, memories, step, patienceMs);
      // Hardhat adds the time since a snapshot to its clock when it reverts.
      const slack = 2 * Math.ceil((Date.now() - began) / 1000) + steps.length;
      const arePoolsApart = peer.revertedPool !== undefined && peer.revertedPool !== ours.revertedPool;
      for (const aspect of Object.keys(peer).filter((key) => key !== 'notes' && peer[key] !== undefined)) {
        if (isEqual(aspect, step, peer, ours, slack)) continue;
        if (OF_RESPONSE.includes(aspect) && peer.accepted !== ours.accepted) continue;
        if (OF_ORDER.includes(aspect) && !isDeepStrictEqual(peer.events, ours.events)) continue;
        if (aspect === 'pendingNonce' && arePoolsApart) continue;
        if (APART.includes(aspect) && differences.some((earlier) => earlier.aspect === aspect)) continue;
        const shown = (side) => (['accepted', 'code'].includes(aspect) && side.code ? `${side.code} ${side.notes.message}` : side[aspect]);
        // With an aspect of its own, the row about reverted logs excuses no other fault of a poll.
        const isOfRevert = aspect === 'result' && ours.notes.liveChanges && isDeepStrictEqual(peer.result, ours.notes.liveChanges);
        differences.push({ steps: [...steps], aspect: isOfRevert ? 'revertedLogs' : aspect, peer: shown(peer), praline: shown(ours) });
        if (endsSequence(aspect, step)) return { differences, count: steps.length };
      }
      // Empty pools make the chains alike again. ganache lacks the method, but its pool is empty.
      if (arePoolsApart) await Promise.all(servers.map((server) => send(server, ['anvil_dropAllTransactions'])));
    }
    return { differences, count: steps.length };
  });
}

/**
 * Drops steps for as long as a difference of this aspect remains that `isWanted`.
 * @type {(name: string, difference: Difference, isWanted: (difference: Difference) => boolean) => Promise<Difference>}
 */
export async function shrink(name, difference, isWanted) {
  let least = difference;
  // Each attempt starts two nodes, so long runs of steps go first.
  for (let size = least.steps.length; size > 1; ) {
    size = Math.ceil(Math.min(size, least.steps.length) / 2);
    for (let end = least.steps.length - 1; end > 0; end = Math.min(end - size, least.steps.length - 1)) {
      // The test has failed by now, so impatience cannot change its verdict.
      const { differences } = await compare(name, least.steps.toSpliced(Math.max(end - size, 0), Math.min(size, end)), 200);
      const isShorter = ({ aspect, steps }) => aspect === least.aspect && steps.length < least.steps.length;
      least = differences.find((found) => isShorter(found) && isWanted(found)) ?? least;
    }
  }
  return least;
}

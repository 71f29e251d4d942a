// Runs a sequence on a real node and on Praline, and compares their responses and their chains after each step.

import { isDeepStrictEqual } from 'node:util';
import { send, withPair } from './nodes.mjs';
import { ALICE, OTHER, WORD, callOf, isLaterTime, methodOf } from './steps.mjs';

/** @typedef {{steps: string[], aspect: string, peer: unknown, praline: unknown}} Difference */

export const OF_RESPONSE = ['result', 'code'];
/** No step depends on these, so the sequence goes on without them. */
const APART = ['baseFee', 'pendingNonce'];
/** After any other difference, the chains are not alike. */
export const endsSequence = (/** @type {string} */ aspect) => ![...OF_RESPONSE, ...APART].includes(aspect);

const blocksOf = (changes) => changes?.map((change) => change.blockNumber ?? change.length);

/** Results of which only a part can be equal on two chains. */
const COMPARED = {
  eth_sendTransaction: (hash) => hash.length,
  eth_newFilter: (id) => typeof id,
  eth_newBlockFilter: (id) => typeof id,
  eth_newPendingTransactionFilter: (id) => typeof id,
  eth_getFilterChanges: blocksOf,
  eth_getFilterLogs: blocksOf,
  eth_getLogs: blocksOf,
  eth_getTransactionByHash: ({ type, nonce, gas, gasPrice, maxFeePerGas, maxPriorityFeePerGas }) => [type, nonce, gas, maxFeePerGas ?? gasPrice, maxPriorityFeePerGas],
  eth_getTransactionReceipt: (receipt) =>
    receipt && { ...receipt, blockHash: null, transactionHash: null, blockTimestamp: typeof receipt.blockTimestamp, logs: blocksOf(receipt.logs) },
  evm_snapshot: (id) => typeof id,
  evm_mine_detailed: (blocks) => blocks.map(({ number, transactions }) => [number, transactions.length]),
  hardhat_dropTransaction: (result) => (typeof result === 'string' ? result.length : result),
  hardhat_dumpState: (dump) => dump.slice(0, 6),
  hardhat_metadata: ({ chainId, latestBlockNumber, forkedNetwork }) => [chainId, latestBlockNumber, forkedNetwork ?? null],
};

/** Takes a step on one node, and returns all aspects. Those that a node cannot tell are `undefined`. */
async function observe(server, step, memory) {
  const method = methodOf(step);
  const [{ result, error }] = await send(server, callOf(step, memory));
  if (!error && method === 'evm_snapshot') memory.snapshots.push(result);
  // Nodes differ in whether they use the ids of reverted snapshots again.
  if (result === true && method === 'evm_revert') memory.snapshots.splice(step.includes('OLDEST') ? 0 : -1);
  if (!error && method === 'eth_sendTransaction') memory.hash = result;
  if (!error && /^eth_new.*Filter$/.test(method)) memory.filter = result;
  if (!error && method === 'hardhat_dumpState') memory.dump = result;
  await server.settle?.();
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
  const isNamedTime = Number(head.timestamp) !== memory.headTime && isLaterTime(Number(head.timestamp));
  memory.headTime = Number(head.timestamp);
  memory.index++;
  return {
    accepted: !error,
    code: error?.code,
    result: error ? undefined : (COMPARED[method] ?? ((same) => same))(result),
    automine,
    blocks: [head.number, head.transactions.length, head.gasUsed],
    state: [code, BigInt(slot.replace(/^0x$/, '0')).toString(16), ...accounts],
    pool: pool && [pool.pending, pool.queued].flatMap(Object.values).flatMap(Object.keys).length,
    pendingNonce,
    time: memory.headTime,
    header: [head.gasLimit, Number(head.number) > 0 && head.miner, head.mixHash === WORD],
    baseFee: head.baseFeePerGas,
    notes: { message: error?.message, isNamedTime },
  };
}

/** The two clocks are read at different moments, so times that come from them are equal within `slack` seconds. */
function isEqual(aspect, step, { [aspect]: peer, notes }, { [aspect]: ours }, slack) {
  if (aspect === 'time') return Math.abs(peer - ours) <= (notes.isNamedTime ? 0 : slack);
  const isClock = aspect === 'result' && /^evm_(increase|set)Time\(/.test(step);
  return isDeepStrictEqual(peer, ours) || (isClock && typeof peer === typeof ours && Math.abs(peer - ours) <= slack);
}

/**
 * Returns the differences of a sequence, and the number of steps that were compared. A last block shows what the steps have prepared.
 * @param {string} name
 * @param {string[]} sequence
 */
export function compare(name, sequence) {
  const began = Date.now();
  /** @type {Difference[]} */
  const differences = [];
  const steps = [];
  return withPair(name, async (servers) => {
    const memories = servers.map(() => ({ index: 0, snapshots: [], headTime: 0 }));
    const observeBoth = (step) => Promise.all(servers.map((server, side) => observe(server, step, memories[side])));
    await observeBoth('eth_chainId()');
    for (const step of [...sequence, 'evm_mine()']) {
      steps.push(step);
      const [peer, ours] = await observeBoth(step);
      const slack = Math.ceil((Date.now() - began) / 1000) + steps.length;
      for (const aspect of Object.keys(peer).filter((key) => key !== 'notes' && peer[key] !== undefined)) {
        if (isEqual(aspect, step, peer, ours, slack)) continue;
        if (OF_RESPONSE.includes(aspect) && peer.accepted !== ours.accepted) continue;
        if (APART.includes(aspect) && differences.some((earlier) => earlier.aspect === aspect)) continue;
        const shown = (side) => (['accepted', 'code'].includes(aspect) && side.code ? `${side.code} ${side.notes.message}` : side[aspect]);
        differences.push({ steps: [...steps], aspect, peer: shown(peer), praline: shown(ours) });
        if (endsSequence(aspect)) return { differences, count: steps.length };
      }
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
  for (let index = least.steps.length - 2; index >= 0; index--) {
    const { differences } = await compare(name, least.steps.toSpliced(index, 1));
    const isShorter = ({ aspect, steps }) => aspect === least.aspect && steps.length < least.steps.length;
    least = differences.find((found) => isShorter(found) && isWanted(found)) ?? least;
    index = Math.min(index, least.steps.length - 1);
  }
  return least;
}

// Loops that replace something again and again. What they replace must be freed.

import { setTimeout as sleep } from 'node:timers/promises';
import { startAlone } from './processes.mjs';

/** @typedef {import('./processes.mjs').Server} Server */
/**
 * @typedef {object} Loop
 * @property {string} name
 * @property {number} rounds
 * @property {string[]} judged The files that must not grow, and `memory`.
 * @property {string[]} [flags]
 * @property {(node: Server) => Promise<(round: number) => Promise<unknown>>} begin Returns what each round does.
 */

const SENDER = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
const CONTRACT = `0x${'53'.repeat(20)}`;
/** Stores the block's time in 300 slots. */
const FILLING = '0x61012c5b4281556001900380600357';
/** The time in which a node prunes, writes its chain's file, and sweeps it. */
const SETTLE_MS = 3000;
/** The records of writes that a chain keeps at most. Pruning leaves them for ten minutes. */
const RECORDS_MAX = 65_536;
const RECORD_WRITERS = 16;

const word = (/** @type {number} */ number) => number.toString(16).padStart(64, '0');

/** @type {Loop[]} */
const LOOPS = [
  {
    name: 'loads of one fixture',
    rounds: 1000,
    judged: ['chain.redb', 'memory'],
    async begin(node) {
      const fill = () => node.call('eth_sendTransaction', { from: SENDER, to: CONTRACT, gas: '0x800000' });
      await node.call('anvil_setCode', CONTRACT, FILLING);
      await node.call('anvil_mine', 5);
      const dump = await node.call('anvil_dumpState');
      return async () => {
        await node.call('anvil_loadState', dump);
        for (let sent = 0; sent < 10; sent += 1) await fill();
      };
    },
  },
  {
    name: 'restores of a baseline, each after a new contract and ten transactions',
    rounds: 1000,
    judged: ['chain.redb', 'memory'],
    async begin(node) {
      const fill = () => node.call('eth_sendTransaction', { from: SENDER, to: CONTRACT, gas: '0x800000' });
      await node.call('baseline_save');
      return async (round) => {
        await node.call('anvil_setCode', CONTRACT, `${FILLING}00${word(round)}`);
        for (let sent = 0; sent < 10; sent += 1) await fill();
        await node.call('baseline_restore');
      };
    },
  },
  {
    name: 'updates of one mock',
    rounds: 10_000,
    judged: ['chain.redb', 'memory'],
    async begin(node) {
      await node.call('anvil_mockCall', CONTRACT, '0xffffffff', `0x${'5a'.repeat(100_000)}`);
      return (round) => node.call('anvil_mockCall', CONTRACT, '0x70a08231', `0x${word(round)}`);
    },
  },
  {
    name: 'codes of `anvil_setCode`, each with a block',
    rounds: 10_000,
    judged: ['chain.redb', 'memory'],
    begin: async (node) => async (round) => {
      await node.call('anvil_setCode', CONTRACT, `0x00${word(round).repeat(100)}`);
      await node.call('evm_mine');
    },
  },
  {
    name: 'published versions of a contract, with `--coverage`',
    rounds: 1000,
    // The cluster remembers each text.
    judged: ['memory'],
    flags: ['--coverage'],
    begin: async (node) => async (round) => {
      const functions = Array.from({ length: 280 }, (_, index) => `function f${index}(uint b) public { if (b > 1) { a += b; } else { a = ${round}; } }`);
      const [text, code] = [`contract C { uint a; ${functions.join('\n')} }`, `0x7f${word(round)}5000`];
      const sources = { 'C.sol': { id: 0, hash: await node.call('web3_sha3', `0x${Buffer.from(text).toString('hex')}`) } };
      const contract = { name: 'C', source: 'C.sol', abi: [], deployedBytecode: code, deployedSourceMap: '0:10:0:-;;', sources };
      await node.call('cluster_publish', { contracts: [contract], sources: [text] });
      await node.call('anvil_setCode', CONTRACT, code);
      await node.call('eth_call', { to: CONTRACT });
    },
  },
  {
    name: 'calls of `anvil_mine` for 1,000 blocks',
    rounds: 200,
    judged: ['log'],
    begin: async (node) => () => node.call('anvil_mine', 1000),
  },
];

/**
 * Brings the records of writes to their limit, so that their growth is not taken for a leak.
 * @param {Server} node
 */
async function fillRecords(node) {
  const writer = async () => {
    for (let sent = 0; sent < RECORDS_MAX / RECORD_WRITERS; sent += 1) {
      await node.call('anvil_setBalance', CONTRACT, '0x1');
    }
  };
  await Promise.all(Array.from({ length: RECORD_WRITERS }, writer));
}

/**
 * Runs each loop on a pruned node, and returns pairs of sizes in bytes: after the first
 * half and after the second one. Files grow and are cut by turns, so their size is the largest one
 * in each half.
 */
export async function loops() {
  /** @type {{title: string, sizes: number[]}[]} */
  const results = [];
  for (const { name, rounds, judged, flags = [], begin } of LOOPS) {
    // From Cancun on, each block adds slots to the state.
    const node = await startAlone(['--keep-history', '100', '--hardfork', 'shanghai', ...flags]);
    if (judged.includes('chain.redb')) await fillRecords(node);

    const loop = `${rounds.toLocaleString('en')} ${name}`;
    const [step, half] = [await begin(node), rounds / 2];
    const own = judged.map((what) => ({
      title: `${what} after each half of ${loop}`,
      what,
      sizes: [0, 0],
    }));
    for (const part of [0, 1]) {
      const measureFiles = () => {
        for (const { what, sizes } of own) {
          if (what !== 'memory') sizes[part] = Math.max(sizes[part], node.diskBytes(what));
        }
      };
      for (let round = 0; round < half; round += 1) {
        await step(part * half + round);
        measureFiles();
      }
      await sleep(SETTLE_MS);
      measureFiles();
      for (const { what, sizes } of own) if (what === 'memory') sizes[part] = node.memoryBytes();
    }

    results.push(...own);
    await node.kill();
  }
  return results;
}
